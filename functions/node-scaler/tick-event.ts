import * as z from 'zod/mini';
import { parsed } from '../../lib/schema.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import { type EpochMs, isoTime } from '../../lib/time.ts';

const EXPECTED_TIME_FORMAT = 'an RFC 3339 time, such as 2027-03-01T08:00:00Z';

const tickEvent = z.object(
  {
    apiVersion: z.literal('berth/v1', { error: '"berth/v1"' }),
    kind: z.literal('ScalerTick', { error: '"ScalerTick"' }),
    scheduledTime: z.iso.datetime({ offset: true, error: EXPECTED_TIME_FORMAT }),
  },
  { error: 'the event of the schedule, {"apiVersion":"berth/v1","kind":"ScalerTick","scheduledTime":"…"}' },
);

/**
 * Returns the time at which the tick of `event` was due. Throws an InvalidInputError for an event of another form,
 * and an Error for a time more than a tick ahead of `now`: every tick until then would count as already run.
 */
export function readTick(event: unknown, now: EpochMs): EpochMs {
  const { scheduledTime } = parsed(tickEvent, event, 'the event');
  const scheduledAt = Date.parse(scheduledTime) as EpochMs;
  if (scheduledAt - now <= SCALER.tickSeconds * 1000) return scheduledAt;
  throw new Error(
    `scheduledTime is ${scheduledTime}, but it is only ${isoTime(now)}: after this tick no other could run until then. Send the current time`,
  );
}
