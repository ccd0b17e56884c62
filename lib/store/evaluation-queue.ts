import { randomUUID } from 'node:crypto';
import { SendMessageCommand, type SQSClient } from '@aws-sdk/client-sqs';
import { abortable } from '../aws/requests.ts';
import { evaluationSchema } from '../scheduler/evaluation.ts';
import type { Evaluation } from '../scheduler/ports.ts';
import { groupOfEvaluation } from '../scheduler/triggers.ts';
import { MOST_DELAY_SECONDS } from '../settings/scheduler.ts';
import { orStoreError } from './errors.ts';

interface Queue {
  readonly sqs: SQSClient;
  readonly url: string;
  readonly signal?: AbortSignal | undefined;
}

/** Sends an evaluation to the FIFO queue. The deduplication id is random, so that SQS never drops a later change. */
export async function sendEvaluation({ sqs, url, signal }: Queue, evaluation: Evaluation): Promise<void> {
  const message = new SendMessageCommand({
    QueueUrl: url,
    MessageBody: JSON.stringify(evaluation),
    MessageGroupId: groupOfEvaluation(evaluation),
    MessageDeduplicationId: randomUUID(),
  });
  await orStoreError(sqs.send(message, abortable(signal)));
}

/** Sends a delayed evaluation through a standard queue and the forwarder, as a FIFO queue has no per-message delay. */
export async function sendTimer({ sqs, url, signal }: Queue, evaluation: Evaluation, seconds: number): Promise<void> {
  const message = new SendMessageCommand({
    QueueUrl: url,
    MessageBody: JSON.stringify(evaluation),
    DelaySeconds: Math.min(Math.ceil(seconds), MOST_DELAY_SECONDS),
  });
  await orStoreError(sqs.send(message, abortable(signal)));
}

/** Parses a message body. Undefined if it is not a valid evaluation. */
export function evaluationIn(body: string): Evaluation | undefined {
  try {
    return evaluationSchema.safeParse(JSON.parse(body)).data;
  } catch {
    return undefined;
  }
}
