import type { VNode } from 'preact';
import type { GroupUsage, UsageDay } from '../../lib/client/index.ts';
import { counted, hours, nodeName, roundedHours } from '../format.ts';
import { Chart } from '../parts/chart.tsx';
import { Table } from '../parts/table.tsx';

const DAYS = 30;

/** The answer of `berth scaler usage` for one group. */
export function MachineHours({ usage }: { readonly usage: GroupUsage | undefined }): VNode {
  const heading = <h3>Machine hours of the last {DAYS} days</h3>;
  if (usage === undefined) {
    return (
      <>
        {heading}
        <p class="empty">No usage is recorded in this period. A node group gets its first record within an hour.</p>
      </>
    );
  }
  const { group, baseline, days, total } = usage;
  const noted = days.filter(({ cause, unobservedHours }) => cause || unobservedHours > 0);
  // A bar reaches to the next time, so the chart ends with tomorrow.
  const offsets = Array.from({ length: DAYS + 1 }, (_, at) => at + 1 - DAYS);
  const today = new Date(`${days.at(-1)?.date}T00:00`);
  const times = offsets.map((offset) => new Date(today).setDate(today.getDate() + offset));
  const bars = (isLate: boolean): (number | null)[] =>
    offsets.map((offset) => {
      const day = days[days.length - 1 + offset];
      return day?.recorded && Boolean(day.cause) === isLate ? roundedHours(day.machineHours) : null;
    });
  return (
    <>
      {heading}
      <p>
        <b>{hours(total.machineHours)}</b> machine hours · <b>{hours(total.asleepHours)}</b> hours asleep
        {baseline && (
          <>
            {' '}
            · <b>{hours(total.savedHours)}</b> machine hours saved, compared with never going below{' '}
            {baseline.least < baseline.most && `${baseline.least} to `}
            {counted(baseline.most, 'machine')}
          </>
        )}
      </p>
      <p class="soft">Machine hours are stored once an hour, so the last hour may be missing.</p>
      <Chart
        label={`Machine hours of ${group} on each day`}
        height={140}
        times={times}
        series={[
          { label: 'Machine hours', colour: 'fill', draw: 'bars', values: bars(false) },
          { label: 'On a day when it stayed up too long', colour: 'warn', draw: 'bars', values: bars(true) },
        ]}
      />
      {noted.length > 0 && (
        <Table
          label={`Unusual days of ${group}`}
          rows={noted.toReversed()}
          keyOf={({ date }) => date}
          empty=""
          columns={{ Day: ({ date }) => date, 'What happened': describeDay }}
        />
      )}
    </>
  );
}

function describeDay({ cause, lateHours, unobservedHours }: UsageDay): string {
  const notes = [
    unobservedHours > 0 && `${hours(unobservedHours)} h not observed`,
    cause && `up ${hours(lateHours)} h too long: ${nodeName(cause)}`,
  ];
  return notes.filter(Boolean).join('; ');
}
