import { GetQueueAttributesCommand, SendMessageCommand, type SQSClient } from '@aws-sdk/client-sqs';
import { abortable } from '../aws/requests.ts';
import type { ReportsQueue } from '../task-reporter/ports.ts';

/** The reports queue in SQS. `onBacklogError` is called with the error if its length cannot be read. */
export function reportsQueue(
  sqs: SQSClient,
  QueueUrl: string,
  onBacklogError: (error: unknown) => void,
  signal?: AbortSignal,
): ReportsQueue {
  return {
    async backlog() {
      const command = new GetQueueAttributesCommand({
        QueueUrl,
        AttributeNames: ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'],
      });
      try {
        const { Attributes } = await sqs.send(command, abortable(signal));
        const waiting = Number(Attributes?.ApproximateNumberOfMessages);
        return { waiting, inFlight: Number(Attributes?.ApproximateNumberOfMessagesNotVisible) };
      } catch (error) {
        onBacklogError(error);
        return undefined;
      }
    },
    async send(MessageBody) {
      await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody }), abortable(signal));
    },
  };
}
