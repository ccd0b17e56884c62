import * as z from 'zod/mini';
import { epochMs } from '../schema.ts';

const seconds = z.int().check(z.gte(0));

/** What the ticks of one day have counted for one GameServerNode. Durations are in seconds. */
export const dayTotalsSchema = z.object({
  group: z.string(),
  /** The calendar day, in `timezone`. */
  date: z.iso.date(),
  timezone: z.string(),
  /** The times of the day's first and last node scaler tick. */
  since: epochMs,
  until: epochMs,
  /** The node group's size while it is awake, against which savings are measured. A Karpenter NodePool has none. */
  baseline: z.optional(z.int()),
  /** The time that was counted, which leaves out the gaps between ticks. */
  observed: seconds,
  /** `ran` and `saved` are in machine-seconds. */
  ran: seconds,
  saved: seconds,
  asleep: seconds,
  overridden: seconds,
  /** The seconds in which the group had machines that its schedule no longer asked for. */
  late: seconds,
  /**
   * An estimate of the main reason for `late`. `lead` grows by each second in which this reason applies, and shrinks
   * while another does. The other reason takes over once it is used up.
   */
  cause: z.optional(z.object({ kind: z.string(), text: z.string(), lead: seconds })),
});

export type DayTotals = Readonly<z.output<typeof dayTotalsSchema>>;

export interface GroupTotals {
  readonly cluster: string;
  readonly totals: DayTotals;
}
