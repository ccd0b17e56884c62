import { PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect, InvalidInputError } from '../../lib/client/index.ts';
import type { DayTotals } from '../../lib/model/usage.ts';
import { EVENTS } from '../../lib/settings/stored-events.ts';
import { HistoryWriter } from '../../lib/store/history-writer.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import type { FaultScript } from '../doubles/faults.ts';
import { faultyClient } from '../doubles/faulty-client.ts';
import { berthCommandWith } from '../support/command.ts';
import { dayTotals } from '../support/day-totals.ts';

const NOW = Date.parse('2036-01-23T00:20Z') as EpochMs;
const HOUR = 3600;
let bed: BerthBed;

function writerWith(script?: FaultScript) {
  const state = { now: NOW, unwritten: 0 };
  const writer = new HistoryWriter({
    ...{ dynamo: faultyClient(bed.database.client, script).client, table: 'History', days: 14 },
    clock: () => state.now,
    onFailure: (_, count) => Object.assign(state, { unwritten: state.unwritten + count }),
  });
  const store = (...all: DayTotals[]) =>
    writer.write({ events: [], usage: all.map((totals) => ({ cluster: 'eu-central-1/live', totals })) });
  return { state, store };
}

const usage = (...words: string[]) =>
  berthCommandWith({ env: bed.env, clock: () => NOW }, ['scaler', 'usage', ...words]);

beforeAll(async () => {
  bed = await startBerthBed();
  const held = { ran: 38 * HOUR, saved: 34 * HOUR, asleep: 8 * HOUR, late: 5 * HOUR };
  await writerWith().store(
    dayTotals('2036-01-18', { baseline: 2, overridden: 2 * HOUR }),
    dayTotals('2036-01-19', { ...held, cause: { kind: 'hold', text: 'n1: on hold: \u001b[2Jcore\ndump', lead: 0 } }),
    dayTotals('2036-01-21', { observed: 20 * HOUR, saved: 27 * HOUR, asleep: 9 * HOUR }),
    dayTotals('2036-01-22'),
    dayTotals('2036-01-22', { group: 'apps', baseline: undefined, saved: 0 }),
    dayTotals('2035-12-01', { group: 'retired' }),
  );
});
afterAll(() => bed.stop());

it('prints each day with its cause, the days without a record, the baseline and the money', async () => {
  const { status, out } = await usage('workers', '--price', '0.20');
  expect([status, ...out.trimEnd().split('\n')]).toEqual([
    0,
    'workers in eu-central-1/live (UTC)',
    'DAY             MACHINE HOURS  ASLEEP  SAVED',
    'Fri 2036-01-18           33.0  13.0 h   39.0  override for 2.0 h',
    'Sat 2036-01-19           38.0   8.0 h   34.0  up 5.0 h too long: n1: on hold: \uFFFD[2Jcore dump',
    'Sun 2036-01-20              -       -      -  no record',
    'Mon 2036-01-21           33.0   9.0 h   27.0  4.0 h not observed',
    'Tue 2036-01-22           33.0  13.0 h   39.0',
    'Wed 2036-01-23              -       -      -  no record',
    'total                   137.0  43.0 h  139.0  28.0 h not observed; override for 2.0 h',
    'Cost 27.40. Saved 27.80, compared with never going below 2 to 3 machines.',
  ]);
});

it('gives a NodePool no saving and no price', async () => {
  expect((await usage('apps', '--price', '1')).out).toMatch(/total +33.0 +13.0 h +-\nA NodePool has no saving or cost/);
});

it.each([
  [[], { apps: '2036-01-22', workers: '2036-01-18' }],
  [['--since', '2d'], { apps: '2036-01-22', workers: '2036-01-21' }],
  [['workers', '--since', '2036-01-19'], { workers: '2036-01-19' }],
  [['retired', '--since', '99999d'], { retired: '2035-12-01' }],
  [['--since', '2036-01-23'], {}],
])('chooses the groups and their first days by %j', async (words, firstDays) => {
  const { groups } = JSON.parse((await usage(...words, '--json')).out);
  const shown = groups.map(({ group, days }: { group: string; days: DayTotals[] }) => [group, days[0]?.date]);
  expect(Object.fromEntries(shown)).toEqual(firstDays);
});

it.each([
  [['worker'], 'no usage is recorded for worker in this period, only for apps, workers'],
  [['--since', '30'], 'A duration with a unit, such as 30d, or a date'],
  [['--since', '2036-02-30'], 'A duration with a unit, such as 30d, or a date'],
  [['--since', '2036-02-01'], 'the first day is in the future'],
  [['--price', '0,20'], 'a number above 0 with a decimal point'],
])('rejects %j', async (words, message) => {
  expect(await usage(...words)).toEqual({ status: 2, out: '', err: expect.stringContaining(message) });
});

it('answers the client as it does the command, checks its options, and adds no event', async () => {
  const berth = connect({ env: bed.env, clock: () => NOW });
  expect(await berth.groupUsage()).toEqual(JSON.parse((await usage('--json')).out));
  await expect(berth.groupUsage('all', { price: -1 })).rejects.toThrow(InvalidInputError);
  await expect(berth.groupUsage('all', { since: '30d' })).rejects.toThrow('since: expected a date such as');
  expect((await berth.events({ since: 0 })).events).toEqual([]);
  berth.close();
});

it('reports a failed write, and its later try does not replace newer totals', async () => {
  let isThrottled = true;
  const { state, store } = writerWith(() => (isThrottled ? 'throttled' : undefined));
  const newer = dayTotals('2035-06-02', { group: 'retried' });
  await store(dayTotals('2035-06-01', { group: 'retried' }), { ...newer, until: newer.since, ran: 0 });
  expect(state.unwritten).toBe(2);
  await writerWith().store(newer);
  isThrottled = false;
  state.now = (NOW + EVENTS.restMs) as EpochMs;
  await store();
  const { groups } = JSON.parse((await usage('retried', '--since', '2035-06-01', '--json')).out);
  expect(groups[0].total.machineHours).toBe(66);
});

it('warns of a damaged record, and shows the others', async () => {
  const totals = dayTotals('2035-01-01', { timezone: 'Nowhere' });
  const Item = { log: 'usage', entry: '2035-01-01#damaged', cluster: 'c', totals };
  await bed.database.client.send(new PutCommand({ TableName: 'History', Item }));
  expect(await usage('--since', '2035-01-01')).toMatchObject({
    status: 0,
    out: expect.stringContaining('workers in'),
    err: expect.stringContaining('lacks 2035-01-01#damaged'),
  });
});
