import { connect } from '../../lib/client/index.ts';
import { USAGE } from '../../lib/settings/usage.ts';
import type { Engine } from '../../local/engine.ts';
import { sumOf } from '../numbers.ts';
import { inOffice, type Office, type OfficeSample, playMinute, tick } from './office.ts';
import { DAY_MINUTES, DEPLOYMENTS, timeAt, wantedAt } from './week.ts';

/**
 * While nothing moves, the demo leaves out the ticks of this many minutes: all 10,080 of a week would take too long.
 * The node scaler would not count a longer gap as saved.
 */
const QUIET_MINUTES = USAGE.gapSeconds / 60;

export interface PlayedWeek {
  readonly samples: readonly OfficeSample[];
  /** What `berth scaler usage` reports: the machine hours saved, compared with never going below `baseline` machines. */
  readonly saving: { readonly hours: number; readonly baseline: number };
  /** A sentence for each invariant that the simulated cluster saw broken. */
  readonly violations: readonly string[];
}

interface WeekSettings {
  readonly days: number;
  readonly signal: AbortSignal;
  readonly onSample: (sample: OfficeSample) => void;
  /** Called after the last tick, while the engine still runs. */
  readonly onEnd?: (engine: Engine) => Promise<void>;
}

/** Plays the days from Monday on. */
export function playWeek(settings: WeekSettings): Promise<PlayedWeek> {
  return inOffice({ minute: 0, signal: settings.signal }, async (office) => {
    const samples = await playOn(office, settings);
    const saving = await readSaving(office);
    await settings.onEnd?.(office.engine);
    return { samples, saving, violations: office.eks.violations };
  });
}

async function playOn(office: Office, { days, onSample }: WeekSettings): Promise<OfficeSample[]> {
  const samples: OfficeSample[] = [];
  const end = Math.round(days * DAY_MINUTES);
  for (let minute = 0; minute < end; ) {
    const sample = await playMinute(office, minute);
    samples.push(sample);
    onSample(sample);
    minute = isAtRest(sample) ? afterQuiet(minute, end) : minute + 1;
  }
  // This tick stores the totals of the last hour.
  office.clock.set(timeAt(end));
  await tick(office.engine, end);
  return samples;
}

async function readSaving({ engine, clock }: Office): Promise<PlayedWeek['saving']> {
  const berth = connect({ env: engine.env, clock: () => clock.now() });
  const [usage] = (await berth.groupUsage().finally(() => berth.close())).groups;
  if (usage?.baseline === undefined) throw new Error('the node scaler has stored no usage');
  return { hours: usage.total.savedHours, baseline: usage.baseline.most };
}

/** True if the cluster has the nodes of its target and no others, and all pods that can run do. */
export function isAtRest({ target, nodes, machines, available }: OfficeSample): boolean {
  const isServing = DEPLOYMENTS.every(({ replicas }, at) => available[at] === (target === 0 ? 0 : replicas));
  return isServing && [machines, nodes.active, sumOf(Object.values(nodes), Number)].every((count) => count === target);
}

/** A tick counts the time since the one before, so the last minute before a change or before the end has one too. */
function afterQuiet(from: number, end: number): number {
  const isQuiet = (minute: number): boolean => minute < end && wantedAt(minute) === wantedAt(from);
  let minute = from + 1;
  while (minute % QUIET_MINUTES !== 0 && isQuiet(minute + 1)) minute++;
  return minute;
}
