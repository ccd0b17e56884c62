import type { Definition, RolloutPolicy } from '../../model/definition.ts';
import { STAYED_UP_SECONDS } from '../../settings/scheduler.ts';
import { RESERVED_CODE } from '../placement/holds.ts';
import { isDownOrUnknown, type Progress, setMembership } from '../state/progress.ts';
import type { Rollout } from '../state/record.ts';

/**
 * The disruption budget for updates and relocations (together called moves). No further serving replica is stopped
 * while `parallelism` slots are moving, or are unhealthy after their move.
 */

/** The maximum number of slots that are updated or relocated at once, so that restarts are never starved. */
const MAX_CONCURRENT_MOVES = 50;

/** The policy of a rollback applies only until it has finished. Later drains follow that of an update again. */
export function policyOf(definition: Definition, { template, target, state }: Rollout): RolloutPolicy {
  return target === template || state === 'rolled-back' ? definition.update : definition.rollback;
}

/**
 * True if the slot is unhealthy after an update or relocation. One that runs and awaits its next move does not count.
 */
function isUnhealthyAfterMove(slot: number, progress: Progress): boolean {
  const { moved, moves, failing, waiting, blocked } = progress;
  if (!moved.has(slot) || moves.has(slot)) return false;
  return isDownOrUnknown(progress, { key: slot }) || (failing.has(slot) && !waiting.has(slot) && !blocked.has(slot));
}

function slotsUnhealthyAfterMove(progress: Progress): Set<number> {
  const { down, unknown, failing } = progress;
  return new Set([...down, ...unknown, ...failing].filter((slot) => isUnhealthyAfterMove(slot, progress)));
}

export interface DisruptionBudget {
  /** How many more updates or relocations may start for slots that are already down. */
  readonly forDown: number;
  /** How many more updates or relocations may start that stop a running task. */
  readonly forServing: number;
  /** The unhealthy slots that exhaust the budget. Empty if it is enough to wait for the moves in progress. */
  readonly spentOn: ReadonlySet<number>;
}

/** The unhealthy slots that a budget depends on. */
interface Unhealthy {
  readonly casualties: Set<number>;
  /** The slots that are down or unreachable, and are expected to recover. */
  readonly awaited: Set<number>;
}

function unhealthyOf(progress: Progress): Unhealthy {
  const away = [...progress.down, ...progress.unknown];
  return {
    casualties: slotsUnhealthyAfterMove(progress),
    awaited: new Set(away.filter((slot) => isExpectedToRecover(slot, progress))),
  };
}

/**
 * Reasons for being unschedulable that may end only when another slot moves. Waiting for such a slot could deadlock.
 */
const CODES_RESOLVED_BY_MOVES: readonly string[] = ['no-room', 'replicas-per-node', RESERVED_CODE];

/**
 * True if a down slot is worth waiting for: it is not blocked, or it still has a task and does not depend on other
 * moves.
 */
function isExpectedToRecover(slot: number, { blocked }: Progress): boolean {
  const unschedulable = blocked.get(slot);
  return (
    !unschedulable ||
    (Boolean(unschedulable.moving) &&
      !unschedulable.exclusions.some(({ code }) => !code || CODES_RESOLVED_BY_MOVES.includes(code)))
  );
}

const NO_SLOTS: ReadonlySet<number> = new Set();

export function budgetOf(
  definition: Definition,
  progress: Progress,
  unhealthy: Unhealthy = unhealthyOf(progress),
): DisruptionBudget {
  const { moves, rollout, size = 0 } = progress;
  const { parallelism, failureAction, maxFailureRatio } = policyOf(definition, rollout);
  const forDown = Math.min(parallelism || MAX_CONCURRENT_MOVES, MAX_CONCURRENT_MOVES) - moves.size;
  if (parallelism === 0 || failureAction === 'continue') return { forDown, forServing: forDown, spentOn: NO_SLOTS };
  const { casualties, awaited } = unhealthy;
  const left = parallelism - Math.max(0, casualties.size - Math.floor(maxFailureRatio * size));
  // Do not stop the last serving replica while others are expected to recover, unless the policy accepts an outage.
  const protectsLastReplica = parallelism < size && maxFailureRatio === 0 && wouldStopLast({ definition, progress });
  const spentOn = left <= 0 ? casualties : protectsLastReplica ? awaited : NO_SLOTS;
  return { forDown, forServing: spentOn.size > 0 ? 0 : Math.min(forDown, left - moves.size), spentOn };
}

/**
 * True if moving a serving replica would leave none. The `doubted` slots count as not serving. Without `progress`, all
 * replicas are assumed to serve.
 */
export function wouldStopLast(
  { definition, progress }: { readonly definition: Definition; readonly progress?: Progress },
  doubted: Iterable<number> = [],
): boolean {
  const { order } = progress ? policyOf(definition, progress.rollout) : definition.update;
  const { down = NO_SLOTS, unknown = NO_SLOTS, size = definition.replicas } = progress ?? {};
  const others = [...doubted].filter((slot) => !down.has(slot) && !unknown.has(slot));
  return order !== 'start-first' && size - down.size - unknown.size - others.length <= 1;
}

/**
 * The disruption budget during one round. It collects the unhealthy slots once, and updates them slot by slot. They are
 * collected again only if another rollout begins.
 */
export class RoundBudget {
  readonly #definition: Definition;
  readonly #progress: Progress;
  #known: (Unhealthy & { readonly target: string }) | undefined;

  constructor(definition: Definition, progress: Progress) {
    this.#definition = definition;
    this.#progress = progress;
  }

  /** The budget as it is during the decision about `slot`. */
  at(slot: number): DisruptionBudget {
    const { target } = this.#progress.rollout;
    if (this.#known?.target !== target) this.#known = { ...unhealthyOf(this.#progress), target };
    this.updateSlot(slot);
    return budgetOf(this.#definition, this.#progress, this.#known);
  }

  /** Updates the budget after a decision about `slot`. */
  updateSlot(slot: number): void {
    if (!this.#known) return;
    setMembership(this.#known.casualties, slot, isUnhealthyAfterMove(slot, this.#progress));
    setMembership(
      this.#known.awaited,
      slot,
      isDownOrUnknown(this.#progress, { key: slot }) && isExpectedToRecover(slot, this.#progress),
    );
  }
}

/** True if the budget lets the slot's update or relocation start now. Unhealthy slots go first. */
export function mayStartMove(
  slot: number,
  { forDown, forServing }: DisruptionBudget,
  { moves, down, urgent }: Progress,
): boolean {
  if (moves.has(slot)) return false;
  if (down.has(slot)) return forDown > 0;
  return forServing > 0 && (urgent.size === 0 || urgent.has(slot));
}

/**
 * Updates `calmSince`: since when no slot has been moving or waiting to move, and all moved slots have been healthy.
 */
export function updateCalmSince(progress: Progress, now: number): void {
  const { moved, moves, waiting, blocked, calmSince = now } = progress;
  const isBusy = moves.size + waiting.size > 0 || [...blocked.values()].some(({ moving }) => moving);
  progress.calmSince = moved.size === 0 || isBusy || slotsUnhealthyAfterMove(progress).size > 0 ? undefined : calmSince;
}

/**
 * Forgets which slots were moved after ten quiet minutes, so that later failures do not use up the disruption budget.
 */
export function forgetOldMoves(progress: Progress, now: number): void {
  if (progress.calmSince === undefined || now < progress.calmSince + STAYED_UP_SECONDS * 1000) return;
  progress.moved.clear();
  progress.calmSince = undefined;
}
