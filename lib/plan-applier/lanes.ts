import { groupBy } from '../group-by.ts';
import type { NodeId } from '../ids.ts';
import type { Plan } from '../model/plan.ts';
import { slotNameOf, taskKeyOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { changesTasks, type Lane, type Member, type Operation, type Stage, type Step } from './decision.ts';
import type { WorkingState } from './working-state.ts';

/** Actions of a part that are left for the cursor of its lane and for the pool's item. */
const OVERHEAD = 2;

/**
 * Divides the changes of tasks into lanes that can be written side by side. A lane has all operations of its nodes, in
 * their order, and one lane has all nodes that touch a volume of the pool. That leaves one tie between lanes: a slot that is
 * filled on another node. Such stops are a stage of their own, which is written first. `state` is the one before the plans.
 */
export function stagesOf(state: WorkingState, members: readonly Member[], allowance: number): Stage[] {
  const placements = members.flatMap(({ plan }) => plan.placements);
  let filled: Map<string, typeof placements> | undefined;
  const onVolumes = new Set<NodeId>();
  const first: Step[] = [];
  const rest: Step[] = [];
  for (const [member, { plan, decision }] of members.entries()) {
    for (const group of decision.groups.filter(changesTasks)) {
      const early: Operation[] = [];
      const late: Operation[] = [];
      for (const operation of group.operations) {
        if (claimsPoolVolume(state, plan, operation)) onVolumes.add(group.nodeId);
        const ending = operation.do === 'stop' || operation.do === 'preempt' ? orderOf(plan, operation) : undefined;
        if (ending) filled ??= groupBy(placements, slotNameOf);
        const isAwaited = ending && filled?.get(slotNameOf(ending))?.some(({ nodeId }) => nodeId !== group.nodeId);
        (isAwaited ? early : late).push(operation);
      }
      if (early.length > 0) first.push({ ...group, member, operations: early });
      if (late.length > 0) rest.push({ ...group, member, operations: late });
    }
  }
  const ownerOf = ({ nodeId }: Step): string => (onVolumes.has(nodeId) ? '#volumes' : nodeId);
  return [first, rest]
    .filter((steps) => steps.length > 0)
    .map((steps) => lanesOf([...groupBy(steps, ownerOf).values()], allowance));
}

function orderOf({ stops, preemptions, placements }: Plan, operation: Operation) {
  if (operation.do === 'count') return undefined;
  if (operation.do === 'stop') return stops[operation.entry];
  return (operation.do === 'preempt' ? preemptions : placements)[operation.entry];
}

function claimsPoolVolume(state: WorkingState, plan: Plan, operation: Operation): boolean {
  const order = orderOf(plan, operation);
  if (!order) return false;
  const held = operation.do === 'place' ? undefined : state.get('task', taskKeyOf(order));
  return [order, held].some((one) => one && 'volumes' in one && one.volumes.some(({ scope }) => scope === 'pool'));
}

/** Packs `units`, which must each stay in one lane, into transactions, and gives each of those to the shortest lane. */
function lanesOf(units: readonly Lane[], allowance: number): Lane[] {
  const total = units.reduce((sum, unit) => sum + actionsOf(unit), 0);
  // Smaller transactions are faster, so little work is spread over more lanes.
  const size = Math.min(allowance - OVERHEAD, Math.max(allowance / 2, Math.ceil(total / (APPLIER.lanes - 1))));
  const lanes = Array.from({ length: APPLIER.lanes }, () => ({ steps: [] as Step[], actions: 0 }));
  let [lane] = lanes;
  let room = size;
  for (const unit of units) {
    const actions = actionsOf(unit);
    if (!lane || actions > room) {
      lane = lanes.reduce((shortest, other) => (other.actions < shortest.actions ? other : shortest));
      room = size;
    }
    for (const step of unit) lane.steps.push(step);
    lane.actions += actions;
    room -= actions;
  }
  return lanes.map(({ steps }) => steps).filter((steps) => steps.length > 0);
}

/** One action for each task and each account. */
function actionsOf(steps: Lane): number {
  const tasks = steps.reduce((sum, { operations }) => sum + operations.length, 0);
  return tasks + new Set(steps.map(({ nodeId }) => nodeId)).size;
}
