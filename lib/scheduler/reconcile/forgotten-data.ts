import { homeOfSlot, type VolumeCopies, volumeNamesOf } from '../../model/volume-copies.ts';
import type { UnschedulableReason } from '../state/needs.ts';
import type { HealthPass, Slot } from './round.ts';

/**
 * Blocks a job whose volume a user has given up. On an empty volume, a backup job would overwrite the last good backup.
 */
export function checkForgottenData(round: HealthPass, slot: Slot): UnschedulableReason | undefined {
  const { serviceId, template, movable } = round.definition;
  const mounts = movable ? [] : (round.templates.get(template)?.mounts ?? []);
  for (const mount of mounts) {
    const [name] = volumeNamesOf({ mounts: [mount] }, serviceId, slot.nodeId ? undefined : slot.key);
    const volume = name === undefined ? undefined : round.volumes.get(name);
    const reason = volume && !hasCopy(round, slot, volume) && reasonToWait(round, volume, mount.readOnly);
    if (!reason) continue;
    const exclusions = [{ code: 'forgotten-volume', reason, nodes: 1, examples: [] }];
    return { template, exclusions, pinned: true, moving: false, home: undefined };
  }
  return undefined;
}

/** True if the slot has run with a copy that is still there. */
function hasCopy({ definition: { serviceId } }: HealthPass, { key, nodeId }: Slot, volume: VolumeCopies): boolean {
  if (nodeId) return volume.uses.some((use) => use.serviceId === serviceId && use.nodeId === nodeId);
  return homeOfSlot(volume, serviceId, key) !== undefined;
}

function reasonToWait(
  { definition: { serviceId }, progress }: HealthPass,
  { name, uses, forgotten }: VolumeCopies,
  readOnly: boolean,
): string | undefined {
  const usedByOthers = forgotten.filter(({ services = [] }) => services.some((user) => user !== serviceId));
  if (usedByOthers.some(({ at }) => at >= (progress.seen?.runAt ?? 0))) {
    return `volume ${name} was forgotten after this job was applied: restore the data, and then apply the job with --force`;
  }
  // The job that has filled the volume first may do so again, since the other services may be waiting for it.
  const lacksNeededData =
    uses.length === 0 && usedByOthers.some(({ services }) => readOnly || services?.[0] !== serviceId);
  return lacksNeededData
    ? `volume ${name} was forgotten: start the service that owns it, or make the job movable to run it on an empty volume`
    : undefined;
}
