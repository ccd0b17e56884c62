import type { Plan } from '../model/plan.ts';
import { slotNameOf, taskKeyOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { type BatchMember, changesTasks, type Lane, type LaneStep, type Operation, type Stage } from './decision.ts';
import { RESERVED_ACTIONS, splitWhereUntied } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/** Steps that must be written one after the other, because they share nodes, slots or volumes. */
interface StepChain {
  readonly stage: number;
  readonly steps: LaneStep[];
  /** The nodes, slots and volumes whose latest write is in this chain. */
  readonly keys: Set<string>;
}

/**
 * Divides the task writes into lanes, which are written in parallel. Steps that share a node, slot or volume keep their
 * order: they go into one lane, or into successive stages.
 *
 * Steps that must share a transaction merge the chains of their nodes. If the merged chain would exceed one
 * transaction, they start a chain in the next stage instead, or else many moves would put all nodes into one lane.
 * `state` is the state before the plans.
 */
export function stagesOf(state: WorkingState, members: readonly BatchMember[], maxActions: number): Stage[] {
  const keysOf = conflictKeys(state, members);
  const steps = members.flatMap(({ decision }, member) =>
    decision.groups.filter(changesTasks).map((group) => ({ member, ...group })),
  );
  const stages: Set<StepChain>[] = [];
  const lastChainByKey = new Map<string, StepChain>();
  for (const unit of splitWhereUntied(['plan', 'move'], steps)) {
    const keys = unit.flatMap(keysOf);
    const earlier = [...new Set(keys.flatMap((key) => lastChainByKey.get(key) ?? []))];
    const stage = Math.max(0, ...earlier.map((chain) => chain.stage));
    const conflicting = earlier.filter((chain) => chain.stage === stage);
    const needsNextStage =
      conflicting.length > 1 &&
      countActions([...conflicting.flatMap((one) => one.steps), ...unit]) > maxActions - RESERVED_ACTIONS;
    const fresh: StepChain = { stage: needsNextStage ? stage + 1 : stage, steps: [], keys: new Set() };
    const [chain = fresh, ...joined] = needsNextStage ? [] : conflicting;
    for (const other of joined) stages[stage]?.delete(other);
    chain.steps.push(...joined.flatMap((other) => other.steps), ...unit);
    for (const key of [...joined.flatMap((other) => [...other.keys]), ...keys]) {
      lastChainByKey.get(key)?.keys.delete(key);
      lastChainByKey.set(key, chain);
      chain.keys.add(key);
    }
    stages[chain.stage] = (stages[chain.stage] ?? new Set()).add(chain);
  }
  return stages.map((chains) =>
    packIntoLanes(
      [...chains].map((chain) => chain.steps),
      maxActions,
    ),
  );
}

/** Returns a function that lists what a step can conflict on: its node, pool volumes, and slots with a stopped task. */
function conflictKeys(state: WorkingState, members: readonly BatchMember[]): (step: LaneStep) => string[] {
  const vacatedSlots = new Set(members.flatMap(({ plan }) => [...plan.stops, ...plan.preemptions].map(slotNameOf)));
  return ({ member, nodeId, operations }) => {
    const { plan } = members[member] as BatchMember;
    const keys: string[] = [nodeId];
    for (const operation of operations) {
      const order = vacatedSlots.size > 0 && planEntryOf(plan, operation);
      if (order && vacatedSlots.has(slotNameOf(order))) keys.push(`slot ${slotNameOf(order)}`);
      if (claimsPoolVolume(state, plan, operation)) keys.push('#volumes');
    }
    return keys;
  };
}

function planEntryOf({ stops, preemptions, placements }: Plan, operation: Operation) {
  if (operation.do === 'count') return undefined;
  if (operation.do === 'stop') return stops[operation.entry];
  return (operation.do === 'preempt' ? preemptions : placements)[operation.entry];
}

function claimsPoolVolume(state: WorkingState, plan: Plan, operation: Operation): boolean {
  const order = planEntryOf(plan, operation);
  if (!order) return false;
  const storedTask = operation.do === 'place' ? undefined : state.get('task', taskKeyOf(order));
  return [order, storedTask].some(
    (one) => one && 'volumes' in one && one.volumes.some(({ scope }) => scope === 'pool'),
  );
}

/** Packs `units`, which must each stay in one lane, into transactions, and gives each of those to the shortest lane. */
function packIntoLanes(units: readonly Lane[], maxActions: number): Lane[] {
  const total = units.reduce((sum, unit) => sum + countActions(unit), 0);
  // Smaller transactions are faster, and conflict less with tasks that end. One lane is spare, as packing leaves gaps.
  const evenShare = Math.ceil(total / (APPLIER.lanes - 1));
  const smallest = Math.min(maxActions / 2, APPLIER.leastPartActions);
  const size = Math.min(maxActions - RESERVED_ACTIONS, Math.max(smallest, evenShare));
  const lanes = Array.from({ length: APPLIER.lanes }, () => ({ steps: [] as LaneStep[], actions: 0 }));
  let [lane] = lanes;
  let room = size;
  for (const unit of units) {
    const actions = countActions(unit);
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

/** Counts the transaction actions that the steps need: one for each task operation and one for each node. */
function countActions(steps: Lane): number {
  const tasks = steps.reduce((sum, { operations }) => sum + operations.length, 0);
  return tasks + new Set(steps.map(({ nodeId }) => nodeId)).size;
}
