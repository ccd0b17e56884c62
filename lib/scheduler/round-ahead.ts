import type { PlanResult } from '../model/result.ts';
import { RACES } from '../settings/settings.ts';
import { FULL_ROUND } from './pace.ts';
import { type Batch, batchesOf } from './plans.ts';
import { type Decision, decide } from './reconcile/decide.ts';
import type { Facts, Slot } from './reconcile/round.ts';
import { type Progress, setUnsettled } from './state/progress.ts';

/**
 * A large scale-up decides its next round while the plan applier commits the last one. That decision reads, stores and sends
 * nothing until the results are in, so it can always be dropped, and never more than one round is in the queue.
 */

export interface DecidedRound extends Decision {
  readonly facts: Facts;
  readonly slots: readonly Slot[];
  readonly batches: readonly Batch[];
  /** When the reading of its snapshot began. */
  readonly readAt: number;
}

/** Leaves two seconds to send a plan before a lost race would count against its node. */
const OLDEST_SNAPSHOT_MS = (RACES.excusedSeconds - 2) * 1000;
/** A smaller round is the first of its evaluation, or shows that the applier is behind. */
export const LEAST_OVERLAPPED_ROUND = FULL_ROUND / 4;

/** True for a round that only gives new slots their first tasks. Anything else needs a current view of the pool. */
function onlyFills({ slots, steps, progress, facts }: DecidedRound): boolean {
  if (progress.moves.size > 0 || facts.volumes.size > 0 || !facts.neighbours) return false;
  return slots.every(({ isUnused, key }) => isUnused && steps.get(key)?.placement);
}

/** The round of the unused `slots`, on the nodes as `last` leaves them. Undefined if it cannot be decided that way. */
export function decideAhead(
  last: DecidedRound,
  slots: readonly Slot[],
  stored: Progress,
  now: number,
): DecidedRound | undefined {
  if (!onlyFills(last) || now - last.readAt > OLDEST_SNAPSHOT_MS) return undefined;
  const facts = { ...last.facts, now };
  const decision = decide(facts, stored, slots, { nodes: [...last.nodes.values()] });
  setUnsettled(decision.progress, last.steps.keys(), false);
  const round = { ...decision, facts, slots, batches: batchesOf(decision.steps), readAt: last.readAt };
  return onlyFills(round) ? round : undefined;
}

/** True if the round before `ahead` went as presumed, and quickly enough for a next one of `size` to be full. */
export function isConfirmed(
  ahead: DecidedRound,
  results: readonly (PlanResult | undefined)[],
  size: number,
  now: number,
): boolean {
  const isApplied = results.every((result) => result?.status === 'applied');
  return isApplied && size === FULL_ROUND && now - ahead.readAt <= OLDEST_SNAPSHOT_MS;
}
