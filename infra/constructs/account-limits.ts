import type { CommonSettings } from './common-settings.ts';
import { jobsOf } from './job-names.ts';
import type { Settings } from './settings.ts';

type Limits = Pick<CommonSettings, 'jobs' | 'scheduler' | 'maxMemoryMiB' | 'maxConcurrency'>;

/** The least limit that Lambda accepts for the mapping of a queue. Source: Lambda API Reference, ScalingConfig. */
const LEAST_OF_QUEUE = 2;

/**
 * Shards of the tasks' stream, each of which invokes the reaper. A stream has one for each partition, and a new table
 * that is billed on demand takes 4,000 writes a second, a thousand in each.
 */
const SHARDS = 4;

/** Invocations that are left for the node scaler and the schedules, which have no mapping that could limit them. */
const UNMAPPED = 2;

/** `settings` within the limits of the account. Nothing is ever raised. */
export function withinLimits(settings: Settings, limits: Limits): Settings {
  return withConcurrency(withMemory(settings, limits), limits);
}

function withMemory(settings: Settings, { maxMemoryMiB }: Limits): Settings {
  if (maxMemoryMiB === undefined) return settings;
  const capped = <T extends { readonly memoryMiB: number }>(one: T): T => ({
    ...one,
    memoryMiB: Math.min(one.memoryMiB, maxMemoryMiB),
  });
  const { applier, reaper, sweeper, reporter, scaler, scheduler } = settings;
  return {
    ...settings,
    applier: capped(applier),
    reaper: capped(reaper),
    sweeper: capped(sweeper),
    reporter: capped(reporter),
    scaler: capped(scaler),
    scheduler: capped(scheduler),
  };
}

/**
 * The reaper gets a fifth, and the scheduler a tenth. The applier and the reporter share the rest two to one, as their own limits do. Reserved
 * concurrency cannot do this: Lambda keeps 100 unreserved, which is more than a new account has.
 */
function withConcurrency(settings: Settings, limits: Limits): Settings {
  const { maxConcurrency: all } = limits;
  if (all === undefined) return settings;
  const { applier, reaper, sweeper, reporter, scheduler } = settings;
  const jobs = jobsOf(limits);
  const perShard = between(1, Math.floor(all / 5 / SHARDS), reaper.parallelizationFactor);
  const evaluations = between(LEAST_OF_QUEUE, Math.floor(all / 10), scheduler.maxConcurrency);
  const rest =
    all -
    UNMAPPED -
    (limits.scheduler ? evaluations : 0) -
    (jobs.includes('task-reaper') ? SHARDS * perShard + sweeper.maxConcurrency : 0);
  const reports = between(LEAST_OF_QUEUE, Math.floor(rest / 3), reporter.maxConcurrency);
  const plans = between(LEAST_OF_QUEUE, rest - (jobs.includes('task-reporter') ? reports : 0), applier.maxConcurrency);
  return {
    ...settings,
    applier: { ...applier, maxConcurrency: plans },
    reaper: { ...reaper, parallelizationFactor: perShard },
    reporter: { ...reporter, maxConcurrency: reports },
    scheduler: { ...scheduler, maxConcurrency: evaluations },
  };
}

function between(least: number, value: number, most: number): number {
  return Math.min(Math.max(least, value), most);
}
