import { isJob } from '../../model/definition.ts';
import { brokenConstraint, mismatchOf } from '../placement/constraints.ts';
import { isGlobal, isPinning } from '../placement/demand.ts';
import type { SchedulerNode } from '../state/node.ts';
import type { Move } from '../state/record.ts';
import { beginMove, followMove } from './move.ts';
import { FRESH, restartAfter } from './restart.ts';
import { replicasOf } from './rollout.ts';
import { hasOrders, type Round, type Slot, type Step, stopsOf } from './round.ts';
import { completesRun, isOfRun, isWanted, mayRun, type SlotTask } from './slot-view.ts';
import { lastOf, pinOf, release, succeed } from './successor.ts';

/** The one decision about a slot. Restarts, updates and drains all pass through it, so they cannot fight. */
export function decideSlot(round: Round, slot: Slot): Step {
  const { definition, progress } = round;
  const node = slot.nodeId && round.nodes.get(slot.nodeId);
  // The slot of a node goes with it, so there the task alone is the proof.
  const isComplete = isJob(definition.mode) && slot.tasks.some((task) => completesRun(task, definition));
  if (isComplete && !node) progress.done.add(slot.key);
  const step = node ? unlessGlobalRuns(round, slot, node) : undefined;
  if (step || (!node && slot.key > replicasOf(definition))) {
    progress.moves.delete(slot.key);
    progress.failed.delete(slot.key);
    return step ?? retire(round, slot);
  }
  if (!isJob(definition.mode)) return decideServiceSlot(round, slot);
  progress.moves.delete(slot.key);
  return decideJobSlot(round, slot);
}

/** The step for a global slot whose node is to get no new task. */
function unlessGlobalRuns(round: Round, slot: Slot, node: SchedulerNode): Step | undefined {
  const { definition, templates, progress, nodes } = round;
  if (definition.removed || !isGlobal(definition.mode)) return retire(round, slot);
  const wanted = slot.tasks.filter(isWanted);
  const driver = templates.get(progress.rollout.target)?.driver ?? 'container';
  if (mismatchOf(definition, driver, node)) {
    // A job's task may finish, and is then the proof that it has.
    return isJob(definition.mode) && wanted.some((task) => isOfRun(task, definition)) ? {} : retire(round, slot);
  }
  if (definition.mode === 'global' && round.drained.has(node.nodeId)) return { stops: stopsOf(wanted) };
  if (isOpenToGlobal(definition.mode, node)) return undefined;
  // The node keeps what it has, and its next change brings the slot up again.
  const [oldest, ...others] = wanted.filter((task) => mayRun(task, nodes));
  if (!oldest) return {};
  return others.length > 0 ? { stops: stopsOf(others) } : release(round, slot, oldest);
}

/** A node that is ineligible for a limited time has its slot, which is blocked until then. */
export function isOpenToGlobal(mode: string, { status, eligibility, eligibleAt, drain }: SchedulerNode): boolean {
  return (
    status === 'ready' && (eligibility === 'eligible' || eligibleAt !== undefined) && (!drain || mode === 'global')
  );
}

/** Empties a slot that is not to be. A pinned one keeps its last task, and so its pin. */
function retire({ definition, templates }: Round, slot: Slot): Step {
  const last = lastOf(slot);
  const isKept = last && !definition.removed && !slot.nodeId && isPinning(definition, templates.get(last.template));
  const kept = isKept ? [last] : [];
  const others = slot.tasks.filter((task) => task.desiredState !== 'remove' && !kept.includes(task));
  return { stops: [...stopsOf(kept.filter(isWanted)), ...stopsOf(others, 'remove')] };
}

/** Jobs have no rollout: a new template is a new run, and a drain lets them finish. */
function decideJobSlot(round: Round, slot: Slot): Step {
  const { definition, progress, nodes } = round;
  const { template } = definition;
  const wanted = slot.tasks.filter(isWanted);
  if (slot.tasks.some((task) => completesRun(task, definition))) {
    return { stops: stopsOf(wanted.filter((task) => !completesRun(task, definition) && !slot.nodeId)) };
  }
  if (progress.done.has(slot.key)) return { stops: stopsOf(wanted) };
  if (wanted.length > 1) return { stops: stopsOf(wanted.slice(0, -1)), again: true };
  const last = lastOf(slot);
  if (!last || !isOfRun(last, definition)) return succeed(round, slot, { ...FRESH, template });
  return isWanted(last) && mayRun(last, nodes) ? release(round, slot, last) : restart(round, slot, template);
}

function decideServiceSlot(round: Round, slot: Slot): Step {
  const { progress, nodes } = round;
  const followed = followMove(round, slot);
  if (typeof followed === 'object') return followed;
  const head = slot.tasks.find(isWanted);
  const isUp = head !== undefined && mayRun(head, nodes);
  if (head?.state === 'running' && progress.rollout.state === 'complete' && head.template === progress.rollout.target) {
    progress.stable ??= head.template;
  }
  const stay = () => (isUp ? release(round, slot, head) : restart(round, slot, templateToRestart(round, slot)));
  const isMoving = progress.moves.has(slot.key) && !progress.moves.get(slot.key)?.ended;
  const aim = isMoving ? undefined : aimOf(round, slot, head, isUp);
  if (!aim) return stay();
  const step = beginMove(round, slot, aim, followed === 'dropped');
  if (!step.waits && !step.lack) return step;
  // Until it can move, the slot is kept running as it is. A new task is looked at again, and then asks for its move.
  const meanwhile = stay();
  if (hasOrders(meanwhile)) return { ...meanwhile, again: true };
  return step.waits ? { ...meanwhile, waits: true } : step;
}

/** The move that the slot needs, if any. */
function aimOf(
  round: Round,
  slot: Slot,
  head: SlotTask | undefined,
  isUp: boolean,
): Pick<Move, 'kind' | 'template'> | undefined {
  const { definition, progress, nodes } = round;
  const { target, state } = progress.rollout;
  const template = head?.template ?? templateToRestart(round, slot);
  if (template !== target && state !== 'paused' && !progress.failed.has(slot.key)) {
    return { kind: 'update', template: target };
  }
  const node = head && isUp && !slot.nodeId ? nodes.get(head.nodeId) : undefined;
  if (!node) return undefined;
  const mustLeave = brokenConstraint(definition, node) || (node.drain && !pinOf(round, slot, template));
  return mustLeave ? { kind: 'relocation', template: templateToRestart(round, slot) } : undefined;
}

/** A slot restarts with its own template while a newer one is on trial, so that a bad release cannot spread. */
function templateToRestart({ progress, templates }: Round, slot: Slot): string {
  const { rollout, stable, moves, failed } = progress;
  const move = moves.get(slot.key);
  const last = lastOf(slot);
  const isOnTrial = rollout.state === 'updating' || rollout.state === 'paused' || failed.has(slot.key);
  const choices = [
    move?.ended ? undefined : move?.template,
    last && (isOnTrial || isWanted(last)) ? last.template : undefined,
    rollout.state === 'paused' ? stable : undefined,
  ];
  return choices.find((hash) => hash !== undefined && templates.has(hash)) ?? rollout.target;
}

/** Fills a slot that has no task which may run. An end without a successor stays unacknowledged. */
function restart(round: Round, slot: Slot, template: string): Step {
  const last = lastOf(slot);
  const how = last?.template === template ? restartAfter(last, round.definition, round.now) : FRESH;
  return typeof how === 'string' ? {} : succeed(round, slot, { ...how, template });
}
