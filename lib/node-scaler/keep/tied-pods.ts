import { firstVictims } from '../fit/preemption.ts';
import { acceptsPods, podsByNodeIn } from '../fit/room.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';
import { fullName, isRunning } from '../state/sessions.ts';
import { findShieldedPods } from './budgets.ts';

/** What a user can do if evictions wait for the pod of a local volume. */
export const TIED_POD_CURES =
  "Give the volume's node group a taint that these pods do not tolerate, or leave room for them on a node that stays up. If other pods take that room, give the volume's pod a higher priority class than they have, and a disruption budget with maxUnavailable: 0 if they have a budget";

/** The running pods of local volumes in all node groups, which can run nowhere else, and whom the scheduler preempts first. */
export class TiedPods {
  /** For each node that accepts pods, the tied pod that would be preempted first. The lowest priority comes first. */
  readonly byNode: ReadonlyMap<string, ObservedPod>;
  readonly #snapshot: ClusterSnapshot;
  #outlastsTiedPod: ((pod: ObservedPod) => boolean) | undefined;

  constructor(snapshot: ClusterSnapshot) {
    this.#snapshot = snapshot;
    const tied = snapshot.pods.filter((pod) => pod.isTied && isRunning(pod));
    const victims = [...firstVictims(snapshot.nodes.filter(acceptsPods), tied)];
    this.byNode = new Map(victims.sort(([, a], [, b]) => (a.priority ?? 0) - (b.priority ?? 0)));
  }

  /** True if a pod has a local volume. A drain reads its pods again, and only those of the snapshot have `isTied`. */
  includes(pod: ObservedPod): boolean {
    const neighbours = podsByNodeIn(this.#snapshot).get(pod.nodeName) ?? [];
    return neighbours.some((one) => one.isTied && fullName(one) === fullName(pod));
  }

  /**
   * True if the scheduler preempts a pod before any tied pod with the priority `spared` or more. It must have a lower priority,
   * or the same and be younger than the tied pod of its own node. Such pods fill the remaining nodes every evening. On another
   * node, being younger is not enough, because the scheduler prefers the node with the fewest victims.
   */
  isPreemptedBefore(pod: ObservedPod, spared: number): boolean {
    const { nodeName = '', priority = 0, startedAt = Number.POSITIVE_INFINITY } = pod;
    if (priority > spared || pod.isTied) return false;
    const isLessImportant = priority < spared || startedAt > (this.byNode.get(nodeName)?.startedAt ?? startedAt);
    this.#outlastsTiedPod ??= this.#budgetTest();
    return isLessImportant && !this.#outlastsTiedPod(pod);
  }

  /** Returns the test whether a disruption budget makes the scheduler prefer a tied pod to another as its victim. */
  #budgetTest(): (pod: ObservedPod) => boolean {
    const { nodes, pods, budgets = [], budgetErrorCode } = this.#snapshot;
    if (budgetErrorCode !== undefined) return () => true;
    const open = new Set<string | undefined>(nodes.filter(acceptsPods).map(({ name }) => name));
    const running = pods.filter((pod) => isRunning(pod) && !pod.deleting);
    const staying = running.filter(({ nodeName }) => open.has(nodeName));
    const leaving = running.filter(({ nodeName }) => !open.has(nodeName));
    const shielded = findShieldedPods(staying, leaving, budgets);
    // Among pods that all have an exhausted budget, priority and age decide again.
    const areAllShielded = staying.every((pod) => !pod.isTied || shielded.has(pod));
    return (pod) => !areAllShielded && shielded.has(pod);
  }
}
