import type { DayTotals } from '../../model/usage.ts';
import { oneLine } from '../../schema.ts';
import { USAGE } from '../../settings/usage.ts';
import type { EpochMs } from '../../time.ts';
import { dateAt } from '../../time-zones.ts';
import { timezoneOf } from '../gameservernode/target.ts';
import { awakeSize } from '../gameservernode/wake-and-sleep.ts';
import type { PoolState } from '../state/observation.ts';
import type { Condition, PoolStatus } from './status.ts';

const HOUR_MS = 3_600_000;
const NOTHING = { observed: 0, ran: 0, saved: 0, asleep: 0, overridden: 0, late: 0 };

interface Seen {
  /** Before the limits of the group apply. */
  readonly target: number;
  readonly machines: number;
  readonly status: PoolStatus;
}

interface Counted {
  readonly totals: DayTotals;
  /** The totals before this tick, if an hour or a day has ended since. */
  readonly toStore: DayTotals | undefined;
}

/** Adds the time since the last tick that has stored its memory, so a tick that dies or runs twice counts nothing twice. */
export function countUsage(state: PoolState, { target, machines, status }: Seen): Counted {
  const { object, spec, memory, karpenter, now } = state;
  const before = memory?.usage;
  const last = before?.until ?? now;
  // The clock of another run may have been ahead.
  const until = Math.max(last, now) as EpochMs;
  const timezone = timezoneOf(spec);
  const date = dateAt(until, timezone);
  const day = before?.date === date ? before : { ...NOTHING, since: until, cause: undefined };
  const passed = Math.floor(until / 1000) - Math.floor(last / 1000);
  const seconds = passed > USAGE.gapSeconds ? 0 : passed;
  const baseline = karpenter ? undefined : awakeSize(spec).replicas;
  const isLate = machines > target && target < (baseline || 1);
  const late = day.late + (isLate ? seconds : 0);
  const totals = {
    group: object,
    date,
    timezone,
    since: day.since,
    until,
    baseline,
    observed: day.observed + seconds,
    ran: day.ran + seconds * machines,
    // Neither growth above the baseline nor a shortage of machines changes the saving.
    saved: day.saved + seconds * Math.max(0, (baseline ?? 0) - Math.max(machines, target)),
    asleep: day.asleep + (machines === 0 && target === 0 ? seconds : 0),
    overridden: day.overridden + (status.targetSource === 'override' ? seconds : 0),
    late,
    cause: day.cause ?? (late > USAGE.lateSeconds ? oneLine(causeOf(status), USAGE.causeLength) : undefined),
  };
  const isDue = day !== before || Math.floor(last / HOUR_MS) !== Math.floor(until / HOUR_MS);
  return { totals, toStore: isDue ? before : undefined };
}

function causeOf({ conditions, drains, holds: [hold] = [] }: PoolStatus): string {
  const conditionOf = (type: Condition['type']): Condition | undefined => conditions.find((one) => one.type === type);
  const drain = drains?.find(({ waitsFor }) => waitsFor);
  const causes = [
    conditionOf('AtTarget')?.reason === 'Paused' && 'paused',
    conditionOf('TargetClamped')?.message,
    hold && `${hold.node}: ${hold.reason}`,
    conditionOf('Degraded')?.message,
    drain && `${drain.node}: ${drain.waitsFor}`,
    conditionOf('AtTarget')?.message,
  ];
  return causes.find(Boolean) || '';
}
