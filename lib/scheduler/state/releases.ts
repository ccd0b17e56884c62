import type { SchedulerRecord } from './record.ts';

/** Remembers which releases run, while the slots of a service do not all have the same one. */

type HealthySlots = SchedulerRecord['healthyWith'];

/** How many healthy slots are stored for each template. The highest are kept, because updates reach them last. */
const MAX_SAMPLED_SLOTS = 16;

/** Records that a slot is healthy with `template`, or with no template if that is undefined. */
export function withHealthySlot(known: HealthySlots, slot: number, template?: string): HealthySlots {
  if (known === undefined && template === undefined) return undefined;
  const releases = Object.entries({ ...(template !== undefined && { [template]: [] }), ...known });
  return withoutEmpty(
    releases.map(([hash, slots]) => {
      const others = slots.filter((one) => one !== slot);
      return [hash, hash === template ? [...others, slot].sort((a, b) => a - b).slice(-MAX_SAMPLED_SLOTS) : others];
    }),
  );
}

export function withoutRelease(known: HealthySlots, template: string): HealthySlots {
  return withoutEmpty(Object.entries({ ...known, [template]: [] }));
}

function withoutEmpty(releases: readonly (readonly [string, number[]])[]): HealthySlots {
  const running = releases.filter(([, slots]) => slots.length > 0);
  return running.length > 0 ? Object.fromEntries(running) : undefined;
}
