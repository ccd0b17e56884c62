import { randomUUID } from 'node:crypto';
import { ChangeMessageVisibilityBatchCommand, SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { abortable, limitedClient, requestHandler } from '../aws/requests.ts';
import { clip } from '../schema.ts';
import { PLATFORM } from '../settings/settings.ts';

/** The SQS client of a function. */
export function queueClient(): SQSClient {
  // The URL of a queue names AWS's host even if another endpoint is set.
  return limitedClient(SQSClient, { useQueueUrlAsEndpoint: false }, requestHandler);
}

/** A message that could not be used, where it came from, and why. */
export interface UnusableMessage {
  readonly body: string;
  readonly reason: string;
  readonly messageId: string;
  readonly group: string;
  readonly source: string;
}

/** Bytes of a message's 1 MiB that the attributes of a quarantined message may take. */
const ATTRIBUTE_BYTES = 2_048;

/**
 * Sends a message unchanged to the quarantine queue, with the reason and its origin as attributes. If the message is so
 * long that the attributes would not fit beside it, a second message follows that holds them and names the first.
 */
export async function quarantine(
  client: SQSClient,
  queueUrl: string,
  message: UnusableMessage,
  signal?: AbortSignal,
): Promise<void> {
  const options = abortable(signal);
  const { body } = message;
  // Named one by one, so that nothing else that the caller's object holds is sent along.
  const origin = {
    reason: printable(message.reason),
    messageId: printable(message.messageId),
    group: printable(message.group),
    source: printable(message.source),
  };
  const MessageAttributes = Object.fromEntries(
    Object.entries(origin).map(([name, value]) => [name, { DataType: 'String', StringValue: value || '-' }]),
  );
  if (Buffer.byteLength(body) + ATTRIBUTE_BYTES <= PLATFORM.messageBytes) {
    await client.send(new SendMessageCommand({ QueueUrl: queueUrl, MessageBody: body, MessageAttributes }), options);
    return;
  }
  const { MessageId } = await client.send(new SendMessageCommand({ QueueUrl: queueUrl, MessageBody: body }), options);
  const note = JSON.stringify({ ...origin, about: MessageId });
  await client.send(new SendMessageCommand({ QueueUrl: queueUrl, MessageBody: note, MessageAttributes }), options);
}

/**
 * Characters that SQS rejects: those that XML 1.0 does not allow. JSON can escape them, so a reason may contain one.
 */
const UNPRINTABLE = /[^\t\n\r\u0020-\uD7FF\uE000-\uFFFD\u{10000}-\u{10FFFF}]/gu;

function printable(text: string): string {
  return clip(text, 400).replace(UNPRINTABLE, '\uFFFD');
}

/**
 * Lets messages be received again after `seconds`. If that fails for a message, it is received when its visibility
 * timeout ends.
 */
export async function makeVisible(
  client: SQSClient,
  queueUrl: string,
  { receiptHandles, seconds }: { readonly receiptHandles: readonly string[]; readonly seconds: number },
  signal?: AbortSignal,
): Promise<void> {
  await client.send(
    new ChangeMessageVisibilityBatchCommand({
      QueueUrl: queueUrl,
      Entries: receiptHandles.map((ReceiptHandle, at) => ({
        Id: String(at),
        ReceiptHandle,
        VisibilityTimeout: seconds,
      })),
    }),
    abortable(signal),
  );
}

/** Asks the plan applier to finish the pool's open (multi-transaction) plan, if there is one. */
export async function sendResume(
  client: SQSClient,
  queueUrl: string,
  pool: string,
  signal?: AbortSignal,
): Promise<void> {
  const message = new SendMessageCommand({
    QueueUrl: queueUrl,
    MessageBody: JSON.stringify({ kind: 'Resume' }),
    MessageGroupId: pool,
    MessageDeduplicationId: randomUUID(),
  });
  await client.send(message, abortable(signal));
}
