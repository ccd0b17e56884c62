import { connect } from '../../lib/client/index.ts';
import { USAGE } from '../../lib/settings/usage.ts';
import { isoTime } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { CREDENTIALS } from '../../local/local-environment.ts';
import { admitClients } from '../../local/standing-cluster.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { untilStopped } from '../engine-signal.ts';
import { sumOf } from '../numbers.ts';
import { SCALER } from '../scaler/environment.ts';
import { nodeCounts, type SampledNodeClass } from '../scaler/sample.ts';
import { buildsAt, DAY_MINUTES, DEPLOYMENTS, NODEGROUP, officeSpec, PEAK, timeAt, wantedAt } from './week.ts';

/**
 * While nothing moves, the demo leaves out the ticks of this many minutes: all 10,080 of a week would take too long.
 * The node scaler would not count a longer gap as saved.
 */
const QUIET_MINUTES = USAGE.gapSeconds / 60;

/** The cluster after a tick. It is counted in the cluster, not taken from the scaler's status. */
export interface OfficeSample {
  readonly minute: number;
  readonly target: number;
  readonly nodes: Readonly<Record<SampledNodeClass, number>>;
  /** Machines that are paid for, those that boot or shut down included. */
  readonly machines: number;
  /** Pods that serve requests, in the order of `DEPLOYMENTS`. */
  readonly available: readonly number[];
}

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

/** Starts the deployed node scaler and a simulated EKS, and plays the days from Monday on. */
export async function playWeek(settings: WeekSettings): Promise<PlayedWeek> {
  const clock = new MovableClock();
  clock.set(timeAt(0));
  const nodegroup = { name: NODEGROUP, min: 0, max: PEAK, desired: 0, zones: ['us-east-1a', 'us-east-1b'] as const };
  const access = {
    secretOf: (id: string) => (id === CREDENTIALS.accessKeyId ? CREDENTIALS.secretAccessKey : undefined),
  };
  const eks = await startSimulatedEks({
    clock: () => clock.now(),
    seed: 'office-hours',
    clusters: [{ name: 'local', region: 'us-east-1', access, nodegroups: [nodegroup] }],
  });
  let engine: Engine | undefined;
  try {
    // So the API server of a cluster without Agones answers.
    const fault = { kind: 'reject', code: 'NotFound' } as const;
    eks.faults.add({ service: 'kubernetes', operation: 'list gameservers', times: Number.POSITIVE_INFINITY, fault });
    admitClients(eks);
    eks.content.putGameServerNode({ name: NODEGROUP, spec: officeSpec() });
    engine = await startEngine({ eks: eks.endpoints, functionClock: clock });
    const stage = { engine, eks, clock };
    const samples = await untilStopped(engine, settings.signal, (signal) => playOn(stage, { ...settings, signal }));
    const saving = await readSaving(stage);
    await settings.onEnd?.(engine);
    return { samples, saving, violations: eks.violations };
  } finally {
    await engine?.stop();
    await eks.close();
  }
}

interface Stage {
  readonly engine: Engine;
  readonly eks: SimulatedEks;
  readonly clock: MovableClock;
}

async function playOn(
  { engine, eks, clock }: Stage,
  { days, signal, onSample }: WeekSettings,
): Promise<OfficeSample[]> {
  const deployments = new Deployments(eks.cluster(), DEPLOYMENTS);
  const samples: OfficeSample[] = [];
  const end = Math.round(days * DAY_MINUTES);
  for (let minute = 0; minute < end; ) {
    signal.throwIfAborted();
    clock.set(timeAt(minute));
    eks.settle();
    deployments.apply(buildsAt(minute));
    deployments.advance(timeAt(minute));
    await tick(engine, minute);
    const sample: OfficeSample = {
      minute,
      target: wantedAt(minute),
      nodes: nodeCounts(eks, [NODEGROUP]),
      machines: eks.machines.list().filter(({ running }) => running).length,
      available: DEPLOYMENTS.map((one) => deployments.available(one)),
    };
    samples.push(sample);
    onSample(sample);
    minute = isAtRest(sample) ? afterQuiet(minute, end) : minute + 1;
  }
  // This tick stores the totals of the last hour.
  clock.set(timeAt(end));
  await tick(engine, end);
  return samples;
}

async function tick(engine: Engine, minute: number): Promise<void> {
  const event = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(timeAt(minute)) };
  const result = await engine.functions.get(SCALER)?.invoke(event);
  if (result?.status !== 'returned') throw new Error(`a tick of the node scaler failed: ${JSON.stringify(result)}`);
}

async function readSaving({ engine, clock }: Stage): Promise<PlayedWeek['saving']> {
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
