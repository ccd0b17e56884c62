import { groupBy } from '../../group-by.ts';
import type { EpochMs } from '../../time.ts';
import { hasLasted } from './annotations.ts';
import type { PoolNode } from './node-pool.ts';
import type { ClusterSnapshot, ObservedNode, ObservedPod, PoolState } from './observation.ts';
import { mayRunOn } from './pod-fit.ts';
import { fullName, isRunning, runsToCompletion } from './sessions.ts';

/** What a drain knows about the applications behind ordinary pods. */

/** The priority of `system-cluster-critical`. Only `system-node-critical` is higher. */
const CRITICAL_PRIORITY = 2_000_000_000;

export function isCritical({ priority = 0 }: ObservedPod): boolean {
  return priority >= CRITICAL_PRIORITY;
}

/** The pods of Jobs that a draining node still waits for. Without a kubelet, none would be seen to finish. */
export function awaitedJobs(
  { node, cordonedAt, plainPods = [] }: Pick<PoolNode, 'node' | 'cordonedAt' | 'plainPods'>,
  { spec: { drainJobsSeconds }, now }: Pick<PoolState, 'spec' | 'now'>,
): ObservedPod[] {
  if (!drainJobsSeconds || !node.ready || hasLasted(cordonedAt, drainJobsSeconds, now)) return [];
  return plainPods.filter(({ ownerKind, deleting }) => ownerKind === 'Job' && !deleting);
}

/**
 * True if a draining node still needs critical pods that run elsewhere, such as the cluster's DNS: for as long as it
 * waits for Jobs, and for its other pods until `evictionSeconds` after `since`.
 */
export function needsCriticalPods(one: PoolNode, since: EpochMs, state: Pick<PoolState, 'spec' | 'now'>): boolean {
  if (!one.live || !one.node.ready) return false;
  if (one.markedPods.some(runsToCompletion) || awaitedJobs(one, state).length > 0) return true;
  return !hasLasted(since, state.spec.evictionSeconds, state.now) && !(one.plainPods ?? []).every(isCritical);
}

/** True if evicted pods can go to the node and stay there. */
export function takesPods({ ready, unschedulable, deleting, announced }: ObservedNode): boolean {
  return ready && !unschedulable && !deleting && announced?.kind !== 'ending';
}

const WITHOUT_REPLICAS: ReadonlySet<string | undefined> = new Set(['Job', 'DaemonSet', 'GameServer', 'Node']);

function workloadOf({ namespace, ownerKind, ownerName }: ObservedPod): string | undefined {
  return ownerName === undefined || WITHOUT_REPLICAS.has(ownerKind)
    ? undefined
    : `${namespace}/${ownerKind}/${ownerName}`;
}

/** The workloads of a cluster during one tick. Its objects share this, because a workload may span their node groups. */
export class Workloads {
  /** Full names of the pods that this tick has evicted, or may have. */
  readonly evicted = new Set<string>();
  readonly #snapshot: ClusterSnapshot;
  #replicas: ReadonlyMap<string | undefined, readonly ObservedPod[]> | undefined;
  #serving: readonly ObservedPod[] | undefined;

  constructor(snapshot: ClusterSnapshot) {
    this.#snapshot = snapshot;
  }

  /** True if an application on another node may get requests through this one. The scaler may not list Services. */
  mayForward({ name }: ObservedNode): boolean {
    this.#serving ??= this.#snapshot.pods.filter(({ ready, ownerKind }) => ready && !WITHOUT_REPLICAS.has(ownerKind));
    return this.#serving.some(({ nodeName }) => nodeName !== name);
  }

  /** True if a node remains that the successor of a pod would accept. */
  hasNodeFor({ constraints }: ObservedPod): boolean {
    return this.#snapshot.nodes.some((node) => takesPods(node) && mayRunOn(node, constraints));
  }

  /** True if the workload of a pod has several replicas, and only this one is ready. */
  isLastReady(pod: ObservedPod): boolean {
    const workload = workloadOf(pod);
    if (workload === undefined || !pod.ready) return false;
    this.#replicas ??= groupBy(this.#snapshot.pods.filter(isRunning), workloadOf);
    const others = (this.#replicas.get(workload) ?? []).filter(({ name }) => name !== pod.name);
    return others.length > 0 && !others.some((one) => one.ready && !one.deleting && !this.evicted.has(fullName(one)));
  }
}
