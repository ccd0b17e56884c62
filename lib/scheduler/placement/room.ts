import type { NodeId, TaskId } from '../../ids.ts';
import { accountAt, type Holding, withResourceChange } from '../../model/account.ts';
import { AGENT_GROUP_LABELS } from '../../model/agent-group.ts';
import { CHOSEN_PORTS } from '../../model/chosen-ports.ts';
import type { Definition } from '../../model/definition.ts';
import { type FitFailure, findFitFailure } from '../../model/fit.ts';
import { holdingOf } from '../../model/holding.ts';
import type { Placement } from '../../model/placement.ts';
import type { Task } from '../../model/task.ts';
import type { DriverName, Template } from '../../model/template.ts';
import { newerKeysOf, unhonouredKeysOf } from '../../model/template-keys.ts';
import type { EpochMs } from '../../time.ts';
import type { SchedulerNode } from '../state/node.ts';
import { mismatchOf, whyUnschedulable, withRuntimeStatus } from './constraints.ts';
import { isGlobal, isPinnedByVolume, placementFor, taskCountOn } from './demand.ts';

/** Nodes by id. Each decided placement is subtracted, so that later ones see the remaining capacity. */
export type Nodes = Map<NodeId, SchedulerNode>;

/**
 * Indexes nodes by id, with expired ineligibility lifted. With `driver`, an unresponsive runtime sets the node's
 * status.
 */
export function nodesAt(nodes: readonly SchedulerNode[], now: EpochMs, driver?: DriverName): Nodes {
  const seen: Nodes = new Map();
  for (const stored of nodes.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))) {
    const node = driver ? withRuntimeStatus(driver, stored) : stored;
    seen.set(node.nodeId, accountAt(node, now) as SchedulerNode);
  }
  return seen;
}

/** The tasks that a new one takes the place of. */
export interface ReplacedTasks {
  /** Replaced tasks whose resources the new task may use. */
  readonly releases?: readonly Task[] | undefined;
  /** Replaced tasks that keep their resources for now, but do not count for `maxReplicasPerNode`. */
  readonly beside?: readonly Task[] | undefined;
}

function unreleasedOn(nodeId: NodeId, tasks: readonly Task[] = []): Task[] {
  return tasks.filter((task) => task.nodeId === nodeId && !task.released);
}

/** A task that a node is asked to take. */
interface Candidate extends ReplacedTasks {
  readonly node: SchedulerNode;
  readonly definition: Definition;
  readonly template: Template;
}

/** The first of `FILTERS` that a node fails, which is why it cannot take a task. The reason has the same words for all nodes that it holds for. */
export interface FilterFailure {
  readonly code: string;
  readonly reason: string;
}

/** The filters that a node must pass. Permanent reasons come first, because only the first failure is shown. */
const FILTERS: readonly { readonly code: string; readonly explain: (candidate: Candidate) => string | undefined }[] = [
  { code: 'mismatch', explain: ({ node, definition, template }) => mismatchOf(definition, template.driver, node) },
  { code: 'spot', explain: spotFilter },
  {
    code: 'closed',
    explain: ({ node, definition, template }) => whyUnschedulable(definition, withRuntimeStatus(template.driver, node)),
  },
  { code: 'old-agent', explain: agentVersionFilter },
  { code: 'replicas-per-node', explain: replicaLimitFilter },
  { code: 'no-room', explain: capacityFilter },
];

export function failedFilter(
  node: SchedulerNode,
  definition: Definition,
  template: Template,
  { releases, beside }: ReplacedTasks = {},
): FilterFailure | undefined {
  const candidate = { node, definition, template, releases, beside };
  for (const { code, explain } of FILTERS) {
    const reason = explain(candidate);
    if (reason !== undefined) return { code, reason };
  }
  return undefined;
}

/**
 * Keeps tasks with named volumes off Spot instances. Global services are exempt, as their volumes belong to the node.
 */
function spotFilter({ node, definition, template }: Candidate): string | undefined {
  if (node.labels[AGENT_GROUP_LABELS.spot] !== 'true' || isGlobal(definition.mode)) return undefined;
  return isPinnedByVolume(definition, template) ? 'a named volume would be lost with a Spot machine' : undefined;
}

function agentVersionFilter({ node, template }: Candidate): string | undefined {
  const keys = unhonouredKeysOf(template, node.labels);
  if (keys.length === 0) return undefined;
  const needsApi = newerKeysOf(template).some((key) => keys.includes(key));
  return `the agent must be upgraded${needsApi ? ", and use Docker's API," : ''} to apply ${keys.join(', ')}`;
}

function replicaLimitFilter({ node, definition, releases = [], beside = [] }: Candidate): string | undefined {
  const { serviceId, maxReplicasPerNode: limit } = definition;
  if (limit === undefined) return undefined;
  const own = unreleasedOn(node.nodeId, [...releases, ...beside]).filter((task) => task.serviceId === serviceId);
  return taskCountOn(node, serviceId) - own.length >= limit ? `max_replicas_per_node (${limit}) is reached` : undefined;
}

/** A placeholder task id for fit tests. It is as long as the part of a real id that is stored with each claim. */
const PLACEHOLDER_TASK_ID = 'any-new-task' as TaskId;

/** Caches what a template's task needs, which takes a hash to compute. Without dynamic ports, all nodes share it. */
const requirementsCache = new WeakMap<
  Template,
  { readonly definition: Definition; readonly takes: readonly Holding[] }
>();

function capacityFilter({ node, definition, template, releases }: Candidate): string | undefined {
  const { nodeId } = node;
  let asked = requirementsCache.get(template);
  if (asked?.definition !== definition || template.chosenPorts) {
    const demand = placementFor(definition, template, { taskId: PLACEHOLDER_TASK_ID, slot: 0, nodeId }, node);
    asked = { definition, takes: [holdingOf(demand)] };
    requirementsCache.set(template, asked);
  }
  const gives = unreleasedOn(nodeId, releases).map(holdingOf);
  const fitFailure = findFitFailure(node, { gives, takes: asked.takes });
  if (fitFailure?.code !== 'port-collision' || !template.chosenPorts)
    return fitFailure && reasonOf(fitFailure, template);
  const { chosenPorts: _chosen, ...fixed } = template;
  const none = `no port from ${CHOSEN_PORTS.from} to ${CHOSEN_PORTS.to} is free`;
  return capacityFilter({ node, definition, template: fixed, releases }) ?? none;
}

function reasonOf({ code, message, claim }: FitFailure, { reservations }: Template): string {
  if (code === 'port-collision') return claim === undefined ? message : `${claim} is taken`;
  if (code === 'max-tasks') return 'the node has reached its task limit';
  const amount = Object.hasOwn(reservations, code) ? reservations[code] : undefined;
  if (amount === undefined) return code;
  return `less than ${amountText(code, amount)} is free`;
}

export function amountText(resource: string, amount: number): string {
  return resource === 'cpu' ? `${amount / 1000} CPU` : `${amount}${resource === 'memory' ? ' MiB' : ''} of ${resource}`;
}

/** Applies a placement, and the releases on the same node, to `nodes`. Releases elsewhere may commit later. */
export function applyPlacement(nodes: Nodes, placement: Placement, releases: readonly Task[] = []): void {
  const node = nodes.get(placement.nodeId);
  if (!node) return;
  const exchange = { gives: unreleasedOn(node.nodeId, releases).map(holdingOf), takes: [holdingOf(placement)] };
  nodes.set(node.nodeId, withResourceChange(node, exchange) as SchedulerNode);
}
