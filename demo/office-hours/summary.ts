import { largest, sumOf } from '../numbers.ts';
import type { OfficeSample } from './office.ts';
import { isAtRest, type PlayedWeek } from './play.ts';
import { DAY_MINUTES, DAY_NODES, DEPLOYMENTS, PEAK, weekTime } from './week.ts';

/** A change of the target that takes longer than this is a problem. */
const MOST_MINUTES = 45;

/** What `--json` writes. */
export interface OfficeSummary {
  readonly days: number;
  readonly ticks: number;
  /** As they ran, as the schedule alone would have them, and for a pool that stays at its peak. */
  readonly machineHours: { readonly used: number; readonly scheduled: number; readonly atPeak: number };
  readonly saving: PlayedWeek['saving'];
  /** Each change of the target, and the minutes until the cluster was at rest; null if it never was. */
  readonly changes: readonly { readonly at: string; readonly to: number; readonly minutes: number | null }[];
  /** The fewest available pods of each Deployment while the pool shrank to a size above 0. */
  readonly budgets: readonly { readonly name: string; readonly minAvailable: number; readonly fewest: number }[];
  readonly problems: readonly string[];
  readonly exitStatus: 0 | 1;
}

export function officeSummaryOf({ samples, saving, violations }: PlayedWeek, days: number): OfficeSummary {
  const spans = samples.map((sample, at) => ({ sample, until: samples[at + 1]?.minute ?? days * DAY_MINUTES }));
  const hours = (count: (sample: OfficeSample) => number) =>
    Math.round(sumOf(spans, ({ sample, until }) => count(sample) * (until - sample.minute)) / 6) / 10;
  const periods = periodsOf(samples);
  const changes = periods.slice(1).map(([first, ...later]) => {
    const rest = later.find(isAtRest);
    return { at: weekTime(first.minute), to: first.target, minutes: rest ? rest.minute - first.minute : null };
  });
  const shrunk = periods.filter(([{ target }], at) => target > 0 && target < (periods[at - 1]?.[0].target ?? 0)).flat();
  const budgets = DEPLOYMENTS.map(({ name, replicas, minAvailable }, at) => {
    return { name, minAvailable, fewest: replicas - largest(shrunk.map((one) => replicas - (one.available[at] ?? 0))) };
  });
  const problems = [
    ...changes
      .filter(({ minutes }) => minutes === null || minutes > MOST_MINUTES)
      .map(({ at, to }) => `the change to ${to} nodes of ${at} was not done within ${MOST_MINUTES} minutes`),
    ...budgets
      .filter(({ fewest, minAvailable }) => fewest < minAvailable)
      .map(({ name, fewest, minAvailable }) => `${name} had ${fewest} pods, and its budget asks for ${minAvailable}`),
    ...violations,
  ];
  const machineHours = {
    used: hours(({ machines }) => machines),
    scheduled: hours(({ target }) => Math.min(target, DAY_NODES)),
    atPeak: hours(() => PEAK),
  };
  return {
    days,
    ticks: samples.length,
    machineHours,
    saving,
    changes,
    budgets,
    problems,
    exitStatus: problems.length ? 1 : 0,
  };
}

/** The samples, cut where the target changes. */
function periodsOf(samples: readonly OfficeSample[]): [OfficeSample, ...OfficeSample[]][] {
  const periods: [OfficeSample, ...OfficeSample[]][] = [];
  for (const sample of samples) {
    const last = periods.at(-1);
    if (last?.[0].target === sample.target) last.push(sample);
    else periods.push([sample]);
  }
  return periods;
}
