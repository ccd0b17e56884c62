import { BugError } from '../../errors.ts';
import type { NodeId, TaskId } from '../../ids.ts';
import { placementSchema } from '../../model/placement.ts';
import { isLive } from '../../model/task.ts';
import { payloadText } from '../../model/template.ts';
import { demandOf, isPinning } from '../placement/demand.ts';
import type { Request } from '../placement/placer.ts';
import { preemptionFor } from '../placement/preemption.ts';
import { keyOfNode } from '../state/slot-keys.ts';
import type { Restart } from './restart.ts';
import { type Round, refOf, type Slot, type Step, stopsOf } from './round.ts';
import { isWanted, mayRun, type SlotTask } from './slot-view.ts';

export interface Succession extends Restart {
  readonly template: string;
  /** True to leave the present task running beside the new one. */
  readonly startFirst?: boolean;
}

/** The newest task that is not on its way out of the tables. It is the slot's memory. */
export function lastOf({ tasks }: Slot): SlotTask | undefined {
  return tasks.findLast(isWanted) ?? tasks.findLast(({ desiredState }) => desiredState !== 'remove');
}

export function nextSequence({ progress }: Round, { key, tasks }: Slot): number {
  return Math.max((tasks.at(-1)?.sequence ?? 0) + 1, progress.moves.get(key)?.sequence ?? 0);
}

/** The node that holds the slot's data, if a task of `template` needs it. */
export function pinOf({ definition, templates }: Round, slot: Slot, template: string): NodeId | undefined {
  const last = lastOf(slot);
  const isPinned = last && [last.template, template].every((hash) => isPinning(definition, templates.get(hash)));
  return isPinned ? last.nodeId : undefined;
}

/** Gives the slot a new task, and in the same plan stops its present one. Without a node it stops nothing. */
export function succeed(round: Round, slot: Slot, succession: Succession): Step {
  const { definition, nodes, placer, victims } = round;
  const { startFirst = false, failures, delaySeconds } = succession;
  const request = requestOf(round, slot, succession);
  const wanted = slot.tasks.filter(isWanted);
  const free = placer.choose(request);
  const found = free ? { nodeId: free, victims: [] } : preemptionFor(nodes, definition, request, victims);
  if (!found) return withoutNode(round, slot, succession, request);

  const taskId = round.newId() as TaskId;
  const place = { taskId, slot: slot.nodeId ? undefined : slot.key, nodeId: found.nodeId };
  const demand = demandOf(definition, request.template, place);
  const preempted = found.victims.map(({ task }) => task);
  placer.take(demand, request, preempted);
  for (const victim of found.victims) victims.delete(victim);
  const sequence = nextSequence(round, slot);
  return {
    placement: {
      ...demand,
      payload: payloadText({ template: succession.template, sequence, failures, delaySeconds }),
      desiredState: !startFirst && slot.tasks.some((task) => isAwaited(round, task)) ? 'ready' : 'running',
      ...(startFirst ? {} : { replaces: wanted.find(isLive)?.taskId ?? null }),
    },
    stops: startFirst ? [] : stopsOf(wanted),
    preemptions: preempted.map((task) => ({ ...refOf(task), preemptedBy: taskId })),
  };
}

/** True if a successor must not start before this task has ended. */
function isAwaited({ nodes }: Round, task: SlotTask): boolean {
  return mayRun(task, nodes) && task.preemptedBy === undefined;
}

/** Starts a task that was placed as `ready`, once its predecessors have ended. */
export function release(round: Round, slot: Slot, task: SlotTask): Step {
  if (task.desiredState !== 'ready' || round.nodes.get(task.nodeId)?.status !== 'ready') return {};
  if (slot.tasks.some((other) => other !== task && isAwaited(round, other))) return {};
  const fields = Object.entries(task).filter(([name]) => name in placementSchema.shape);
  return { placement: { ...placementSchema.parse(Object.fromEntries(fields)), desiredState: 'running' } };
}

function requestOf(round: Round, slot: Slot, { template: hash, startFirst, elsewhere }: Succession): Request {
  const template = round.templates.get(hash);
  if (!template) throw new BugError(`template ${hash} was not read`);
  const wanted = slot.tasks.filter(isWanted);
  const failedOn = elsewhere ? slot.tasks.slice(-1).map(({ nodeId }) => nodeId) : [];
  return {
    template,
    pin: slot.nodeId ?? pinOf(round, slot, hash),
    avoid: [...failedOn, ...round.rejecting],
    ...(startFirst || round.stopRelease === 'terminal' ? { beside: wanted } : { releases: wanted }),
  };
}

function withoutNode(round: Round, slot: Slot, succession: Succession, request: Request): Step {
  const { placer, nodes } = round;
  const present = slot.tasks.filter((task) => isWanted(task) && mayRun(task, nodes));
  // Where a task keeps its room until it has ended, the stop goes first. Its end brings the slot up again.
  const releases = slot.tasks.filter((task) => !task.released && !(succession.startFirst && isWanted(task)));
  if (round.stopRelease === 'terminal' && releases.length > 0) {
    const beside = succession.startFirst ? present : [];
    if (placer.choose({ ...request, releases, beside }))
      return { stops: succession.startFirst ? [] : stopsOf(present) };
  }
  const home = request.pin ?? present[0]?.nodeId;
  return {
    lack: {
      template: succession.template,
      pinned: request.pin !== undefined,
      moving: present.length > 0,
      home: home && keyOfNode(home),
      exclusions: placer.explain(request),
    },
  };
}
