import type { Need } from './record.ts';
import { ascending, isNumbered, setOf, setText } from './slot-keys.ts';

/** Why one slot is blocked. `home` is the key of a node. */
export interface Lack extends Pick<Need, 'template' | 'pinned' | 'moving' | 'exclusions'> {
  readonly home: number | undefined;
}

export function lacksOf(needs: readonly Need[]): Map<number, Lack> {
  const lacks = new Map<number, Lack>();
  for (const { slots, homes, template, pinned, moving, exclusions } of needs) {
    for (const [at, slot] of [...setOf(slots)].entries()) {
      lacks.set(slot, { template, pinned, moving, exclusions, home: isNumbered(slot) ? homes[at] : slot });
    }
  }
  return lacks;
}

/** Groups slots by what they lack. Slots that may go anywhere share the exclusions of the one that was entered last. */
export function needsOf(lacks: ReadonlyMap<number, Lack>): Need[] {
  const groups = new Map<string, { lack: Lack; readonly slots: number[] }>();
  for (const [slot, lack] of lacks) {
    const name = [lack.template, lack.moving, lack.pinned && lack.exclusions[0]?.reason].join();
    const group = groups.get(name) ?? { lack, slots: [] };
    group.lack = lack;
    group.slots.push(slot);
    groups.set(name, group);
  }
  return [...groups]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { lack, slots }]) => ({
      template: lack.template,
      pinned: lack.pinned,
      moving: lack.moving,
      slots: setText(slots),
      homes: ascending(slots.filter(isNumbered)).flatMap((slot) => lacks.get(slot)?.home ?? []),
      exclusions: lack.exclusions,
    }));
}
