import * as z from 'zod/mini';
import { taskId } from '../ids.ts';
import { placeOfSlot, type SlotKey } from '../model/task.ts';
import { DESIRED_STATES, TASK_STATES } from '../model/task-states.ts';
import { clip, epochMs } from '../schema.ts';
import type { Malformed, StoredSlotTask } from '../task-reaper/reap-slots.ts';
import type { Item } from './dynamo.ts';

/** A task that was read for the task reaper, with its item. */
export interface SlotItem extends StoredSlotTask {
  readonly item: Item;
}

/**
 * The fields of a stored task that the task reaper uses. It requires fewer fields than the plan applier, since others
 * may have written tasks without times. An invalid time, an unknown state or an empty key make a task malformed.
 */
const slotTaskSchema = z.object({
  slotKey: z.custom<SlotKey>((key) => typeof key === 'string' && placeOfSlot(key) !== undefined),
  taskId,
  version: z.int(),
  state: z.enum([...TASK_STATES, 'remove']),
  desiredState: z.enum(DESIRED_STATES),
  released: z.boolean(),
  appliedAt: z.optional(epochMs),
  appliedPlace: z.optional(z.int()),
  desiredAt: z.optional(epochMs),
  // A task without a valid time counts as placed long ago, so a scale-down or a removal stops it.
  createdAt: z.catch(z.optional(epochMs), undefined),
  stateTimes: z.optional(z.record(z.string(), epochMs)),
  jobIteration: z.optional(z.int()),
});

/** The attributes that the task reaper uses. A read of many tasks can leave the others out. */
export const SLOT_TASK_ATTRIBUTES: readonly string[] = Object.keys(slotTaskSchema.shape);

/** The tasks in `items`, in their order, and the problems of those that are malformed. */
export function readSlotTasks(items: readonly Item[] = []): {
  readonly tasks: readonly SlotItem[];
  readonly malformed: readonly Malformed[];
} {
  const read = items.map(readSlotTask);
  return {
    tasks: read.filter((one): one is SlotItem => !('problem' in one)),
    malformed: read.filter((one): one is Malformed => 'problem' in one),
  };
}

/** The task in `item`, or the problem with it. */
function readSlotTask(item: Item): SlotItem | Malformed {
  const outcome = slotTaskSchema.safeParse(item);
  if (outcome.success) return { ...outcome.data, item };
  const key = `${String(item.slotKey)} ${String(item.taskId)}`;
  return { key: clip(key, 300), problem: clip(z.prettifyError(outcome.error), 400) };
}
