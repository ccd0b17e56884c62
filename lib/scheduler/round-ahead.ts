import type { PlanResult } from '../model/result.ts';
import { RACES } from '../settings/settings.ts';
import { FULL_ROUND } from './pace.ts';
import { batchesOf, type PlanBatch } from './plans.ts';
import { type Decision, decide } from './reconcile/decide.ts';
import type { RoundInput, Slot } from './reconcile/round.ts';
import { type Progress, setUnsettled } from './state/progress.ts';

/**
 * A large scale-up decides its next round while the plan applier commits the last one. That decision reads, stores and sends
 * nothing until the results are in, so it can always be dropped, and never more than one round is in the queue.
 */

export interface DecidedRound extends Decision {
  readonly facts: RoundInput;
  readonly slots: readonly Slot[];
  readonly batches: readonly PlanBatch[];
  /** When the read of the round's snapshot began. */
  readonly readAt: number;
}

/** The maximum snapshot age for deciding ahead. It leaves two seconds before a lost race would count against a node. */
const MAX_SNAPSHOT_AGE_MS = (RACES.excusedSeconds - 2) * 1000;
/**
 * The minimum round size for deciding the next round ahead. A smaller one is the first, or means the applier is behind.
 */
export const MIN_SLOTS_TO_DECIDE_AHEAD = FULL_ROUND / 4;

/** True for a round that only gives new slots their first tasks. Anything else needs a current view of the pool. */
function onlyFillsNewSlots({ slots, steps, progress, facts }: DecidedRound): boolean {
  if (progress.moves.size > 0 || facts.volumes.size > 0 || !facts.neighbours) return false;
  return slots.every(({ isUnused, key }) => isUnused && steps.get(key)?.placement);
}

/** Decides a round of new slots, assuming that the plans of `last` succeed. Undefined if it needs fresh reads. */
export function decideAhead(
  last: DecidedRound,
  slots: readonly Slot[],
  stored: Progress,
  now: number,
): DecidedRound | undefined {
  if (!onlyFillsNewSlots(last) || now - last.readAt > MAX_SNAPSHOT_AGE_MS) return undefined;
  const facts = { ...last.facts, now };
  const decision = decide(facts, stored, slots, { nodes: [...last.nodes.values()] });
  setUnsettled(decision.progress, last.steps.keys(), false);
  const round = { ...decision, facts, slots, batches: batchesOf(decision.steps), readAt: last.readAt };
  return onlyFillsNewSlots(round) ? round : undefined;
}

/** True if a round that was decided ahead may be sent: the previous plans were all applied, and quickly enough. */
export function isConfirmed(
  ahead: DecidedRound,
  results: readonly (PlanResult | undefined)[],
  size: number,
  now: number,
): boolean {
  const isApplied = results.every((result) => result?.status === 'applied');
  return isApplied && size === FULL_ROUND && now - ahead.readAt <= MAX_SNAPSHOT_AGE_MS;
}
