import { cronTimes } from '../../lib/cron/croner.ts';
import type { ClusterSettings } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import { type ClusterOutcome, reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import { type CloudMemory, type CloudReach, reachOutsideEks } from '../../lib/providers/clouds/reach.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import { SimulatedAks } from '../../sim/clouds/azure.ts';
import type { CloudWorld } from '../../sim/clouds/cloud-machines.ts';
import { SimulatedGke } from '../../sim/clouds/google.ts';
import { AKS, GKE, ROLE, ROLE_REGION } from '../../sim/clouds/identities.ts';
import { type SimulatedCloud, startSimulatedCloud } from '../../sim/clouds/simulated-cloud.ts';
import { MemoryLeaseStore } from '../doubles/memory-lease-store.ts';
import { NOW, specOf } from './provider.ts';

export const CLOUDS = ['gke', 'aks'] as const;
export type CloudName = (typeof CLOUDS)[number];

export const CLOUD_SETTINGS: Readonly<Record<CloudName, ClusterSettings>> = {
  gke: { name: 'game', region: 'europe-west1', gke: GKE, groups: [], pools: [] },
  aks: { name: 'game', region: 'westeurope', aks: AKS, groups: [], pools: [] },
};

type Api = SimulatedGke | SimulatedAks;

/** A simulated cluster of GKE or AKS, and the node scaler for it with its real clients. Its ledgers are in memory. */
export class CloudBed<A extends Api = Api> {
  now = NOW;
  cloud!: SimulatedCloud<A>;
  readonly name: CloudName;
  readonly leases = new MemoryLeaseStore();
  /** A test may replace it, as a cold start does. */
  memory: CloudMemory = { tokens: new Map(), pauses: new Map() };
  readonly #open: { close(): void }[] = [];
  #running: { readonly holder: string; readonly stop: AbortController } | undefined;
  #runs = 0;

  private constructor(name: CloudName) {
    this.name = name;
  }

  /** A number of machines is spread over two zones. */
  static gke(machines: number | Record<string, string[]>): Promise<CloudBed<SimulatedGke>> {
    const inZone = (zone: string, count: number) =>
      [
        `europe-west1-${zone}/gke-games-${zone}-grp`,
        Array.from({ length: count }, (_, at) => `gke-games-${zone}-${at}`),
      ] as const;
    const groups =
      typeof machines === 'number'
        ? Object.fromEntries([inZone('b', Math.ceil(machines / 2)), inZone('c', Math.floor(machines / 2))])
        : machines;
    return CloudBed.#start('gke', (world) => new SimulatedGke(world, groups));
  }

  static aks(machines: number): Promise<CloudBed<SimulatedAks>> {
    return CloudBed.#start('aks', (world) => new SimulatedAks(world, machines));
  }

  static async #start<A extends Api>(name: CloudName, apiOf: (world: CloudWorld) => A): Promise<CloudBed<A>> {
    const bed = new CloudBed<A>(name);
    bed.cloud = await startSimulatedCloud(() => bed.now, apiOf);
    return bed;
  }

  /** The variables that send every request for a cloud to the simulator. */
  get env() {
    return { BERTH_CLOUD_SIMULATOR: this.cloud.server.url, BERTH_CLOUD_SIMULATOR_CA: this.cloud.server.caPem };
  }

  /** The names of the calls to the cloud since this was last asked. */
  takeCalls(): string[] {
    return this.cloud.server.requests.splice(0).map(({ call }) => call);
  }

  async reach(more: Partial<CloudReach> = {}) {
    const identity = { credentials: ROLE, region: ROLE_REGION };
    const { env, memory } = this;
    const reached = await reachOutsideEks({
      ...{ settings: CLOUD_SETTINGS[this.name], identity, memory, clock: () => this.now },
      ...more,
      env,
    });
    this.#open.push(reached);
    return reached;
  }

  /** The provider of the pool for one tick. */
  async provider(config: object = {}) {
    const spec = specOf({ provider: this.name, config: { nodepool: 'games', ...config } });
    return (await this.reach()).provider('game', spec);
  }

  /** Sets the spec of the one object. By default it has only what the original design has. */
  retarget(replicas: number, more: object = {}): void {
    const { store } = this.cloud;
    const spec = { replicas, config: { nodepool: 'games' }, ...more };
    const known = store.get('gameservernodes', 'game');
    const kind = { apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode' };
    if (known) store.update('gameservernodes', { ...known, spec });
    else store.create('gameservernodes', { ...kind, metadata: { name: 'game' }, spec });
  }

  pass(minutes: number): void {
    this.now = (this.now + minutes * 60_000) as EpochMs;
    this.cloud.agenda.settle();
  }

  /** Lets `minutes` pass, and runs a tick. Undefined: it was killed. */
  async tick(minutes = 1): Promise<ClusterOutcome | undefined> {
    this.pass(minutes);
    this.#runs += 1;
    const [holder, stop, clock] = [`f${this.#runs}`, new AbortController(), () => this.now];
    this.#running = { holder, stop };
    const until = (this.now + SCALER.leaseSeconds * 1000) as EpochMs;
    const deadline = (this.now + SCALER.timeoutSeconds * 1000 - SCALER.reserveMs) as EpochMs;
    const ports = { leases: this.leases, reach: () => this.reach({ signal: stop.signal }), times: cronTimes, clock };
    try {
      return await reconcileCluster({ cluster: 'game', holder, scheduledAt: this.now, until, deadline }, ports);
    } catch (error) {
      if (!stop.signal.aborted) throw error;
      return undefined;
    } finally {
      for (const one of this.#open.splice(0)) one.close();
    }
  }

  /** Runs a tick a minute, and returns the reasons for Degraded of each. */
  async ticks(count: number): Promise<string[][]> {
    const reasons: string[][] = [];
    for (let at = 0; at < count; at++) {
      const outcome = await this.tick();
      if (outcome?.kind !== 'done') throw new Error(`the tick ended with ${JSON.stringify(outcome)}`);
      reasons.push(outcome.objects.flatMap(({ status }) => status.degraded ?? []));
    }
    return reasons;
  }

  /** Ends the function that runs: it sends and stores nothing more. */
  kill(): void {
    this.leases.dead.add(this.#running?.holder ?? '');
    this.#running?.stop.abort();
  }

  condition(type: string): { status: string; reason: string; message: string } {
    const { conditions } = this.cloud.store.get('gameservernodes', 'game')?.status ?? {};
    return conditions.find((one: { type: string }) => one.type === type);
  }

  get ledger() {
    return this.leases.clusters.get('game')?.ledgers.get('game');
  }

  async close(): Promise<void> {
    for (const one of this.#open.splice(0)) one.close();
    await this.cloud.close();
  }
}
