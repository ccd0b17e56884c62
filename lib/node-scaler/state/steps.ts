import { groupBy } from '../../group-by.ts';
import { type Annotations, NODE_ANNOTATIONS } from './annotations.ts';
import type { ClusterSnapshot, ObservedNode, ObservedPod } from './observation.ts';
import { perSnapshot } from './per-snapshot.ts';
import { fullName, isRunning, isWork } from './sessions.ts';
import { workloadOf } from './waiting-pods.ts';

/**
 * A *step* empties nodes that a group with `spec.maxReplicas` can do without, by an estimate that may be wrong. Its cordon
 * writes the workloads that have to move onto the node, so that no tick ends the machine before they have another.
 */

/** True if its successor has its name, and so comes only after it has gone. Operators of databases work like a StatefulSet. */
export function isStateful(pod: ObservedPod): boolean {
  return pod.ownerKind === 'StatefulSet' || (pod.hasClaim === true && !isWork(pod) && pod.ownerKind !== 'ReplicaSet');
}

/** What a pod has in common with its successor. */
export function identityOf(pod: ObservedPod): string {
  return isStateful(pod) ? fullName(pod) : workloadOf(pod);
}

export function stepAnnotations(moving: readonly ObservedPod[]): Annotations {
  const list = (pods: readonly ObservedPod[]): string => [...new Set(pods.map(identityOf))].join(',');
  return {
    [NODE_ANNOTATIONS.moving]: list(moving),
    [NODE_ANNOTATIONS.movingVolumes]: list(moving.filter(({ hasClaim }) => hasClaim)),
  };
}

export function isInStep({ annotations }: ObservedNode): boolean {
  return annotations[NODE_ANNOTATIONS.moving] !== undefined;
}

/** The workloads that a step moves off a node: all of them, or those with a volume. */
export function movingFrom({ annotations }: ObservedNode, which: 'moving' | 'movingVolumes' = 'moving'): string[] {
  return annotations[NODE_ANNOTATIONS[which]]?.split(',').filter(Boolean) ?? [];
}

const podsByIdentity = perSnapshot(({ pods }) =>
  groupBy(
    pods.filter((pod) => isRunning(pod) && !pod.deleting && !isWork(pod) && pod.ownerKind !== 'DaemonSet'),
    identityOf,
  ),
);

/** The pods of a workload that are not ending. */
export function podsOf(workload: string, snapshot: ClusterSnapshot): readonly ObservedPod[] {
  return podsByIdentity(snapshot).get(workload) ?? [];
}

/** The workloads of a step that have a pod on its node, a pod without a node, or no pod at all. */
export function unplacedFrom(node: ObservedNode, snapshot: ClusterSnapshot): string[] {
  return movingFrom(node).filter((workload) => {
    const pods = podsOf(workload, snapshot);
    return pods.length === 0 || pods.some(({ nodeName }) => nodeName === undefined || nodeName === node.name);
  });
}
