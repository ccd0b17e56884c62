import type { SleepState } from '../../lib/node-scaler/report/sleep-events.ts';
import { allOf, hasBrokenPart, isDown, type Statuses } from './statuses.ts';

/**
 * What follows from one event of the node scaler.
 * - stop: all groups sleep, and the database can be stopped.
 * - asleep: all groups sleep, and it is stopped or stopping.
 * - busy: all groups sleep, but RDS refuses a stop for now, such as during a backup.
 * - broken: all groups sleep, but RDS will refuse a stop until somebody repairs the database.
 * - start: a group is awake, and it is stopped.
 * - down: a group is awake, and it does not run yet.
 * - running: a group is awake, and it runs.
 * - group-missing: the event lacks a group, which may be in use, so nothing is stopped.
 */
export type Outcome = 'stop' | 'asleep' | 'busy' | 'broken' | 'start' | 'down' | 'running' | 'group-missing';

/** The alarm fires if none of these outcomes has occurred for a while. */
const IN_STEP: ReadonlySet<Outcome> = new Set(['stop', 'asleep', 'busy', 'running']);

export function isInStep(outcome: Outcome): boolean {
  return IN_STEP.has(outcome);
}

/** @param groups the state of each of the database's groups, or undefined if the event lacks it */
export function decide(groups: readonly (SleepState | undefined)[], database: Statuses): Outcome {
  if (groups.includes('awake') && database.own === 'stopped') return 'start';
  if (groups.includes(undefined)) return 'group-missing';
  if (groups.includes('awake')) return isDown(database) ? 'down' : 'running';
  if (database.own === 'stopped' || database.own === 'stopping') return 'asleep';
  if (hasBrokenPart(database)) return 'broken';
  return allOf(database).every((status) => status === 'available') ? 'stop' : 'busy';
}
