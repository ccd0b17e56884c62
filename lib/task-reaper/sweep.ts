import * as z from 'zod/mini';
import { poolName, serviceId } from '../ids.ts';
import { placeOfSlot, type SlotKey, serviceKeyOf, slotKeyOfName } from '../model/task.ts';
import { epochMs, integer, listOf, objectOf, oneOf, text } from '../schema.ts';
import { SWEEPER } from '../settings/settings.ts';
import { type EpochMs, type EpochSeconds, expiryAfter } from '../time.ts';
import {
  type Malformed,
  type RetentionSettings,
  removalWrites,
  type SlotOutcome,
  type SlotRequest,
  type StoredSlotTask,
  serviceOfSlot,
} from './reap-slots.ts';
import { decideSlot, hasHistoryLimit, type SlotService } from './retention.ts';

/**
 * Why a sweep runs. `schedule`, `request`: to catch changes that the stream has lost. `limit`: a history limit was
 * lowered. `service-removed`, `scaled-away`: all tasks of a service, or of some of its slots, must be removed.
 */
export const SWEEP_REASONS = ['schedule', 'request', 'limit', 'service-removed', 'scaled-away'] as const;
export type SweepReason = (typeof SWEEP_REASONS)[number];

/** Reasons that need a service: without one, the whole table would be swept. */
const REASONS_NEEDING_SERVICE: readonly SweepReason[] = ['service-removed', 'scaled-away'];

/** A sweep's id: the scheduled time for a scheduled sweep, and otherwise usually a ULID. */
export const sweepIdSchema = text(1, 128);

const number = integer(0, Number.MAX_SAFE_INTEGER);

/** Slots from the first number to the last, both included. */
const slotRange = z
  .tuple([number, number], { error: 'two slot numbers, the first and the last' })
  .check(z.refine(([from, to]) => from <= to, { error: 'two slot numbers, the smaller first' }));
export type SlotRange = z.output<typeof slotRange>;

/** The maximum number of slot ranges in one sweep, and of slots in all ranges together. */
const MAX_RANGES = 1_000;
const MAX_SLOTS = 1_000_000;

export const slotRanges = listOf(slotRange, MAX_RANGES).check(
  z.refine((ranges) => ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0) <= MAX_SLOTS, {
    error: `ranges of at most ${MAX_SLOTS} slots in all`,
  }),
);

/**
 * One page of a sweep, as a message of the sweep queue. Each page sends the next one, so a sweep of any size runs in
 * bounded steps and at a bounded pace, and goes on after a crash.
 */
const pageSchema = objectOf({
  apiVersion: z.literal('berth/v1', { error: '"berth/v1"' }),
  kind: z.literal('SweepPage', { error: '"SweepPage"' }),
  sweepId: sweepIdSchema,
  reason: oneOf(SWEEP_REASONS),
  /** The service whose slots are examined. Default: all services. */
  serviceId: z.optional(serviceId),
  /** The pool of `serviceId`. */
  pool: z.optional(poolName),
  /** The slots that a scale-down has removed from the service. */
  slots: z.optional(slotRanges),
  /**
   * Tasks placed after this time are kept, because the service may be scaled up again before the sweep reaches their
   * slot. Default: when the first page was sent. A service's removal uses it to wait for the index.
   */
  placedBefore: z.optional(epochMs),
  /**
   * True if all slots of a removed service are swept, and it only remains to take it off the pool's `removedServices`.
   */
  ending: z.optional(z.boolean()),
  page: z._default(number, 0),
  /**
   * Where the page starts. Default: the beginning. The length allows for the worst case: a DynamoDB key has up to 3
   * KiB, an index position twice that, and JSON escapes can make it six times as long.
   */
  cursor: z.optional(text(1, 40_000)),
});
export const sweepPageSchema = pageSchema.check(
  z.refine(({ reason, serviceId: service }) => service !== undefined || !REASONS_NEEDING_SERVICE.includes(reason), {
    path: ['serviceId'],
    error: 'expected the service that is removed or scaled, it is missing',
  }),
  z.refine(({ pool, serviceId: service }) => (pool === undefined) === (service === undefined), {
    path: ['pool'],
    error: 'expected with a service, and only then',
  }),
  z.refine(({ reason, slots }) => (slots !== undefined) === (reason === 'scaled-away'), {
    path: ['slots'],
    error: 'expected with the reason scaled-away, and with no other',
  }),
);
export type SweepPage = z.output<typeof sweepPageSchema>;
export type SweepPageInput = z.input<typeof sweepPageSchema>;

/** Counts of a sweep, or of one page of it. */
export interface SweepCounts {
  /** Slots that were examined. */
  readonly slots: number;
  readonly tasks: number;
  readonly deleted: number;
  readonly marked: number;
  readonly conflicts: number;
  readonly malformed: number;
  /** Slots that were skipped after their page had failed again and again. */
  readonly failed: number;
}

const COUNT_FIELDS: readonly (keyof SweepCounts)[] = [
  'slots',
  'tasks',
  'deleted',
  'marked',
  'conflicts',
  'malformed',
  'failed',
];

/** The progress of a sweep. */
export interface SweepRecord extends SweepCounts {
  readonly sweepId: string;
  readonly reason: SweepReason;
  readonly pool?: string | undefined;
  readonly serviceId?: string | undefined;
  readonly startedAt: EpochMs;
  /** Number of the next page. */
  readonly page: number;
  readonly finishedAt?: EpochMs | undefined;
  /** True if the sweep was stopped early, because it reached the maximum number of pages. */
  readonly incomplete?: boolean | undefined;
  /** The number of slots whose service has no stored settings. A slot that spans pages counts once on each. */
  readonly unknownSlots: number;
  /** A sample of the services that have tasks but no stored settings, as `pool#service`. */
  readonly unknownServices: readonly string[];
  readonly expiresAt: EpochSeconds;
}

/** The maximum length of `unknownServices` in a sweep's record. */
const MAX_UNKNOWN_SERVICES = 20;

export function newSweep({ sweepId, reason, pool, serviceId: service }: SweepPage, now: EpochMs): SweepRecord {
  return {
    sweepId,
    reason,
    startedAt: now,
    page: 0,
    unknownSlots: 0,
    unknownServices: [],
    ...(service === undefined ? {} : { pool, serviceId: service }),
    slots: 0,
    tasks: 0,
    deleted: 0,
    marked: 0,
    conflicts: 0,
    malformed: 0,
    failed: 0,
    expiresAt: expiryAfter(now, SWEEPER.recordSeconds),
  };
}

/**
 * What follows a page: another page (`more`), the sweep's normal `end`, or an early end at the page limit (`stopped`).
 */
export type Continuation = 'more' | 'end' | 'stopped';

export function continuationOf({ page }: SweepPage, next: string | undefined): Continuation {
  if (next === undefined) return 'end';
  return page + 1 < SWEEPER.maxPages ? 'more' : 'stopped';
}

/** Adds the counts of a page that finished at `now` to the sweep's progress. */
export function afterPage(
  record: SweepRecord,
  page: SweepCounts & { readonly unknownServices: readonly string[] },
  continuation: Continuation,
  now: EpochMs,
): SweepRecord {
  const counts = Object.fromEntries(
    COUNT_FIELDS.map((name) => [name, record[name] + page[name]]),
  ) as unknown as SweepCounts;
  const unknown = new Set([...record.unknownServices, ...page.unknownServices]);
  return {
    ...record,
    ...counts,
    page: record.page + 1,
    unknownSlots: record.unknownSlots + page.unknownServices.length,
    unknownServices: [...unknown].slice(0, MAX_UNKNOWN_SERVICES),
    ...(continuation === 'more' ? {} : { finishedAt: now }),
    ...(continuation === 'stopped' ? { incomplete: true } : {}),
  };
}

/** Adds up a page's counts. A malformed task that both the scan and a slot's query returned counts once. */
export function countsOf(
  outcomes: readonly SlotOutcome[],
  seen: { readonly slots: number; readonly tasks: number; readonly malformed: readonly Malformed[] },
): SweepCounts {
  const sum = (of: (outcome: SlotOutcome) => number) => outcomes.reduce((total, outcome) => total + of(outcome), 0);
  const malformed = [...seen.malformed, ...outcomes.flatMap((outcome) => outcome.malformed)];
  return {
    slots: seen.slots,
    tasks: seen.tasks,
    deleted: sum(({ deleted }) => deleted.length),
    marked: sum(({ marked }) => marked.length),
    conflicts: sum(({ conflicts }) => conflicts),
    malformed: new Set(malformed.map(({ key }) => key)).size,
    failed: sum(({ error }) => (error === undefined ? 0 : 1)),
  };
}

/** Seconds until the next page may start, so that no more slots are examined per second than allowed. */
export function delayAfter(slots: number): number {
  return Math.ceil(slots / SWEEPER.slotsPerSecond);
}

/** The slots of one page of a service that is scaled down, in order, and the start of the next page. */
export function pageOfScaledDownSlots({ pool, serviceId: service, slots = [], cursor }: SweepPage): {
  readonly slotKeys: readonly SlotKey[];
  readonly next: string | undefined;
} {
  const slotKeys: SlotKey[] = [];
  if (pool === undefined) return { slotKeys, next: undefined };
  let next = cursor === undefined ? 0 : Number(cursor);
  for (const [from, to] of slots.toSorted(([a], [b]) => a - b)) {
    for (next = Math.max(from, next); next <= to; next++) {
      if (slotKeys.length === SWEEPER.pageSlots) return { slotKeys, next: String(next) };
      slotKeys.push(slotKeyOfName(pool, `${service}#${next}`));
    }
  }
  return { slotKeys, next: undefined };
}

/** The work that one page of a table scan has found. */
export interface SelectedSlots {
  /** The slots that must be queried and reaped. */
  readonly requests: readonly SlotRequest[];
  /** How many slots the page shows. */
  readonly slots: number;
  /** The services without stored settings, with one entry for each of their slots. */
  readonly unknownServices: readonly string[];
}

/**
 * Selects the slots of a scan page to query: those with tasks to remove, and those that may continue on another page.
 * `from` and `to` are true if there are pages before and after this one. A scheduled sweep leaves recently changed
 * slots to the stream, unless a task has expired, which only sweeps handle.
 */
export function selectSlotsToReap(
  tasks: readonly StoredSlotTask[],
  settings: RetentionSettings,
  { reason, from, to, now }: { reason: SweepReason; from: boolean; to: boolean; now: EpochMs },
): SelectedSlots {
  const bySlot = new Map<SlotKey, StoredSlotTask[]>();
  for (const task of tasks) bySlot.set(task.slotKey, [...(bySlot.get(task.slotKey) ?? []), task]);
  const slots = [...bySlot];
  const unknown: string[] = [];
  const requests = slots.flatMap(([slotKey, found], at): SlotRequest[] => {
    const place = placeOfSlot(slotKey);
    if (!place) return [];
    const service = serviceOfSlot(settings, place, found);
    if (service === 'unknown') unknown.push(serviceKeyOf(place));
    // A slot that spans pages must be queried only if it has a history limit. Otherwise each task can be judged alone.
    const maySpanPages =
      hasHistoryLimit(service, settings.clusterLimit) && ((from && at === 0) || (to && at === slots.length - 1));
    const due = neededWrites(found, service, settings, now);
    const isLeftToStream =
      reason === 'schedule' && !due.includes('expired') && found.some((task) => hasJustChanged(task, now));
    const idle = !maySpanPages && due.length === 0;
    return isLeftToStream || idle ? [] : [{ slotKey, removable: true, cascade: 'removed' }];
  });
  return { requests, slots: slots.length, unknownServices: unknown };
}

/** The writes that a sweep makes in a slot with exactly these tasks. */
function neededWrites(
  tasks: readonly StoredSlotTask[],
  service: SlotService,
  settings: RetentionSettings,
  now: EpochMs,
) {
  if (service === 'removed') return tasks.flatMap(removalWrites).map(({ what }) => what);
  const { verdicts } = decideSlot(tasks, service, settings.clusterLimit, now);
  return verdicts.flatMap((verdict) => ('reap' in verdict ? [verdict.reap] : []));
}

/** True if the task changed within the grace period. A time far in the future, by a wrong clock, is ignored. */
function hasJustChanged({ appliedAt, desiredAt }: StoredSlotTask, now: EpochMs): boolean {
  return [appliedAt, desiredAt].some((at) => at !== undefined && Math.abs(now - at) < SWEEPER.graceSeconds * 1000);
}
