import { CloudWatchLogsClient, FilterLogEventsCommand } from '@aws-sdk/client-cloudwatch-logs';
import { abortable, limitedClient, providerRequestHandler } from '../../../aws/requests.ts';
import { BerthError } from '../../../errors.ts';
import { type LogSubject, streamPrefixOf } from '../../../model/log-lines.ts';
import { configOf, type Env } from '../../connection.ts';
import { isCausedBy } from '../deployment.ts';
import type { LogPages } from './cloudwatch-reader.ts';

/** This file loads the client of CloudWatch Logs, so import it only when it is needed. */

/** A search of a long range takes CloudWatch a while, even if it finds nothing. */
const LIMITS = { ...providerRequestHandler, requestTimeout: 60_000 };

/** The events of a subject in these log groups. The connections are closed when `signal` aborts. */
export function cloudWatchPages(
  env: Env,
  groups: readonly string[],
  subject: LogSubject,
  signal: AbortSignal,
): LogPages {
  const config = { ...configOf(env, env.AWS_ENDPOINT_URL_CLOUDWATCH_LOGS), maxAttempts: 5 };
  const client = limitedClient(CloudWatchLogsClient, config, LIMITS);
  signal.addEventListener('abort', () => client.destroy());
  const logStreamNamePrefix = streamPrefixOf(subject);
  return async function* (startTime, endTime) {
    for (const logGroupName of groups) {
      let nextToken: string | undefined;
      // A page without events is not the end. Only a missing token is.
      do {
        const input = { logGroupName, logStreamNamePrefix, startTime, endTime, nextToken };
        const page = await client.send(new FilterLogEventsCommand(input), abortable(signal)).catch((cause: unknown) => {
          throw explained(logGroupName, cause);
        });
        yield (page.events ?? []).map(({ eventId, timestamp = 0, logStreamName = '', message = '' }) => ({
          id: `${logGroupName} ${eventId}`,
          at: timestamp,
          stream: logStreamName,
          message,
        }));
        nextToken = page.nextToken;
      } while (nextToken);
    }
  };
}

class LogGroupError extends BerthError {
  override readonly name = 'LogGroupError';
}

function explained(group: string, cause: unknown): LogGroupError {
  let reason = cause instanceof Error ? cause.message || cause.name : String(cause);
  if (isCausedBy(cause, /^AccessDenied/)) reason = 'allow logs:FilterLogEvents on it';
  if (isCausedBy(cause, /^ResourceNotFound/)) reason = 'it does not exist in this region and account';
  return new LogGroupError(`the log group ${group} cannot be read: ${reason}`, { cause });
}
