import type { PutCommandInput } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import type { HistoryEvent, RejectedSlot } from '../model/history.ts';
import type { GroupTotals } from '../model/usage.ts';
import { EVENTS } from '../settings/stored-events.ts';
import { USAGE } from '../settings/usage.ts';
import { type EpochMs, expiryAfter } from '../time.ts';
import type { Item } from './dynamo.ts';

/**
 * The items of the History table. All events are in one partition, sorted by time, so that one query reads any range of
 * all pools. `HistoryBudget` keeps their writes far below what a partition takes.
 */

export const EVENTS_PARTITION = EVENTS.partition;

/** The partition with the latest rejection of each slot of a pool. Its sort key is the slot's name. */
export function rejectedPartition(pool: string): string {
  return `rejected#${pool}`;
}

/** Returns a sort key that comes before all entries at the time `at`, and after all earlier ones. */
export function entryAt(at: number): string {
  return String(Math.max(0, Math.floor(at))).padStart(16, '0');
}

export type HistoryPut = Omit<PutCommandInput, 'TableName'>;

const DAY_SECONDS = 86_400;

/**
 * Builds the puts for an event, which never overwrite an item. A late event also gets a copy under the current time, so
 * that readers who follow new events see it.
 */
export function eventPuts(event: HistoryEvent, days: number, now: EpochMs): HistoryPut[] {
  const put = (at: EpochMs, seconds: number, more: Item): HistoryPut => ({
    Item: {
      log: EVENTS_PARTITION,
      entry: `${entryAt(at)}#${event.id}`,
      event,
      days,
      expiresAt: expiryAfter(at, seconds),
      ...more,
    },
    ConditionExpression: 'attribute_not_exists(#entry)',
    ExpressionAttributeNames: { '#entry': 'entry' },
  });
  const originalPut = put(event.at, days * DAY_SECONDS, {});
  return now - event.at > EVENTS.lateMs ? [originalPut, put(now, DAY_SECONDS, { copy: true })] : [originalPut];
}

/** The write that notes a slot's rejection, unless a later one is noted. */
export function rejectedPut(rejected: RejectedSlot): HistoryPut {
  const { pool, slot, at } = rejected;
  return {
    Item: {
      log: rejectedPartition(pool),
      entry: slot,
      at,
      rejected,
      expiresAt: expiryAfter(at, EVENTS.unplacedSeconds),
    },
    ...unlessNewerCondition(at),
  };
}

/**
 * Builds the put of a day's usage, unless newer totals are stored. `since` in the key separates a recreated node group.
 */
export function usagePut({ cluster, totals }: GroupTotals): HistoryPut {
  const { group, date, since, until } = totals;
  return {
    Item: {
      log: USAGE.partition,
      entry: [date, cluster, group, since].join('#'),
      at: until,
      cluster,
      totals,
      expiresAt: expiryAfter(until, USAGE.keptDays * DAY_SECONDS),
    },
    ...unlessNewerCondition(until),
  };
}

function unlessNewerCondition(at: EpochMs): Omit<HistoryPut, 'Item'> {
  return {
    ConditionExpression: 'attribute_not_exists(#at) OR #at < :at',
    ExpressionAttributeNames: { '#at': 'at' },
    ExpressionAttributeValues: { ':at': at },
  };
}

const text = z.string();
const texts = <N extends string>(...names: N[]) => Object.fromEntries(names.map((name) => [name, z.optional(text)]));
const size = z.optional(
  z.object({ target: z.number(), active: z.number(), pending: z.number(), draining: z.number() }),
);

/** The schema of a stored event. It accepts the kinds and fields that newer versions may add. */
const eventItem = z.object({
  days: z._default(z.number(), EVENTS.days),
  copy: z._default(z.boolean(), false),
  event: z.looseObject({
    id: text,
    at: z.int().check(z.gte(0), z.lte(8.64e15)),
    kind: text,
    level: text,
    message: text,
    ...texts(
      'pool',
      'serviceId',
      'slot',
      'nodeId',
      'taskId',
      'cluster',
      'group',
      'planId',
      'code',
      'lastLines',
      'caller',
    ),
    size,
    sizeBefore: size,
    omitted: z.optional(z.number()),
  }),
});

export interface StoredEvent {
  readonly event: HistoryEvent;
  /** The event's retention, in days. */
  readonly days: number;
  /** True for the extra copy of a late event, which is stored under the time of its write. */
  readonly copy: boolean;
}

/** Undefined if the item is damaged. */
export function eventFromItem(item: Item): StoredEvent | undefined {
  return eventItem.safeParse(item).data as StoredEvent | undefined;
}

const rejectedSchema = z.object({
  pool: text,
  serviceId: text,
  slot: text,
  taskId: text,
  at: z.int(),
  planId: text,
  nodeId: text,
  code: text,
  message: text,
});

/** Parses a rejected placement. Undefined if the item is damaged, or the rejection has been resolved. */
export function rejectedFromItem(item: Item): RejectedSlot | undefined {
  return rejectedSchema.safeParse(item.rejected).data as RejectedSlot | undefined;
}
