import type { Definition } from '../../model/definition.ts';
import { isGlobal } from '../placement/demand.ts';
import { type Progress, requeue } from '../state/progress.ts';
import { range } from '../state/slot-keys.ts';

/** Tracks which slot numbers a service uses. They start at 1, and skip unhealthy slots that a scale-down removed. */

export function replicasOf({ mode, replicas, removed }: Definition): number {
  return removed || isGlobal(mode) ? 0 : replicas;
}

export function slotsFor(replicas: number, { vacated }: Progress): number[] {
  const all = range(1, replicas + vacated.size);
  return all.filter((slot) => !vacated.has(slot)).slice(0, replicas);
}

export function isSurplus(slot: number, definition: Definition, { vacated }: Progress): boolean {
  return vacated.has(slot) || slot > replicasOf(definition) + vacated.size;
}

function removalPriority(slot: number, { down, failing, unknown }: Progress): number {
  return down.has(slot) ? 3 : failing.has(slot) ? 2 : Number(unknown.has(slot));
}

/**
 * Changes the number of slots. A scale-up takes the lowest free numbers. A scale-down removes unhealthy slots first,
 * then the highest. With `haveData` it goes by number alone, so that a brief fault does not decide whose data is kept.
 * Returns the added slots, except those that may still have a task from before a scale-down.
 */
export function resizeSlots(progress: Progress, from: number, to: number, haveData: boolean): number[] {
  const before = new Set(slotsFor(from, progress));
  const best = haveData
    ? before
    : [...before].sort((a, b) => removalPriority(a, progress) - removalPriority(b, progress));
  const free = range(1, to).filter((slot) => !before.has(slot));
  const after = new Set([...best, ...free].slice(0, to));
  const highest = Math.max(0, ...after);
  progress.vacated = new Set(range(1, highest).filter((slot) => !after.has(slot)));
  progress.extent = Math.max(progress.extent, highest);
  const changed = [...before, ...after].filter((slot) => before.has(slot) !== after.has(slot));
  const empty = changed.filter((slot) => after.has(slot) && !progress.todo.has(slot));
  requeue(progress, changed);
  return empty;
}
