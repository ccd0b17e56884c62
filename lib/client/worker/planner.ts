import { ulid } from 'ulid';
import * as z from 'zod/mini';
import { type NodeId, nodeId } from '../../ids.ts';
import { accountOf, type Holding, withResourceChange } from '../../model/account.ts';
import { findFitFailure } from '../../model/fit.ts';
import { holdingOf } from '../../model/holding.ts';
import { nodeSpecSchema } from '../../model/node.ts';
import { type PlanInput, type PlannedPlacement, plannedPlacementSchema } from '../../model/plan.ts';
import { amountOf, TASKS_RESOURCE } from '../../model/resources.ts';
import { NO_SERVICE, type TaskKey, taskKeyOf } from '../../model/task.ts';
import { InvalidInputError, parsed } from '../../schema.ts';
import { warningOnce } from '../passed-over.ts';
import type { NodeView, PoolSnapshot } from './snapshot.ts';

const taskSchema = z.extend(plannedPlacementSchema, { nodeId: z.optional(nodeId) });

/** A placement of a new task. Without `nodeId`, every node of the snapshot is considered. */
export type PlannerTask = z.input<typeof taskSchema>;

/** The reason why a node would reject a task, in the form of `rejectedNodes`. */
export interface PlannerRefusal {
  readonly nodeId: string;
  readonly code: string;
  readonly message: string;
}

type PlannerSnapshot = Pick<PoolSnapshot, 'pool' | 'index' | 'nodes' | 'removedServices'>;
type Placements = NonNullable<PlanInput['placements']>;

/** A checked task, with what it asks for and the nodes that it may go to. */
interface Request {
  readonly task: Omit<PlannedPlacement, 'nodeId'>;
  readonly holding: Holding;
  readonly nodes: Iterable<NodeView>;
}

/** Stands for the node of a task that has none yet. What a task asks for is the same on every node. */
const SOME_NODE = 'some-node' as NodeId;

/** A worker makes a planner for each plan, so they share what has been said. */
const warnOnce = warningOnce();
const NO_SLOT =
  'a task has ifNew but no slot, so it can run once on each node; to run a job only once, give it a serviceId and a slot';

const STATUS_CODES = { down: 'node-down', disconnected: 'node-disconnected', initializing: 'node-not-ready' } as const;

/**
 * Builds one plan from a snapshot, with the plan applier's rules. It sends nothing, and does not change the snapshot. A snapshot
 * has neither the tasks of slots nor the volumes with the scope `pool`, so Berth may still reject a placement for those. Every
 * method that takes a task throws InvalidInputError if the task is invalid, or names a node that the snapshot does not have.
 */
export class SnapshotPlanner {
  readonly #snapshot: PlannerSnapshot;
  readonly #nodes: Map<string, NodeView>;
  readonly #placements = new Map<TaskKey, Placements[number]>();

  /** Throws InvalidInputError if `snapshot` is not one. */
  constructor(snapshot: PlannerSnapshot) {
    checkSnapshot(snapshot);
    this.#snapshot = snapshot;
    this.#nodes = new Map(snapshot.nodes.map((node) => [node.nodeId, node]));
  }

  /** The nodes on which the task fits, the best fit first. They include what this planner has placed. */
  nodesFor(task: PlannerTask): NodeView[] {
    const request = this.#requestOf(task);
    const spareOn = spareAfter(request.holding);
    return [...request.nodes]
      .filter((node) => !this.#refusalOf(node, request))
      .map((node) => ({ node, spare: spareOn(node) }))
      .sort((a, b) => a.spare - b.spare)
      .map(({ node }) => node);
  }

  /** The reason of each node on which the task does not fit. */
  refusalsOf(task: PlannerTask): PlannerRefusal[] {
    const request = this.#requestOf(task);
    return [...request.nodes].flatMap((node) => this.#refusalOf(node, request) ?? []);
  }

  /**
   * Adds the task to the plan, on its `nodeId` or else on the node that it fits best. Returns that node as it is with the task, or
   * undefined if the task does not fit.
   */
  place(task: PlannerTask): NodeView | undefined {
    const request = this.#requestOf(task);
    if (request.task.ifNew && request.task.slot === undefined) warnOnce(NO_SLOT);
    const node = this.#bestFor(request);
    if (!node) return undefined;
    const placement = { ...request.task, nodeId: node.nodeId };
    const key = taskKeyOf(placement);
    if (this.#placements.has(key)) throw invalidTask('taskId', `task ${task.taskId} is already in the plan`);
    const after = { ...node, ...withResourceChange(node, { gives: [], takes: [holdingOf(placement)] }) };
    this.#nodes.set(node.nodeId, after);
    // The task is kept as it was written, because its defaults would make the message longer.
    this.#placements.set(key, { ...structuredClone(task), nodeId: node.nodeId });
    return after;
  }

  /** The plan with the tasks that were placed. `fields` are its other fields. The default `planId` is a new ULID. */
  plan(
    fields: Partial<Omit<PlanInput, 'pool' | 'snapshotIndex' | 'placements'>> = {},
  ): PlanInput & { placements: Placements } {
    const { pool, index } = this.#snapshot;
    const placements = [...this.#placements.values()];
    return { ...fields, planId: fields.planId ?? ulid(), pool, snapshotIndex: index, placements };
  }

  #requestOf(input: PlannerTask): Request {
    const { nodeId: chosen, ...task } = parsed(taskSchema, input, 'the task');
    if (task.serviceId === NO_SERVICE && task.slot !== undefined) {
      throw invalidTask('serviceId', 'a task without a service has no slot: name its service, or omit the slot');
    }
    const holding = holdingOf({ ...task, nodeId: SOME_NODE });
    checkOwnClaims(task, holding);
    if (chosen === undefined) return { task, holding, nodes: this.#nodes.values() };
    const node = this.#nodes.get(chosen);
    if (!node) throw invalidTask('nodeId', `the snapshot of pool ${this.#snapshot.pool} has no node ${chosen}`);
    return { task, holding, nodes: [node] };
  }

  /** The full check costs far more than the score, so only a node that beats the best one so far gets it. */
  #bestFor(request: Request): NodeView | undefined {
    const spareOn = spareAfter(request.holding);
    let best: NodeView | undefined;
    let least = Number.POSITIVE_INFINITY;
    for (const node of request.nodes) {
      const spare = spareOn(node);
      if (spare < least && !this.#refusalOf(node, request)) [best, least] = [node, spare];
    }
    return best;
  }

  /** The checks are in the order of `evaluateNode`, so the code is the one that the result would have. */
  #refusalOf(node: NodeView, { task, holding }: Request): PlannerRefusal | undefined {
    const { nodeId: id, status, eligibility, drain } = node;
    const refusal = (code: string, message: string): PlannerRefusal => ({ nodeId: id, code, message });
    if (status !== 'ready') return refusal(STATUS_CODES[status], `node ${id} is ${status}`);
    if (drain && !task.toleratesDrain) return refusal('node-ineligible', `node ${id} is draining`);
    if (eligibility !== 'eligible') return refusal('node-ineligible', `node ${id} is not eligible`);
    if (this.#snapshot.removedServices?.includes(task.serviceId)) {
      return refusal('service-removed', `service ${task.serviceId} is being removed`);
    }
    const misfit = findFitFailure(node, { gives: [], takes: [holding] });
    return misfit && refusal(misfit.code, misfit.message);
  }
}

/**
 * The score of best fit: the parts of a node's resources that would stay free, added up. Resources that the task does not need
 * count too, so a task without a GPU avoids nodes with free GPUs. A node that is short of a resource scores infinity.
 */
function spareAfter({ resources }: Holding): (node: NodeView) => number {
  const asked = new Map(Object.entries(resources).filter(([, amount]) => amount > 0));
  return ({ capacity, free }) => {
    for (const [name, amount] of asked) if (amount > amountOf(free, name)) return Number.POSITIVE_INFINITY;
    let spare = 0;
    for (const name of Object.keys(capacity)) {
      const whole = amountOf(capacity, name);
      if (whole > 0 && name !== TASKS_RESOURCE) spare += (amountOf(free, name) - (asked.get(name) ?? 0)) / whole;
    }
    return spare;
  };
}

function invalidTask(path: string, message: string): InvalidInputError {
  return new InvalidInputError('the task', [{ path, message }]);
}

/** A task whose claims collide with each other would wait for room for ever. It does not even fit a node that is made for it. */
function checkOwnClaims({ cores, devices }: Request['task'], holding: Holding): void {
  if (holding.claims.length < 2) return;
  const empty = nodeSpecSchema.parse({ nodeId: SOME_NODE, pool: 'some-pool', capacity: {} });
  const node = accountOf({ ...empty, cores, devices: devices.map((id) => ({ id, healthy: true })) });
  const claim = findFitFailure(node, { gives: [], takes: [{ ...holding, resources: {} }] })?.claim;
  if (claim !== undefined) throw invalidTask('', `it claims ${claim} twice`);
}

/** Finds a missing `await`, and nodes that were written by hand or have been through JSON. */
function checkSnapshot(snapshot: PlannerSnapshot | undefined): void {
  const invalid = (path: string, what: string): InvalidInputError =>
    new InvalidInputError('the snapshot', [{ path, message: `expected ${what} that await berth.snapshot() returns` }]);
  if (!Array.isArray(snapshot?.nodes) || !Number.isSafeInteger(snapshot.index)) throw invalid('', 'the object');
  const at = snapshot.nodes.findIndex(
    (node?: NodeView) => !(node?.claims instanceof Map && node.status && node.capacity && node.free),
  );
  if (at >= 0) throw invalid(`nodes[${at}]`, 'one of the nodes');
}
