import type { NodeId, TaskId } from '../../ids.ts';
import { accountAt, exchanged, type Holding } from '../../model/account.ts';
import { AGENT_GROUP_LABELS } from '../../model/agent-group.ts';
import { CHOSEN_PORTS } from '../../model/chosen-ports.ts';
import type { Definition } from '../../model/definition.ts';
import { type Misfit, misfitOf } from '../../model/fit.ts';
import { holdingOf } from '../../model/holding.ts';
import type { Placement } from '../../model/placement.ts';
import type { Task } from '../../model/task.ts';
import type { DriverName, Template } from '../../model/template.ts';
import { newerKeysOf, unhonouredKeysOf } from '../../model/template-keys.ts';
import type { EpochMs } from '../../time.ts';
import type { SchedulerNode } from '../state/node.ts';
import { asSeenBy, closureOf, mismatchOf } from './constraints.ts';
import { demandOf, isGlobal, isPinning, markersOn } from './demand.ts';

/** Nodes by id. Each decided placement is subtracted, so that later ones see the remaining capacity. */
export type Nodes = Map<NodeId, SchedulerNode>;

/**
 * Indexes nodes by id, with expired ineligibility lifted. With `driver`, an unresponsive runtime sets the node's
 * status.
 */
export function nodesAt(nodes: readonly SchedulerNode[], now: EpochMs, driver?: DriverName): Nodes {
  const seen: Nodes = new Map();
  for (const stored of nodes.toSorted((a, b) => (a.nodeId < b.nodeId ? -1 : 1))) {
    const node = driver ? asSeenBy(driver, stored) : stored;
    seen.set(node.nodeId, node.eligibleAt === undefined ? node : (accountAt(node, now) as SchedulerNode));
  }
  return seen;
}

/** The tasks that a new one takes the place of. */
export interface Leaving {
  /** Replaced tasks whose resources the new task may use. */
  readonly releases?: readonly Task[] | undefined;
  /** Replaced tasks that keep their resources for now, but do not count for `maxReplicasPerNode`. */
  readonly beside?: readonly Task[] | undefined;
}

function heldOn(nodeId: NodeId, tasks: readonly Task[] = []): Task[] {
  return tasks.filter((task) => task.nodeId === nodeId && !task.released);
}

/** A task that a node is asked to take. */
interface Candidate extends Leaving {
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
  { code: 'spot', explain: spotOf },
  {
    code: 'closed',
    explain: ({ node, definition, template }) => closureOf(definition, asSeenBy(template.driver, node)),
  },
  { code: 'old-agent', explain: oldAgentOf },
  { code: 'replicas-per-node', explain: replicaLimitOf },
  { code: 'no-room', explain: shortageOf },
];

export function failedFilter(
  node: SchedulerNode,
  definition: Definition,
  template: Template,
  { releases, beside }: Leaving = {},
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
function spotOf({ node, definition, template }: Candidate): string | undefined {
  if (node.labels[AGENT_GROUP_LABELS.spot] !== 'true' || isGlobal(definition.mode)) return undefined;
  return isPinning(definition, template) ? 'a named volume would be lost with a Spot machine' : undefined;
}

function oldAgentOf({ node, template }: Candidate): string | undefined {
  const keys = unhonouredKeysOf(template, node.labels);
  if (keys.length === 0) return undefined;
  const needsApi = newerKeysOf(template).some((key) => keys.includes(key));
  return `the agent must be upgraded${needsApi ? ", and use Docker's API," : ''} to apply ${keys.join(', ')}`;
}

function replicaLimitOf({ node, definition, releases = [], beside = [] }: Candidate): string | undefined {
  const { serviceId, maxReplicasPerNode: most } = definition;
  if (most === undefined) return undefined;
  const own = heldOn(node.nodeId, [...releases, ...beside]).filter((task) => task.serviceId === serviceId);
  return markersOn(node, serviceId) - own.length >= most ? `max_replicas_per_node (${most}) is reached` : undefined;
}

/** A placeholder task id for fit tests. It is as long as the part of a real id that is stored with each claim. */
const ANY_TASK = 'any-new-task' as TaskId;

/** Caches what a template's task needs, which takes a hash to compute. Without dynamic ports, all nodes share it. */
const askedFor = new WeakMap<Template, { readonly definition: Definition; readonly takes: readonly Holding[] }>();

function shortageOf({ node, definition, template, releases }: Candidate): string | undefined {
  const { nodeId } = node;
  let asked = askedFor.get(template);
  if (asked?.definition !== definition || template.chosenPorts) {
    const demand = demandOf(definition, template, { taskId: ANY_TASK, slot: 0, nodeId }, node);
    asked = { definition, takes: [holdingOf(demand)] };
    askedFor.set(template, asked);
  }
  const gives = heldOn(nodeId, releases).map(holdingOf);
  const misfit = misfitOf(node, { gives, takes: asked.takes });
  if (misfit?.code !== 'port-collision' || !template.chosenPorts) return misfit && reasonOf(misfit, template);
  const { chosenPorts: _chosen, ...fixed } = template;
  const none = `no port from ${CHOSEN_PORTS.from} to ${CHOSEN_PORTS.to} is free`;
  return shortageOf({ node, definition, template: fixed, releases }) ?? none;
}

function reasonOf({ code, message, claim }: Misfit, { reservations }: Template): string {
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
export function take(nodes: Nodes, placement: Placement, releases: readonly Task[] = []): void {
  const node = nodes.get(placement.nodeId);
  if (!node) return;
  const exchange = { gives: heldOn(node.nodeId, releases).map(holdingOf), takes: [holdingOf(placement)] };
  nodes.set(node.nodeId, exchanged(node, exchange) as SchedulerNode);
}
