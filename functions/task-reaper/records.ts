import type { AttributeValue, DynamoDBRecord } from 'aws-lambda';
import type { SlotKey } from '../../lib/model/task.ts';
import { formatOfTask } from '../../lib/store/format.ts';
import type { Malformed, SlotOutcome, SlotRequest } from '../../lib/task-reaper/reap-slots.ts';

/** A slot that records of a batch are about. */
export interface ChangedSlot extends SlotRequest {
  /** The slot's first record. If the slot fails, the batch is delivered again from there. */
  readonly sequenceNumber: string;
  /** When its first record was written, in seconds since 1970; undefined if the stream does not say. */
  readonly changedAt: number | undefined;
}

/** The slots that the records are about, each once, and the records that name no slot. */
export function changedSlots(records: readonly DynamoDBRecord[]): {
  readonly slots: readonly ChangedSlot[];
  readonly malformed: readonly Malformed[];
} {
  const slots = new Map<string, ChangedSlot>();
  const malformed: Malformed[] = [];
  for (const { dynamodb = {}, eventID = 'without an id' } of records) {
    const slotKey = textOf(dynamodb.Keys?.slotKey);
    if (slotKey === undefined || dynamodb.SequenceNumber === undefined) {
      malformed.push({ key: `record ${eventID}`, problem: 'it has no slot key, or no sequence number' });
      continue;
    }
    const known = slots.get(slotKey);
    slots.set(slotKey, {
      slotKey: slotKey as SlotKey,
      removable: known?.removable === true || textOf(dynamodb.NewImage?.phase) === 'removable',
      sequenceNumber: known?.sequenceNumber ?? dynamodb.SequenceNumber,
      changedAt: known?.changedAt ?? dynamodb.ApproximateCreationDateTime,
    });
  }
  return { slots: [...slots.values()], malformed };
}

/** Returns the storage format version of each task in the stream records. */
export function formatsOf(records: readonly DynamoDBRecord[]): number[] {
  return records.map(({ dynamodb: { NewImage: task = {} } = {} }) =>
    formatOfTask({ pool: task.pool?.S, serviceId: task.serviceId?.S, slotKey: task.slotKey?.S }),
  );
}

const textOf = (value: AttributeValue | undefined) => (value?.S === undefined || value.S === '' ? undefined : value.S);

/**
 * The sequence numbers from which the batch must be delivered again. Lambda takes the lowest; slots that are done by
 * then find nothing to do.
 */
export function failuresOf(slots: readonly ChangedSlot[], outcomes: readonly SlotOutcome[]): string[] {
  const failed = new Set(outcomes.filter(({ error }) => error !== undefined).map(({ slotKey }) => slotKey));
  return slots.filter(({ slotKey }) => failed.has(slotKey)).map(({ sequenceNumber }) => sequenceNumber);
}
