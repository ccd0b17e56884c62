import type { NodeId } from '../../ids.ts';
import { type Definition, isJob } from '../../model/definition.ts';
import { hasUnnamedVolumes } from '../../model/image-volumes.ts';
import { isTerminal } from '../../model/task-states.ts';
import { whyUnschedulable } from '../placement/constraints.ts';
import type { Round, Slot } from './round.ts';
import { asEnded, hasStarted, isWanted, type SlotTask } from './slot-view.ts';

/** An agent passes a task's unnamed volumes on to its restart. These rules say what a restart is, and keep it on that node. */

/** The first task of the series of restarts that `last` ends. Undefined if none of them has started, and so none has data. */
function firstOfSeries(last: SlotTask): string | undefined {
  return last.restartOf ?? (hasStarted(last) ? last.taskId : undefined);
}

/** The payload's `restartOf` for the task that follows `last`. An update, a move and each try of a job start from the image. */
export function restartOf(
  { mode }: Definition,
  last: SlotTask | undefined,
  next: Pick<SlotTask, 'template' | 'nodeId'>,
): string | undefined {
  const isRestart = last?.template === next.template && last.nodeId === next.nodeId && !isJob(mode);
  return isRestart ? firstOfSeries(last) : undefined;
}

/** The ended task of a service's only replica, if its unnamed volumes would be a reason to restart it on the same node. */
export function crashedOnlyReplicaOf({ mode, replicas, movable }: Definition, { tasks }: Slot): SlotTask | undefined {
  if (mode !== 'replicated' || replicas > 1 || movable) return undefined;
  const last = tasks.findLast(isWanted);
  return last && isTerminal(asEnded(last).state) && firstOfSeries(last) ? last : undefined;
}

/** The node that has the unnamed volumes of a service's only replica, if it restarts with `hash` and the node still takes tasks. */
export function unnamedVolumesNodeOf(
  { definition, templates, nodes }: Round,
  slot: Slot,
  hash: string,
): NodeId | undefined {
  const last = crashedOnlyReplicaOf(definition, slot);
  const [template, node] = [templates.get(hash), last && nodes.get(last.nodeId)];
  if (last?.template !== hash || !template || !node || whyUnschedulable(definition, node)) return undefined;
  return hasUnnamedVolumes(template, slot.imageVolumes ?? []) ? last.nodeId : undefined;
}
