/**
 * Checks the cron expressions of schedules: five fields, as in UNIX. Libraries accept more (seconds, years, `@every`,
 * `L`, `W`, `#`, a time zone), each with its own meaning. Such expressions are rejected, so that a file means the
 * same everywhere.
 */

interface Field {
  readonly name: string;
  readonly min: number;
  readonly max: number;
  /** Names of the values, beginning with `min`. */
  readonly names: readonly string[];
}

const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'];
const DAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT'];

const FIELDS: readonly Field[] = [
  { name: 'minute', min: 0, max: 59, names: [] },
  { name: 'hour', min: 0, max: 23, names: [] },
  { name: 'day of month', min: 1, max: 31, names: [] },
  { name: 'month', min: 1, max: 12, names: MONTHS },
  { name: 'day of week', min: 0, max: 7, names: DAYS },
];

const EXPECTED = `five fields (${FIELDS.map(({ name }) => name).join(', ')})`;

/**
 * Validates a cron expression, and returns a sentence that says what was expected. Undefined if it is valid.
 * @param isStored true if the object is already in a cluster. Ambiguous day fields, which the first release accepted,
 * then stay valid
 */
export function cronProblem(cron: string, isStored = false): string | undefined {
  if (/^\s*(CRON_)?TZ=/i.test(cron)) return `expected ${EXPECTED} without a zone: write the zone in timezone`;
  if (/^\s*@/.test(cron)) return `expected ${EXPECTED}: write the times that a name such as @daily stands for`;
  // Split only at the whitespace that `\s` matches in the API server's validation.
  const fields = cron.split(/[ \t\n\f\r]+/).filter((field) => field !== '');
  if (/^\s*(cron|rate|at)\(/i.test(cron) || (fields.length === 6 && fields.includes('?'))) return EVENT_BRIDGE_MESSAGE;
  if (fields.length !== FIELDS.length) {
    return `expected ${EXPECTED}, got ${fields.length}`;
  }
  for (const [at, field] of FIELDS.entries()) {
    const wrong = (fields[at] ?? '').split(',').find((part) => !isValidPart(part, field));
    if (wrong === undefined) continue;
    const split = splitWrappingRange(wrong, field);
    if (split !== undefined)
      return `expected an ascending range in the ${field.name} field, got "${wrong}": write ${split}`;
    return `expected the ${field.name} field to contain ${expectedOf(field)}, got "${wrong}"`;
  }
  const [, , days = '', months] = fields;
  if (!isStored && hasAmbiguousDays(cron)) return AMBIGUOUS_DAYS_MESSAGE;
  return matchesAnyDay(fields) ? undefined : `expected a day that exists, got day of month ${days} in month ${months}`;
}

/**
 * The error for an EventBridge expression. It mentions weekday numbers, because just dropping the year would shift them
 * by a day.
 */
const EVENT_BRIDGE_MESSAGE =
  'expected five fields as in crontab, got the EventBridge format: remove cron( ) and the year, write * for ?, and ' +
  'name the days, because EventBridge counts from 1 (SUN) to 7 (SAT), so that its 6 is FRI, whereas crontab counts ' +
  'from 0 (SUN) to 6 (SAT)';

/** `FRI-SUN,MON` for `FRI-MON`. Undefined if `part` is no range that wraps around the end of its field. */
function splitWrappingRange(part: string, field: Field): string | undefined {
  const [, from = '', to = ''] = /^(\w+)-(\w+)$/.exec(part) ?? [];
  const [first, last] = [numberOf(from, field), numberOf(to, field)];
  if (first === undefined || last === undefined || first <= last) return undefined;
  const isWeek = field.names === DAYS;
  const named = (value: number) => (/^\d/.test(from) ? value : field.names[(value - field.min) % field.names.length]);
  const range = (a: number, b: number) => (a > b ? [] : [a === b ? named(a) : `${named(a)}-${named(b)}`]);
  // Sunday is both 7 and 0.
  return [...range(first, field.max), ...range(isWeek ? 1 : field.min, last)].join(',');
}

/**
 * The error for ambiguous day fields. Vixie cron treats a star with a step as unrestricted, and robfig/cron does not.
 */
export const AMBIGUOUS_DAYS_MESSAGE =
  'is ambiguous: with */n in one day field, crontab starts on days that match both day fields, but CronJob and ' +
  'Agones start on days that match either. Write 1-31/n or 0-6/n to match either, or * in one of the fields';

export function hasAmbiguousDays(cron: string): boolean {
  const [, , days = '', , weekdays = ''] = cron.trim().split(/\s+/);
  return (hasStarStep(days) && !isUnrestricted(weekdays)) || (hasStarStep(weekdays) && !isUnrestricted(days));
}

function hasStarStep(field: string): boolean {
  return field.split(',').some((part) => part.startsWith('*/') && !isUnrestricted(part));
}

/**
 * True if a cron field is a star, or a star with a step of 1. If one day field is, the other alone decides the days.
 */
export function isUnrestricted(field: string): boolean {
  return field.split(',').some((part) => /^\*(\/0?1)?$/.test(part));
}

/** Number of days of each month in a leap year. */
const MONTH_LENGTHS = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];

/** True if the expression matches any day. 30 February never comes, and libraries search thousands of years for it. */
function matchesAnyDay([, , days = '', months = '', weekdays = '']: readonly string[]): boolean {
  if (!isUnrestricted(weekdays)) return true;
  const [, , dayField, monthField] = FIELDS;
  if (dayField === undefined || monthField === undefined) return true;
  const first = Math.min(...rangesOf(days, dayField).map((range) => range.first));
  return rangesOf(months, monthField).some(({ first: from, last, step }) =>
    MONTH_LENGTHS.some(
      (length, at) => at + 1 >= from && at + 1 <= last && (at + 1 - from) % step === 0 && first <= length,
    ),
  );
}

/** The times of a week at which a valid expression can start. */
export interface WeekValues {
  readonly minutes: readonly number[];
  readonly hours: readonly number[];
  readonly weekdays: readonly number[];
  /** True if the expression is not limited to certain months or days of the month. */
  readonly isWeekly: boolean;
}

export function weekValuesOf(cron: string): WeekValues {
  const texts = cron.trim().split(/\s+/);
  const [minutes = [], hours = [], days = [], months = [], named = []] = FIELDS.map((field, at) =>
    valuesOf(texts[at] ?? '', field),
  );
  // Over the years, a day of the month falls on every day of the week.
  const weekdays = isUnrestricted(texts[2] ?? '') ? named.map((day) => day % 7) : [...DAYS.keys()];
  return { minutes, hours, weekdays, isWeekly: days.length === 31 && months.length === 12 };
}

/** True if a valid expression starts at least once a week in the months that it names. */
export function startsEveryWeek(cron: string): boolean {
  const [, , ofMonth = '', , ofWeek = ''] = cron.trim().split(/\s+/);
  if (!isUnrestricted(ofWeek)) return true;
  const days = valuesOf(ofMonth, FIELDS[2] as Field);
  const withNextMonth = [...days, ...days.map((day) => day + 31)];
  return days.every((day) => withNextMonth.some((next) => next > day && next <= day + 7));
}

function valuesOf(text: string, field: Field): number[] {
  const values = new Set<number>();
  for (const { first, last, step } of rangesOf(text, field)) {
    for (let value = first; value <= last; value += step) values.add(value);
  }
  return [...values];
}

interface Range {
  readonly first: number;
  readonly last: number;
  readonly step: number;
}

function rangesOf(text: string, field: Field): Range[] {
  return text.split(',').flatMap((part) => rangeOf(part, field) ?? []);
}

function expectedOf({ min, max, names }: Field): string {
  const named = names.length === 0 ? '' : ` or ${names[0]} to ${names.at(-1)}`;
  return `*, numbers from ${min} to ${max}${named}, ranges a-b and steps */n or a-b/n, separated by commas`;
}

function isValidPart(part: string, field: Field): boolean {
  return rangeOf(part, field) !== undefined;
}

/** The values that `part` matches. Undefined if it is not valid for this field. */
function rangeOf(part: string, field: Field): Range | undefined {
  const match = /^(?:(\*)|([0-9]{1,2}|[A-Z]{3})(?:-([0-9]{1,2}|[A-Z]{3}))?)(?:\/([0-9]{1,2}))?$/i.exec(part);
  if (match === null) return undefined;
  const [, star, from, to, by] = match;
  const step = Number(by ?? 1);
  if (step < 1 || step > field.max) return undefined;
  if (star !== undefined) return { first: field.min, last: field.max, step };
  // Cron implementations differ on the meaning of a step without a range.
  if (by !== undefined && to === undefined) return undefined;
  const first = numberOf(from ?? '', field);
  if (first === undefined) return undefined;
  if (to === undefined) return { first, last: first, step };
  // At the end of a range Sunday is 7, as in MON-SUN. SUN-SUN is rejected, because it means one day to some
  // implementations and a week to others.
  const endsOnSunday = /^SUN$/i.test(to) && field.max === 7;
  if (endsOnSunday && first === 0) return undefined;
  const last = endsOnSunday ? 7 : numberOf(to, field);
  return last !== undefined && first <= last ? { first, last, step } : undefined;
}

function numberOf(text: string, { min, max, names }: Field): number | undefined {
  const named = names.indexOf(text.toUpperCase());
  const value = named === -1 ? (/^\d+$/.test(text) ? Number(text) : Number.NaN) : min + named;
  return value >= min && value <= max ? value : undefined;
}
