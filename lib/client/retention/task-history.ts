import type { PoolName } from '../../ids.ts';
import { NO_SERVICE, placeOfSlot, serviceKeyOf, slotKeyOfName } from '../../model/task.ts';
import { epochMs, InvalidInputError, shown } from '../../schema.ts';
import { CLUSTER_KEY } from '../../store/keys.ts';
import { retentionSettingsOf } from '../../store/services.ts';
import type { SlotItem } from '../../store/slot-item.ts';
import { readSlot } from '../../store/slot-store.ts';
import { type Malformed, type StoredSlotTask, serviceOfSlot } from '../../task-reaper/reap-slots.ts';
import { decideSlot, type KeepReason, REASONS, type ReapRule, type SlotService } from '../../task-reaper/retention.ts';
import type { EpochMs } from '../../time.ts';
import type { Connection } from '../connection.ts';
import { retrying } from '../stored/retrying.ts';
import { batchGet } from '../stored/table-reads.ts';
import { systemTime } from '../system-time.ts';

/** The decision about one task of a slot, and its reason. */
export interface TaskVerdict {
  readonly task: Pick<StoredSlotTask, 'taskId' | 'state' | 'desiredState' | 'appliedAt' | 'released'> & {
    /** What the agent said in its last report. */
    readonly message?: string;
    readonly nodeId?: string;
    /** When it began to run, if it did. */
    readonly startedAt?: EpochMs;
  };
  /** `goes`: the task reaper deletes it the next time it works on the slot. */
  readonly verdict: 'goes' | 'stays';
  readonly rule: ReapRule | KeepReason;
  /** The rule as a sentence. */
  readonly why: string;
}

/** The decisions that the task reaper would make about a slot now. */
export interface SlotHistory {
  readonly slotKey: string;
  readonly service: SlotService;
  /** How many old tasks the slot keeps. Infinity means all; undefined means that no limit applies. */
  readonly limit: number | undefined;
  /** The oldest first. */
  readonly tasks: readonly TaskVerdict[];
  /** Malformed tasks, and malformed records of the service and of the cluster's limit. */
  readonly malformed: readonly Malformed[];
}

/** Decides about each task of a slot as the task reaper would now, and says why. Nothing is written. */
export async function taskHistory(connection: Connection, pool: PoolName, slot: string): Promise<SlotHistory> {
  const slotKey = slotKeyOfName(pool, typeof slot === 'string' ? slot : '');
  const place = placeOfSlot(slotKey);
  if (!place) {
    const message = `expected service#number, or service@node for a global service, got ${shown(slot)}`;
    throw new InvalidInputError('the slot', [{ path: '', message }]);
  }
  const { dynamo, tables, servicesTable } = connection;
  const keys = [
    { serviceId: CLUSTER_KEY },
    ...(place.serviceId === NO_SERVICE ? [] : [{ serviceId: serviceKeyOf(place) }]),
  ];
  const settings = retentionSettingsOf(await batchGet(connection, servicesTable(), keys));
  const { tasks, malformed } = await retrying(() => readSlot(dynamo, tables.tasks, slotKey));
  const service = serviceOfSlot(settings, place, tasks);
  const decision = decideSlot(tasks, service, settings.clusterLimit, systemTime(connection));
  return {
    slotKey,
    service,
    limit: decision.limit,
    tasks: decision.verdicts.map((verdict) => {
      const { taskId, state, desiredState, appliedAt, released, item } = verdict.task as SlotItem;
      const said = typeof item.message === 'string' ? { message: item.message } : {};
      const startedAt = epochMs.safeParse(item.stateTimes?.running).data;
      const where = {
        ...(typeof item.nodeId === 'string' && { nodeId: item.nodeId }),
        ...(startedAt && { startedAt }),
      };
      const goes = 'reap' in verdict;
      const rule = goes ? verdict.reap : verdict.keep;
      return {
        task: { taskId, state, desiredState, appliedAt, released, ...said, ...where },
        verdict: goes ? 'goes' : 'stays',
        rule,
        why: REASONS[rule],
      };
    }),
    malformed: [...(settings.malformed ?? []), ...malformed],
  };
}
