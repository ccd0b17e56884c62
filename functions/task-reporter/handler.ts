import { Logger } from '@aws-lambda-powertools/logger';
import { EventBridgeClient } from '@aws-sdk/client-eventbridge';
import type { Context, SQSBatchResponse, SQSEvent, SQSRecord } from 'aws-lambda';
import { limitedClient, requestHandler } from '../../lib/aws/requests.ts';
import { timeLeft } from '../../lib/aws/time-left.ts';
import type { HistoryEvent } from '../../lib/model/history.ts';
import { quarantineEvent } from '../../lib/model/history-event.ts';
import type { Task } from '../../lib/model/task.ts';
import { afterUnexpectedEnds } from '../../lib/scheduler/triggers.ts';
import { REPORTER } from '../../lib/settings/reporter.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { sendEvaluation } from '../../lib/store/evaluation-queue.ts';
import { formatGate, sampleAccountFormats } from '../../lib/store/format-gate.ts';
import { makeVisible, quarantine, queueClient } from '../../lib/store/queue.ts';
import { reporterContext } from '../../lib/store/report-store.ts';
import { reportsQueue } from '../../lib/store/reports-queue.ts';
import { EVENT_BUS_ENV, QUEUE_ENV, requiredEnv, TABLES, tableNamesFromEnv } from '../../lib/store/tables.ts';
import { applyReports } from '../../lib/task-reporter/apply-reports.ts';
import { checkHeartbeats } from '../../lib/task-reporter/check-heartbeats.ts';
import { copyReasonText } from '../../lib/task-reporter/copy-reason.ts';
import { historyOfEnd, historyOfStated, historyOfTold } from '../../lib/task-reporter/history.ts';
import { NotRegisteredYetError, type ReporterContext } from '../../lib/task-reporter/ports.ts';
import type { ReportMessage } from '../../lib/task-reporter/report-message.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { putEvents } from '../event-bus.ts';
import { historyWriter } from '../history.ts';
import { publishRedeliveryMetrics, redeliveryReasonOf } from '../returned.ts';
import { Telemetry } from './telemetry.ts';

const logger = new Logger({ serviceName: 'task-reporter' });
const tables = {
  ...tableNamesFromEnv(process.env, ['nodes', 'tasks', 'pools', 'rejections']),
  scheduler: process.env[TABLES.scheduler.env],
};
const queueUrl = requiredEnv(process.env, QUEUE_ENV.reports);
const deadLettersUrl = requiredEnv(process.env, QUEUE_ENV.reportsDead);
const evaluationsUrl = process.env[QUEUE_ENV.evaluations];
const eventBus = requiredEnv(process.env, EVENT_BUS_ENV);
const dynamo = dynamoClient();
const history = historyWriter('task-reporter', dynamo, logger);
const checkFormat = formatGate();
const bus = limitedClient(EventBridgeClient, {}, requestHandler);
const sqs = queueClient();

/** Applies a batch of the reports queue, or checks heartbeats if the schedule has invoked it. */
export async function handler(
  event: SQSEvent | { readonly kind: 'HeartbeatCheck' },
  lambda: Context,
): Promise<SQSBatchResponse | undefined> {
  logger.addContext(lambda);
  const { signal, deadline } = timeLeft(lambda, REPORTER);
  const telemetry = new Telemetry(logger);
  const events: HistoryEvent[] = [];
  const ended: Task[] = [];
  const context: ReporterContext = {
    ...reporterContext({ dynamo, tables, signal }, systemClock),
    queue: reportsQueue(
      sqs,
      queueUrl,
      (error) => logger.warn('the length of the queue is not known', { error }),
      signal,
    ),
    deadline,
    tell(reporterEvent) {
      telemetry.recordEvent(reporterEvent);
      events.push(...historyOfTold(reporterEvent, systemClock()));
    },
    stated: (change) => events.push(...historyOfStated(change)),
    ended(tasks, lastLinesOf) {
      ended.push(...tasks);
      events.push(...tasks.flatMap((task) => historyOfEnd(task, lastLinesOf?.(task))));
    },
    count: (what, count) => telemetry.count(what, count),
  };
  try {
    await checkFormat({ dynamo, tables, signal }, sampleAccountFormats);
    if ('Records' in event) return await applyRecords(event.Records, context, signal, events);
    await checkHeartbeats(context);
    return undefined;
  } finally {
    await Promise.all([
      notifyScheduler(ended, signal),
      putEvents(bus, eventBus, telemetry.events, signal).catch((error) => telemetry.unsent(error)),
      history?.write({ events }, signal),
    ]);
    telemetry.publish();
  }
}

/** Notifies the scheduler of tasks that ended unexpectedly. Errors are only logged, as the stream also notifies it. */
async function notifyScheduler(ended: readonly Task[], signal: AbortSignal): Promise<void> {
  if (evaluationsUrl === undefined) return;
  const queue = { sqs, url: evaluationsUrl, signal };
  await Promise.all(afterUnexpectedEnds(ended).map((evaluation) => sendEvaluation(queue, evaluation))).catch(
    (error: Error) => logger.warn('the scheduler will learn of ended tasks only from the stream', { error }),
  );
}

async function applyRecords(
  records: SQSRecord[],
  context: ReporterContext,
  signal: AbortSignal,
  events: HistoryEvent[],
): Promise<SQSBatchResponse> {
  const outcome = await applyReports(records.map(messageOf), context);
  const failed = new Map(outcome.failed);
  for (const record of records) {
    const { messageId, body, eventSourceARN: source, attributes } = record;
    const problem = outcome.unusable.get(messageId) ?? outcome.invalid.get(messageId);
    if (problem !== undefined) {
      const reason = copyReasonText(attributes.SenderId, problem);
      await quarantine(sqs, deadLettersUrl, { body, messageId, reason, group: '', source }, signal).catch((error) =>
        failed.set(messageId, error),
      );
      if (!failed.has(messageId)) events.push(quarantineEvent('reports', messageId, systemClock()));
    }
    if (failed.has(messageId)) await tryAgainSoon(record, failed.get(messageId), signal);
  }
  const errors = [...failed.values()].filter((error) => !(error instanceof NotRegisteredYetError));
  publishRedeliveryMetrics('task-reporter', errors.map(redeliveryReasonOf));
  return { batchItemFailures: [...failed.keys()].map((itemIdentifier) => ({ itemIdentifier })) };
}

function messageOf({ messageId, body, attributes }: SQSRecord): ReportMessage {
  return {
    messageId,
    body,
    sender: attributes.SenderId,
    sentAt: Number(attributes.SentTimestamp) as EpochMs,
    redelivered: Number(attributes.ApproximateReceiveCount) > 1,
  };
}

async function tryAgainSoon({ messageId, receiptHandle, attributes }: SQSRecord, error: unknown, signal: AbortSignal) {
  if (error instanceof NotRegisteredYetError)
    logger.info('reports are waiting for a registration', { messageId, error });
  else logger.error('reports failed; they will be delivered again', { messageId, error });
  const backOff = REPORTER.firstRetrySeconds * 2 ** (Number(attributes.ApproximateReceiveCount) - 1);
  const seconds = Math.min(backOff, REPORTER.visibilitySeconds);
  await makeVisible(sqs, queueUrl, { receiptHandles: [receiptHandle], seconds }, signal).catch((cause: Error) =>
    logger.warn('reports are delivered again only after their visibility time-out', { messageId, error: cause }),
  );
}
