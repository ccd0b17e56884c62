import type { NodeId } from '../../ids.ts';
import { isJob } from '../../model/definition.ts';
import { longestStopSecondsOf } from '../../model/stop-delay.ts';
import type { Template } from '../../model/template.ts';
import { policyOf } from './budget.ts';
import type { Round, Slot, SlotAction } from './round.ts';
import { mayLinger, mayRun, type SlotTask } from './slot-view.ts';

/** Decides whether a slot's next task may start while an earlier one has not ended. */

/**
 * A slot waits while this many of its tasks are still stopping after failed health checks, so that they cannot fill their
 * node. Another release does not wait for them, because it may be the fix.
 */
const MAX_HUNG_TASKS = 2;

/** A slot's next task. It has no id until it is placed. */
interface Successor {
  readonly template: string;
  readonly taskId?: string;
}

export type OverlapFacts = Pick<Round, 'definition' | 'progress' | 'nodes'>;

/** True if `next` must not start before another task of its slot has ended. */
export function mustWait(round: OverlapFacts, slot: Pick<Slot, 'tasks'>, next: Successor): boolean {
  const { nodes } = round;
  const others = slot.tasks.filter(({ taskId, preemptedBy }) => taskId !== next.taskId && preemptedBy === undefined);
  const alive = others.filter((task) => mayRun(task, nodes) || mayLinger(task, nodes));
  const hung = alive.filter(({ endsAs, template }) => endsAs === 'failed' && template === next.template);
  return hung.length >= MAX_HUNG_TASKS || alive.some((task) => !mayOverlap(round, slot, task));
}

/**
 * Start-first allows two tasks in a slot, whatever the reason for the new one. A task of a release that is rolled back
 * follows the rollback's order, until a task of another release has been allowed to run in its slot.
 */
function mayOverlap(
  { definition, progress: { rollout } }: OverlapFacts,
  { tasks }: Pick<Slot, 'tasks'>,
  task: SlotTask,
): boolean {
  const isReplaced = tasks.some((other) => other.template !== task.template && other.desiredState === 'running');
  const { order } =
    task.template === rollout.template && !isReplaced ? policyOf(definition, rollout) : definition.update;
  return order === 'start-first' && !isJob(definition.mode);
}

/** The nodes on which a task that could start at once would wait for an earlier one to leave its fixed port. */
export function nodesWithPortInUse(round: Round, slot: Slot, template: string): ReadonlySet<NodeId> {
  const { ports = [] } = round.templates.get(template) ?? {};
  const hasPort = (task: SlotTask): boolean =>
    task.ports.some(({ value }) => ports.some(({ published }) => published === value));
  const holders = slot.tasks.filter((task) => mayLinger(task, round.nodes) && hasPort(task));
  return new Set(mustWait(round, slot, { template }) ? [] : holders.map(({ nodeId }) => nodeId));
}

/** True if an agent may hold back a task of this template until a stopping task has left a port, a GPU or a volume. */
function hasExclusiveNeeds({ ports, reservations, mounts }: Template): boolean {
  const hasVolume = mounts.some(({ type, source }) => type === 'volume' && source);
  return ports.length > 0 || (reservations.gpu ?? 0) > 0 || hasVolume;
}

/** Keeps `progress.heldUntil` up to date with the tasks that a slot's action stops. */
export function noteStops({ progress, templates, now }: Round, { tasks }: Slot, { stops = [] }: SlotAction): void {
  for (const task of tasks) {
    const template = templates.get(task.template);
    const isStopped = task.state === 'running' && stops.some(({ taskId }) => taskId === task.taskId);
    if (!isStopped || !template || !hasExclusiveNeeds(template)) continue;
    progress.heldUntil = Math.max(progress.heldUntil ?? 0, now + longestStopSecondsOf(template) * 1000);
  }
}
