import * as z from 'zod/mini';
import { epochMs } from '../schema.ts';

const seconds = z.int().check(z.gte(0));

/** What the ticks of one day have counted for one GameServerNode. Durations are in seconds. */
export const dayTotalsSchema = z.object({
  group: z.string(),
  /** In `timezone`. */
  date: z.iso.date(),
  timezone: z.string(),
  /** The first and the last tick. */
  since: epochMs,
  until: epochMs,
  /** The size of the group while it is awake. A NodePool has none. */
  baseline: z.optional(z.int()),
  /** The time that was counted, which leaves out the gaps between ticks. */
  observed: seconds,
  /** Machines times seconds, as is `saved`. */
  ran: seconds,
  saved: seconds,
  asleep: seconds,
  overridden: seconds,
  /** The time in which it had machines that its schedule no longer asked for. */
  late: seconds,
  /** `lead` is how much longer it has applied than other kinds. */
  cause: z.optional(z.object({ kind: z.string(), text: z.string(), lead: seconds })),
});

export type DayTotals = Readonly<z.output<typeof dayTotalsSchema>>;

export interface GroupTotals {
  readonly cluster: string;
  readonly totals: DayTotals;
}
