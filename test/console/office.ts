import { openConnection } from '../../lib/client/connection.ts';
import { dateAt } from '../../lib/cron/time-zones.ts';
import { HistoryWriter } from '../../lib/store/history-writer.ts';
import { TABLES } from '../../lib/store/tables.ts';
import { isoTime, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { dayTotals } from '../support/day-totals.ts';
import { startCluster } from './troubles.ts';

const [HOUR, DAY_MS] = [3600, 86_400_000];

/** An engine without pools, whose one node group is awake now, and has a month of made-up totals. One night was held by `reason`. */
export async function stageOffice(reason: string): Promise<{ readonly engine: Engine; stop(): Promise<void> }> {
  const eks = await startCluster('workers', []);
  const engine = await startEngine({ eks: eks.endpoints, maxConcurrency: 1 });
  const cron = `0 ${(new Date().getUTCHours() + 20) % 24} * * *`;
  eks.content.putGameServerNode({
    name: 'workers',
    spec: {
      ...{ replicas: 0, provider: 'eks', config: { nodegroup: 'workers' } },
      schedules: [{ name: 'day', timezone: 'UTC', cron, durationMinutes: 660, replicas: 3 }],
    },
  });
  const tick = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(systemClock()) };
  await engine.functions.get('NodeScaler')?.invoke(tick);
  await storeMonth(engine, reason);
  return { engine, stop: () => engine.stop().finally(() => eks.close()) };
}

async function storeMonth({ env }: Engine, reason: string): Promise<void> {
  const late = { ran: 41 * HOUR, saved: 31 * HOUR, asleep: 5 * HOUR, late: 8 * HOUR };
  const held = { ...late, cause: { kind: 'hold', text: `ip-10-0-0-14: on hold: ${reason}`, lead: 0 } };
  const usage = Array.from({ length: 31 }, (_, ago) => {
    const date = dateAt((systemClock() - ago * DAY_MS) as ReturnType<typeof systemClock>, 'UTC');
    const today = { until: systemClock(), observed: Math.round((systemClock() % DAY_MS) / 1000), ran: 12 * HOUR };
    return { cluster: 'us-east-1/local', totals: dayTotals(date, ago === 0 ? today : ago === 6 ? held : {}) };
  });
  const { dynamo, sqs } = openConnection({ env });
  const onFailure = (error: Error): void => {
    throw error;
  };
  const table = env[TABLES.history.env] ?? '';
  await new HistoryWriter({ dynamo, table, days: 1, clock: systemClock, onFailure }).write({ events: [], usage });
  dynamo.destroy();
  sqs.destroy();
}
