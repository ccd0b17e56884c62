import { AGENT_GROUP_LABELS } from '../model/agent-group.ts';
import { lastSetAt } from '../model/field-times.ts';
import { amountOf } from '../model/resources.ts';
import type { ObservedNode } from '../node-scaler/state/observation.ts';
import { runtimeStatusOf } from '../scheduler/placement/constraints.ts';
import type { EpochMs } from '../time.ts';
import type { AgentNode, NodeMark } from './ports.ts';

/** Shows a node of Berth as the node scaler sees one of Kubernetes. Its drain is the cordon. */

/** When a node that the scaler has registered for a machine without an agent was first seen. */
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
    // The demand knows the eligibility, and decides about such nodes.
    ineligible: false,
    // An agent registers a removed node again, so the node stays until its machine has ended.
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

/** Such a machine is waited for like one that is starting. Otherwise each would cause an order for the next. */
function hasNeverWorked(node: AgentNode): boolean {
  const hasNoAgent = node.labels[AGENT_GROUP_LABELS.release] === undefined;
  return node.index === 0 && (hasNoAgent || hasDeadRuntime(node));
}

function isReady(node: AgentNode): boolean {
  return node.status === 'ready' && node.unheardSince === undefined && !hasNeverWorked(node);
}

/** True if the node takes tasks, unless it is draining. */
export function isUsable(node: AgentNode): boolean {
  return isReady(node) && node.eligibility === 'eligible' && !hasDeadRuntime(node);
}
