import type { CloudWatchClient, Metric } from '@aws-sdk/client-cloudwatch';
import { limitedClient } from '../../../aws/requests.ts';
import type { EpochMs } from '../../../time.ts';
import { type Connection, configOf } from '../../connection.ts';
import { countRequests } from '../requests.ts';

/** Lends `use` a client of CloudWatch, whose package is loaded only now. */
export async function withCloudWatch<T>(
  { env = {}, onRequest }: Pick<Connection, 'env' | 'onRequest'>,
  use: (client: CloudWatchClient) => Promise<T>,
): Promise<T> {
  const { CloudWatchClient } = await import('@aws-sdk/client-cloudwatch');
  const client = limitedClient(CloudWatchClient, configOf(env, env.AWS_ENDPOINT_URL_CLOUDWATCH));
  if (onRequest) countRequests(client, onRequest);
  try {
    return await use(client);
  } finally {
    client.destroy();
  }
}

/** The highest value of a metric in one minute. */
export interface MetricMinute {
  readonly at: EpochMs;
  readonly value: number;
}

/** Minutes that are read. A function that is retried every six minutes fails twice in them. */
const RECENT_MINUTES = 15;

/** For each of up to 500 metrics, the recent minutes in which it had values, the newest first. CloudWatch charges for each metric. */
export async function readRecentMinutes(
  client: CloudWatchClient,
  metrics: readonly Metric[],
  now: EpochMs,
): Promise<MetricMinute[][]> {
  if (metrics.length === 0) return [];
  const { GetMetricDataCommand } = await import('@aws-sdk/client-cloudwatch');
  const { MetricDataResults = [] } = await client.send(
    new GetMetricDataCommand({
      StartTime: new Date(now - RECENT_MINUTES * 60_000),
      EndTime: new Date(now),
      ScanBy: 'TimestampDescending',
      MetricDataQueries: metrics.map((Metric, at) => ({
        Id: `m${at}`,
        MetricStat: { Metric, Period: 60, Stat: 'Maximum' },
      })),
    }),
  );
  return metrics.map(({ MetricName }, at) => {
    const { StatusCode, Timestamps = [], Values = [] } = MetricDataResults.find(({ Id }) => Id === `m${at}`) ?? {};
    if (StatusCode !== 'Complete')
      throw new Error(`CloudWatch did not return all values of ${MetricName}: ${StatusCode}`);
    return Values.map((value, place) => ({ at: (Timestamps[place]?.getTime() ?? now) as EpochMs, value }));
  });
}
