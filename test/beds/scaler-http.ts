import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import { readAwsEvent } from '../../functions/node-scaler/aws-event.ts';
import { cronTimes } from '../../lib/cron/croner.ts';
import { CallError } from '../../lib/errors.ts';
import { type ClusterOutcome, reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import { type ConnectedCluster, type Reach, reachThroughEks } from '../../lib/providers/reach-cluster.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { Clock, EpochMs } from '../../lib/time.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { MemoryLeaseStore } from '../doubles/memory-lease-store.ts';

/** Credentials of the scaler, which a simulated cluster has to accept. */
export const CREDENTIALS = { accessKeyId: 'scaler', secretAccessKey: 'secret' };
const START = Date.parse('2026-01-15T12:00:00Z') as EpochMs;
const OBJECT = 'game';
export const FLEET = 'f';

/** A running invocation of the function. */
export interface LocalRun {
  /** failed: it could not take the lease. */
  readonly done: Promise<ClusterOutcome | { readonly kind: 'killed' | 'failed' }>;
  kill(): void;
}

/**
 * The function of the node scaler in this process. It reaches a simulated cluster through its real clients. Leases and
 * ledgers are in memory.
 */
export class LocalScaler {
  readonly leases = new MemoryLeaseStore();
  /** Id of the cluster in `leases`. */
  readonly cluster: string;
  /** How each tick reaches the cluster. */
  reach: (reach: Reach) => Promise<ConnectedCluster> = reachThroughEks;
  times = cronTimes;
  readonly #settings: { readonly name: string; readonly region: string };
  readonly #clock: Clock;
  #clients: { readonly eks: EKSClient; readonly autoScaling: AutoScalingClient } | undefined;
  #runs = 0;

  constructor(settings: { readonly name: string; readonly region: string }, clock: Clock) {
    this.#settings = settings;
    this.#clock = clock;
    this.cluster = `${settings.region}/${settings.name}`;
  }

  connect({ eks, autoScaling }: SimulatedEks['endpoints']): void {
    const client = { region: this.#settings.region, maxAttempts: 1, credentials: CREDENTIALS };
    this.#clients = {
      eks: new EKSClient({ ...client, endpoint: eks }),
      autoScaling: new AutoScalingClient({ ...client, endpoint: autoScaling }),
    };
  }

  close(): void {
    this.#clients?.eks.destroy();
    this.#clients?.autoScaling.destroy();
  }

  /** True if a ledger says that the instance is about to be ended, or has no Node that a crash could leave behind. */
  readonly isIntended = (instance: string): boolean => {
    const ledgers = this.leases.clusters.get(this.cluster)?.ledgers.values() ?? [];
    return [...ledgers].some(({ pendingDeletions, unjoined = [] }) =>
      [...pendingDeletions, ...unjoined].some((one) => one.instance === instance),
    );
  };

  store(event: object | undefined): void {
    this.leases.announcements = [...this.leases.announcements, ...(readAwsEvent(event)?.announcements ?? [])];
  }

  /** Starts the tick that is due now, or stores an event of AWS and starts its tick. */
  run(event?: object): LocalRun {
    this.store(event);
    const clients = this.#clients;
    if (clients === undefined) throw new Error('the scaler is not connected');
    this.#runs += 1;
    const stop = new AbortController();
    const { signal } = stop;
    const [begun, clock] = [this.#clock(), this.#clock];
    const tick = {
      cluster: this.cluster,
      holder: `f${this.#runs}`,
      scheduledAt: event === undefined ? begun : undefined,
      until: (begun + SCALER.leaseSeconds * 1000) as EpochMs,
      deadline: (begun + SCALER.timeoutSeconds * 1000 - SCALER.reserveMs) as EpochMs,
    };
    let connected: ConnectedCluster | undefined;
    const reach = async () => {
      connected = await this.reach({ settings: this.#settings, ...clients, clock, signal });
      return connected;
    };
    const done = reconcileCluster(tick, { leases: this.leases, reach, times: this.times, clock })
      .then(
        (outcome) => (signal.aborted ? ({ kind: 'killed' } as const) : outcome),
        (error: unknown) => {
          if (signal.aborted) return { kind: 'killed' } as const;
          if (error instanceof CallError) return { kind: 'failed' } as const;
          throw error;
        },
      )
      .finally(() => connected?.close());
    const kill = () => {
      this.leases.dead.add(tick.holder);
      stop.abort();
    };
    return { done, kill };
  }
}

export type HttpRun = ReturnType<HttpWorld['run']>;

/** A simulated EKS cluster with players, and a scaler for it. */
export class HttpWorld {
  now = START;
  readonly scaler = new LocalScaler({ name: 'game', region: 'eu-central-1' }, () => this.now);
  outside!: SimulatedEks;

  static async start(nodes: number, servers: number, groups: readonly string[] = ['games']): Promise<HttpWorld> {
    const world = new HttpWorld();
    world.outside = await startSimulatedEks({
      clock: () => world.now,
      seed: 'http',
      isIntended: world.scaler.isIntended,
      clusters: [
        {
          name: 'game',
          access: { secretOf: () => CREDENTIALS.secretAccessKey },
          nodegroups: groups.map((name) => ({ name, max: 9, desired: nodes, newInstancesProtected: true })),
          fleets: [{ name: FLEET, replicas: servers }],
        },
      ],
    });
    world.scaler.connect(world.outside.endpoints);
    return world;
  }

  async close(): Promise<void> {
    this.scaler.close();
    await this.outside.close();
  }

  /** Lets the next tick know of each event that AWS sends from now on. */
  storeEvents(): void {
    this.outside.machines.onEvent((event) => this.scaler.store(event));
  }

  retarget(replicas: number): void {
    const spec = { replicas, provider: 'eks', config: { nodegroup: 'games' } };
    this.outside.content.putGameServerNode({ name: OBJECT, spec });
  }

  /** Starts the tick of the current minute. */
  run() {
    const { done, kill } = this.scaler.run();
    return { done: done.then(({ kind }) => kind), kill };
  }
}
