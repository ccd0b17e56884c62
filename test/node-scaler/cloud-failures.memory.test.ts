import { describe, expect, it, onTestFinished } from 'vitest';
import { ledgerFromItem, ledgerItem } from '../../lib/store/ledger-item.ts';
import { azureError } from '../../sim/clouds/azure.ts';
import { CLOUDS, CloudBed } from '../beds/scaler-clouds.ts';

/** The ways in which GKE and AKS fail, and Auto Scaling does not. */

async function closing<B extends { close(): Promise<void> }>(starting: Promise<B>): Promise<B> {
  const bed = await starting;
  onTestFinished(() => bed.close());
  return bed;
}

/** Runs `count` ticks, `minutes` apart, and returns the reasons for Degraded of the last. Each ledger must be storable. */
async function run(bed: CloudBed, count: number, minutes = 3): Promise<string[]> {
  let reasons: string[] = [];
  for (let at = 0; at < count; at++) {
    bed.pass(minutes - 1);
    reasons = (await bed.ticks(1)).flat();
    if (bed.ledger) expect(ledgerFromItem(ledgerItem(bed.ledger))).toEqual(bed.ledger);
  }
  return reasons;
}

const PUT = 'agentPools.createOrUpdate';
const putsOf = ({ cloud }: CloudBed) =>
  cloud.server.requests.filter(({ call }) => call === PUT).map(({ body }) => JSON.parse(body).properties);
const countsOf = (bed: CloudBed) => putsOf(bed).map(({ count }) => count);

describe.each(CLOUDS)('a node pool on %s', (name) => {
  const start = (machines: number) => closing<CloudBed>(CloudBed[name](machines));

  it('gets as many machines as its cloud quota allows, and the rest once the quota is raised', async () => {
    const bed = await start(2);
    const { api, machines } = bed.cloud;
    api.quota = 5;
    bed.retarget(16);
    expect(await run(bed, 9)).toEqual(['CapacityShortage']);
    expect(machines.running.size).toBe(5);
    api.quota = 100;
    expect(await run(bed, 4, 6)).toEqual([]);
    expect(machines.launches).toBe(14);
  });

  it('reports no failed scale-up once it has the nodes that it needs', async () => {
    const bed = await start(2);
    bed.cloud.api.failure = 'QUOTA_EXCEEDED';
    bed.retarget(3);
    expect(await run(bed, 2)).toEqual(['CapacityShortage']);
    bed.retarget(2);
    expect(await run(bed, 1)).toEqual([]);
  });

  it('keeps a stopped machine that has a local volume, and reports it', async () => {
    const bed = await start(3);
    const { api, machines, store } = bed.cloud;
    const [home = '', other = ''] = machines.running;
    const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: [home] }] }];
    const claimRef = { namespace: 'default', name: 'data-db-0' };
    const spec = { hostPath: { path: '/db' }, claimRef, nodeAffinity: { required: { nodeSelectorTerms } } };
    const volume = { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'db' }, spec };
    store.updateStatus('persistentvolumes', {
      ...store.create('persistentvolumes', volume),
      status: { phase: 'Bound' },
    });
    bed.retarget(3, { sessions: 'none' });
    await run(bed, 1, 20);
    for (const one of [home, other]) api.stopMachine(one);
    await run(bed, 6);
    expect(await run(bed, 6, 30)).toEqual(['NodesNotReady']);
    const names = store.list('nodes').map(({ metadata }) => metadata.name);
    expect([names.includes(home), names.includes(other), machines.running.size]).toEqual([true, false, 3]);
  });

  it('replaces stopped machines and deletes them, except one that is on hold', async () => {
    const bed = await start(4);
    const { api, machines, store, fleets } = bed.cloud;
    fleets.add({ name: 'f', replicas: 4 });
    bed.retarget(4);
    await run(bed, 1, 20);
    const [held = '', ...others] = [...machines.running].slice(0, 3);
    const node = store.get('nodes', held);
    const annotations = { 'stable.agones.dev/hold': 'for a look at its disk' };
    if (node) store.update('nodes', { ...node, metadata: { ...node.metadata, annotations } });
    for (const one of [held, ...others]) api.stopMachine(one);
    expect(await run(bed, 6)).toEqual([]);
    expect([machines.running.size, machines.launches, api.size]).toEqual([4, 3, 5]);
    expect(await run(bed, 1, 10)).toEqual(['NodesNotReady']);
    expect(bed.condition('Degraded').message).toMatch(/\(stopped\)\. They do not count/);
    expect(store.list('nodes').map(({ metadata }) => metadata.name)).toEqual(expect.arrayContaining([held]));
    expect(store.list('nodes')).toHaveLength(5);
  });

  it('does not treat repeatedly preempted machines as broken', async () => {
    const bed = await start(1);
    bed.retarget(1);
    for (let eviction = 0; eviction < 4; eviction++) {
      for (const node of bed.cloud.machines.running) bed.cloud.api.stopMachine(node);
      expect((await bed.ticks(7)).flat()).not.toContain('NewNodesBroken');
    }
    expect(bed.cloud.machines.running.size).toBe(1);
  });

  it('is warned of Spot machines', async () => {
    const bed = await start(1);
    Object.assign(bed.cloud.api.pool, { scaleSetPriority: 'Spot', config: { spot: true } });
    const { warnings } = await (await bed.provider()).validate();
    expect(warnings).toEqual([expect.stringContaining('has Spot')]);
  });
});

describe('a node pool on aks', () => {
  const start = (machines: number) => closing(CloudBed.aks(machines));

  it.each([
    ['Canceled', undefined],
    ['Failed', 'UpgradeFailed'],
    ['Failed', 'QuotaExceeded'],
  ] as const)('is left alone after an upgrade that is %s (%s), until its owner finishes it', async (state, code) => {
    const bed = await start(3);
    const { api, machines } = bed.cloud;
    api.startUpgrade(3600);
    api.stopUpgrade(state, code);
    bed.retarget(4);
    expect(await run(bed, 2, 30)).toEqual(['ProviderFrozen']);
    expect(bed.condition('Degraded').message).toMatch(/would start it again.*az aks nodepool update/);
    expect(putsOf(bed)).toEqual([]);
    api.startUpgrade(60);
    expect(await run(bed, 2, 5)).toEqual([]);
    expect(machines.running.size).toBe(4);
  });

  it.each([
    ['after a failed order was seen', 2],
    ['before a failed order was seen', 1],
  ])('does not restart an upgrade that stops between two ticks, %s', async (_, ticks) => {
    const bed = await start(2);
    const { api } = bed.cloud;
    api.capacity = 2;
    bed.retarget(9);
    await run(bed, 1);
    bed.retarget(2);
    await run(bed, ticks - 1);
    bed.pass(3);
    api.startUpgrade(3600);
    api.stopUpgrade('Failed', ticks === 2 ? 'AllocationFailed' : 'InternalError');
    bed.retarget(9);
    await run(bed, 2);
    expect([api.resumedUpgrades, countsOf(bed)]).toEqual([0, [9]]);
  });

  it('does not mistake a failed upgrade that it has seen for a failed scale-up, whatever count it leaves', async () => {
    const bed = await start(2);
    const { api } = bed.cloud;
    api.startUpgrade(3600);
    bed.retarget(4);
    await run(bed, 1);
    api.pool.count = 3;
    api.stopUpgrade('Failed', 'AllocationFailed');
    await run(bed, 2);
    expect(putsOf(bed)).toEqual([]);
  });

  it.each(['answered', 'not answered', 'killed'])(
    'does not reuse the node count of a failed scale-up (its request was %s)',
    async (how) => {
      const bed = await start(3);
      const { api, server, machines } = bed.cloud;
      api.capacity = 8;
      server.fault = ({ call }, act) => {
        const reply = act();
        if (call === PUT && how === 'killed') bed.kill();
        return call === PUT && how !== 'answered' ? undefined : reply;
      };
      bed.retarget(30);
      await bed.tick();
      server.fault = undefined;
      bed.retarget(3);
      await run(bed, 2, 600);
      bed.retarget(4);
      expect(await run(bed, 2, 5)).toEqual([]);
      expect([machines.running.size, countsOf(bed)]).toEqual([4, [30, 4]]);
    },
  );

  it('does not take the surge machine of an upgrade that it has not seen for a failed scale-up', async () => {
    const bed = await start(3);
    const { api } = bed.cloud;
    api.startUpgrade(3_600);
    api.stopUpgrade('Failed', 'SubnetIsFull');
    api.pool.count = 4;
    bed.retarget(5);
    await run(bed, 3);
    expect([countsOf(bed), api.resumedUpgrades]).toEqual([[], 0]);
  });

  it('repeats a failed deletion whose answer was lost', async () => {
    const bed = await start(2);
    const { api, server, machines } = bed.cloud;
    api.failure = 'InternalError';
    server.fault = ({ call }, act) => (call === 'agentPools.deleteMachines' ? void act() : act());
    bed.retarget(1);
    await run(bed, 2);
    api.failure = undefined;
    await run(bed, 2);
    expect(machines.running.size).toBe(1);
  });

  it('replaces the failed machines of a scale-up request, but not one whose Node was deleted', async () => {
    const bed = await start(2);
    const { api, machines, store } = bed.cloud;
    const [old = ''] = machines.running;
    store.delete('nodes', old);
    api.failingMachines = 2;
    bed.retarget(5);
    await run(bed, 2, 5);
    const young = [...machines.running].at(-1) ?? '';
    store.delete('nodes', young);
    await run(bed, 6);
    expect([api.machines.size, machines.running.size]).toEqual([5, 5]);
    expect([...machines.running]).toEqual(expect.arrayContaining([old, young]));
  });

  it('stops launching if the machines of every scale-up fail', async () => {
    const bed = await start(1);
    bed.cloud.api.failingMachines = 100;
    bed.retarget(3);
    expect(await run(bed, 14, 5)).toContain('NewNodesBroken');
    expect([countsOf(bed), bed.cloud.api.machines.size]).toEqual([[3, 3, 3], 1]);
  });

  it('names the missing Azure permission even if it comes at the end of a long error', async () => {
    const bed = await start(1);
    const scope = `/subscriptions/${'x'.repeat(300)}`;
    const text = `It may use 'Microsoft.ContainerService/managedClusters/agentPools/write' on '${scope}', but not 'Microsoft.Network/publicIPPrefixes/join/action' on '${scope}'.`;
    bed.cloud.server.fault = ({ call }, act) =>
      call === PUT ? azureError(403, 'LinkedAuthorizationFailed', text) : act();
    bed.retarget(2);
    await run(bed, 1);
    const { message } = bed.condition('Degraded');
    expect(message).toContain('LinkedAuthorizationFailed: grant Microsoft.Network/publicIPPrefixes/join/action (');
  });

  it('does not send nodeImageVersion when it scales up', async () => {
    const bed = await start(1);
    expect(bed.cloud.api.pool).toHaveProperty('nodeImageVersion');
    await (await bed.provider()).increase({ by: 1 });
    expect(putsOf(bed)).toEqual([expect.not.objectContaining({ nodeImageVersion: expect.anything() })]);
  });

  it('is warned if it is a system pool with fewer than two nodes', async () => {
    const bed = await start(2);
    bed.cloud.api.pool.mode = 'System';
    for (const replicas of [2, 1]) {
      bed.retarget(replicas);
      await run(bed, 1);
      expect(bed.condition('Valid').message).toMatch(replicas === 2 ? /^$/ : /at least two nodes.*user pool/);
    }
  });
});

describe('a node pool on gke', () => {
  it('is scaled in the status ERROR', async () => {
    const bed = await closing(CloudBed.gke(2));
    bed.cloud.api.setStaleError(true);
    bed.retarget(0);
    expect(await run(bed, 4)).toEqual([]);
    expect(bed.cloud.machines.running.size).toBe(0);
    expect(bed.condition('Valid').message).toContain('is ERROR');
  });

  it('gets from another zone the Spot machines that one cannot recreate', async () => {
    const bed = await closing(CloudBed.gke(4));
    const { api, machines } = bed.cloud;
    for (const manager of api.managers.slice(1)) api.preemptZone(manager);
    bed.retarget(4);
    expect(await run(bed, 3, 20)).toEqual([]);
    expect([machines.running.size, api.size]).toEqual([4, 6]);
  });

  it('reports no shortage for instances that it does not need any more', async () => {
    const bed = await closing(CloudBed.gke(2));
    for (const manager of bed.cloud.api.managers) manager.shortage = 'ZONE_RESOURCE_POOL_EXHAUSTED';
    bed.retarget(6);
    expect(await run(bed, 2)).toEqual(['CapacityShortage']);
    bed.retarget(2);
    expect(await run(bed, 1)).toEqual([]);
  });

  it('grows during an upgrade with growDuringUpdate, in the groups that stay, and does not shrink', async () => {
    const bed = await closing(CloudBed.gke({ 'europe-west1-b/blue-grp': [], 'europe-west1-b/green-grp': ['green-0'] }));
    const { api, store } = bed.cloud;
    const greenInstanceGroupUrls = ['https://www.googleapis.com/zones/europe-west1-b/instanceGroupManagers/green-grp'];
    Object.assign(api.pool, { status: 'RECONCILING', updateInfo: { blueGreenInfo: { greenInstanceGroupUrls } } });
    bed.retarget(3, { provider: 'gke', growDuringUpdate: true });
    expect(await run(bed, 2, 5)).toEqual([]);
    expect(api.managers.map(({ instances }) => instances.size)).toEqual([0, 3]);
    bed.retarget(1, { growDuringUpdate: true });
    await run(bed, 1);
    expect(store.list('nodes').filter(({ spec }) => spec.unschedulable)).toEqual([]);
  });

  it.each([
    [undefined, true],
    [{ channel: 'REGULAR' }, false],
  ])('in the release channel %j is advised to switch upgrades off: %s', async (releaseChannel, isAdvised) => {
    const bed = await closing(CloudBed.gke(1));
    bed.cloud.api.pool.management = { autoUpgrade: true, autoRepair: true };
    bed.cloud.api.cluster.releaseChannel = releaseChannel;
    const { warnings } = await (await bed.provider()).validate();
    expect(warnings.map((one) => one.includes('--no-enable-auto'))).toEqual([isAdvised, isAdvised]);
    expect(warnings.map((one) => one.includes('REGULAR it stays on'))).toEqual([!isAdvised, !isAdvised]);
  });
});
