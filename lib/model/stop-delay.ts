import type { Template } from './template.ts';

/** How long a task that Berth has stopped goes on serving before it gets its stop signal. */

/** Long enough for a proxy that follows `berth service endpoints` to take the task out. */
const CHOSEN_PORTS_DELAY_SECONDS = 5;
/** A target group drains for 300 seconds unless it says otherwise, and Berth needs a moment before and after that. */
const DRAIN_DEADLINE_SECONDS = 360;

export function stopDelaySecondsOf({ stopDelaySeconds, chosenPorts }: Template): number {
  return stopDelaySeconds ?? (chosenPorts?.length ? CHOSEN_PORTS_DELAY_SECONDS : 0);
}

/** The delay of a task that never finishes draining from its target groups. */
export function longestStopDelaySecondsOf(template: Template): number {
  const { targetGroups, drainDeadlineSeconds = DRAIN_DEADLINE_SECONDS } = template;
  return Math.max(stopDelaySecondsOf(template), targetGroups?.length ? drainDeadlineSeconds : 0);
}
