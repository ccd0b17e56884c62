import { canonicalJson, sha256 } from '../../hash.ts';
import { type Definition, isJob } from '../../model/definition.ts';
import { isGlobal } from '../placement/demand.ts';
import { beginRollout, endMoveDelays, failSlot, type Progress, requeue, setSlotHealth } from '../state/progress.ts';
import type { Rollout } from '../state/record.ts';
import { withoutRelease } from '../state/releases.ts';
import { keyOfNode, range } from '../state/slot-keys.ts';
import { policyOf } from './budget.ts';
import { isSurplus, replicasOf, resizeSlots, slotsFor } from './replicas.ts';

type Nodes = Iterable<{ readonly nodeId: string }>;

/** Queues all of a service's slots for a check. For a removed service, these are all that it ever had. */
export function queueAllSlots(progress: Progress, definition: Definition, nodes: Nodes): void {
  requeue(progress, definition.removed ? range(1, progress.extent) : slotsFor(replicasOf(definition), progress));
  if (!isGlobal(definition.mode) && !progress.seen?.global) return;
  const keys = [...nodes].map(({ nodeId }) => keyOfNode(nodeId));
  requeue(progress, keys);
}

/** Updates the scheduler's state for a new definition. `nodes` are needed if the old or the new mode is global. */
export function adoptDefinition(progress: Progress, definition: Definition, nodes: Nodes, haveData = false): void {
  const { version, changedAt, replicas: _replicas, file: _file, ...rest } = definition;
  const { seen, rollout } = progress;
  const { template, run, mode } = definition;
  const replicas = replicasOf(definition);
  const policy = sha256(canonicalJson(rest)).toString('hex', 0, 12);
  const empty = resizeSlots(progress, seen?.replicas ?? 0, replicas, haveData);
  if (seen?.policy !== policy) queueAllSlots(progress, definition, nodes);
  // Retry blocked slots. The definition is rewritten unchanged when a user gives up a volume, which may unblock them.
  else if (seen.replicas === replicas) requeue(progress, progress.blocked.keys());
  // Have the pool evaluated, as capacity that was reserved for this global service may be free now.
  if (seen?.global) progress.untold = true;
  // Also compare `run`, as several changes may arrive together. A template that is applied again gets a new rollout.
  const isNewRelease = template !== rollout.template || (seen !== undefined && seen.run !== run);
  if (isNewRelease || (isJob(mode) && rollout.state !== 'complete')) {
    beginRollout(progress, { template, target: template, state: isJob(mode) ? 'complete' : 'updating' });
  } else if (replicas === 1 && seen?.replicas !== 1) spareLastReplica(progress, definition);
  // Count new slots as down, so that an immediate scale-down removes them before slots whose tasks are starting.
  for (const slot of empty) setSlotHealth(progress, slot, { isDown: true, isUnknown: false, isFailing: false });
  if (seen?.run !== run || !isJob(mode)) progress.done.clear();
  const runAt = seen?.run === run ? seen.runAt : changedAt;
  progress.seen = { version, policy, replicas, global: isGlobal(mode), run, runAt };
}

/**
 * Counts a failure if scaling down to one removes the slot that was trying an unproven release. Otherwise the last good
 * replica would be updated to that release.
 */
function spareLastReplica(progress: Progress, definition: Definition): void {
  const { rollout, moved, down } = progress;
  if (rollout.state !== 'updating' || rollout.proven) return;
  const slot = [...moved].find((one) => down.has(one) && isSurplus(one, definition, progress));
  if (slot === undefined) return;
  const cause = `the new task of ${definition.serviceId}#${slot} was abandoned before any had run`;
  countFailure(progress, definition, { slot, cause }, []);
}

/**
 * Counts a slot whose new task has failed, and pauses or rolls back once `maxFailureRatio` is exceeded. `isLate` is
 * true for a failure soon after the rollout has finished.
 */
export function countFailure(
  progress: Progress,
  definition: Definition,
  { slot, cause, isLate = false }: { readonly slot: number; readonly cause: string; readonly isLate?: boolean },
  nodes: Nodes,
): void {
  const { rollout, stable, failed, size = 0 } = progress;
  const { failureAction, maxFailureRatio } = isLate ? definition.update : policyOf(definition, rollout);
  failSlot(progress, slot);
  const canStillFail = isUnderWay(rollout) || isLate;
  if (!canStillFail || failureAction === 'continue' || failed.size <= maxFailureRatio * size) return;
  if (rollout.state === 'rolling-back' || rollout.state === 'rolled-back') {
    const combinedCause = `${rollout.cause}; in the rollback ${cause}`;
    // If the rollback target itself crashed, `stable` is now the release before it, so roll back to that.
    if (stable !== undefined && stable !== rollout.target) rollBack(progress, definition, combinedCause, nodes);
    else progress.rollout = { ...rollout, state: 'paused', cause: combinedCause };
  } else if (failureAction === 'pause') {
    progress.rollout = { ...rollout, state: 'paused', cause };
  } else if (stable === undefined || stable === rollout.target) {
    progress.rollout = { ...rollout, state: 'paused', cause: `${cause}; there is no template to roll back to` };
  } else rollBack(progress, definition, cause, nodes);
}

function rollBack(progress: Progress, definition: Definition, cause: string, nodes: Nodes): void {
  const { rollout, stable = rollout.target } = progress;
  beginRollout(progress, { template: rollout.template, target: stable, state: 'rolling-back', cause });
  queueAllSlots(progress, definition, nodes);
}

export function isUnderWay({ state }: Rollout): boolean {
  return state === 'updating' || state === 'rolling-back';
}

export function isFinished({ state }: Rollout): boolean {
  return state === 'complete' || state === 'rolled-back';
}

/**
 * True if a finished rollout can still be rolled back by crashes, because no task of it has run for ten minutes yet.
 */
export function mayStillRollBack({ rollout, stable }: Progress, { update }: Definition, now: number): boolean {
  const { proven, lasted, target, judgedUntil } = rollout;
  if (update.failureAction !== 'rollback' || stable === undefined || stable === target || lasted) return false;
  const isJudgedByTime = judgedUntil !== undefined && (now < judgedUntil || !proven);
  return isFinished(rollout) && (lasted === false || isJudgedByTime);
}

/** The slots that have crashed after their move, and have neither recovered nor counted as failed yet. */
export function undecidedSlots({ failing, moved, failed }: Progress): number[] {
  return [...failing].filter((slot) => moved.has(slot) && !failed.has(slot));
}

/** Finishes the rollout once every slot is updated, and none that has crashed is still awaiting its outcome. */
export function finishRollout(progress: Progress, now: number): void {
  const { rollout, moves, todo, unsettled, waiting, blocked } = progress;
  if (todo.size + unsettled.size + waiting.size > 0) return;
  if ([...moves.values()].some(({ ended }) => !ended)) return;
  if ([...blocked.values()].some(({ moving }) => moving)) return;
  endMoveDelays(progress, Number.POSITIVE_INFINITY);
  if (!isUnderWay(rollout) || undecidedSlots(progress).length > 0) return;
  progress.rollout = {
    ...progress.rollout,
    state: rollout.state === 'updating' ? 'complete' : 'rolled-back',
    completeAt: now,
    lasted: rollout.lasted ?? false,
  };
  progress.healthyWith = withoutRelease(progress.healthyWith, rollout.target);
}
