import { firstVictims } from '../fit/preemption.ts';
import { acceptsPods, podsByNodeIn } from '../fit/room.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';
import { fullName, isRunning } from '../state/sessions.ts';
import { findShieldedPods } from './budgets.ts';
import type { Yielding } from './remaining-room.ts';

/** What a user can do if evictions wait for the pod of a local volume. */
export const TIED_POD_CURES =
  "Give the volume's node group a taint that these pods do not tolerate, or leave room for them on a node that stays up. If other pods take that room, give the volume's pod a higher priority class than they have, and a disruption budget with maxUnavailable: 0 if they have a budget";

/** Finds the first pod of `byNode` that a replacement could preempt. */
type FindVictim = (byNode: ReadonlyMap<string, ObservedPod>) => ObservedPod | undefined;

/** The pod of a local volume that a replacement could preempt, and the pods that the scheduler would preempt before it. */
export interface Threat extends Yielding {
  readonly victim: ObservedPod;
}

/** What the disruption budgets mean for a preemption. */
interface Shields {
  /** The pods whose budget may be exhausted when the replacement is scheduled. */
  readonly others: ReadonlySet<ObservedPod>;
  /** For each node, the first victim among the tied pods that have no exhausted budget. */
  readonly exposedByNode: ReadonlyMap<string, ObservedPod>;
}

/**
 * The running pods of local volumes in all node groups, which can run nowhere else. The scheduler chooses the node and the
 * victims that break the fewest disruption budgets, then those with the lowest priority, and on one node then the youngest.
 */
export class TiedPods {
  readonly #snapshot: ClusterSnapshot;
  readonly #pods: readonly ObservedPod[];
  readonly #byNode: ReadonlyMap<string, ObservedPod>;
  #shields: Shields | undefined;

  constructor(snapshot: ClusterSnapshot) {
    this.#snapshot = snapshot;
    this.#pods = snapshot.pods.filter((pod) => pod.isTied && isRunning(pod));
    this.#byNode = this.#firstVictims(this.#pods);
  }

  /** Undefined if the replacement of `pod` could preempt no tied pod. One that is tied itself goes to no other node. */
  threatOf(pod: ObservedPod, findVictim: FindVictim): Threat | undefined {
    const first = findVictim(this.#byNode);
    if (first === undefined || this.#includes(pod)) return undefined;
    this.#shields ??= this.#findShields();
    const { others, exposedByNode } = this.#shields;
    const exposed = findVictim(exposedByNode);
    const victim = exposed ?? first;
    const yields = (one: ObservedPod): boolean => {
      // The replacement of a pod with a higher priority could preempt the victim in its turn.
      if (one.isTied || priorityOf(one) > priorityOf(victim) || this.#snapshot.budgets === 'unknown') return false;
      const isLessImportant = priorityOf(one) < priorityOf(victim) || this.#isYounger(one);
      if (exposed) return isLessImportant && !others.has(one);
      // Pods with an exhausted budget go first only beside a tied pod. Elsewhere, several of them would break more budgets.
      return !others.has(one) || (isLessImportant && this.#byNode.has(one.nodeName ?? ''));
    };
    return { victim, yields, key: `${priorityOf(victim)}/${exposed ? 'exposed' : 'shielded'}` };
  }

  /** A drain reads its pods again, and only those of the snapshot have `isTied`. */
  #includes(pod: ObservedPod): boolean {
    const neighbours = podsByNodeIn(this.#snapshot).get(pod.nodeName) ?? [];
    return neighbours.some((one) => one.isTied && fullName(one) === fullName(pod));
  }

  /**
   * True if a pod is younger than the tied pod of its own node. Such pods fill the remaining nodes every evening. On another
   * node being younger is not enough, because the scheduler prefers the node with the fewest victims.
   */
  #isYounger(pod: ObservedPod): boolean {
    const { nodeName = '', startedAt = Number.POSITIVE_INFINITY } = pod;
    return startedAt > (this.#byNode.get(nodeName)?.startedAt ?? startedAt);
  }

  /** For each node that accepts pods, the one of `pods` that would be preempted first. The lowest priority comes first. */
  #firstVictims(pods: readonly ObservedPod[]): Map<string, ObservedPod> {
    const victims = [...firstVictims(this.#snapshot.nodes.filter(acceptsPods), pods)];
    return new Map(victims.sort(([, a], [, b]) => priorityOf(a) - priorityOf(b)));
  }

  /** The drains may use up a budget first. That is assumed for the other pods, but not relied on for the tied ones. */
  #findShields(): Shields {
    const { nodes, pods, budgets } = this.#snapshot;
    const known = typeof budgets === 'object' ? budgets : [];
    const open = new Set<string | undefined>(nodes.filter(acceptsPods).map(({ name }) => name));
    const running = pods.filter((pod) => isRunning(pod) && !pod.deleting);
    const staying = running.filter(({ nodeName }) => open.has(nodeName));
    const leaving = running.filter(({ nodeName }) => !open.has(nodeName));
    const shielded = findShieldedPods(this.#pods, [], known);
    return {
      others: findShieldedPods(staying, leaving, known),
      exposedByNode: this.#firstVictims(this.#pods.filter((pod) => !shielded.has(pod))),
    };
  }
}

function priorityOf({ priority = 0 }: ObservedPod): number {
  return priority;
}
