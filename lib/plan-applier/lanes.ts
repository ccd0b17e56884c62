import type { Plan } from '../model/plan.ts';
import { slotNameOf, taskKeyOf } from '../model/task.ts';
import { APPLIER } from '../settings/settings.ts';
import { changesTasks, type Lane, type Member, type Operation, type Stage, type Step } from './decision.ts';
import { cutOutside, PART_OVERHEAD } from './ties.ts';
import type { WorkingState } from './working-state.ts';

/** Steps that must be written one after the other, because they share nodes, slots or volumes. */
interface Strand {
  readonly stage: number;
  readonly steps: Step[];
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
export function stagesOf(state: WorkingState, members: readonly Member[], allowance: number): Stage[] {
  const keysOf = sharedKeys(state, members);
  const steps = members.flatMap(({ decision }, member) =>
    decision.groups.filter(changesTasks).map((group) => ({ member, ...group })),
  );
  const stages: Set<Strand>[] = [];
  const lastOn = new Map<string, Strand>();
  for (const unit of cutOutside(['plan', 'move'], steps)) {
    const keys = unit.flatMap(keysOf);
    const earlier = [...new Set(keys.flatMap((key) => lastOn.get(key) ?? []))];
    const stage = Math.max(0, ...earlier.map((strand) => strand.stage));
    const met = earlier.filter((strand) => strand.stage === stage);
    const waits =
      met.length > 1 && actionsOf([...met.flatMap((one) => one.steps), ...unit]) > allowance - PART_OVERHEAD;
    const fresh: Strand = { stage: waits ? stage + 1 : stage, steps: [], keys: new Set() };
    const [strand = fresh, ...joined] = waits ? [] : met;
    for (const other of joined) stages[stage]?.delete(other);
    strand.steps.push(...joined.flatMap((other) => other.steps), ...unit);
    for (const key of [...joined.flatMap((other) => [...other.keys]), ...keys]) {
      lastOn.get(key)?.keys.delete(key);
      lastOn.set(key, strand);
      strand.keys.add(key);
    }
    stages[strand.stage] = (stages[strand.stage] ?? new Set()).add(strand);
  }
  return stages.map((strands) =>
    lanesOf(
      [...strands].map((strand) => strand.steps),
      allowance,
    ),
  );
}

/** Returns a function that lists what a step can conflict on: its node, pool volumes, and slots with a stopped task. */
function sharedKeys(state: WorkingState, members: readonly Member[]): (step: Step) => string[] {
  const vacated = new Set(members.flatMap(({ plan }) => [...plan.stops, ...plan.preemptions].map(slotNameOf)));
  return ({ member, nodeId, operations }) => {
    const { plan } = members[member] as Member;
    const keys: string[] = [nodeId];
    for (const operation of operations) {
      const order = vacated.size > 0 && orderOf(plan, operation);
      if (order && vacated.has(slotNameOf(order))) keys.push(`slot ${slotNameOf(order)}`);
      if (claimsPoolVolume(state, plan, operation)) keys.push('#volumes');
    }
    return keys;
  };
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
  // Smaller transactions are faster, and conflict less with tasks that end. One lane is spare, as packing leaves gaps.
  const evenShare = Math.ceil(total / (APPLIER.lanes - 1));
  const smallest = Math.min(allowance / 2, APPLIER.leastPartActions);
  const size = Math.min(allowance - PART_OVERHEAD, Math.max(smallest, evenShare));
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

/** Counts the transaction actions that the steps need: one for each task operation and one for each node. */
function actionsOf(steps: Lane): number {
  const tasks = steps.reduce((sum, { operations }) => sum + operations.length, 0);
  return tasks + new Set(steps.map(({ nodeId }) => nodeId)).size;
}
