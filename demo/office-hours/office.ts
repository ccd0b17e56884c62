import { isoTime } from '../../lib/time.ts';
import { type Engine, type EngineOptions, startEngine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { CREDENTIALS } from '../../local/local-environment.ts';
import { admitClients } from '../../local/standing-cluster.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { untilStopped } from '../engine-signal.ts';
import { SCALER } from '../scaler/environment.ts';
import { nodeCounts, type SampledNodeClass } from '../scaler/sample.ts';
import { buildsAt, DEPLOYMENTS, NODEGROUP, officeSpec, PEAK, timeAt, wantedAt } from './week.ts';

/** The deployed node scaler, and a simulated EKS whose node group follows office hours. */
export interface Office {
  readonly engine: Engine;
  readonly eks: SimulatedEks;
  readonly clock: MovableClock;
  readonly deployments: Deployments;
  readonly signal: AbortSignal;
}

interface OfficeSettings extends Pick<EngineOptions, 'assembly' | 'onLog'> {
  /** The minute of the week at which the group orders the machines that it should then have. */
  readonly minute: number;
  readonly signal: AbortSignal;
}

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

/** Starts an office, runs `play` in it, and stops it again. */
export async function inOffice<T>(
  { minute, signal: stopped, ...options }: OfficeSettings,
  play: (office: Office) => Promise<T>,
): Promise<T> {
  const clock = new MovableClock();
  clock.set(timeAt(minute));
  const zones = ['us-east-1a', 'us-east-1b'] as const;
  const nodegroup = { name: NODEGROUP, min: 0, max: PEAK, desired: wantedAt(minute), zones };
  const access = {
    secretOf: (id: string) => (id === CREDENTIALS.accessKeyId ? CREDENTIALS.secretAccessKey : undefined),
  };
  const eks = await startSimulatedEks({
    clock: () => clock.now(),
    seed: 'office-hours',
    clusters: [{ name: 'local', region: 'us-east-1', access, nodegroups: [nodegroup] }],
  });
  try {
    // So the API server of a cluster without Agones answers.
    const fault = { kind: 'reject', code: 'NotFound' } as const;
    eks.faults.add({ service: 'kubernetes', operation: 'list gameservers', times: Number.POSITIVE_INFINITY, fault });
    admitClients(eks);
    eks.content.putGameServerNode({ name: NODEGROUP, spec: officeSpec() });
    const deployments = new Deployments(eks.cluster(), DEPLOYMENTS);
    const engine = await startEngine({ ...options, eks: eks.endpoints, functionClock: clock });
    const played = untilStopped(engine, stopped, (signal) => play({ engine, eks, clock, deployments, signal }));
    return await played.finally(() => engine.stop());
  } finally {
    await eks.close();
  }
}

/** Moves the cluster and its pods on to a minute of the week, and runs that minute's tick. */
export async function playMinute(
  { engine, eks, clock, deployments, signal }: Office,
  minute: number,
): Promise<OfficeSample> {
  signal.throwIfAborted();
  clock.set(timeAt(minute));
  eks.settle();
  deployments.apply(buildsAt(minute));
  deployments.advance(timeAt(minute));
  await tick(engine, minute);
  return {
    minute,
    target: wantedAt(minute),
    nodes: nodeCounts(eks, [NODEGROUP]),
    machines: eks.machines.list().filter(({ running }) => running).length,
    available: DEPLOYMENTS.map((one) => deployments.available(one)),
  };
}

export async function tick(engine: Engine, minute: number): Promise<void> {
  const event = { apiVersion: 'berth/v1', kind: 'ScalerTick', scheduledTime: isoTime(timeAt(minute)) };
  const result = await engine.functions.get(SCALER)?.invoke(event);
  if (result?.status !== 'returned') throw new Error(`a tick of the node scaler failed: ${JSON.stringify(result)}`);
}
