import * as z from 'zod/mini';
import { flag, integer, lengthRule, type Problem, shown, text } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import { daysProblem, minutesOf } from './clock-window.ts';
import { cronProblem } from './cron-expression.ts';
import type { CronTimes } from './cron-times.ts';

/** The fields that schedules and shrink windows share, and their checks. deploy/kubernetes/crd.yaml has the same rules. */

const DAYS = 'days in one string of up to 128 characters, such as "Mon-Fri" or "Sat,Sun"';
const TIME = 'a time such as "08:00"';

/** Tools that follow YAML 1.1, such as Ansible, read 19:00 without quotes as the number 1140. */
const time = z
  .string({ error: ({ input }) => (typeof input === 'number' ? `${TIME}, in quotes` : TIME) })
  .check(z.maxLength(16, lengthRule(TIME)));

export const windowFields = {
  name: text(1, 63),
  timezone: text(1, 64, 'Europe/Berlin'),
  days: z.optional(z.string({ error: DAYS }).check(z.maxLength(128, lengthRule(DAYS)))),
  from: z.optional(time),
  to: z.optional(time),
  cron: z.optional(text(1, 256)),
  durationMinutes: z.optional(integer(1, SCALER.maxWindowMinutes)),
  suspend: z.optional(flag),
};

/**
 * The schema of a window. Its error helps users who write a single string, such as `Mon-Fri 07:30-20:30`, as in other
 * tools.
 */
export function windowOf<Shape extends z.core.$ZodLooseShape>(shape: Shape): z.ZodMiniObject<Shape, z.core.$strict> {
  const expected = 'an object with fields such as days, from and to';
  return z.strictObject(shape, { error: ({ code }) => (code === 'invalid_type' ? expected : undefined) });
}

/** A window as the user wrote it, before the check that it has either `cron` or `from` and `to`. */
export type WrittenWindow = z.output<z.ZodMiniObject<typeof windowFields>>;

type Absent<Field extends string> = { [Name in Field]?: undefined };

/** `Window` with only the fields of the form `cron` and `durationMinutes`. */
export type ByCron<Window> = Omit<Window, 'days' | 'from' | 'to' | 'cron' | 'durationMinutes'> & {
  cron: string;
  durationMinutes: number;
};

/** `Window` with only the fields of the form `days`, `from` and `to`. */
export type ByClock<Window> = Omit<Window, 'from' | 'to' | 'cron' | 'durationMinutes'> & { from: string; to: string };

export type InOneForm<Window> =
  | (ByCron<Window> & Absent<'days' | 'from' | 'to'>)
  | (ByClock<Window> & Absent<'cron' | 'durationMinutes'>);

/**
 * Validates the times and the time zone of a window.
 * @param isStored true if the object is already in a cluster, so that an ambiguous cron expression stays valid
 */
export function windowProblems(window: WrittenWindow, path: string, times: CronTimes, isStored: boolean): Problem[] {
  const problems = formProblems(window, isStored);
  if (!times.hasZone(window.timezone)) {
    problems.push(['.timezone', `expected an IANA time zone such as Europe/Berlin, got "${window.timezone}"`]);
  }
  return problems.flatMap(([field, message]) => (message === undefined ? [] : [{ path: path + field, message }]));
}

type Finding = readonly [field: string, problem: string | undefined];

function formProblems({ days, from, to, cron, durationMinutes }: WrittenWindow, isStored: boolean): Finding[] {
  if ((cron ?? durationMinutes) === undefined) return clockProblems(days, from, to);
  if ((days ?? from ?? to) !== undefined) {
    return [['', 'expected either days, from and to, or cron and durationMinutes: remove one of the two forms']];
  }
  const missing = 'expected both cron and durationMinutes: add the missing one, or write days, from and to instead';
  return [
    ['.cron', cron === undefined ? missing : cronProblem(cron, isStored)],
    ['.durationMinutes', durationMinutes === undefined ? missing : undefined],
  ];
}

function clockProblems(days: string | undefined, from: string | undefined, to: string | undefined): Finding[] {
  const [opens, closes] = [minutesOf(from ?? ''), minutesOf(to ?? '')];
  const wrong = (written: string | undefined, latest: string): string =>
    written === undefined
      ? `expected ${TIME}, it is missing`
      : `expected a time from "0:00" to "${latest}", got ${shown(written)}`;
  const equal = 'expected another time than from: for a whole day, write from "0:00" and to "24:00"';
  return [
    ['.days', days === undefined ? undefined : daysProblem(days)],
    ['.from', opens < minutesOf('24:00') ? undefined : wrong(from, '23:59')],
    ['.to', Number.isNaN(closes) ? wrong(to, '24:00') : undefined],
    ['.to', opens === closes ? equal : undefined],
  ];
}
