import { InvalidArgumentError } from 'commander';
import { type EpochMs, isoTime } from '../../time.ts';
import { secondsOfDuration } from './options.ts';

/** A time, or the seconds before now. */
export type Moment = { readonly at: number } | { readonly ago: number };

const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)$/;

/** Undefined unless `text` is a time with a zone. */
export function zonedTime(text: string): number | undefined {
  const day = TIME.exec(text)?.[1];
  const at = Date.parse(text);
  // JavaScript takes 30 February for a day in March.
  return day !== undefined && at >= 0 && isoTime(Date.parse(day) as EpochMs).startsWith(day) ? at : undefined;
}

/** Parses the value of `--since` and `--until`. */
export function moment(text: string): Moment {
  const ago = secondsOfDuration(text);
  if (ago !== undefined) return { ago };
  const at = zonedTime(text);
  if (at !== undefined) return { at };
  throw new InvalidArgumentError(
    'A duration such as 90m, 12h or 2d is expected, or a time with a zone such as 2027-01-01T22:00Z.',
  );
}

export function timeOfMoment(when: Moment, now: number): number {
  return 'at' in when ? when.at : Math.max(0, now - when.ago * 1000);
}
