import { isPublishedOnSamePort } from './service-names.ts';
import type { Template } from './template.ts';

/** How long a task that Berth has stopped goes on serving before it gets its stop signal. */

/** Long enough for a proxy that follows `berth service endpoints` to take the task out. */
const CHOSEN_PORTS_DELAY_SECONDS = 5;
/** A target group drains for 300 seconds unless it says otherwise, and Berth needs a moment before and after that. */
const DRAIN_DEADLINE_SECONDS = 360;

/** The longest time for which a stopped container serves while its successor pulls. It is half the default progress deadline. */
export const LONGEST_PULL_WAIT_SECONDS = 300;

export function stopDelaySecondsOf({ stopDelaySeconds, chosenPorts }: Template): number {
  return stopDelaySeconds ?? (chosenPorts?.length ? CHOSEN_PORTS_DELAY_SECONDS : 0);
}

/** The delay of a task that never finishes draining from its target groups. */
export function undrainedStopDelaySecondsOf(template: Template): number {
  const { targetGroups, drainDeadlineSeconds = DRAIN_DEADLINE_SECONDS } = template;
  return Math.max(stopDelaySecondsOf(template), targetGroups?.length ? drainDeadlineSeconds : 0);
}

/** The longest time for which a stopped task waits for other nodes to drop its address from the service's name. */
export const LONGEST_WITHDRAWAL_SECONDS = 20;

/**
 * True if a stopped task must wait until other nodes no longer resolve its name to it. A stop delay of 0 disables that.
 */
export function awaitsOtherNodes({ ports, networks, stopDelaySeconds }: Template): boolean {
  return stopDelaySeconds !== 0 && networks.length > 0 && ports.some(isPublishedOnSamePort);
}

export function longestStopDelaySecondsOf(template: Template): number {
  return Math.max(undrainedStopDelaySecondsOf(template), awaitsOtherNodes(template) ? LONGEST_WITHDRAWAL_SECONDS : 0);
}

/** The longest time from a task's stop signal until it is killed. The children of a process may get a second grace period. */
export function longestGraceSecondsOf({ driver, stopGraceSeconds }: Template): number {
  return driver === 'process' ? 2 * stopGraceSeconds : stopGraceSeconds;
}

/** The longest time from the stop of a task until it is killed, if no successor has to pull an image. */
export function longestStopSecondsOf(template: Template): number {
  return longestStopDelaySecondsOf(template) + longestGraceSecondsOf(template);
}
