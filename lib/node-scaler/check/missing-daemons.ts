import { mayRunOn } from '../fit/pod-fit.ts';
import { outranks } from '../fit/preemption.ts';
import { fits, occupy, podsByNodeIn, roomOn, uncordoned, zoneOf } from '../fit/room.ts';
import type { Warning } from '../report/warning.ts';
import type { ObservedPod } from '../state/observation.ts';
import { type CheckedGroup, everScalesToZero } from './coming-drains.ts';
import { workloadNamesOf } from './workload-names.ts';

/**
 * Warns of DaemonSets that may find the morning's first node full, because all waiting pods compete for that node.
 * @param sleeping the pods that will have no node once the groups have scaled to zero
 */
export function warnOfMissingDaemons(group: CheckedGroup, sleeping: ReadonlySet<ObservedPod>): Warning[] {
  const [first] = group.pool.nodes;
  if (first === undefined || !everScalesToZero(group, group.now)) return [];
  const node = uncordoned(first.node);
  const daemons = (podsByNodeIn(group.snapshot).get(node.name) ?? []).filter((pod) => pod.ownerKind === 'DaemonSet');
  const rivals = [...daemons, ...[...sleeping].filter(({ constraints }) => mayRunOn(node, constraints))];
  const zones = new Map(group.snapshot.nodes.map((one) => [one.name, zoneOf(one)]));
  const ownZones = [...new Set(group.pool.nodes.map((one) => zoneOf(one.node)))];
  const isCrowdedOut = (pod: ObservedPod, zone: string): boolean => {
    const room = roomOn(node);
    for (const rival of rivals) {
      if (rival.hasClaim && zones.get(rival.nodeName ?? '') !== zone) continue;
      if (rival !== pod && !outranks(pod, rival) && fits(rival, room)) occupy(room, rival, 1);
    }
    return !fits(pod, room);
  };
  const pods = daemons.filter((pod) => !pod.startsBeforeReady && ownZones.some((zone) => isCrowdedOut(pod, zone)));
  if (pods.length === 0) return [];
  const message = `the night's waiting pods can fill the morning's first node, which then lacks the pods of these DaemonSets all day: ${workloadNamesOf(pods)}`;
  const fix =
    'Give the DaemonSets a priority class above that of the other pods. They can then preempt those on any full node, so first make sure that each group that stays up has room for them, and for the critical pods that move there at night, such as CoreDNS';
  return [{ kind: 'missing-daemons', message, fix }];
}
