import { expect, it } from 'vitest';
import type { Watcher } from '../../nights/play.ts';
import { minuteOf, officeCalendar } from '../calendar.ts';
import { LAYOUTS } from './layouts.ts';
import { playOutage } from './play.ts';

const [THURSDAY, FRIDAY, SATURDAY, NEXT_MONDAY] = [3, 4, 5, 7];
const WAKE = minuteOf(FRIDAY, '07:50');

/** No machine of the README's group joins if it starts within `minutes` of Friday's wake. */
function playFailedWake(minutes: number, lastDay: number, watch?: Watcher) {
  const calendar = officeCalendar(minuteOf(THURSDAY, '18:58'), WAKE - 1, lastDay);
  return playOutage({ ...LAYOUTS.plain, calendar }, { cause: 'join-never', minutes }, watch);
}

it('all pods run within 75 minutes of a failed wake, and no machine runs that night', async () => {
  const course = await playFailedWake(15, SATURDAY);
  expect([course.stateAt(WAKE + 60).pods, course.stateAt(WAKE + 75).pods]).toEqual([0, 7]);
  expect(course.stateAt(course.calendar.night).machines).toBe(0);
});

it('with a lasting cause, machines are replaced hourly under one alarm, and the weekend costs nothing', async () => {
  const launches = new Map<string, number>();
  const lifetimes = new Map<string, number>();
  const quietMinutes: number[] = [];
  const course = await playFailedWake(10_000, NEXT_MONDAY, ({ cluster, minute }, [outcome]) => {
    if (minute > WAKE && !outcome?.status.degraded?.includes('NodesNotJoining')) quietMinutes.push(minute);
    for (const { instance, ending } of cluster.machines.list().filter(({ joined }) => !joined)) {
      const launchedAt = launches.get(instance) ?? minute;
      launches.set(instance, launchedAt);
      if (ending && !lifetimes.has(instance)) lifetimes.set(instance, minute - launchedAt);
    }
  });
  const { isOpen, night } = course.calendar;
  expect(lifetimes.size).toBeGreaterThan(30);
  expect(Math.min(...lifetimes.values())).toBeGreaterThanOrEqual(60);
  expect([...launches.values()].filter((minute) => !isOpen(minute) && !isOpen(minute + 10))).toEqual([]);
  // The first machines of each day get `joinSeconds`, because the cause may have passed.
  expect(quietMinutes.filter((minute) => isOpen(minute) && isOpen(minute - 10))).toEqual([]);
  expect(course.stateAt(night).machines).toBe(0);
});
