import { Logger } from '@aws-lambda-powertools/logger';
import type { Context, DynamoDBRecord, DynamoDBStreamEvent, SQSEvent, SQSRecord } from 'aws-lambda';
import { timeLeft } from '../../lib/aws/time-left.ts';
import type { Evaluation } from '../../lib/scheduler/ports.ts';
import { mergedEvaluations } from '../../lib/scheduler/triggers.ts';
import { LATE_STREAM_SECONDS } from '../../lib/settings/alarm-metrics.ts';
import { FORWARDER } from '../../lib/settings/scheduler.ts';
import { chunksOf } from '../../lib/store/chunks.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { evaluationIn, sendEvaluation } from '../../lib/store/evaluation-queue.ts';
import { readPoolNames } from '../../lib/store/pool-names.ts';
import { queueClient } from '../../lib/store/queue.ts';
import { QUEUE_ENV, requiredEnv, tableNamesFromEnv } from '../../lib/store/tables.ts';
import { publishIfLate } from '../alarm.ts';
import { evaluationAfter } from './records.ts';

const logger = new Logger({ serviceName: 'scheduler-forwarder' });
const tables = tableNamesFromEnv(process.env, ['pools']);
const url = requiredEnv(process.env, QUEUE_ENV.evaluations);
const dynamo = dynamoClient();
const sqs = queueClient();

const MAX_CONCURRENT_SENDS = 20;

/**
 * Turns stream records, timers and the hourly schedule into messages for the scheduler's evaluations queue. Any error
 * fails the whole batch, since duplicates are harmless.
 */
export async function handler(
  event: DynamoDBStreamEvent | SQSEvent | { readonly kind: 'SchedulerPass' },
  lambda: Context,
): Promise<void> {
  logger.addContext(lambda);
  const { signal } = timeLeft(lambda, FORWARDER);
  if ('Records' in event) publishIfLate('forwarder', event.Records as DynamoDBRecord[], LATE_STREAM_SECONDS.forwarder);
  const evaluations =
    'Records' in event
      ? event.Records.flatMap((record) => evaluationOf(record) ?? [])
      : await evaluationsForAllPools(signal);
  for (const chunk of chunksOf(mergedEvaluations(evaluations), MAX_CONCURRENT_SENDS)) {
    await Promise.all(chunk.map((evaluation) => sendEvaluation({ sqs, url, signal }, evaluation)));
  }
}

function evaluationOf(record: DynamoDBRecord | SQSRecord): Evaluation | undefined {
  if (!('body' in record)) return evaluationAfter(record);
  const evaluation = evaluationIn(record.body);
  if (!evaluation) logger.error('timer is not an evaluation, and is dropped', { body: record.body.slice(0, 400) });
  return evaluation;
}

async function evaluationsForAllPools(signal: AbortSignal): Promise<Evaluation[]> {
  return (await readPoolNames(dynamo, tables.pools, signal)).map((pool) => ({ pool, all: true }));
}
