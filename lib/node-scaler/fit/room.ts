import { groupBy } from '../../group-by.ts';
import { amountOfQuantity } from '../../model/quantity.ts';
import type { Constraints, ObservedNode, ObservedPod } from '../state/observation.ts';
import { perSnapshot } from '../state/per-snapshot.ts';
import { isRunning } from '../state/sessions.ts';
import { CORDON_TAINT, collides, mayRunOn, ZONE_LABEL } from './pod-fit.ts';

/** Estimates the room on nodes as the scheduler counts it: by the requests, the number and the host ports of their pods. */

/** What is left on a node that exists. `NodeTemplate` models a future node, and says why the two differ. */
export interface Room {
  /** The host ports and anti-affinity keys that the node's pods occupy. See `ObservedPod.exclusive`. */
  readonly taken: string[];
  cpu: number;
  memory: number;
  pods: number;
  /** The other resources, such as `ephemeral-storage` and devices. */
  readonly others: Map<string, number>;
}

/** A capacity of zero, which serves to add up the requests of several pods. */
export function noRoom(): Room {
  return { taken: [], cpu: 0, memory: 0, pods: 0, others: new Map() };
}

const NO_EXTRA_ROOM = noRoom();

/**
 * A pod that needs another node. Volumes are read only for Pending pods, so a pod with a claim is assumed to need its
 * current zone.
 */
export interface PodToMove {
  readonly pod: ObservedPod;
  readonly zone: string | undefined;
}

export function zoneOf({ labels }: ObservedNode): string {
  return labels[ZONE_LABEL] ?? '';
}

export function podToMoveFrom(pod: ObservedPod, from: ObservedNode): PodToMove {
  return { pod, zone: pod.hasClaim ? zoneOf(from) : undefined };
}

/** True if a pod could go to a node that has room for it. Some pods tolerate a cordon. */
export function mayMoveTo(node: ObservedNode, { pod, zone }: PodToMove): boolean {
  const host = node.unschedulable ? { labels: node.labels, taints: [...node.taints, CORDON_TAINT] } : node;
  return (zone === undefined || zone === zoneOf(node)) && mayRunOn(host, pod.constraints);
}

/** The pods of a workload share their constraints, so each is turned into text once. */
const constraintKeys = new WeakMap<Constraints, string>();

/** A key that is equal for pods for which `mayMoveTo` gives the same result on every node. */
export function placementKeyOf({ pod: { constraints }, zone }: PodToMove): string {
  if (constraints && !constraintKeys.has(constraints)) constraintKeys.set(constraints, JSON.stringify(constraints));
  const key = (constraints && constraintKeys.get(constraints)) ?? '';
  return zone === undefined ? key : `${zone}/${key}`;
}

/** The pods that use each node's capacity, by node name. Terminating pods are included. */
export const podsByNodeIn = perSnapshot(({ pods }) => groupBy(pods.filter(isRunning), ({ nodeName }) => nodeName));

/** The room that `pods` leave on a node. If it does not report its CPU, memory or pods, they are infinite. */
export function roomOn(node: ObservedNode, pods: readonly ObservedPod[] = []): Room {
  const allocatable = (resource: string, unit: 'thousandths' | 'ones'): number =>
    amountOfQuantity(node.allocatable[resource] ?? '', unit) ?? Number.POSITIVE_INFINITY;
  const others = new Map(Object.keys(node.allocatable).map((resource) => [resource, allocatable(resource, 'ones')]));
  const room = {
    taken: [],
    cpu: allocatable('cpu', 'thousandths'),
    memory: allocatable('memory', 'ones'),
    pods: allocatable('pods', 'ones'),
    others,
  };
  for (const pod of pods) occupy(room, pod, 1);
  return room;
}

/**
 * True if a pod fits into `room`.
 * @param more capacity to add to `room`, which may be negative
 */
export function fits(pod: ObservedPod, room: Room, more: Room = NO_EXTRA_ROOM): boolean {
  const { cpu = 0, memory = 0 } = pod.requests ?? {};
  if (room.pods + more.pods < 1 || room.cpu + more.cpu < cpu || room.memory + more.memory < memory) return false;
  const hasEnough = ([resource, amount]: [string, number]): boolean =>
    (room.others.get(resource) ?? 0) + (more.others.get(resource) ?? 0) >= amount;
  return (
    Object.entries(pod.otherRequests ?? {}).every(hasEnough) && !collides(pod, room.taken) && !collides(pod, more.taken)
  );
}

/** Subtracts a pod's requests from `room`, or adds them back if `times` is -1. */
export function occupy(room: Room, { requests, otherRequests, exclusive = [] }: ObservedPod, times: 1 | -1): void {
  room.cpu -= times * (requests?.cpu ?? 0);
  room.memory -= times * (requests?.memory ?? 0);
  room.pods -= times;
  for (const [resource, amount] of Object.entries(otherRequests ?? {}))
    room.others.set(resource, (room.others.get(resource) ?? 0) - times * amount);
  for (const key of exclusive) {
    if (times > 0) room.taken.push(key);
    else room.taken.splice(room.taken.indexOf(key), 1);
  }
}

/** A copy of a node as it will be after an uncordon, without the `unschedulable` taint. */
export function uncordoned(node: ObservedNode): ObservedNode {
  return {
    ...node,
    unschedulable: false,
    taints: node.taints.filter(({ key }) => key !== CORDON_TAINT.key),
  };
}

/** True if evicted pods can go to the node and stay there. */
export function acceptsPods({ ready, unschedulable, deleting, announced }: ObservedNode): boolean {
  return ready && !unschedulable && !deleting && announced?.kind !== 'ending';
}

export function hasRoomOn(
  node: ObservedNode,
  pod: ObservedPod,
  residents: readonly ObservedPod[] | undefined,
): boolean {
  return acceptsPods(node) && mayRunOn(node, pod.constraints) && fits(pod, roomOn(node, residents));
}
