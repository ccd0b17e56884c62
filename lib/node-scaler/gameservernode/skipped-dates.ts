import * as z from 'zod/mini';
import { lengthRule, listOf, type Problem, shown } from '../../schema.ts';

/** The field `except` of a schedule. deploy/kubernetes/crd.yaml has the same rules. */

const ENTRY = 'a date that exists, such as 2027-12-24, or a range such as 2027-12-27..2027-12-31';
const MAX_ENTRIES = 100;
const MAX_ENTRY_LENGTH = 32;

export const exceptField = z.optional(
  listOf(z.string({ error: ENTRY }).check(z.maxLength(MAX_ENTRY_LENGTH, lengthRule(ENTRY))), MAX_ENTRIES),
);

/** Both dates are included. They are written as `2027-12-24`, so they can be compared as texts. */
export interface DateRange {
  readonly first: string;
  readonly last: string;
}

export function parseDateRange(entry: string): DateRange {
  const [first = '', last = first] = entry.split('..');
  return { first, last };
}

/** True for a date that exists, written as `2027-12-24`. */
export function isDate(text: string): boolean {
  const midnight = Date.parse(text);
  // JavaScript takes 30 February for a day in March.
  return /^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(midnight) && new Date(midnight).toISOString().startsWith(text);
}

export function exceptProblems(except: readonly string[], path: string): Problem[] {
  return except.flatMap((entry, at) => {
    const problem = (expected: string): Problem[] => [
      { path: `${path}[${at}]`, message: `expected ${expected}, got ${shown(entry)}` },
    ];
    if (entry.endsWith('T00:00:00Z')) return problem('a date in quotes, because Kustomize adds a time to one without');
    const dates = entry.split('..');
    if (dates.length > 2 || !dates.every(isDate)) return problem(ENTRY);
    const { first, last } = parseDateRange(entry);
    return first <= last ? [] : problem('the earlier date of the range first');
  });
}

/** Returns the entries that contain a date of `period`. */
export function entriesWithin(except: readonly string[], period: DateRange): string[] {
  return except.filter((entry) => {
    const { first, last } = parseDateRange(entry);
    return first <= period.last && period.first <= last;
  });
}
