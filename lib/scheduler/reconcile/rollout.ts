import { canonicalJson, sha256 } from '../../hash.ts';
import { type Definition, isJob, type RolloutPolicy } from '../../model/definition.ts';
import { isGlobal } from '../placement/demand.ts';
import type { Progress } from '../state/progress.ts';
import type { Rollout } from '../state/record.ts';
import { keyOfNode, range } from '../state/slot-keys.ts';

/** At most this many slots move at once, so that restarts always get their turn. */
const MOST_MOVES = 50;

type Nodes = readonly { readonly nodeId: string }[];

export function policyOf(definition: Definition, { template, target }: Rollout): RolloutPolicy {
  return target === template ? definition.update : definition.rollback;
}

/** The number of moves that may begin. */
export function freeMoves(definition: Definition, { rollout, moves }: Progress): number {
  return Math.min(policyOf(definition, rollout).parallelism || MOST_MOVES, MOST_MOVES) - moves.size;
}

export function replicasOf({ mode, replicas, removed }: Definition): number {
  return removed || isGlobal(mode) ? 0 : replicas;
}

/** Has every slot looked at that the service is to have, or had under the definition that was seen last. */
export function sweep(progress: Progress, definition: Definition, nodes: Nodes): void {
  const { seen, extent } = progress;
  const highest = definition.removed ? extent : Math.max(replicasOf(definition), seen?.replicas ?? 0);
  for (const slot of range(1, highest)) progress.todo.add(slot);
  if (isGlobal(definition.mode) || seen?.global) for (const { nodeId } of nodes) progress.todo.add(keyOfNode(nodeId));
}

/** Brings the record up to a definition that it has not seen. `nodes` are needed if either of them is global. */
export function notice(progress: Progress, definition: Definition, nodes: Nodes): void {
  const { version, changedAt: _changedAt, replicas: _replicas, ...rest } = definition;
  const { seen } = progress;
  const { template, run, mode } = definition;
  const replicas = replicasOf(definition);
  const policy = sha256(canonicalJson(rest)).toString('hex', 0, 12);
  if (seen?.policy !== policy) sweep(progress, definition, nodes);
  else for (const slot of between(seen.replicas, replicas)) progress.todo.add(slot);
  // Changes may be seen together. A template that has come back, as after a removal, gets another try.
  const isAnother = template !== progress.rollout.template || (seen !== undefined && seen.run !== run);
  if (isAnother || (isJob(mode) && progress.rollout.state !== 'complete')) {
    begin(progress, { template, target: template, state: isJob(mode) ? 'complete' : 'updating' });
  }
  if (seen?.run !== run || !isJob(mode)) progress.done.clear();
  progress.extent = Math.max(progress.extent, replicas);
  progress.seen = { version, policy, replicas, global: isGlobal(mode), run };
}

function between(a: number, b: number): number[] {
  return range(Math.min(a, b) + 1, Math.max(a, b));
}

/** The slots that are moving keep their turn, and those that have failed get the next ones. */
function begin(progress: Progress, rollout: Rollout): void {
  progress.rollout = rollout;
  for (const slot of progress.failed) progress.urgent.add(slot);
  for (const slot of progress.urgent) progress.waiting.add(slot);
  progress.failed.clear();
  for (const [slot, move] of progress.moves) {
    if (move.ended) progress.moves.delete(slot);
    else progress.moves.set(slot, { ...move, checkAt: 0 });
  }
}

function isTolerated({ failed, rollout }: Progress, definition: Definition, slots: number): boolean {
  return failed.size <= policyOf(definition, rollout).maxFailureRatio * slots;
}

/** The size of a service: its nodes, and the number of its slots. */
export interface Extent {
  readonly nodes: Nodes;
  readonly slots: number;
}

/** Counts a failed move, and takes the failure action if that is one too many. */
export function countFailure(
  progress: Progress,
  definition: Definition,
  failure: { readonly slot: number; readonly cause: string },
  { nodes, slots }: Extent,
): void {
  const { rollout, stable } = progress;
  const { failureAction } = policyOf(definition, rollout);
  progress.failed.add(failure.slot);
  if (!isUnderWay(rollout) || failureAction === 'continue' || isTolerated(progress, definition, slots)) return;
  const { cause } = failure;
  if (rollout.state === 'rolling-back') {
    progress.rollout = { ...rollout, state: 'paused', cause: `${rollout.cause}; in the rollback ${cause}` };
  } else if (failureAction === 'pause') {
    progress.rollout = { ...rollout, state: 'paused', cause };
  } else if (stable === undefined || stable === rollout.target) {
    progress.rollout = { ...rollout, state: 'paused', cause: `${cause}; there is no template to roll back to` };
  } else {
    begin(progress, { template: rollout.template, target: stable, state: 'rolling-back', cause });
    sweep(progress, definition, nodes);
  }
}

function isUnderWay({ state }: Rollout): boolean {
  return state === 'updating' || state === 'rolling-back';
}

/** Ends the rollout if no slot is left to move. A template that no slot has proven is no target for a rollback. */
export function conclude(progress: Progress, definition: Definition, slots: number): void {
  const { rollout, moves, todo, unsettled, waiting, blocked } = progress;
  if (todo.size + unsettled.size + waiting.size > 0) return;
  if ([...moves.values()].some(({ ended }) => !ended)) return;
  if ([...blocked.values()].some(({ moving }) => moving)) return;
  moves.clear();
  if (!isUnderWay(rollout)) return;
  if (rollout.proven && isTolerated(progress, definition, slots)) progress.stable = rollout.target;
  progress.rollout = { ...rollout, state: rollout.state === 'updating' ? 'complete' : 'rolled-back' };
}
