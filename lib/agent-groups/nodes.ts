import { AGENT_GROUP_LABELS } from '../model/agent-group.ts';
import { lastSetAt } from '../model/field-times.ts';
import { amountOf } from '../model/resources.ts';
import type { ObservedNode } from '../node-scaler/state/observation.ts';
import { runtimeStatusOf } from '../scheduler/placement/constraints.ts';
import type { EpochMs } from '../time.ts';
import type { AgentNode, NodeMark } from './ports.ts';

/** Converts a node of Berth to the form in which the node scaler sees Kubernetes nodes. A draining node appears as cordoned. */

/**
 * The label with the time at which a machine was first seen. The node scaler sets it when it registers a node for a machine
 * whose agent has not joined.
 */
export const FIRST_SEEN_LABEL = 'berth.group.first-seen';

export function groupOf({ labels }: Pick<AgentNode, 'labels'>): string | undefined {
  return labels[AGENT_GROUP_LABELS.group];
}

export function observedNode(node: AgentNode, mark: NodeMark | undefined): ObservedNode {
  const createdAt = (Date.parse(node.labels[FIRST_SEEN_LABEL] ?? '') || node.registeredAt) as EpochMs;
  const ready = isReady(node);
  const since = hasNeverWorked(node) ? createdAt : (silentSince(node) ?? lastSetAt(node, 'status') ?? createdAt);
  return {
    name: node.nodeId,
    uid: node.incarnation,
    resourceVersion: String(mark?.version ?? 0),
    providerId: `aws:///${node.nodeId}`,
    labels: node.labels,
    annotations: mark?.annotations ?? {},
    taints: [],
    conditions: ready ? [] : [{ type: 'Ready', status: 'Unknown', since }],
    unschedulable: node.drain,
    ready,
    createdAt,
    deleting: false,
    // Ineligible nodes are handled when the group's demand is computed, so the generic scaling code must not act on them.
    ineligible: false,
    // This finalizer keeps the node until its machine is terminated, because a running agent would register it again.
    finalizers: ['its machine'],
    allocatable: {},
  };
}

/** The free shares of CPU and memory, added up. */
export function freeShare({ free, capacity }: AgentNode): number {
  return ['cpu', 'memory'].reduce((sum, name) => sum + amountOf(free, name) / (amountOf(capacity, name) || 1), 0);
}

function silentSince({ unheardSince, agent }: AgentNode): EpochMs | undefined {
  return unheardSince ?? agent?.silence?.heardAt;
}

function hasDeadRuntime(node: AgentNode): boolean {
  return (runtimeStatusOf(node, 'container') ?? 'ready') !== 'ready';
}

/**
 * True if a node has never had a task, and lacks an agent or a working container runtime. It is treated as still starting,
 * because each such machine would otherwise cause another to be launched.
 */
function hasNeverWorked(node: AgentNode): boolean {
  const hasNoAgent = node.labels[AGENT_GROUP_LABELS.release] === undefined;
  return node.index === 0 && (hasNoAgent || hasDeadRuntime(node));
}

function isReady(node: AgentNode): boolean {
  return node.status === 'ready' && node.unheardSince === undefined && !hasNeverWorked(node);
}

/** True if the node is ready and eligible, and its container runtime has not failed. Whether it is draining is not considered. */
export function isUsable(node: AgentNode): boolean {
  return isReady(node) && node.eligibility === 'eligible' && !hasDeadRuntime(node);
}
