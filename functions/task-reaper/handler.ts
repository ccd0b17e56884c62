import { setTimeout as sleep } from 'node:timers/promises';
import { Logger } from '@aws-lambda-powertools/logger';
import type { Context, DynamoDBBatchResponse, DynamoDBStreamEvent } from 'aws-lambda';
import { timeLeft } from '../../lib/aws/time-left.ts';
import type { PoolName } from '../../lib/ids.ts';
import { LATE_STREAM_SECONDS } from '../../lib/settings/alarm-metrics.ts';
import { REAPER } from '../../lib/settings/settings.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { formatGate } from '../../lib/store/format-gate.ts';
import { slotStore } from '../../lib/store/slot-store.ts';
import { tableNamesFromEnv } from '../../lib/store/tables.ts';
import { reapSlots, type SettingsCache } from '../../lib/task-reaper/reap-slots.ts';
import { systemClock } from '../../lib/time.ts';
import { publishIfLate } from '../alarm.ts';
import { publishRedeliveryMetrics } from '../returned.ts';
import { rejectionSettler } from '../settled-rejections.ts';
import { logMalformed, logSlot, publishReaperMetrics, redeliveryReasonsOf } from '../slot-telemetry.ts';
import { changedSlots, failuresOf, formatsOf } from './records.ts';

const logger = new Logger({ serviceName: 'task-reaper' });
const tables = tableNamesFromEnv(process.env, ['tasks', 'services', 'nodes', 'pools']);
const dynamo = dynamoClient();
const settleRejections = rejectionSettler(dynamo, logger);
const checkFormat = formatGate();
const shards = new Map<PoolName, number>();
const settingsCache: SettingsCache = new Map();

/**
 * Deletes tasks of the slots that changed in this batch of the stream. Examines each slot once and reads no others.
 *
 * The stream's filter (`infra/constructs/jobs/stream-filters.ts`) lets a record through only in these cases:
 * - A task has become old or removable (`lib/task-reaper/phase.ts`), or was created that way.
 * - An old task that was never assigned has ended.
 * - The desired state of an old task has become `complete` or `shutdown`, so its end has been dealt with.
 *
 * Other changes never arrive here, and neither do deletions.
 */
export async function handler(event: DynamoDBStreamEvent, context: Context): Promise<DynamoDBBatchResponse> {
  logger.addContext(context);
  const { signal, deadline } = timeLeft(context, REAPER);
  publishIfLate('task reaper', event.Records, LATE_STREAM_SECONDS.reaper);
  await checkFormat({ dynamo, tables, signal }, async () => formatsOf(event.Records));
  const { slots, malformed } = changedSlots(event.Records);
  const outcomes = await reapSlots(slots, {
    store: slotStore(dynamo, tables, shards, signal),
    clock: systemClock,
    deadline,
    sleep: (ms) => sleep(ms),
    random: Math.random,
    settleRejections,
    settingsCache,
  });

  for (const outcome of outcomes) logSlot(logger, outcome);
  logMalformed(logger, malformed);
  const now = systemClock() / 1000;
  const slotsWithDeletes = new Set(outcomes.filter(({ deleted }) => deleted.length > 0).map(({ slotKey }) => slotKey));
  const lags = slots.flatMap(({ slotKey, changedAt }) =>
    changedAt !== undefined && slotsWithDeletes.has(slotKey) ? [Math.max(0, now - changedAt)] : [],
  );
  publishReaperMetrics(outcomes, { lags, malformed: malformed.length });
  publishRedeliveryMetrics('task-reaper', redeliveryReasonsOf(outcomes));
  return { batchItemFailures: failuresOf(slots, outcomes).map((itemIdentifier) => ({ itemIdentifier })) };
}
