import { poolAccepts } from '../fit/karpenter-pools.ts';
import { mayRunOn } from '../fit/pod-fit.ts';
import { acceptsPods, podsByNodeIn } from '../fit/room.ts';
import { knownTaintsOf } from '../fit/sleeping-groups.ts';
import { NODEGROUP_LABEL } from '../fit/waiting-pods.ts';
import { nodegroupsOf } from '../gameservernode/config.ts';
import type { ClusterSnapshot, Constraints, ObservedNode, ObservedPod } from '../state/observation.ts';
import type { Cluster } from '../state/ports.ts';
import { isRunning } from '../state/sessions.ts';
import { asKnownGroup, type CheckedGroup } from './coming-drains.ts';
import { listOtherOpenPools } from './unscheduled-pools.ts';

/** Finds where the cluster's DNS can run. Room does not count, because its pods preempt others. */

export interface ScheduledDns {
  /** One of its pods. */
  readonly server: ObservedPod;
  /** The groups that accept its pods, beginning with those that run one now. */
  readonly hosts: readonly CheckedGroup[];
}

/** Returns undefined if the cluster has no DNS pods, or if they can also run outside of `groups`. */
export async function findScheduledDns(
  groups: readonly CheckedGroup[],
  snapshot: ClusterSnapshot,
  cluster: Cluster,
): Promise<ScheduledDns | undefined> {
  const server = snapshot.pods.find(isDnsServer);
  if (server === undefined) return undefined;
  const constraints = server.constraints ?? server.waiting;
  const runsOn = (nodes: readonly ObservedNode[]): boolean => workloadPodsOn(nodes, snapshot).some(isDnsServer);

  // On Fargate, a pod runs on a node whose taint it does not tolerate.
  const otherNodes = nodesOutside(groups, snapshot);
  if (runsOn(otherNodes) || hasNodeFor(constraints, otherNodes)) return undefined;
  const otherPools = await listOtherOpenPools(cluster, groups);
  if (otherPools.some((pool) => poolAccepts(pool, constraints))) return undefined;

  const running = groups.filter((group) => runsOn(nodesIn(group)));
  const accepting = groups.filter((group) => groupAccepts(group, constraints));
  return { server, hosts: [...new Set([...running, ...accepting])] };
}

export function nodesIn({ pool }: CheckedGroup): ObservedNode[] {
  return pool.nodes.map(({ node }) => node);
}

export function nodesOutside(groups: readonly CheckedGroup[], { nodes }: ClusterSnapshot): ObservedNode[] {
  const inside = new Set(groups.flatMap(nodesIn).map(({ name }) => name));
  return nodes.filter(({ name }) => !inside.has(name));
}

/** The pods on these nodes, without those of DaemonSets and those that are ending. */
export function workloadPodsOn(nodes: readonly ObservedNode[], snapshot: ClusterSnapshot): ObservedPod[] {
  return nodes.flatMap(({ name }) => podsByNodeIn(snapshot).get(name) ?? []).filter(isWorkload);
}

function isWorkload(pod: ObservedPod): boolean {
  return isRunning(pod) && !pod.deleting && pod.ownerKind !== 'DaemonSet';
}

/** CoreDNS and GKE's kube-dns have the same label. A pod that the scheduler has not seen yet shows no constraints. */
function isDnsServer(pod: ObservedPod): boolean {
  return pod.labels['k8s-app'] === 'kube-dns' && isWorkload(pod) && (pod.nodeName ?? pod.waiting) !== undefined;
}

function hasNodeFor(constraints: Constraints | undefined, nodes: readonly ObservedNode[]): boolean {
  return nodes.some((node) => acceptsPods(node) && mayRunOn(node, constraints));
}

export function groupAccepts(group: CheckedGroup, constraints: Constraints | undefined): boolean {
  if (group.karpenter) return poolAccepts(group.karpenter, constraints);
  const nodes = nodesIn(group);
  return nodes.some(acceptsPods) ? hasNodeFor(constraints, nodes) : emptyGroupMayAccept(group, constraints);
}

/**
 * Only the name and the taints of a group without a healthy node are known. Its other labels are assumed to match,
 * because EKS's CoreDNS has an affinity that every Linux node meets.
 */
function emptyGroupMayAccept(group: CheckedGroup, constraints: Constraints | undefined): boolean {
  const { nodeSelector = {}, tolerations = [] } = constraints ?? {};
  const selected = nodeSelector[NODEGROUP_LABEL];
  if (selected !== undefined && !nodegroupsOf(group.spec.config).includes(selected)) return false;
  return mayRunOn({ labels: {}, taints: knownTaintsOf(asKnownGroup(group)) }, { nodeSelector: {}, tolerations });
}
