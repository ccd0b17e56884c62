/** Milliseconds since 1970-01-01T00:00:00Z. All computations use this unit. */
export type EpochMs = number & { readonly __unit: 'epoch-ms' };

/**
 * Seconds since 1970-01-01T00:00:00Z. DynamoDB's TTL needs this unit: it would read milliseconds as a time in the year
 * 52,000 and never delete the item.
 */
export type EpochSeconds = number & { readonly __unit: 'epoch-s' };

/** Returns the present time. Passed to everything that needs the time, so that a test can control it. */
export type Clock = () => EpochMs;

/** Waits for `ms` milliseconds. Throws the reason of `signal` once that is aborted. */
export type Sleep = (ms: number, signal?: AbortSignal) => Promise<void>;

export const systemClock: Clock = () => Date.now() as EpochMs;

/** `at` in whole seconds, plus `seconds`: the form in which an expiry time is stored. */
export function expiryAfter(at: EpochMs, seconds: number): EpochSeconds {
  return (Math.floor(at / 1000) + seconds) as EpochSeconds;
}

/** RFC 3339 in UTC with milliseconds, the form of every time that a user sees. */
export function isoTime(at: EpochMs): string {
  return new Date(at).toISOString();
}

/** `Fri 2026-12-04 16:55 +01:00 Europe/Berlin`. */
export function localTime(at: number, timeZone: string): string {
  const parts = new Intl.DateTimeFormat('en-GB', {
    timeZone,
    weekday: 'short',
    year: 'numeric',
    month: '2-digit',
    day: '2-digit',
    hour: '2-digit',
    minute: '2-digit',
    hourCycle: 'h23',
    timeZoneName: 'longOffset',
  }).formatToParts(at);
  const part = (type: Intl.DateTimeFormatPartTypes) => parts.find((one) => one.type === type)?.value ?? '';
  const offset = part('timeZoneName').replace('GMT', '') || '+00:00';
  const day = [part('year'), part('month'), part('day')].join('-');
  const time = `${part('hour')}:${part('minute')}`;
  return `${part('weekday')} ${day} ${time} ${offset} ${timeZone}`;
}
