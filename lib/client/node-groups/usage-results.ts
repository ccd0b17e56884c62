/** Hours, rounded to hundredths. */
export interface UsageHours {
  readonly machineHours: number;
  /** Without machines, and with a target of 0. */
  readonly asleepHours: number;
  /** Machine hours below the baseline that the target did not ask for. Always 0 for a NodePool. */
  readonly savedHours: number;
  /** With machines that the schedule no longer asked for. This includes the time of ordinary drains. */
  readonly lateHours: number;
  readonly overriddenHours: number;
  /** No tick has counted these, so they are part of no other figure. */
  readonly unobservedHours: number;
}

export interface UsageDay extends UsageHours {
  /** Such as `2027-12-24`, in the group's time zone. */
  readonly date: string;
  /** False if nothing is stored for the day. */
  readonly recorded: boolean;
  /** Why the group stayed up too long, if it did so for more than half an hour. */
  readonly cause?: string;
}

export interface GroupUsage {
  /** `REGION/NAME`. */
  readonly cluster: string;
  readonly group: string;
  readonly timezone: string;
  /** The size of the group while it is awake, which may have changed on these days. Left out for a NodePool. */
  readonly baseline?: { readonly least: number; readonly most: number };
  /** Each day from its first record in the period until today. */
  readonly days: readonly UsageDay[];
  readonly total: UsageHours;
  /** In the currency of the price. Left out without one, and for a NodePool. */
  readonly money?: { readonly cost: number; readonly saved: number };
}

export interface Usage {
  /** By cluster and name, including deleted groups. */
  readonly groups: readonly GroupUsage[];
}

export interface UsageOptions {
  /** The first day: a date such as `2027-12-01`, or a time on it in milliseconds since 1970. Default: 30 days ago. */
  readonly since?: string | number | undefined;
  /** Of one machine for an hour. */
  readonly price?: number | undefined;
}
