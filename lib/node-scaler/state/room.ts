import { groupBy } from '../../group-by.ts';
import { amountOfQuantity } from '../../model/quantity.ts';
import type { ObservedNode, ObservedPod } from './observation.ts';
import { perSnapshot } from './per-snapshot.ts';
import { collides, mayRunOn } from './pod-fit.ts';
import { isRunning } from './sessions.ts';

/** Estimates the room on nodes as the scheduler counts it: by CPU, memory, the number of pods and host ports. */

export interface Room {
  /** The `exclusive` keys of its pods. */
  readonly taken: string[];
  cpu: number;
  memory: number;
  pods: number;
}

/** A pod that needs another node. The scaler may not read volumes, so that of a claim is taken to be in the zone of its pod. */
export interface Mover {
  readonly pod: ObservedPod;
  readonly zone: string | undefined;
}

export function zoneOf({ labels }: ObservedNode): string {
  return labels['topology.kubernetes.io/zone'] ?? '';
}

export function moverOf(pod: ObservedPod, from: ObservedNode): Mover {
  return { pod, zone: pod.hasClaim ? zoneOf(from) : undefined };
}

/** True if a pod could go to a node that has room for it. */
export function mayMoveTo(node: ObservedNode, { pod, zone }: Mover): boolean {
  return (zone === undefined || zone === zoneOf(node)) && mayRunOn(node, pod.constraints);
}

/** The pods that take room, by the name of their node. One that is terminating still does. */
export const residentsIn = perSnapshot(({ pods }) => groupBy(pods.filter(isRunning), ({ nodeName }) => nodeName));

/** The room that `pods` leave on a node. A resource that the node does not report is infinite. */
export function roomOn(node: ObservedNode, pods: readonly ObservedPod[] = []): Room {
  const has = (resource: string, unit: 'thousandths' | 'ones'): number =>
    amountOfQuantity(node.allocatable[resource] ?? '', unit) ?? Number.POSITIVE_INFINITY;
  const room = { taken: [], cpu: has('cpu', 'thousandths'), memory: has('memory', 'ones'), pods: has('pods', 'ones') };
  for (const pod of pods) occupy(room, pod, 1);
  return room;
}

export function fits(pod: ObservedPod, room: Room): boolean {
  const { cpu = 0, memory = 0 } = pod.requests ?? {};
  return room.pods >= 1 && room.cpu >= cpu && room.memory >= memory && !collides(pod, room.taken);
}

/** Takes the room of a pod, or gives it back with `times` -1. */
export function occupy(room: Room, { requests, exclusive = [] }: ObservedPod, times: 1 | -1): void {
  room.cpu -= times * (requests?.cpu ?? 0);
  room.memory -= times * (requests?.memory ?? 0);
  room.pods -= times;
  for (const key of exclusive) {
    if (times > 0) room.taken.push(key);
    else room.taken.splice(room.taken.indexOf(key), 1);
  }
}

/** A node as it is once Kubernetes has followed its uncordon. */
export function uncordoned(node: ObservedNode): ObservedNode {
  return {
    ...node,
    unschedulable: false,
    taints: node.taints.filter(({ key }) => key !== 'node.kubernetes.io/unschedulable'),
  };
}
