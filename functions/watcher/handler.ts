import { Logger } from '@aws-lambda-powertools/logger';
import type { Context } from 'aws-lambda';
import { causeProblem } from '../../lib/client/answers/status/alarm-causes.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { WATCH_MINUTES } from '../../lib/settings/alarm-metrics.ts';
import { WATCHED_ENV, type Watched } from '../../lib/settings/watched.ts';
import { requiredEnv } from '../../lib/store/tables.ts';
import { publishAlarmMetric } from '../alarm.ts';
import { watch } from './watch.ts';

const logger = new Logger({ serviceName: 'watcher' });
const watched = JSON.parse(requiredEnv(process.env, WATCHED_ENV)) as Watched;
const place = { prefix: watched.prefix, region: requiredEnv(process.env, 'AWS_REGION') };
const connection = openConnection();

/** The problems that may wait days for an operator, and so raise `NeedsAttention`. All others raise `Failing`. */
const NON_URGENT_CODES: readonly string[] = ['messages-parked', 'events-dead'];

/**
 * Looks for faults that no other function can report, and writes the alarms' metrics. It is a separate function, so
 * that its invocations prove that the checks run. Throws if a check fails, which fires the alarm `Silent`.
 */
export async function handler(_event?: unknown, context?: Context): Promise<void> {
  if (context) logger.addContext(context);
  const { problems, causes, unread } = await watch(connection, watched);
  const found = [...problems, ...causes.map((cause) => causeProblem(cause, place))];
  for (const { code, message, next } of found) logger.warn(message, { code, next });
  for (const alarm of ['Failing', 'NeedsAttention'] as const) {
    const belongsToAlarm = ({ code }: { readonly code: string }): boolean =>
      NON_URGENT_CODES.includes(code) === (alarm === 'NeedsAttention');
    if (found.some(belongsToAlarm)) publishAlarmMetric(alarm, WATCH_MINUTES, causes.filter(belongsToAlarm));
  }
  if (unread.length === 0) return;
  throw new Error(`the watcher could not read ${unread.map(({ what, reason }) => `${what} (${reason})`).join(', ')}`);
}
