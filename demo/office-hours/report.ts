import { groupBy } from '../../lib/group-by.ts';
import { counted, largest, whole } from '../numbers.ts';
import { type Colour, chart } from '../report/chart.ts';
import type { Html } from '../report/html.ts';
import { page, section } from '../report/page.ts';
import type { Line, ReportPart } from '../report/parts.ts';
import { NODE_COLOURS } from '../scaler/report.ts';
import type { OfficeSample } from './office.ts';
import type { OfficeSummary } from './summary.ts';
import { DAY_MINUTES, DAY_NODES, DEPLOYMENTS, PEAK, TIMEZONE, weekTime } from './week.ts';

const POD_COLOURS: readonly Colour[] = ['green', 'orange', 'pink'];

/** The saving of `berth scaler usage`, as a share of what the group would have used without sleeping. */
export function savingTexts({
  machineHours: { used },
  saving,
}: OfficeSummary): Record<'share' | 'hours' | 'baseline', string> {
  return {
    share: `${whole((100 * saving.hours) / (used + saving.hours))} %`,
    hours: `${whole(used)} used, ${whole(saving.hours)} saved`,
    baseline: `compared with never going below ${counted(saving.baseline, 'machine')}`,
  };
}

/** The summary in words, for the terminal and for the page. */
export function officeParts(summary: OfficeSummary): ReportPart[] {
  const { machineHours, saving, changes, budgets, problems } = summary;
  const { share, baseline } = savingTexts(summary);
  const changeLines = [...groupBy(changes, ({ to }) => to)].map(([to, alike]): Line => {
    const longest = largest(alike.map(({ minutes }) => minutes ?? Number.POSITIVE_INFINITY));
    return [`to ${counted(to, 'node')}`, `${whole(longest)} min`, `at most, in ${counted(alike.length, 'change')}`];
  });
  const parts: ReportPart[] = [
    [
      'Machine hours',
      [
        ['saved', whole(saving.hours), `${share} by berth scaler usage, ${baseline}`],
        ['used', whole(machineHours.used), 'booting and draining are included'],
        ['by the schedule alone', whole(machineHours.scheduled), 'what berth scaler timetable says'],
        [`fixed at ${PEAK} nodes`, whole(machineHours.atPeak)],
      ],
    ],
    ['Time until nodes and pods are stable', changeLines],
    [
      'Fewest available pods while the group shrinks by day',
      budgets.map(({ name, fewest, minAvailable }) => [name, whole(fewest), `its budget asks for ${minAvailable}`]),
    ],
  ];
  return problems.length === 0 ? parts : [...parts, ['Problems', problems.map((text): Line => ['', '', text])]];
}

/** The machines of the week in lines of text, one for each day, with a sign for each half hour. */
export function weekBars(samples: readonly OfficeSample[], days: number): string {
  const machinesAt = (minute: number) => samples.findLast((one) => one.minute <= minute)?.machines ?? 0;
  const sign = (minute: number) => '_▁▂▃▄▅▆▇█'[Math.min(8, Math.ceil((8 * machinesAt(minute)) / PEAK))];
  const bars = Array.from({ length: days }, (_, day) => {
    const signs = Array.from({ length: 48 }, (_sign, half) => sign(day * DAY_MINUTES + half * 30));
    return `  ${weekTime(day * DAY_MINUTES)}  ${signs.join('')}`;
  });
  const hours = [0, 6, 12, 18].map((hour) => `${hour}:00`.padEnd(12));
  return [`Machines, from 0 to ${PEAK}`, `       ${hours.join('')}`.trimEnd(), ...bars].join('\n');
}

export function officePage(summary: OfficeSummary, samples: readonly OfficeSample[]): string {
  const { days, saving, budgets, problems } = summary;
  const { share, hours, baseline } = savingTexts(summary);
  const kept = budgets.filter(({ fewest, minAvailable }) => fewest >= minAvailable).length;
  const week = { from: 0, until: days * DAY_MINUTES, step: DAY_MINUTES };
  const monday = { from: 6 * 60, until: 21 * 60, step: 180 };
  return page({
    title: `Office hours: ${DAY_NODES} to ${PEAK} nodes by day, none at night`,
    lead: `${counted(days, 'day')} of a simulated EKS cluster without Agones, with three Deployments and their disruption budgets, and the node scaler as it is deployed.`,
    tiles: [
      [share, 'fewer machine hours', `${hours}, ${baseline}`],
      [
        `${kept} of ${budgets.length}`,
        'budgets kept',
        'while any node is wanted',
        kept === budgets.length ? 'good' : 'bad',
      ],
      [whole(problems.length), 'problems', 'missed targets, broken invariants', problems.length ? 'bad' : 'good'],
    ],
    sections: [
      section(
        'The week',
        'A group that never sleeps would also pay for everything below the red line.',
        machineChart(samples, week, saving.baseline),
      ),
      section(
        'Monday',
        'From 11:00 to 15:00, builds need seven more nodes. At 19:00 no budget can be kept, and the last nodes are removed after evictionSeconds.',
        nodeChart(samples, monday),
        podChart(samples, monday),
      ),
    ],
    parts: officeParts(summary),
  });
}

interface Period {
  readonly from: number;
  readonly until: number;
  readonly step: number;
}

/** The axis of a period, and its samples. The first of them is moved to the period's start. */
function within(samples: readonly OfficeSample[], { from, until, step }: Period) {
  const shown = samples.filter(({ minute }, at) => minute < until && (samples[at + 1]?.minute ?? until) > from);
  const x = { label: `time in ${TIMEZONE}`, domain: [from, until] as const, step, text: weekTime };
  return { shown, x, at: shown.map(({ minute }) => Math.max(from, minute)) };
}

/** Booting and draining take minutes, which a week's chart is too coarse to show. */
function machineChart(samples: readonly OfficeSample[], period: Period, baseline: number): Html {
  const { shown, ...axis } = within(samples, period);
  return chart({
    ...axis,
    title: 'Machines',
    y: { label: 'machines', text: whole },
    areas: [{ name: 'paid for', colour: 'blue', values: shown.map(({ machines }) => machines) }],
    limit: { value: baseline, text: '' },
  });
}

function nodeChart(samples: readonly OfficeSample[], period: Period): Html {
  const { shown, ...axis } = within(samples, period);
  return chart({
    ...axis,
    title: 'Nodes',
    y: { label: 'nodes', text: whole },
    areas: (['active', 'draining'] as const).map((name) => {
      return { name, colour: NODE_COLOURS[name], values: shown.map(({ nodes }) => nodes[name]) };
    }),
    lines: [{ name: 'target', colour: 'ink', dashed: true, values: shown.map(({ target }) => target) }],
  });
}

function podChart(samples: readonly OfficeSample[], period: Period): Html {
  const { shown, ...axis } = within(samples, period);
  return chart({
    ...axis,
    title: 'Available pods',
    y: { label: 'available pods', text: whole },
    lines: DEPLOYMENTS.map(({ name, minAvailable }, at) => ({
      name,
      note: `budget: at least ${minAvailable}`,
      colour: POD_COLOURS[at] ?? 'grey',
      values: shown.map(({ available }) => available[at] ?? 0),
    })),
  });
}
