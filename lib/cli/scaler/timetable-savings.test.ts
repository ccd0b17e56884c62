import { expect, it } from 'vitest';
import { berthCommand } from '../../../test/support/command.ts';
import { savingsOf } from '../../client/answers/groups/timetable-savings.ts';
import type { Timeline } from '../../node-scaler/gameservernode/timeline.ts';

const OFFICE = { name: 'day', timezone: 'UTC', cron: '0 8 * * MON-FRI', durationMinutes: 720, replicas: 10 };

function timetable(spec: object, ...options: string[]) {
  const object = { apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode', metadata: { name: 'office' } };
  const text = JSON.stringify({ ...object, spec: { replicas: 0, config: { nodegroup: 'a' }, ...spec } });
  return berthCommand({}, ['scaler', 'timetable', '-f', '-', ...options], text);
}

it('any week of office hours has 600 machine hours, and saves the rest of 1,680', async () => {
  const { status, out } = await timetable({ schedules: [OFFICE] }, '--price', '0.25');
  expect(status).toBe(0);
  expect(out).toContain('\n600 machine hours, compared with 1,680 for a node group fixed at 10: 64 % less');
  expect(out).toContain('\nin the period shown they cost 150.00 instead of 420.00, which saves 270.00');
});

it('the JSON has the hours, and money only with a price', async () => {
  const savings = async (...options: string[]) => {
    const { out } = await timetable({ schedules: [{ ...OFFICE, leadSeconds: 360 }] }, '--json', ...options);
    return JSON.parse(out).pools[0].savings;
  };
  const hours = { machineHours: 605, peak: 10, machineHoursAtPeak: 1680 };
  expect(await savings()).toEqual(hours);
  expect(await savings('--price', '$2')).toEqual({ ...hours, money: { cost: 1210, costAtPeak: 3360, saved: 2150 } });
});

it('a pool that never changes has a cost, and saves nothing', async () => {
  const { out } = await timetable({ replicas: 2 }, '--price', '0.5', '--days', '1');
  expect(out).toBe('office: always 2\n48 machine hours\nin the period shown they cost 24.00\n');
});

it.each([
  [10, false],
  [20, true],
])('with maxReplicas %i, says whether the group may use more than its price', async (maxReplicas, mayGrow) => {
  const { out } = await timetable({ schedules: [{ ...OFFICE, maxReplicas }] }, '--price', '0.25');
  expect(out.includes('uses more than that whenever it grows')).toBe(mayGrow);
});

it('a paused pool is promised nothing', async () => {
  expect((await timetable({ paused: true, schedules: [OFFICE] }, '--price', '1')).out).not.toContain('machine hours');
});

it('a change at the very end of the period is no peak', () => {
  const timeline = {
    from: 0,
    until: 3_600_000,
    start: { replicas: 2 },
    changes: [{ at: 3_600_000, target: { replicas: 9 } }],
  };
  expect(savingsOf(timeline as unknown as Timeline)).toEqual({ machineHours: 2, peak: 2, machineHoursAtPeak: 2 });
});

it.each(['0', '-1', '0,192', 'cheap', '1e3', ''])('the price %j is rejected', async (price) => {
  const { status, err } = await timetable({}, `--price=${price}`);
  expect({ status, err }).toEqual({ status: 2, err: expect.stringContaining('with a decimal point, such as 0.192') });
});
