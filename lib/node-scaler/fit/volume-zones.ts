import type { Constraints, Group, ObservedPod } from '../state/observation.ts';
import type { ClaimedVolume } from '../state/ports.ts';
import { ZONE_LABEL } from './pod-fit.ts';

/** Finds the zones in which a Pending pod can reach its volumes. */

/** The keys that have the same values as a node's `ZONE_LABEL`. Other drivers may have zones of their own. */
const ZONE_KEYS: readonly string[] = [
  ZONE_LABEL,
  'failure-domain.beta.kubernetes.io/zone',
  'topology.ebs.csi.aws.com/zone',
  'topology.ebs.csi.eks.amazonaws.com/zone',
  'topology.gke.io/zone',
  'topology.disk.csi.azure.com/zone',
];

/** Sets `volumeZones` or `volumesFitAnyZone` for each Pending pod whose volumes show which applies. */
export function withVolumeZones(pods: readonly ObservedPod[], volumes: readonly ClaimedVolume[]): ObservedPod[] {
  const byClaim = new Map(volumes.map((volume) => [volume.claim, volume]));
  return pods.map((pod) => {
    if (pod.waiting === undefined || pod.claims === undefined) return pod;
    const own = pod.claims.map((name) => byClaim.get(`${pod.namespace}/${name}`));
    const [first, ...others] = own.map(zonesOfVolume).filter((zones) => zones !== undefined);
    const volumeZones = first?.filter((zone) => others.every((zones) => zones.includes(zone)));
    // A StorageClass may limit the zones of an unbound claim, and a volume from before CSI may have its zone in a label.
    const volumesFitAnyZone = own.every((one) => one?.driver !== undefined && one.affinity === undefined);
    return { ...pod, waiting: { ...pod.waiting, volumeZones, volumesFitAnyZone } };
  });
}

/** Undefined unless each term names its zones. Azure writes an empty zone for nodes that have none. */
export function zonesOfVolume(volume: ClaimedVolume | undefined): string[] | undefined {
  const zones = volume?.affinity?.flatMap(
    (term) => term.find(({ key, operator }) => operator === 'In' && ZONE_KEYS.includes(key))?.values ?? [''],
  );
  return zones?.includes('') ? undefined : zones;
}

/** True if a Pending pod has a volume that ties it to a zone, or that Berth could not read. */
export function mayHaveZonalVolume({ hasClaim, waiting }: ObservedPod): boolean {
  return hasClaim === true && !waiting?.volumesFitAnyZone;
}

/**
 * Those zones of a pod's volumes in which a group can launch. A group that does not name its zones may have any, because
 * its past nodes show only some. Undefined if the zones of the volumes are not known.
 */
export function volumeZonesIn(group: Group | undefined, { volumeZones }: Constraints): string[] | undefined {
  return volumeZones?.filter((zone) => group?.launchZones?.includes(zone) ?? true);
}
