/** The settings of the daily totals behind `berth scaler usage`. */
export const USAGE = {
  /** The partition key of the totals in the History table. */
  partition: 'usage',
  /** Days for which the totals are kept: enough to compare a month with that of the year before. */
  keptDays: 400,
  /** Days that are shown by default. */
  shownDays: 30,
  /** A longer time between two ticks is not counted, because somebody may have resized the group by hand. */
  gapSeconds: 15 * 60,
  /** A day gets a cause once its group has stayed up this much too long. An ordinary evening takes half of it. */
  lateSeconds: 30 * 60,
  causeLength: 160,
} as const;
