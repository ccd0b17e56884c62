import type { ClusterOutcome } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { SimulatedAks } from '../../sim/clouds/azure.ts';
import type { SimulatedGke } from '../../sim/clouds/google.ts';
import type { Fleets } from '../../sim/eks/fleets.ts';
import type { ObjectStore } from '../../sim/kubernetes/object-store.ts';
import { CloudBed } from './scaler-clouds.ts';
import { HttpWorld } from './scaler-http.ts';

/** A node group on each simulated cloud, and the ways in which that cloud fails. */

export const PROVIDERS = ['eks', 'asg', 'gke', 'aks'] as const;
export type ProviderName = (typeof PROVIDERS)[number];

const HOURS = 3_600;
/** With these, a group above its target is reported as early as one below it, which keeps a day short. */
const SHORT_DRAINS = { drainJobsSeconds: 0, loadBalancerSeconds: 60 };

export interface FailingCloud {
  readonly store: ObjectStore;
  readonly fleets: Fleets;
  /** Each starts a failure that lasts until `recover`. Those that stop a machine take the node that they are given. */
  readonly failures: Readonly<Record<string, (idleNode: string) => unknown>>;
  recover(): void;
  retarget(replicas: number): void;
  tick(afterMinutes: number): Promise<ClusterOutcome | undefined>;
  /** For each machine that runs, the name of its node, if it has one. */
  running(): (string | undefined)[];
  launches(): number;
  /** Sessions that were ended, and stopped upgrades that were restarted. */
  harm(): string[];
  close(): Promise<void>;
}

export async function startFailingCloud(provider: ProviderName, machines: number): Promise<FailingCloud> {
  if (provider === 'gke') return gke(await CloudBed.gke(machines));
  return provider === 'aks' ? aks(await CloudBed.aks(machines)) : aws(provider, machines);
}

async function aws(provider: 'eks' | 'asg', desired: number): Promise<FailingCloud> {
  const world = await HttpWorld.start(0, 0);
  const { outside } = world;
  const cluster = outside.cluster();
  const sizes = { max: 100, desired, zones: ['us-east-1a', 'us-east-1b'] } as const;
  if (provider === 'eks') cluster.addNodegroup({ name: 'a', ...sizes });
  else
    outside.groups.add({ name: 'eks-a', cluster: 'game', tags: { 'kubernetes.io/cluster/game': 'owned' }, ...sizes });
  const group = outside.groups.get('eks-a');
  if (group === undefined) throw new Error('the group was not created');
  const config = provider === 'eks' ? { nodegroup: 'a' } : { autoScalingGroup: group.name };
  const setStatus = (status: string) => Object.assign(cluster.nodegroups.get('a') ?? {}, { status });
  const pass = (minutes: number) => {
    world.now = (world.now + minutes * 60_000) as EpochMs;
    outside.settle();
  };
  pass(30);
  return {
    store: cluster.store,
    fleets: outside.fleets,
    failures: {
      noCapacity: () => Object.assign(group, { shortage: 'InsufficientInstanceCapacity' }),
      refusesToTerminate: () => Object.assign(group, { busy: true }),
      launchIsSuspended: () => group.suspended.add('Launch'),
      machinesNeverJoin: () => outside.machines.failNextJoins(2),
      stoppedMachine: (node) =>
        outside.machines.list().map((one) => one.node === node && outside.machines.stop(one.instance)),
      ...(provider === 'eks' && { longUpgrade: () => setStatus('UPDATING'), staleError: () => setStatus('DEGRADED') }),
    },
    recover() {
      Object.assign(group, { shortage: undefined, busy: false, suspended: new Set() });
      setStatus('ACTIVE');
      outside.groups.converge(group);
    },
    retarget: (replicas) =>
      outside.content.putGameServerNode({ name: 'game', spec: { replicas, provider, config, ...SHORT_DRAINS } }),
    async tick(minutes) {
      pass(minutes);
      return (await world.scaler.run().done) as ClusterOutcome;
    },
    running: () => outside.machines.list().flatMap(({ running, node }) => (running ? [node] : [])),
    launches: () => outside.machines.list().length,
    harm: () => [...outside.violations, ...outside.killedSessions.map(({ server, cause }) => `${server}: ${cause}`)],
    close: () => world.close(),
  };
}

function gke(bed: CloudBed<SimulatedGke>): FailingCloud {
  const { api } = bed.cloud;
  const common = otherCloud(bed);
  const [zone] = api.managers;
  const hasGames = () => bed.cloud.store.list('gameservers').some(({ status }) => status?.state === 'Allocated');
  return {
    ...common,
    failures: {
      ...common.failures,
      staleError: () => api.setStaleError(true),
      noCapacity: () => api.managers.map((one) => Object.assign(one, { shortage: 'ZONE_RESOURCE_POOL_EXHAUSTED' })),
      preemptedZone: () => zone && !hasGames() && api.preemptZone(zone),
    },
    recover() {
      common.recover();
      api.stopUpgrade('Canceled');
      api.setStaleError(false);
      for (const one of api.managers) one.shortage = undefined;
    },
  };
}

function aks(bed: CloudBed<SimulatedAks>): FailingCloud {
  const { api } = bed.cloud;
  const common = otherCloud(bed);
  return {
    ...common,
    failures: {
      ...common.failures,
      noCapacity: () => Object.assign(api, { capacity: api.size + 1 }),
      failedMachines: () => Object.assign(api, { failingMachines: 2 }),
    },
    recover() {
      common.recover();
      Object.assign(api, { capacity: Number.POSITIVE_INFINITY, failingMachines: 0 });
      // Its owner finishes the upgrade.
      api.stopUpgrade('Canceled');
      api.startUpgrade(60);
    },
    harm: () => [...common.harm(), ...Array<string>(api.resumedUpgrades).fill('a stopped upgrade was restarted')],
  };
}

function otherCloud(bed: CloudBed): FailingCloud {
  const { api, store, fleets, machines } = bed.cloud;
  const stoppedUpgrade = (state: 'Failed' | 'Canceled') => {
    api.startUpgrade(HOURS);
    api.stopUpgrade(state);
  };
  bed.pass(30);
  return {
    store,
    fleets,
    failures: {
      smallQuota: () => Object.assign(api, { quota: api.size + 1 }),
      failingOperations: () => Object.assign(api, { failure: 'INTERNAL_ERROR' }),
      stoppedMachine: (node) => api.stopMachine(node),
      longUpgrade: () => api.startUpgrade(5 * HOURS),
      cancelledUpgrade: () => stoppedUpgrade('Canceled'),
      failedUpgrade: () => stoppedUpgrade('Failed'),
    },
    recover: () => void Object.assign(api, { quota: Number.POSITIVE_INFINITY, failure: undefined }),
    retarget: (replicas) => bed.retarget(replicas, SHORT_DRAINS),
    tick: (minutes) => bed.tick(minutes),
    running: () => [...machines.running],
    launches: () => machines.launches,
    harm: () => [...machines.lostSessions],
    close: () => bed.close(),
  };
}
