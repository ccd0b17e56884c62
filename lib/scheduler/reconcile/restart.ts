import { type Definition, isJob } from '../../model/definition.ts';
import { hasExited, ranFor, type SlotTask } from './slot-view.ts';

const WINDOW_SECONDS = 600;
const LONGEST_DELAY_SECONDS = 300;

/** How a successor begins. Its agent waits out the delay, so no timer is needed. */
export interface Restart {
  readonly failures: number;
  readonly delaySeconds: number;
  /** True if it had better go to another node. */
  readonly elsewhere: boolean;
}

export const FRESH: Restart = { failures: 0, delaySeconds: 0, elsewhere: false };

/** How `task` is followed by another of its template, or why it is not. */
export function restartAfter(
  task: SlotTask,
  { restart, mode }: Definition,
  now: number,
): Restart | 'not-wanted' | 'exhausted' {
  const window = restart.windowSeconds || (isJob(mode) ? Number.POSITIVE_INFINITY : WINDOW_SECONDS);
  const before = (ranFor(task, now) ?? 0) >= window * 1000 ? 0 : task.failures;
  if (!hasExited(task) || task.desiredState === 'shutdown') return { ...FRESH, failures: before };
  if (restart.condition === 'none' || (restart.condition === 'on-failure' && task.state === 'complete')) {
    return 'not-wanted';
  }
  const failures = before + 1;
  if (restart.maxAttempts > 0 && failures > restart.maxAttempts) return 'exhausted';
  const doubled = restart.delaySeconds * 2 ** Math.min(before, 30);
  return {
    failures,
    delaySeconds: Math.min(doubled, Math.max(LONGEST_DELAY_SECONDS, restart.delaySeconds)),
    elsewhere: task.state === 'rejected' || (task.state === 'failed' && failures >= 2),
  };
}
