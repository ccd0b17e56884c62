import { PutCommand } from '@aws-sdk/lib-dynamodb';
import { TIMEZONE } from '../../demo/office-hours/week.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { dateAt } from '../../lib/cron/time-zones.ts';
import type { DatabaseRecord } from '../../lib/model/database-record.ts';
import type { HistoryEntries } from '../../lib/model/history.ts';
import { historyEvent } from '../../lib/model/history-event.ts';
import type { DayTotals } from '../../lib/model/usage.ts';
import { HistoryWriter } from '../../lib/store/history-writer.ts';
import { DATABASE_KEY_PREFIX, TABLES } from '../../lib/store/tables.ts';
import { type EpochMs, isoTime, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { dayTotals } from '../support/day-totals.ts';
import { startCluster, type Troubles } from './troubles.ts';

const [HOUR, DAY_MS] = [3600, 86_400_000];

/** An engine without pools, whose one node group is awake now. Yesterday, it was held by `reason`. */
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
  const yesterday = dayTotals(dateAt((systemClock() - DAY_MS) as EpochMs, 'UTC'));
  await storeDays(engine, [withHold(yesterday, 8, reason)]);
  return { engine, stop: () => engine.stop().finally(() => eks.close()) };
}

/** Stores what the function of a database that has run since the start of the hour would have recorded now. */
export async function storeDatabase({ env }: Engine, name: string): Promise<void> {
  const { dynamo, sqs } = openConnection({ env });
  const [at, groups] = [systemClock(), ['workers']];
  const observed: DatabaseRecord = { name, cluster: 'us-east-1/local', groups, awake: groups, state: 'running', at };
  const Item = { pool: DATABASE_KEY_PREFIX + name, observed, firstSeen: at - (at % (HOUR * 1000)) };
  await dynamo.send(new PutCommand({ TableName: env[TABLES.scaler.env], Item }));
  dynamo.destroy();
  sqs.destroy();
}

/** Stores made-up totals of the README's schedule for the four weeks before `monday`. On one night, a node was on hold. */
export async function storeEarlierDays(engine: Engine, monday: EpochMs): Promise<void> {
  const days = Array.from({ length: 28 }, (_, at) => {
    const date = dateAt((monday - (28 - at) * DAY_MS) as EpochMs, TIMEZONE);
    const weekday = { ran: 64 * HOUR, saved: 38 * HOUR, asleep: 12.5 * HOUR };
    const weekend = { ran: 0, saved: 72 * HOUR, asleep: 24 * HOUR };
    const day = dayTotals(date, { timezone: TIMEZONE, ...(at % 7 < 5 ? weekday : weekend) });
    return at === 23 ? withHold(day, 4, 'core dump') : day;
  });
  await storeDays(engine, days);
}

/**
 * Stores made-up sizes of three evenings for the group `game`, which is only seconds old and so has no past to draw. After each
 * evening, games kept nodes up for two hours.
 */
export async function storeEarlierEvenings({ engine, berth }: Troubles): Promise<void> {
  const [game] = (await berth.nodeGroups({ days: 1 })).groups;
  const next = game?.ahead.find(({ target }) => target === 12)?.at;
  if (game === undefined || next === undefined) throw new Error('the group game has no evening ahead');
  const steps = [
    [0, { target: 12, active: 12, pending: 0, draining: 0 }],
    [7, { target: 2, active: 2, pending: 0, draining: 7 }],
    [8, { target: 2, active: 2, pending: 0, draining: 3 }],
    [9, { target: 2, active: 2, pending: 0, draining: 0 }],
  ] as const;
  const subject = { cluster: game.cluster, group: game.group, kind: 'group-scaled', level: 'info' } as const;
  const events = [3, 2, 1].flatMap((daysAgo) =>
    steps.map(([hours, size], step) => {
      const at = (next - daysAgo * DAY_MS + hours * HOUR * 1000) as EpochMs;
      const message = `Node group game has the target ${size.target}.`;
      return historyEvent({ ...subject, at, message, size, sizeBefore: (steps.at(step - 1) ?? steps[0])[1] });
    }),
  );
  await storeHistory(engine, { events });
}

function withHold(day: DayTotals, hours: number, reason: string): DayTotals {
  const late = hours * HOUR;
  const cause = { kind: 'hold', text: `ip-10-0-0-14: on hold: ${reason}`, lead: 0 };
  return { ...day, ran: day.ran + late, saved: day.saved - late, asleep: day.asleep - late, late, cause };
}

function storeDays(engine: Engine, days: readonly DayTotals[]): Promise<void> {
  const usage = days.map((totals) => ({ cluster: 'us-east-1/local', totals }));
  return storeHistory(engine, { events: [], usage });
}

async function storeHistory({ env }: Engine, entries: HistoryEntries): Promise<void> {
  const { dynamo, sqs } = openConnection({ env });
  const onFailure = (error: Error): void => {
    throw error;
  };
  const table = env[TABLES.history.env] ?? '';
  await new HistoryWriter({ dynamo, table, days: 14, clock: systemClock, onFailure }).write(entries);
  dynamo.destroy();
  sqs.destroy();
}
