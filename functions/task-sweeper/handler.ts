import { setTimeout as sleep } from 'node:timers/promises';
import { Logger } from '@aws-lambda-powertools/logger';
import type { Context, SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';
import { timeLeft } from '../../lib/aws/time-left.ts';
import type { PoolName } from '../../lib/ids.ts';
import { replacedPages } from '../../lib/migration/old-pages.ts';
import { SWEEPER } from '../../lib/settings/settings.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { formatGate, readFormatRecord, sampleTaskFormats } from '../../lib/store/format-gate.ts';
import { makeVisible, quarantine, queueClient } from '../../lib/store/queue.ts';
import { slotStore } from '../../lib/store/slot-store.ts';
import { sendPage, sweepStore } from '../../lib/store/sweep-store.ts';
import { QUEUE_ENV, requiredEnv, tableNamesFromEnv } from '../../lib/store/tables.ts';
import type { SweepPage } from '../../lib/task-reaper/sweep.ts';
import { PageError, type PageOutcome, runPage } from '../../lib/task-reaper/sweep-page.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { publishRedeliveryMetrics, type RedeliveryReason, redeliveryReasonOf } from '../returned.ts';
import { rejectionSettler } from '../settled-rejections.ts';
import { logMalformed, logSlot, publishReaperMetrics, redeliveryReasonsOf } from '../slot-telemetry.ts';
import { pageSizeFor, readPage } from './page-message.ts';

const logger = new Logger({ serviceName: 'task-sweeper' });
const tables = tableNamesFromEnv(process.env, ['tasks', 'services', 'nodes', 'pools']);
const queueUrl = requiredEnv(process.env, QUEUE_ENV.sweep);
const failuresUrl = requiredEnv(process.env, QUEUE_ENV.reaperFailures);
const dynamo = dynamoClient();
const sqs = queueClient();
const settleRejections = rejectionSettler(dynamo, logger);
const checkFormat = formatGate();
const shards = new Map<PoolName, number>();

/** Runs the received pages of sweeps, each on its own. */
export async function handler(event: SQSEvent, context: Context): Promise<SQSBatchResponse> {
  logger.addContext(context);
  const { signal, deadline } = timeLeft(context, SWEEPER);
  const batchItemFailures: { itemIdentifier: string }[] = [];
  const returned: RedeliveryReason[] = [];
  const firstTimeFailures: string[] = [];
  for (const record of event.Records) {
    try {
      await handlePage(record, deadline, signal);
    } catch (error) {
      logger.error('page of a sweep failed; it will be delivered again', { messageId: record.messageId, error });
      batchItemFailures.push({ itemIdentifier: record.messageId });
      returned.push(
        ...(error instanceof PageError ? redeliveryReasonsOf(error.outcomes) : [redeliveryReasonOf(error)]),
      );
      if (receivesOf(record) === 1) firstTimeFailures.push(record.receiptHandle);
    }
  }
  publishRedeliveryMetrics('task-reaper', returned);
  await tryAgainSoon(firstTimeFailures);
  return { batchItemFailures };
}

/** Shortens the visibility timeout of failed pages. If that fails, SQS redelivers them after the full timeout. */
async function tryAgainSoon(receiptHandles: readonly string[]): Promise<void> {
  if (receiptHandles.length === 0) return;
  try {
    await makeVisible(sqs, queueUrl, { receiptHandles, seconds: SWEEPER.secondTrySeconds });
  } catch (error) {
    logger.warn('page is delivered again only after its visibility time-out', { error: error as Error });
  }
}

function receivesOf({ attributes }: SQSRecord): number {
  return Number(attributes.ApproximateReceiveCount);
}

async function handlePage(record: SQSRecord, deadline: EpochMs, signal: AbortSignal): Promise<void> {
  const db = { dynamo, tables, signal };
  await checkFormat(db, sampleTaskFormats);
  // Use the SQS timestamp, which is comparable with the applier's times. The sender's clock may be wrong by hours.
  const sentAt = Number(record.attributes.SentTimestamp) as EpochMs;
  const read = readPage(record.body);
  if ('reason' in read) {
    const replaced = await replacedPages(record.body, sentAt, () => readFormatRecord(db));
    for (const page of replaced) await sendPage(sqs, queueUrl, page, { signal });
    if (replaced.length > 0) return;
    const { messageId, body, eventSourceARN } = record;
    await quarantine(
      sqs,
      failuresUrl,
      { body, messageId, reason: read.reason, group: '', source: eventSourceARN },
      signal,
    );
    logger.error('message is not a page of a sweep; it is moved to the failure queue', {
      messageId,
      reason: read.reason,
    });
    return;
  }
  const cascades = read.page.reason === 'scaled-away' || read.page.reason === 'service-removed';
  const page = cascades ? { placedBefore: sentAt, ...read.page } : read.page;
  // Mark the removed service's rejected placements as resolved, or they would reappear if it is created again.
  if (page.reason === 'service-removed' && page.page === 0 && page.pool !== undefined) {
    await settleRejections?.(page.pool, ({ serviceId, at }) => serviceId === page.serviceId && at <= sentAt);
  }
  const receives = receivesOf(record);
  const slots = slotStore(dynamo, tables, shards, signal);
  const sweeps = sweepStore({ dynamo, tables, sqs, queueUrl, signal });
  try {
    const outcome = await runPage(page, {
      slots,
      sweeps: { ...sweeps, readServices: (services) => slots.readServices(services) },
      clock: systemClock,
      deadline,
      sleep: (ms) => sleep(ms),
      random: Math.random,
      settleRejections,
      pageTasks: pageSizeFor(receives),
      tolerant: receives >= SWEEPER.tolerantFrom,
    });
    logPage(page, outcome);
  } catch (error) {
    if (error instanceof PageError) for (const outcome of error.outcomes) logSlot(logger, outcome);
    throw error;
  }
}

function logPage(page: SweepPage, outcome: PageOutcome): void {
  const { sweepId, reason, pool, serviceId } = page;
  const logFields = { sweepId, reason, page: page.page, pool, serviceId };
  if (outcome.kind === 'repeated') {
    logger.debug('page of a sweep was already done', logFields);
    return;
  }
  const { record, outcomes } = outcome;
  // Do not report a malformed task twice if both the scan and its slot's query returned it.
  const reported = new Set(outcomes.flatMap(({ malformed }) => malformed.map(({ key }) => key)));
  const malformed = outcome.malformed.filter(({ key }) => !reported.has(key));
  for (const slot of outcomes) logSlot(logger, slot);
  logMalformed(logger, malformed);
  const looksForMissedTasks = reason === 'schedule' || reason === 'request';
  // Only sweeps delete expired tasks, so the stream has not lost those.
  const missedByStream = outcomes.flatMap(({ deleted }) => deleted).filter(({ rule }) => rule !== 'expired');
  const found = missedByStream.length + outcomes.flatMap(({ marked }) => marked).length;
  publishReaperMetrics(outcomes, {
    malformed: malformed.length,
    found: looksForMissedTasks ? found : undefined,
    neverSet: looksForMissedTasks && record.finishedAt !== undefined ? record.unknownSlots : undefined,
  });
  if (record.finishedAt === undefined) return;
  const { startedAt, finishedAt, expiresAt: _expiresAt, ...counts } = record;
  const facts = { ...logFields, ...counts, seconds: (finishedAt - startedAt) / 1000 };
  if (record.incomplete) logger.error('sweep stopped early: it has too many pages', facts);
  else logger.info('sweep done', facts);
}
