import { groupBy } from '../group-by.ts';
import type { NodeId } from '../ids.ts';
import type { PlanInput, Stop } from '../model/plan.ts';
import type { PlanResult } from '../model/result.ts';
import { needsPlan, type SlotAction } from './reconcile/round.ts';

/**
 * The size limits of a plan. An SQS message holds 1 MiB, and the result must hold the ids of all its nodes and tasks.
 */
const PLAN_LIMITS = { orders: 2_000, bytes: 900_000 } as const;

/** The placements, stops and preemptions of one plan. */
export interface PlanBatch {
  /** The slots that the plan changes, each with the node of its placement. */
  readonly slots: ReadonlyMap<number, NodeId | undefined>;
  readonly orders: Pick<PlanInput, 'placements' | 'stops' | 'preemptions' | 'allAtOnce'>;
}

/** The slot actions that are being collected for one plan. */
interface PlanDraft {
  readonly steps: [number, SlotAction][];
  /** The nodes that get placements, and the other nodes on which their steps stop tasks. */
  readonly targets: Set<NodeId | undefined>;
  readonly sources: Set<NodeId>;
  orders: number;
  bytes: number;
}

/**
 * Packs slot actions into as few plans as possible, with plain stops first in their own plans. Each node of a plan is
 * decided separately, so a lost race rejects only the slots bound for that node, and counts at most once there.
 */
export function batchesOf(steps: ReadonlyMap<number, SlotAction>): PlanBatch[] {
  const ordered = [...steps].filter(([, step]) => needsPlan(step));
  const byNode = groupBy(ordered, ([, { placement }]) => placement?.nodeId);
  const stopping = draftsForNode(undefined, byNode.get(undefined) ?? []);
  byNode.delete(undefined);
  const placing: PlanDraft[] = [];
  for (const part of [...byNode].flatMap(([nodeId, own]) => draftsForNode(nodeId, own))) {
    const plan = placing.find((other) => mayJoin(other, part));
    if (plan) join(plan, part);
    else placing.push(part);
  }
  return [...stopping, ...placing].map(batchOf);
}

/** Returns the slots whose part of the plan was not applied. */
export function rejectedSlots({ slots }: PlanBatch, { status, rejectedNodes }: PlanResult): number[] {
  if (status === 'applied') return [];
  const rejecting = new Set<NodeId | undefined>(rejectedNodes.map(({ nodeId }) => nodeId));
  return [...slots.keys()].filter((slot) => status !== 'partial' || rejecting.has(slots.get(slot)));
}

/** Collects the actions for one target node, and splits them only if they exceed a plan. */
function draftsForNode(target: NodeId | undefined, steps: readonly [number, SlotAction][]): PlanDraft[] {
  const parts: PlanDraft[] = [];
  for (const entry of steps) {
    const [, { placement, stops = [], preemptions = [] }] = entry;
    const part: PlanDraft = {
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

function hasRoom(plan: PlanDraft, part: PlanDraft): boolean {
  return plan.orders + part.orders <= PLAN_LIMITS.orders && plan.bytes + part.bytes <= PLAN_LIMITS.bytes;
}

/**
 * True if `part` can be added to `plan`. A rejecting node also rejects its stops, so no node may get both a placement
 * and a stop that a placement elsewhere depends on.
 */
function mayJoin(plan: PlanDraft, part: PlanDraft): boolean {
  if (!hasRoom(plan, part) || [...part.sources].some((nodeId) => plan.targets.has(nodeId))) return false;
  return ![...part.targets].some((nodeId) => nodeId && plan.sources.has(nodeId));
}

function join(plan: PlanDraft, part: PlanDraft): void {
  plan.steps.push(...part.steps);
  for (const nodeId of part.targets) plan.targets.add(nodeId);
  for (const nodeId of part.sources) plan.sources.add(nodeId);
  plan.orders += part.orders;
  plan.bytes += part.bytes;
}

/** Adds `replacedBy` to a slot's stops, so that they commit only if the replacement does. */
function linkedStops({ placement, stops = [] }: SlotAction): Stop[] {
  return stops.map((stop) => (placement ? { ...stop, replacedBy: placement.taskId } : stop));
}

function batchOf({ steps, targets }: PlanDraft): PlanBatch {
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
