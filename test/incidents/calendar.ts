import { each, type Group, HOURS } from '../nights/night.ts';
import type { Scene } from './cases.ts';

/** The times of a scene, in the minutes of the nights, which count from Monday at 19:00. */

const DAY = 1440;

/** @param day 0 for Monday */
export function minuteOf(day: number, time: string): number {
  const [hours = 0, minutes = 0] = time.split(':').map(Number);
  return day * DAY + (hours - 19) * 60 + minutes;
}

function windowsOf({ schedules = [] }: Group) {
  return schedules.filter((one) => 'to' in one);
}

export interface Calendar {
  readonly start: number;
  /** When the machines are needed. */
  readonly moment: number;
  /** The times at which the twins are compared. The last noon ends the scene. */
  readonly evening: readonly number[];
  readonly night: number;
  readonly noons: readonly number[];
  /** The minutes at which a group may wake or sleep, and those just before. */
  readonly edges: readonly number[];
  /** True within the application's hours. */
  isOpen(minute: number): boolean;
}

export function calendarOf({ groups, moment, hasWeekend }: Scene): Calendar {
  const [today, lastDay] = hasWeekend ? [4, 7] : [2, 3];
  const days = [...Array(lastDay + 1).keys()];
  const [schedule] = windowsOf(groups.home);
  const { to = '' } = schedule ?? {};
  const workdays = days.filter((day) => day % 7 < 5 || schedule?.days === 'Mon-Sun');
  const closings = Object.values(groups)
    .flatMap(windowsOf)
    .map((one) => one.to);
  const edges = days.flatMap((day) => ['07:50', '08:00', ...closings].map((time) => minuteOf(day, time)));
  return {
    start: (moment === 'wake' ? minuteOf(today - 1, to) : minuteOf(today, '14:00')) - 2,
    moment: minuteOf(today, moment === 'wake' ? '07:50' : '14:00'),
    evening: [minuteOf(today, '18:30'), minuteOf(today, '21:30')],
    night: minuteOf(today + 1, '03:00'),
    noons: days.slice(today + 1).map((day) => minuteOf(day, '12:00')),
    edges: edges.flatMap((edge) => [edge - 1, edge]),
    isOpen: (minute) =>
      !schedule || workdays.some((day) => minute >= minuteOf(day, '08:00') && minute < minuteOf(day, to)),
  };
}

/**
 * The calendar of groups with the README's hours, until noon on `lastDay`.
 *
 * @param servesAllDay true if the application should also run outside those hours
 */
export function officeCalendar(start: number, moment: number, lastDay: number, servesAllDay = false): Calendar {
  const today = Math.floor((moment - minuteOf(0, '00:00')) / DAY);
  const days = each(lastDay + 1);
  const workdays = days.filter((day) => day % 7 < 5);
  const edges = workdays.flatMap((day) => ['07:50', HOURS.from, HOURS.to].map((time) => minuteOf(day, time)));
  return {
    start,
    moment,
    evening: [minuteOf(today, '21:30')],
    night: minuteOf(today + 1, '03:00'),
    noons: days.slice(today + 1).map((day) => minuteOf(day, '12:00')),
    edges: edges.flatMap((edge) => [edge - 1, edge]),
    isOpen: (minute) =>
      servesAllDay || workdays.some((day) => minute >= minuteOf(day, HOURS.from) && minute < minuteOf(day, HOURS.to)),
  };
}
