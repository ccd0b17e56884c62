import type { Warning } from '../report/warning.ts';
import type { ClaimedVolume } from '../state/ports.ts';
import { zoneOf } from '../state/room.ts';
import { zonesOfVolume } from '../state/volume-zones.ts';
import type { CheckedGroup } from './coming-drains.ts';
import { isZonal } from './missing-zones.ts';
import { workloadNamesOf } from './workload-names.ts';

/** Warns of pods for which a list of node groups cannot order a machine in the zone of their volume. */
export function warnOfListedZones({ group, spec, pool }: CheckedGroup, volumes: readonly ClaimedVolume[]): Warning[] {
  if (group?.parts === undefined) return [];
  const growing = [...group.parts].flatMap(([name, part]) => (name === spec.rotate?.awayFrom ? [] : [part]));
  const zonal = new Map(volumes.filter(isZonal).map((volume) => [volume.claim, volume]));
  const isOutOfReach = (claim: string, zone: string): boolean => {
    // If a tick cannot tell the zone of a volume, it orders from the first group.
    const candidates = zonesOfVolume(zonal.get(claim)) ? growing : growing.slice(0, 1);
    return zonal.has(claim) && !candidates.some(({ launchZones }) => launchZones?.includes(zone) ?? true);
  };
  const pods = pool.nodes.flatMap(({ node, plainPods = [] }) =>
    plainPods.filter(({ namespace, claims }) =>
      claims?.some((name) => isOutOfReach(`${namespace}/${name}`, zoneOf(node))),
    ),
  );
  if (pods.length === 0) return [];
  const message = `this list of node groups will order no machine in the zones of these pods' volumes, so they can stay Pending once their nodes are gone: ${workloadNamesOf(pods)}`;
  const fix =
    'List a group that has those zones first, or give each zone its own object (docs/node-groups.md#several-groups)';
  return [{ kind: 'missing-zone', message, fix }];
}
