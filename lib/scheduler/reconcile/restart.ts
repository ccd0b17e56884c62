import { type Definition, isJob } from '../../model/definition.ts';
import { STAYED_UP_SECONDS } from '../../settings/scheduler.ts';
import { hasExited, hasVanished, isWanted, ranFor, type SlotTask } from './slot-view.ts';

const LONGEST_DELAY_SECONDS = 300;
/** What doubles if the service asks for no delay, so that a crash loop slows down all the same. */
const LEAST_DELAY_SECONDS = 0.5;
/** A task that exits with 0 after this long has done real work. Docker draws the line there too. */
const REAL_WORK_MS = 10_000;

/** Two crashes of a slot within this time are reported. */
const CRASHES_SECONDS = 3600;

/** A task that fails later than this was started well enough by its node. */
export const EARLY_MS = 60_000;
export const MOST_BLAMED = 8;

/** How a successor begins. Its agent waits out the delay, so no timer is needed. */
export interface Restart {
  readonly failures: number;
  readonly delaySeconds: number;
  /** True if it had better go to another node. */
  readonly elsewhere: boolean;
  readonly interruptions?: number | undefined;
  /** After a crash: how long the successor must run until the slot is healthy again. */
  readonly probationSeconds?: number | undefined;
  readonly failingSeconds?: number | undefined;
  readonly failedOn?: SlotTask['failedOn'];
}

type Trial = Pick<Restart, 'probationSeconds' | 'failingSeconds'>;

export const FRESH: Restart = { failures: 0, delaySeconds: 0, elsewhere: false };

/** True if the task has run for `seconds`, up to its end or to `now`. */
export function hasStayedUp(task: SlotTask, now: number, seconds: number = STAYED_UP_SECONDS): boolean {
  return (ranFor(task, now) ?? 0) >= seconds * 1000;
}

/** True if the task has run for so long that an exit with 0 is not early. */
export function hasWorked(task: SlotTask, { update }: Definition, now: number): boolean {
  return (ranFor(task, now) ?? 0) >= Math.max(REAL_WORK_MS, task.mustRun ? update.monitorSeconds * 1000 : 0);
}

/** True if the task has exited with 0, and that is no sign of trouble. */
export function hasFinished(task: SlotTask, definition: Definition): boolean {
  const mayEndEarly = isJob(definition.mode) || (definition.restart.condition !== 'any' && !task.mustRun);
  return task.state === 'complete' && (mayEndEarly || hasWorked(task, definition, task.appliedAt));
}

/** True if the task has exited with 0, unless it had to keep running and has not. */
export function isComplete(task: SlotTask, definition: Definition): boolean {
  return task.mustRun ? hasFinished(task, definition) : task.state === 'complete';
}

/** True if the task's end is a sign of trouble. To vanish once is none: machines are restarted. */
export function hasCrashed(task: SlotTask, definition: Definition): boolean {
  if (hasVanished(task)) return inRow(task, task.interruptions, STAYED_UP_SECONDS) > 0;
  return hasExited(task) && task.desiredState !== 'shutdown' && !hasFinished(task, definition);
}

/** What is left of the row that `task` has continued. */
function inRow(task: SlotTask, count = 0, windowSeconds: number, now: number = task.appliedAt): number {
  return hasStayedUp(task, now, windowSeconds) ? 0 : count;
}

function delayAfter(earlier: number, { delaySeconds }: Definition['restart']): number {
  if (earlier === 0) return delaySeconds;
  const doubled = Math.max(delaySeconds, LEAST_DELAY_SECONDS) * 2 ** Math.min(earlier, 30);
  return Math.min(doubled, Math.max(LONGEST_DELAY_SECONDS, delaySeconds));
}

/** The successor must clearly outlive the task that crashed, or it would pass just before it crashes too. */
function probationAfter(task: SlotTask, definition: Definition): Trial {
  if (!hasCrashed(task, definition)) return {};
  const ranSeconds = Math.ceil((ranFor(task, task.appliedAt) ?? 0) / 1000);
  // A quick failure on a broken node does not hide that an earlier task of the row has crashed late.
  const followsLongRun = task.probationSeconds === STAYED_UP_SECONDS && task.failures <= 1;
  const earlier = followsLongRun ? 0 : (task.probationSeconds ?? 0);
  const seconds = Math.max(2 * ranSeconds, earlier, definition.update.monitorSeconds);
  // Only the successor of a crash has a probation, and only a second loss in a row counts as a crash.
  const isSecond = (task.probationSeconds !== undefined || hasVanished(task)) && ranSeconds < CRASHES_SECONDS;
  const failingSeconds = isSecond ? Math.min(seconds, CRASHES_SECONDS) : undefined;
  return { probationSeconds: Math.min(seconds, STAYED_UP_SECONDS), failingSeconds };
}

/**
 * A reboot or the loss of a node is no recovery, so the successor repeats the probation. Berth hears of both late, and
 * cannot tell whether a task that has not stayed up was still running when its probation ended.
 */
export function repeatedProbation(task: SlotTask, now: number): Trial {
  const { probationSeconds, failingSeconds } = task;
  return probationSeconds !== undefined && isWanted(task) && !hasStayedUp(task, now)
    ? { probationSeconds, failingSeconds }
    : {};
}

/** True if the task has ended so soon after its start that its node may be at fault. */
export function isEarly(task: SlotTask, now: number): boolean {
  return (ranFor(task, now) ?? 0) < EARLY_MS;
}

/** One early end of a task that did run can happen on any node. A task that cannot start counts double. */
function blameAfter(task: SlotTask): Pick<Restart, 'failedOn'> {
  const { nodeId, state, appliedAt: at, failedOn = [] } = task;
  const ran = ranFor(task, at);
  if (!isEarly(task, at)) return {};
  const others = failedOn.filter((one) => one.nodeId !== nodeId);
  const twice = others.length < failedOn.length || (ran === undefined && state !== 'shutdown');
  return { failedOn: [...others, { nodeId, at, twice }].slice(-MOST_BLAMED) };
}

/** How `task` is followed by another of its template, or why it is not. */
export function restartAfter(
  task: SlotTask,
  definition: Definition,
  now: number,
): Restart | 'not-wanted' | 'exhausted' {
  const { restart, mode } = definition;
  const window = restart.windowSeconds || (isJob(mode) ? Number.POSITIVE_INFINITY : STAYED_UP_SECONDS);
  const before = inRow(task, task.failures, window, now);
  const lost = inRow(task, task.interruptions, STAYED_UP_SECONDS, now);
  const trial = { ...probationAfter(task, definition), ...blameAfter(task) };
  const repeated = repeatedProbation(task, now);
  // It has not ended by itself, so it is replaced whatever the condition says, and uses up no attempt.
  if (hasVanished(task)) {
    const delaySeconds = delayAfter(before + lost, restart);
    return { failures: before, interruptions: lost + 1, delaySeconds, elsewhere: lost > 0, ...repeated, ...trial };
  }
  // A drain has acknowledged its end, and was called off. That does not cut short the delay of a crash loop.
  if (mode === 'global' && task.desiredState === 'shutdown' && hasExited(task) && task.appliedAt <= task.desiredAt) {
    const left = delayAfter(before + lost, restart) - (now - task.appliedAt) / 1000;
    return { ...FRESH, failures: before + 1, delaySeconds: Math.max(0, Math.ceil(left)) };
  }
  if (!hasExited(task) || task.desiredState === 'shutdown') return { ...FRESH, failures: before, ...repeated };
  if (restart.condition === 'none' || (restart.condition === 'on-failure' && task.state === 'complete')) {
    return 'not-wanted';
  }
  const failures = before + 1;
  if (restart.maxAttempts > 0 && failures > restart.maxAttempts) return 'exhausted';
  if (hasFinished(task, definition)) {
    return { ...FRESH, failures: restart.maxAttempts > 0 ? failures : 0, delaySeconds: restart.delaySeconds };
  }
  return {
    failures,
    ...(lost > 0 ? { interruptions: lost } : {}),
    delaySeconds: delayAfter(before + lost, restart),
    elsewhere: task.state === 'rejected' || (task.state === 'failed' && failures >= 2),
    ...trial,
  };
}

/** How a task begins that takes over from one which has not ended. Leaving a node ends no row of failures. */
export function rowOf(task: SlotTask, now: number): Restart {
  if (!isOnProbation(task, now)) return FRESH;
  const { failures, interruptions, probationSeconds, failingSeconds, failedOn, state } = task;
  const delaySeconds = state === 'running' ? 0 : task.delaySeconds;
  return { ...FRESH, failures, interruptions, probationSeconds, failingSeconds, failedOn, delaySeconds };
}

/** When the probation of a task that runs is over. Undefined if it has none, or has not begun it. */
export function probationEndOf({ probationSeconds, stateTimes: { running } }: SlotTask): number | undefined {
  return probationSeconds === undefined || running === undefined ? undefined : running + probationSeconds * 1000;
}

export function isOnProbation(task: SlotTask, now: number): boolean {
  return task.probationSeconds !== undefined && now < (probationEndOf(task) ?? Number.POSITIVE_INFINITY);
}
