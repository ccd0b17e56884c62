import { groupBy } from '../../group-by.ts';
import { zoneOf } from '../fit/room.ts';
import { zonesOfVolume } from '../fit/volume-zones.ts';
import type { Warning } from '../report/warning.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { ObservedPod } from '../state/observation.ts';
import type { ClaimedVolume } from '../state/ports.ts';
import type { CheckedGroup } from './coming-drains.ts';
import { isZonal } from './missing-zones.ts';
import { workloadNamesOf } from './workload-names.ts';

/** Warns of pods for which a list of node groups may order no machine in the zone of their volume. */
export function warnOfListedZones({ group, spec, pool }: CheckedGroup, volumes: readonly ClaimedVolume[]): Warning[] {
  if (group?.parts === undefined) return [];
  const [first, ...later] = [...group.parts].flatMap(([name, part]) => (name === spec.rotate?.awayFrom ? [] : [part]));
  const zonal = new Map(volumes.filter(isZonal).map((volume) => [volume.claim, volume]));
  const volumesOf = ({ namespace, claims = [] }: ObservedPod): ClaimedVolume[] =>
    claims.flatMap((name) => zonal.get(`${namespace}/${name}`) ?? []);
  const withVolumes = ({ plainPods = [] }: PoolNode): ObservedPod[] =>
    plainPods.filter((pod) => volumesOf(pod).length > 0);
  const byZone = groupBy(
    pool.nodes.filter((one) => withVolumes(one).length > 0),
    ({ node }) => zoneOf(node),
  );
  const laterZones = [...byZone].filter(([zone]) => !first?.launchZones?.includes(zone));
  const zonesOfGroupIn = (zone: string): number =>
    later.find(({ launchZones }) => launchZones?.includes(zone))?.launchZones?.length ?? 0;
  // A later group wakes with one machine. The range must have room for the others, including those in the wrong zones.
  const further = laterZones.map(([zone, nodes]) => Math.max(0, nodes.length * zonesOfGroupIn(zone) - 1));
  const hasRoom = further.reduce((sum, machines) => sum + machines, 0) <= narrowestRangeOf(spec);
  const pods = laterZones.flatMap(([zone, nodes], at) => {
    const isReached = zonesOfGroupIn(zone) > 0 && (hasRoom || further[at] === 0);
    return nodes.flatMap(withVolumes).filter((pod) => !isReached || !volumesOf(pod).some(zonesOfVolume));
  });
  if (pods.length === 0) return [];
  const message = `this list of node groups may order too few machines in the zones of these pods' volumes, so they can stay Pending once their nodes are gone: ${workloadNamesOf(pods)}`;
  const fix = 'Give each zone a group with its own object and maxReplicas (docs/several-groups.md)';
  return [{ kind: 'missing-zone', message, fix }];
}

/** The fewest nodes that the group may add to a scheduled size. */
function narrowestRangeOf(spec: CheckedGroup['spec']): number {
  const ranges = [spec, ...spec.schedules.filter(({ suspend }) => !suspend)];
  return Math.min(
    ...ranges.flatMap(({ replicas, maxReplicas = replicas }) => (maxReplicas > 0 ? [maxReplicas - replicas] : [])),
  );
}
