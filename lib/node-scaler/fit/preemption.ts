import { groupBy } from '../../group-by.ts';
import type { ClusterSnapshot, ObservedNode, ObservedPod } from '../state/observation.ts';
import { perSnapshot } from '../state/per-snapshot.ts';
import { fullName, isProtected, podRoles, type SessionRules } from '../state/sessions.ts';
import { mayRunOn } from './pod-fit.ts';
import { fits, occupy, podsByNodeIn, roomOn, uncordoned } from './room.ts';

/**
 * The scheduler makes room for a pod by deleting pods of a lower priority. It does so even against a disruption budget,
 * and knows nothing of sessions.
 */

/** True if the scheduler may delete `victim` to make room for `pod`. */
export function outranks(pod: ObservedPod, victim: ObservedPod): boolean {
  return !pod.neverPreempts && (pod.priority ?? 0) > (victim.priority ?? 0);
}

/** True if a pod fits on a node once all pods that it outranks are gone. Otherwise the scheduler preempts none there. */
export function fitsByPreemption(pod: ObservedPod, node: ObservedNode, snapshot: ClusterSnapshot): boolean {
  const staying = (podsByNodeIn(snapshot).get(node.name) ?? []).filter((one) => !outranks(pod, one));
  return fits(pod, roomOn(node, staying));
}

export function lowestInPriority(pods: readonly ObservedPod[]): ObservedPod | undefined {
  return pods.length === 0 ? undefined : pods.reduce((a, b) => ((b.priority ?? 0) < (a.priority ?? 0) ? b : a));
}

/** Those of `pods` that run a game session according to `rules`, or are marked as not to be evicted. */
export function sessionPodsAmong(
  pods: readonly ObservedPod[],
  servers: ClusterSnapshot['gameServers'],
  rules: SessionRules,
): ObservedPod[] {
  const roleOf = podRoles(rules);
  const inUse = new Set(servers.filter((server) => isProtected(server, rules)).map(fullName));
  return pods.filter((pod) => {
    const role = roleOf(pod);
    return role === 'game' ? inUse.has(fullName(pod)) : role === 'session' || role === 'marked';
  });
}

/** For each node that has some of `pods`, the one that the scheduler would preempt first. */
export function firstVictims(nodes: readonly ObservedNode[], pods: readonly ObservedPod[]): Map<string, ObservedPod> {
  const byNode = groupBy(pods, ({ nodeName }) => nodeName);
  const victims = new Map<string, ObservedPod>();
  for (const { name } of nodes) {
    const victim = lowestInPriority(byNode.get(name) ?? []);
    if (victim !== undefined) victims.set(name, victim);
  }
  return victims;
}

/** The pods without a node, the highest priority first, as in the scheduler's queue. */
const schedulingQueueOf = perSnapshot(({ pods }) =>
  pods.filter(({ waiting, deleting }) => waiting && !deleting).sort((a, b) => (b.priority ?? 0) - (a.priority ?? 0)),
);

/** True if uncordoning a node would let Pending pods preempt one of its `sessions`. */
export function uncordonWouldPreempt(
  node: ObservedNode,
  sessions: readonly ObservedPod[],
  snapshot: ClusterSnapshot,
): boolean {
  const victim = lowestInPriority(sessions);
  if (victim === undefined) return false;
  const [open, room] = [uncordoned(node), roomOn(node, podsByNodeIn(snapshot).get(node.name))];
  for (const pod of schedulingQueueOf(snapshot)) {
    if ((pod.priority ?? 0) <= (victim.priority ?? 0)) return false;
    if (!mayRunOn(open, pod.waiting)) continue;
    if (fits(pod, room)) occupy(room, pod, 1);
    else if (outranks(pod, victim) && fitsByPreemption(pod, node, snapshot)) return true;
  }
  return false;
}
