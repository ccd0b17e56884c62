import { groupBy } from '../group-by.ts';
import type { NodeId } from '../ids.ts';
import type { PlanInput, Stop } from '../model/plan.ts';
import type { PlanResult } from '../model/result.ts';
import { hasOrders, type Step } from './reconcile/round.ts';

/** A message holds 1 MiB, and a result must have room for the ids of all nodes and tasks of its plan. */
const MOST = { orders: 2_000, bytes: 900_000 } as const;

/** The orders of one plan. */
export interface Batch {
  /** The slots that they are for, each with the node of its placement. */
  readonly slots: ReadonlyMap<number, NodeId | undefined>;
  readonly orders: Pick<PlanInput, 'placements' | 'stops' | 'preemptions' | 'allAtOnce'>;
}

/** Steps that go into one plan. */
interface Part {
  readonly steps: [number, Step][];
  /** The nodes that get placements, and the other nodes on which their steps stop tasks. */
  readonly targets: Set<NodeId | undefined>;
  readonly sources: Set<NodeId>;
  orders: number;
  bytes: number;
}

/**
 * As few plans as possible. Plain stops come first, in plans of their own. The nodes of a plan are decided one by one, so
 * a lost race rejects only the slots that were to go to its node, and counts at most once there.
 */
export function batchesOf(steps: ReadonlyMap<number, Step>): Batch[] {
  const ordered = [...steps].filter(([, step]) => hasOrders(step));
  const byNode = groupBy(ordered, ([, { placement }]) => placement?.nodeId);
  const stopping = partsOf(undefined, byNode.get(undefined) ?? []);
  byNode.delete(undefined);
  const placing: Part[] = [];
  for (const part of [...byNode].flatMap(([nodeId, own]) => partsOf(nodeId, own))) {
    const plan = placing.find((other) => mayJoin(other, part));
    if (plan) join(plan, part);
    else placing.push(part);
  }
  return [...stopping, ...placing].map(batchOf);
}

/** The slots whose orders have taken no effect. */
export function rejectedSlots({ slots }: Batch, { status, rejectedNodes }: PlanResult): number[] {
  if (status === 'applied') return [];
  const rejecting = new Set<NodeId | undefined>(rejectedNodes.map(({ nodeId }) => nodeId));
  return [...slots.keys()].filter((slot) => status !== 'partial' || rejecting.has(slots.get(slot)));
}

/** The steps of one node. They are one part, unless that is too large for a plan. */
function partsOf(target: NodeId | undefined, steps: readonly [number, Step][]): Part[] {
  const parts: Part[] = [];
  for (const entry of steps) {
    const [, { placement, stops = [], preemptions = [] }] = entry;
    const part: Part = {
      steps: [entry],
      targets: new Set([target]),
      sources: new Set(stops.flatMap(({ nodeId }) => (nodeId === target ? [] : nodeId))),
      orders: Number(placement !== undefined) + stops.length + preemptions.length,
      bytes: Buffer.byteLength(JSON.stringify([placement, linkedStops(entry[1]), preemptions])),
    };
    const last = parts.at(-1);
    if (last && hasRoom(last, part)) join(last, part);
    else parts.push(part);
  }
  return parts;
}

function hasRoom(plan: Part, part: Part): boolean {
  return plan.orders + part.orders <= MOST.orders && plan.bytes + part.bytes <= MOST.bytes;
}

/** A node that rejects a plan rejects its stops too, so no slot may depend on a stop on another slot's target. */
function mayJoin(plan: Part, part: Part): boolean {
  if (!hasRoom(plan, part) || [...part.sources].some((nodeId) => plan.targets.has(nodeId))) return false;
  return ![...part.targets].some((nodeId) => nodeId && plan.sources.has(nodeId));
}

function join(plan: Part, part: Part): void {
  plan.steps.push(...part.steps);
  for (const nodeId of part.targets) plan.targets.add(nodeId);
  for (const nodeId of part.sources) plan.sources.add(nodeId);
  plan.orders += part.orders;
  plan.bytes += part.bytes;
}

/** Nothing is stopped without its successor. */
function linkedStops({ placement, stops = [] }: Step): Stop[] {
  return stops.map((stop) => (placement ? { ...stop, replacedBy: placement.taskId } : stop));
}

function batchOf({ steps, targets }: Part): Batch {
  const allAtOnce = targets.size === 1;
  return {
    slots: new Map(steps.map(([slot, { placement }]) => [slot, placement?.nodeId])),
    orders: {
      allAtOnce,
      placements: steps.flatMap(([, { placement }]) => placement ?? []),
      stops: steps.flatMap(([, step]) => (allAtOnce ? (step.stops ?? []) : linkedStops(step))),
      preemptions: steps.flatMap(([, { preemptions }]) => preemptions ?? []),
    },
  };
}
