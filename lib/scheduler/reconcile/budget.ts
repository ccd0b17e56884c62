import type { Definition, RolloutPolicy } from '../../model/definition.ts';
import type { Progress } from '../state/progress.ts';
import type { Rollout } from '../state/record.ts';
import { STAYED_UP_SECONDS } from './restart.ts';

/**
 * The availability budget, which updates and relocations share: no further replica that may serve is stopped while
 * `parallelism` of the slots that were moved are on their way or unhealthy, however late they have failed.
 */

/** At most this many slots move at once, so that restarts always get their turn. */
const MOST_MOVES = 50;

export function policyOf(definition: Definition, { template, target }: Rollout): RolloutPolicy {
  return target === template ? definition.update : definition.rollback;
}

/** The slots that were moved, and are unhealthy now. One that runs and asks for its next move does not hold that up. */
function casualtiesOf({ moved, moves, down, unknown, failing, waiting, blocked }: Progress): number[] {
  const asks = (slot: number): boolean => waiting.has(slot) || blocked.has(slot);
  const unhealthy = new Set([...down, ...unknown, ...[...failing].filter((slot) => !asks(slot))]);
  return [...unhealthy].filter((slot) => moved.has(slot) && !moves.has(slot));
}

export interface Budget {
  /** The moves that may begin for slots that are down, which have nothing to lose. */
  readonly forDown: number;
  /** Those of them that may stop a task that runs. */
  readonly forServing: number;
  /** The unhealthy slots that use up the budget, if waiting for the moves under way is not enough. */
  readonly spentOn: readonly number[];
}

export function budgetOf(definition: Definition, progress: Progress): Budget {
  const { moves, rollout, size = 0 } = progress;
  const policy = policyOf(definition, rollout);
  const { parallelism, failureAction, maxFailureRatio } = policy;
  const forDown = Math.min(parallelism || MOST_MOVES, MOST_MOVES) - moves.size;
  if (parallelism === 0 || failureAction === 'continue') return { forDown, forServing: forDown, spentOn: [] };
  const casualties = casualtiesOf(progress);
  const left = parallelism - Math.max(0, casualties.length - Math.floor(maxFailureRatio * size));
  const spentOn = left <= 0 ? casualties : awaitedByLastReplica(progress, policy);
  return { forDown, forServing: spentOn.length > 0 ? 0 : Math.min(forDown, left - moves.size), spentOn };
}

/** The last replica that serves is not stopped while others are expected back, whatever has taken them away. */
function awaitedByLastReplica({ down, unknown, blocked, size = 0 }: Progress, policy: RolloutPolicy): number[] {
  const away = [...down, ...unknown];
  const isAsked = policy.order === 'start-first' || policy.parallelism >= size || policy.maxFailureRatio > 0;
  return isAsked || size - away.length > 1 ? [] : away.filter((slot) => !blocked.has(slot));
}

/** True if a move of the slot may begin now. Broken slots go before healthy ones. */
export function hasTurn(slot: number, { forDown, forServing }: Budget, { moves, down, urgent }: Progress): boolean {
  if (moves.has(slot)) return false;
  if (down.has(slot)) return forDown > 0;
  return forServing > 0 && (urgent.size === 0 || urgent.has(slot));
}

/** Notes since when nothing moves or waits, and every slot that was moved is healthy. */
export function noteCalm(progress: Progress, now: number): void {
  const { moved, moves, waiting, blocked, calmSince = now } = progress;
  const isBusy = moves.size + waiting.size > 0 || [...blocked.values()].some(({ moving }) => moving);
  progress.calmSince = moved.size === 0 || isBusy || casualtiesOf(progress).length > 0 ? undefined : calmSince;
}

/** What fails after a long calm is not the fault of a move. */
export function forgetOldMoves(progress: Progress, now: number): void {
  if (progress.calmSince === undefined || now < progress.calmSince + STAYED_UP_SECONDS * 1000) return;
  progress.moved.clear();
  progress.calmSince = undefined;
}
