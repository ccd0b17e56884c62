import type { Need } from './record.ts';
import { ascending, isNumbered, setOf, setText } from './slot-keys.ts';

/** Why one slot is blocked. `home` is the key of a node. */
export interface Lack extends Pick<Need, 'template' | 'earlier' | 'pinned' | 'moving' | 'exclusions'> {
  readonly home: number | undefined;
}

export function lacksOf(needs: readonly Need[]): Map<number, Lack> {
  const lacks = new Map<number, Lack>();
  for (const { slots, homes, ...lack } of needs) {
    for (const [at, slot] of [...setOf(slots)].entries()) {
      lacks.set(slot, { ...lack, home: isNumbered(slot) ? homes[at] : slot });
    }
  }
  return lacks;
}

/** The templates with which the slots of a need could be placed, the wanted one first. */
export function templatesOf({ template, earlier }: Need): string[] {
  return earlier ? [template, earlier] : [template];
}

/** Groups slots by what they lack. Slots that may go anywhere share the exclusions of the one that was entered last. */
export function needsOf(lacks: ReadonlyMap<number, Lack>): Need[] {
  const groups = new Map<string, { lack: Lack; readonly slots: number[] }>();
  for (const [slot, lack] of lacks) {
    const name = [lack.template, lack.moving, lack.pinned && lack.exclusions[0]?.reason, lack.earlier].join();
    const group = groups.get(name) ?? { lack, slots: [] };
    group.lack = lack;
    group.slots.push(slot);
    groups.set(name, group);
  }
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { lack, slots }]) => ({
      template: lack.template,
      ...(lack.earlier && { earlier: lack.earlier }),
      pinned: lack.pinned,
      moving: lack.moving,
      slots: setText(slots),
      homes: ascending(slots.filter(isNumbered)).flatMap((slot) => lacks.get(slot)?.home ?? []),
      exclusions: lack.exclusions,
    }));
}
