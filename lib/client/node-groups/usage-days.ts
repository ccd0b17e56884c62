import { dateAt, nextDate, startOfDate } from '../../cron/time-zones.ts';
import { groupBy } from '../../group-by.ts';
import type { DayTotals, GroupTotals } from '../../model/usage.ts';
import { USAGE } from '../../settings/usage.ts';
import type { EpochMs } from '../../time.ts';
import { hundredths } from '../answers/groups/timetable-savings.ts';
import type { GroupUsage, UsageDay, UsageHours } from './usage-results.ts';

/** Totals are stored once an hour, so only an older last tick means that ticks are missing. */
const LAG_MS = (3600 + USAGE.gapSeconds) * 1000;

/** Adds up the stored `records` of one group. `newest` is the last of them. */
export function groupUsageOf(
  records: readonly DayTotals[],
  { cluster, totals: newest }: GroupTotals,
  now: EpochMs,
  price: number | undefined,
): GroupUsage {
  const { group, timezone } = newest;
  const byDate = groupBy(records, ({ date }) => date);
  const dates = [...byDate.keys(), dateAt(now, timezone)].sort();
  const end = now - newest.until > LAG_MS ? now : newest.until;
  const days: UsageDay[] = [];
  for (let [date = ''] = dates; date <= (dates.at(-1) ?? ''); date = nextDate(date)) {
    const lengthMs = Math.min(end, startOfDate(nextDate(date), timezone)) - startOfDate(date, timezone);
    days.push(dayOf(date, byDate.get(date) ?? [], lengthMs / 1000));
  }
  const total = totalOf(days);
  const baselines = records.flatMap(({ baseline }) => baseline ?? []);
  const usage = { cluster, group, timezone, days, total };
  if (baselines.length === 0) return usage;
  const money = price && { cost: hundredths(total.machineHours * price), saved: hundredths(total.savedHours * price) };
  const baseline = { least: Math.min(...baselines), most: Math.max(...baselines) };
  return { ...usage, baseline, ...(money && { money }) };
}

/** What is not observed is the rest of the day, whether ticks were missing, a write was lost or the object did not exist. */
function dayOf(date: string, records: readonly DayTotals[], seconds: number): UsageDay {
  const sum = (field: 'observed' | 'ran' | 'saved' | 'asleep' | 'overridden' | 'late'): number =>
    records.reduce((all, one) => all + one[field], 0);
  const unobserved = seconds - sum('observed');
  const cause = records.toSorted((a, b) => b.late - a.late)[0]?.cause?.text;
  return {
    date,
    recorded: records.length > 0,
    machineHours: hundredths(sum('ran') / 3600),
    asleepHours: hundredths(sum('asleep') / 3600),
    savedHours: hundredths(sum('saved') / 3600),
    lateHours: hundredths(sum('late') / 3600),
    overriddenHours: hundredths(sum('overridden') / 3600),
    // The time between the last tick of a day and midnight counts for the next day.
    unobservedHours: unobserved > USAGE.gapSeconds ? hundredths(unobserved / 3600) : 0,
    ...(cause && { cause }),
  };
}

function totalOf(days: readonly UsageHours[]): UsageHours {
  const sum = (field: keyof UsageHours): number => hundredths(days.reduce((all, day) => all + day[field], 0));
  return {
    machineHours: sum('machineHours'),
    asleepHours: sum('asleepHours'),
    savedHours: sum('savedHours'),
    lateHours: sum('lateHours'),
    overriddenHours: sum('overriddenHours'),
    unobservedHours: sum('unobservedHours'),
  };
}
