import { expect, it } from 'vitest';
import { groupSummaryOf } from '../../client/answers/groups/group-summary.ts';
import type { PoolView } from '../../client/answers/groups/group-view.ts';
import { timetableJson, timetablesOf } from '../../client/answers/groups/timetable.ts';
import type { EpochMs } from '../../time.ts';
import { timetablesText } from './timetable-view.ts';

/** Monday, 1 June 2026. */
const now = Date.UTC(2026, 5, 1) as EpochMs;
const schedule = { name: 's', timezone: 'UTC', cron: '0 16 * * SAT', durationMinutes: 60, replicas: 1 };

const weekOf = (spec: object) =>
  timetablesOf([{ name: 'game', createdAt: now, spec: { replicas: 5, ...spec } }], { now, days: 7, shown: () => true });

it.each([
  [{ cron: '0 16 1-31/2 * SAT' }, [1, 3, 5, 6, 7]],
  [{ cron: '0 16 */1 * SAT' }, [6]],
  [{ cron: '0 16 */2 * *' }, [1, 3, 5, 7]],
  [{ suspend: true }, []],
])('a schedule with %j opens on the days %j', async (more, days) => {
  const [pool] = await weekOf({ schedules: [{ ...schedule, ...more }] });
  const openings = pool?.course?.changes.filter(({ target }) => target.source === 'schedule');
  expect(openings?.map(({ at }) => new Date(at).getUTCDate())).toEqual(days);
});

it('a schedule that falls to a floor is named as the cause', async () => {
  const floor = { name: 'o', start: '2026-01-01T00:00:00Z', end: '2027-01-01T00:00:00Z', replicas: 3, floor: true };
  const [pool] = await weekOf({ schedules: [schedule], overrides: [floor] });
  expect(pool?.course?.changes).toMatchObject([
    { target: { replicas: 3 }, windows: [{ name: 's', event: 'opens' }] },
    { target: { replicas: 5 }, windows: [{ name: 's', event: 'closes' }] },
  ]);
});

it('the timetable of a pool with a buffer says that it leaves the buffer out', async () => {
  expect(timetablesText(await weekOf({ buffer: { places: 1 } }))).toContain('the buffer may ask for more');
});

it('the timetable of a pool with maxReplicas says that it leaves the pods out', async () => {
  const schedules = [
    { name: 's', timezone: 'UTC', cron: '0 8 * * *', durationMinutes: 60, replicas: 1, maxReplicas: 2 },
  ];
  expect(timetablesText(await weekOf({ schedules }))).toContain('the workload may ask for more');
});

it.each([
  [[], /^game: always 1 to 5 .*than the lower end/],
  [[{ replicas: 3, maxReplicas: 20 }], /^game: 1 to 5, 2 changes.* 1 to 5 -> 3 to 20 .* 3 to 20 -> 1 to 5 /s],
  [[{ maxReplicas: 20 }], / 1 to 5 -> 1 to 20 +schedule s opens/],
  [[{ maxReplicas: 3 }, { name: 'large', replicas: 4 }], / 1 to 5 -> 4 +schedule large opens/],
  [
    [{ maxReplicas: 9 }, { name: 'long', replicas: 4, durationMinutes: 120 }],
    / 4 to 9 -> 4 +schedule s closes\n.* 4 -> 1 to 5 /,
  ],
])('the timetable shows both ends of each range with the schedules %j', async (windows, text) => {
  const schedules = windows.map((one) => ({ ...schedule, ...one }));
  expect(timetablesText(await weekOf({ replicas: 1, maxReplicas: 5, schedules }))).toMatch(text);
});

it('the legend says that the bar of a range shows its lower end', async () => {
  const schedules = [{ ...schedule, replicas: 3, maxReplicas: 20 }];
  const text = timetablesText(await weekOf({ replicas: 1, maxReplicas: 5, schedules }));
  expect(text).toContain('shows the lower end of the range, at its largest; the highest is 3');
});

it('JSON lists the changes of maxReplicas alone apart from those of the target', async () => {
  const pools = await weekOf({ maxReplicas: 6, schedules: [{ ...schedule, replicas: 5, maxReplicas: 20 }] });
  const maxChanges = [{ to: { maxReplicas: 20 } }, { to: { maxReplicas: 6 } }];
  expect(pools.map(timetableJson)).toMatchObject([{ course: { start: { maxReplicas: 6 }, changes: [], maxChanges } }]);
  expect(groupSummaryOf({ cluster: 'c' }, { notes: [] } as unknown as PoolView, pools[0]?.course)).toMatchObject({
    ahead: [{ target: 5, maxReplicas: 6 }],
    maxChanges: [{ maxReplicas: 20 }, { maxReplicas: 6 }],
  });
});
