import { isoTime } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { untilStopped } from '../engine-signal.ts';
import { sumOf } from '../numbers.ts';
import { SCALER } from '../scaler/environment.ts';
import { nodeCounts, type SampledNodeClass } from '../scaler/sample.ts';
import { buildsAt, DAY_MINUTES, DEPLOYMENTS, NODEGROUP, officeSpec, PEAK, timeAt, wantedAt } from './week.ts';

/** While nothing moves, the demo leaves out the ticks of this many minutes: all 10,080 of a week would take too long. */
const QUIET_MINUTES = 60;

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
  /** A sentence for each invariant that the simulated cluster saw broken. */
  readonly violations: readonly string[];
}

interface WeekSettings {
  readonly days: number;
  readonly signal: AbortSignal;
  readonly onSample: (sample: OfficeSample) => void;
  /** Default: `QUIET_MINUTES`. */
  readonly quietMinutes?: number;
  /** Called after the last tick, while the engine still runs. */
  readonly onEnd?: (engine: Engine) => Promise<void>;
}

/** Starts the deployed node scaler and a simulated EKS, and plays the days from Monday on. */
export async function playWeek(settings: WeekSettings): Promise<PlayedWeek> {
  const clock = new MovableClock();
  clock.set(timeAt(0));
  const nodegroup = { name: NODEGROUP, min: 0, max: PEAK, desired: 0, zones: ['us-east-1a', 'us-east-1b'] as const };
  const access = { secretOf: () => undefined };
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
    eks.content.putGameServerNode({ name: 'office', spec: officeSpec() });
    engine = await startEngine({ eks: eks.endpoints, functionClock: clock });
    const stage = { engine, eks, clock };
    const samples = await untilStopped(engine, settings.signal, (signal) => playOn(stage, { ...settings, signal }));
    await settings.onEnd?.(engine);
    return { samples, violations: eks.violations };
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
  { days, signal, onSample, quietMinutes = QUIET_MINUTES }: WeekSettings,
): Promise<OfficeSample[]> {
  const deployments = new Deployments(eks.cluster(), DEPLOYMENTS);
  const samples: OfficeSample[] = [];
  for (let minute = 0; minute < days * DAY_MINUTES; ) {
    signal.throwIfAborted();
    clock.set(timeAt(minute));
    eks.settle();
    deployments.apply(buildsAt(minute));
    deployments.advance(timeAt(minute));
    const event = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(timeAt(minute)) };
    const tick = await engine.functions.get(SCALER)?.invoke(event);
    if (tick?.status !== 'returned') throw new Error(`a tick of the node scaler failed: ${JSON.stringify(tick)}`);
    const sample: OfficeSample = {
      minute,
      target: wantedAt(minute),
      nodes: nodeCounts(eks, [NODEGROUP]),
      machines: eks.machines.list().filter(({ running }) => running).length,
      available: DEPLOYMENTS.map((one) => deployments.available(one)),
    };
    samples.push(sample);
    onSample(sample);
    minute = isAtRest(sample) ? afterQuiet(minute, quietMinutes) : minute + 1;
  }
  return samples;
}

/** True if the cluster has the nodes of its target and no others, and all pods that can run do. */
export function isAtRest({ target, nodes, machines, available }: OfficeSample): boolean {
  const isServing = DEPLOYMENTS.every(({ replicas }, at) => available[at] === (target === 0 ? 0 : replicas));
  return isServing && [machines, nodes.active, sumOf(Object.values(nodes), Number)].every((count) => count === target);
}

function afterQuiet(from: number, quietMinutes: number): number {
  let minute = from + 1;
  while (minute % quietMinutes !== 0 && wantedAt(minute) === wantedAt(from)) minute++;
  return minute;
}
