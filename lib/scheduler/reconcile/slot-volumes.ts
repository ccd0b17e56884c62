import { type VolumeCopies, volumeNamesOf } from '../../model/volume-copies.ts';
import { relatedVolumesOf, type VolumeLocation, volumeLocationsOf } from '../placement/homes.ts';
import { lacksVolume, type Restart } from './restart.ts';
import { allowsOtherNode, type Round, type Slot } from './round.ts';
import { hasStarted } from './slot-view.ts';
import { hasFailedForLong } from './volume-claims.ts';
import { needsExternalVolume } from './volume-search.ts';

/** Decides which named volumes count when a slot's next task is placed. */

type NextTask = Restart & { readonly template: string };

function volumeNamesOfSlot({ definition, templates }: Round, slot: Slot, hash: string): string[] {
  const template = slot.nodeId ? undefined : templates.get(hash);
  return template ? volumeNamesOf(template, definition.serviceId, slot.key) : [];
}

/** The slot's volumes, with the claims of the services that mount them. */
export function volumesOf(round: Round, slot: Slot, hash: string): VolumeCopies[] {
  const volumes = volumeNamesOfSlot(round, slot, hash).flatMap((name) => round.volumes.get(name) ?? []);
  return volumes.map((volume) => ({ ...volume, claims: volume.claims.filter(({ isRelated }) => !isRelated) }));
}

/**
 * The slot's volumes, and those that should be on the same node. The latter do not move a slot that has run, do not disturb
 * the search for an `external` volume, and do not hold a slot on a broken node for good.
 */
export function withRelatedVolumes(round: Round, slot: Slot, options: NextTask): VolumeCopies[] {
  const { definition, volumes } = round;
  const related = relatedVolumesOf(definition, slot.key);
  const isFree = slot.tasks.some(hasStarted) || needsExternalVolume(definition) || hasFailedForLong(round, options);
  if (isFree) return volumesOf(round, slot, options.template);
  return [...volumeNamesOfSlot(round, slot, options.template), ...related].flatMap((name) => volumes.get(name) ?? []);
}

/** False if other services must not follow the slot's next task. */
export function makesClaim(round: Round, slot: Slot, options: NextTask): boolean {
  // A slot that cannot leave a node which is broken, or lacks its external volume, would hold the others there.
  const last = slot.tasks.at(-1);
  if (!last || !(lacksVolume(last) || hasFailedForLong(round, options))) return true;
  return pinningVolumesOf(round, slot, options.template).length === 0 && allowsOtherNode(round, last.nodeId);
}

/** Returns the volumes that pin a slot to a node. Empty for a `movable` or global service. */
export function pinningVolumesOf(round: Round, slot: Slot, hash: string): VolumeLocation[] {
  const { serviceId, movable } = round.definition;
  return movable ? [] : volumeLocationsOf(volumesOf(round, slot, hash), serviceId, slot.key);
}
