import { groupBy } from '../../group-by.ts';
import { type Annotations, NODE_ANNOTATIONS } from './annotations.ts';
import type { ClusterSnapshot, ObservedNode, ObservedPod } from './observation.ts';
import { perSnapshot } from './per-snapshot.ts';
import { fullName, isBatchPod, isRunning, workloadNameOf } from './sessions.ts';

/**
 * A *step* is one round of shrinking a group with `spec.maxReplicas`. It drains nodes whose pods are estimated to fit
 * elsewhere. The estimate may be wrong, so the cordon lists their workloads in an annotation, and the machine stays
 * until they are rescheduled.
 */

/**
 * True if a pod's replacement reuses its name, and so is created only after it has gone. That holds for StatefulSets,
 * and is assumed for operators' pods with a volume.
 */
export function isStateful(pod: ObservedPod): boolean {
  return (
    pod.ownerKind === 'StatefulSet' || (pod.hasClaim === true && !isBatchPod(pod) && pod.ownerKind !== 'ReplicaSet')
  );
}

/** A key that a pod shares with its replacement: its own name if it is stateful, and otherwise that of its workload. */
export function replacementKeyOf(pod: ObservedPod): string {
  return isStateful(pod) ? fullName(pod) : workloadNameOf(pod);
}

export function stepAnnotations(moving: readonly ObservedPod[]): Annotations {
  const list = (pods: readonly ObservedPod[]): string => [...new Set(pods.map(replacementKeyOf))].join(',');
  return {
    [NODE_ANNOTATIONS.moving]: list(moving),
    [NODE_ANNOTATIONS.movingVolumes]: list(moving.filter(({ hasClaim }) => hasClaim)),
  };
}

export function isInShrinkStep({ annotations }: ObservedNode): boolean {
  return annotations[NODE_ANNOTATIONS.moving] !== undefined;
}

/** The workloads that a shrink step is moving off a node: all of them, or those with a volume. */
export function workloadsMovingFrom(
  { annotations }: ObservedNode,
  which: 'moving' | 'movingVolumes' = 'moving',
): string[] {
  return annotations[NODE_ANNOTATIONS[which]]?.split(',').filter(Boolean) ?? [];
}

const podsByIdentity = perSnapshot(({ pods }) =>
  groupBy(
    pods.filter((pod) => isRunning(pod) && !pod.deleting && !isBatchPod(pod) && pod.ownerKind !== 'DaemonSet'),
    replacementKeyOf,
  ),
);

/** The pods of a workload that are not terminating. */
export function podsOf(workload: string, snapshot: ClusterSnapshot): readonly ObservedPod[] {
  return podsByIdentity(snapshot).get(workload) ?? [];
}

/**
 * The workloads that a shrink step has not finished moving: they have a pod on this node, an unscheduled pod, or no
 * pod.
 */
export function workloadsNotYetMoved(node: ObservedNode, snapshot: ClusterSnapshot): string[] {
  return workloadsMovingFrom(node).filter((workload) => {
    const pods = podsOf(workload, snapshot);
    return pods.length === 0 || pods.some(({ nodeName }) => nodeName === undefined || nodeName === node.name);
  });
}
