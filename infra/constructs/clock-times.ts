/** The times of a schedule or shrink window, in its `timezone`. They follow the wall clock, also in summer time. */
export interface BerthClockTimes {
  /**
   * The days on which the window opens, such as `Mon-Fri`, `Sat,Sun` or `Fri-Mon`.
   *
   * @default - every day
   */
  readonly days?: string | undefined;
  /** When the window opens, such as `08:00`. */
  readonly from: string;
  /** When it closes, at most `24:00`. A time before `from` is on the next day. */
  readonly to: string;
  /** Cannot be combined with `from` and `to`. */
  readonly cron?: OfOtherForm;
  /** Cannot be combined with `from` and `to`. */
  readonly durationMinutes?: OfOtherForm;
}

// biome-ignore lint/suspicious/noExplicitAny: with `undefined`, code that reads `cron` from props would not compile
type OfOtherForm = any;
