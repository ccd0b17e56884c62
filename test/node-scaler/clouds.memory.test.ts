import { describe, expect, it, onTestFinished } from 'vitest';
import { ledgerFromItem, ledgerItem } from '../../lib/store/ledger-item.ts';
import { azureError } from '../../sim/clouds/azure.ts';
import { googleError } from '../../sim/clouds/google.ts';
import { CLOUDS, CloudBed } from '../beds/scaler-clouds.ts';

async function closing<B extends { close(): Promise<void> }>(starting: Promise<B>): Promise<B> {
  const bed = await starting;
  onTestFinished(() => bed.close());
  return bed;
}

const ORDER = /createInstances|createOrUpdate/;
const DELETE = /deleteInstances|deleteMachines/;
const count = (calls: string[], pattern: RegExp) => calls.filter((call) => pattern.test(call)).length;

describe.each(CLOUDS)('a node pool on %s', (name) => {
  const start = (machines: number) => closing<CloudBed>(CloudBed[name](machines));

  it('grows from nothing with only replicas and nodepool, and requests each machine once', async () => {
    const bed = await start(0);
    bed.retarget(5);
    expect((await bed.ticks(7)).flat()).toEqual([]);
    expect(bed.cloud.machines.launches).toBe(5);
    expect(count(bed.takeCalls(), ORDER)).toBe(name === 'gke' ? 2 : 1);
    expect(bed.condition('AtTarget').status).toBe('True');
    expect(bed.condition('Valid').message).toBe('');
    expect(bed.cloud.store.get('gameservernodes', 'game')?.status.provider).toMatchObject({ name, desired: 5 });
    // Earlier scalers know neither provider, and would take such a ledger for damaged.
    expect(bed.ledger).toEqual({ version: expect.any(Number), pendingDeletions: [] });
  });

  it('shrinks with one operation per instance group, keeps the node with a session, and lets the cloud delete the Nodes', async () => {
    const bed = await start(5);
    const { fleets, machines, kubernetes, store } = bed.cloud;
    fleets.add({ name: 'f', replicas: 1 });
    bed.pass(1);
    const busy = store.get('gameservers', fleets.allocate('f') ?? '', 'default')?.status.nodeName;
    bed.retarget(0);
    expect((await bed.ticks(9)).flat()).toEqual([]);
    expect([...machines.running]).toEqual([busy]);
    expect(count(bed.takeCalls(), DELETE)).toBe(name === 'gke' ? 2 : 1);
    expect(kubernetes.counts.get('delete nodes')).toBeUndefined();
    expect(machines.lostSessions).toEqual([]);
    expect(bed.ledger?.pendingDeletions).toEqual([]);
  });

  it('stops at config.maxNodes', async () => {
    const bed = await start(1);
    bed.retarget(9, { config: { nodepool: 'games', maxNodes: '3' } });
    expect((await bed.ticks(6)).at(-1)).toEqual(['AtProviderMaximum']);
    expect(bed.cloud.api.size).toBe(3);
  });

  it('reports a failed scale-up operation in every tick, until one succeeds', async () => {
    const bed = await start(1);
    bed.cloud.api.failure = 'QUOTA_EXCEEDED';
    bed.retarget(2);
    expect((await bed.ticks(9)).slice(3)).toEqual(Array(6).fill(['CapacityShortage']));
    expect(bed.condition('Degraded').message).toContain('QUOTA_EXCEEDED');
    const { ledger = { version: 0, pendingDeletions: [] } } = bed;
    expect(ledger.operations?.length).toBeGreaterThan(0);
    expect(ledgerFromItem(ledgerItem(ledger))).toEqual(ledger);
    bed.cloud.api.failure = undefined;
    for (const minutes of [3, 3, 15]) await bed.tick(minutes);
    expect(bed.condition('Degraded').status).toBe('False');
    expect(bed.cloud.machines.launches).toBe(1);
  });

  it('reports a deletion that is done with an error, keeps the node cordoned, and tries again', async () => {
    const bed = await start(2);
    bed.cloud.api.failure = 'INTERNAL_ERROR';
    bed.retarget(1);
    expect((await bed.ticks(8)).at(-1)).toEqual(['TerminateRefused']);
    expect(bed.cloud.store.list('nodes').filter(({ spec }) => spec.unschedulable)).toHaveLength(1);
    bed.cloud.api.failure = undefined;
    expect((await bed.ticks(9)).at(-1)).toEqual([]);
    expect(bed.cloud.machines.running.size).toBe(1);
  });

  it('never uncordons a node whose deletion is still pending in the cloud', async () => {
    const bed = await start(1);
    const { api, store } = bed.cloud;
    api.operationSeconds = 600;
    // The scaler learns of no operation.
    bed.cloud.server.fault = ({ call }, act) => (DELETE.test(call) ? void act() : act());
    bed.retarget(0);
    await bed.ticks(3);
    bed.retarget(1);
    for (const node of store.list('nodes')) {
      const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: new Date(bed.now).toISOString() }];
      store.updateStatus('nodes', { ...node, status: { ...node.status, conditions } });
    }
    await bed.ticks(4);
    expect(store.list('nodes').map(({ spec }) => spec.unschedulable)).toEqual([true]);
  });

  it('is left alone during an upgrade, and says so if it has to grow', async () => {
    const bed = await start(1);
    Object.assign(bed.cloud.api.pool, name === 'gke' ? { status: 'RECONCILING' } : { provisioningState: 'Upgrading' });
    bed.retarget(2, { updateWarningSeconds: 120 });
    expect(await bed.ticks(3)).toEqual([[], [], ['ProviderFrozen']]);
    expect(bed.condition('Degraded').message).toContain(`${name.toUpperCase()} has been updating node pool games`);
    expect(count(bed.takeCalls(), ORDER)).toBe(0);
  });

  it.each([
    ['AccessDenied', googleError(403, 'forbidden', 'no'), azureError(403, 'AuthorizationFailed', 'no')],
    ['CapacityShortage', googleError(403, 'quotaExceeded', 'no'), azureError(409, 'OperationNotAllowed', 'quota')],
    ['WritesFailing', googleError(403, 'rateLimitExceeded', 'no'), azureError(429, 'Throttled', 'no')],
  ])('reports %s if the cloud rejects a scale-up for that reason', async (reason, ofGoogle, ofAzure) => {
    const bed = await start(1);
    bed.cloud.server.fault = ({ call }, act) => (ORDER.test(call) ? (name === 'gke' ? ofGoogle : ofAzure) : act());
    bed.retarget(2);
    expect((await bed.ticks(2))[1]).toContain(reason);
    bed.cloud.server.fault = undefined;
    await bed.ticks(1);
    bed.pass(5);
    expect(bed.cloud.machines.launches).toBe(1);
  });

  it.each([
    [{ config: { nodepool: 'other' } }, /^spec.config.nodepool: cluster game has no node pool other/],
    [{ config: { nodepool: '../../x' } }, /^spec.config.nodepool: expected the name of a node pool/],
    [{ config: { nodepool: 'games', maxNodes: 'ten' } }, /^spec.config.maxNodes: expected a whole number/],
    [{ config: { nodepool: 'games', cluster: 'x' } }, /^spec.config.cluster: expected game/],
    [{ protectFromScaleIn: true }, /^spec.protectFromScaleIn: is for AWS groups only/],
    [{ provider: 'eks' }, /^spec.provider: provider eks does not match the cluster/],
    [{ config: {} }, /^spec.provider: the nodes have provider ids of type \w+:\/\/: set config.nodepool/],
  ])('is invalid with %j', async (more, message) => {
    const bed = await start(1);
    bed.retarget(2, more);
    await bed.ticks(1);
    expect(bed.condition('Valid')).toMatchObject({ status: 'False', message: expect.stringMatching(message) });
    expect(count(bed.takeCalls(), ORDER)).toBe(0);
  });

  it("is invalid with the cloud's own autoscaler", async () => {
    const bed = await start(1);
    Object.assign(bed.cloud.api.pool, { autoscaling: { enabled: true }, enableAutoScaling: true });
    bed.retarget(2);
    await bed.ticks(1);
    expect(bed.condition('Valid')).toMatchObject({
      reason: 'InvalidConfig',
      message: expect.stringContaining('own autoscaler'),
    });
    expect(count(bed.takeCalls(), ORDER)).toBe(0);
  });

  it('is warned of auto-upgrade and auto-repair', async () => {
    const bed = await start(1);
    bed.cloud.api.pool.management = { autoUpgrade: true, autoRepair: true };
    bed.cloud.api.cluster.autoUpgradeProfile = { upgradeChannel: 'none', nodeOSUpgradeChannel: 'NodeImage' };
    bed.retarget(1);
    await bed.ticks(1);
    expect(bed.condition('Valid').status).toBe('True');
    expect(bed.condition('Valid').message).toMatch(/auto-upgrade is on.*auto-repair/);
  });
});

describe('a node pool on gke', () => {
  it('fills its zones evenly, and passes over one whose launches fail', async () => {
    const bed = await closing(CloudBed.gke(3));
    const { managers } = bed.cloud.api;
    Object.assign(managers[1] ?? {}, { shortage: 'QUOTA_EXCEEDED' });
    bed.retarget(4);
    for (const minutes of [1, 3, 16]) await bed.tick(minutes);
    expect((await bed.ticks(1)).at(-1)).toEqual(['CapacityShortage']);
    expect(bed.condition('Degraded').message).toContain('europe-west1-c: QUOTA_EXCEEDED');
    bed.retarget(6);
    await bed.ticks(3);
    expect(managers.map(({ instances }) => instances.size)).toEqual([4, 2]);
  });

  it('retries an unanswered scale-up with the same request id, so that Google carries it out once', async () => {
    const bed = await closing(CloudBed.gke(1));
    const { server, api, machines } = bed.cloud;
    const orders = () => server.requests.filter(({ call }) => ORDER.test(call));
    api.operationSeconds = 400;
    server.fault = ({ call }, act) => (ORDER.test(call) && orders().length === 1 ? void act() : act());
    bed.retarget(2);
    expect((await bed.ticks(12)).flat()).toEqual([]);
    expect(orders()).toHaveLength(2);
    expect(new Set(orders().map(({ url }) => url.search)).size).toBe(1);
    expect(machines.launches).toBe(1);
  });

  it.each([true, false])(
    'launches one machine if the function crashes during the request (the request arrives: %s)',
    async (arrives) => {
      const bed = await closing(CloudBed.gke(1));
      bed.cloud.server.fault = ({ call }, act) => {
        if (!ORDER.test(call)) return act();
        bed.kill();
        return arrives ? act() : undefined;
      };
      bed.retarget(2);
      await bed.tick();
      bed.cloud.server.fault = undefined;
      // The lease of the dead function ends after 65 seconds, and the operation runs after 70.
      await bed.tick(1.1);
      await bed.ticks(9);
      expect(bed.cloud.machines.launches).toBe(1);
    },
  );
});

describe('a node pool on aks', () => {
  it('keeps all other settings of the pool when it raises the count', async () => {
    const bed = await closing(CloudBed.aks(1));
    const before = Object.assign(bed.cloud.api.pool, { aFutureSetting: { on: true } });
    await (await bed.provider()).increase({ by: 2, from: 1 });
    expect(bed.cloud.api.pool).toEqual({ ...before, count: 3, provisioningState: 'Scaling' });
  });

  it('does not lower a count that somebody has raised since it was read', async () => {
    const bed = await closing(CloudBed.aks(1));
    const { api, server, agenda } = bed.cloud;
    api.operationSeconds = 0;
    server.fault = ({ call }, act) => {
      if (ORDER.test(call)) api.scale(5);
      agenda.settle();
      return act();
    };
    await expect((await bed.provider()).increase({ by: 1, from: 1 })).rejects.toMatchObject({ kind: 'conflict' });
    expect(api.size).toBe(5);
  });

  it.each([
    [2, 4, 'Succeeded', 5],
    [9, 4, 'Failed', 5],
    [9, 4, 'Succeeded', 9],
  ])('with a count of %i, %i machines and the state %s gets the count %i when one machine is added', async (...row) => {
    const [count, machines, provisioningState, sent] = row;
    const bed = await closing(CloudBed.aks(machines));
    Object.assign(bed.cloud.api.pool, { count, provisioningState });
    await (await bed.provider()).increase({ by: 1, from: machines });
    expect(bed.cloud.api.size).toBe(sent);
  });

  it('uncordons a node while an operation runs, and requests machines when that has ended', async () => {
    const bed = await closing(CloudBed.aks(2));
    const { api, store } = bed.cloud;
    bed.retarget(1);
    await bed.ticks(1);
    api.scale(2);
    bed.retarget(3);
    expect(await bed.ticks(1)).toEqual([[]]);
    expect(store.list('nodes').filter(({ spec }) => spec.unschedulable)).toEqual([]);
    expect(count(bed.takeCalls(), ORDER)).toBe(0);
    await bed.ticks(2);
    expect(api.size).toBe(3);
  });

  it('waits as long as Retry-After says, also across ticks', async () => {
    const bed = await closing(CloudBed.aks(1));
    const throttled = { ...azureError(429, 'Throttled', 'no'), headers: { 'retry-after': '150' } };
    bed.cloud.server.fault = ({ call }, act) => (ORDER.test(call) ? throttled : act());
    bed.retarget(2);
    await bed.ticks(4);
    expect(count(bed.takeCalls(), ORDER)).toBe(2);
  });

  it.each(['denied', 'not named'])(
    'reads the error from the node pool if its operation cannot be polled (%s)',
    async (how) => {
      const bed = await closing(CloudBed.aks(1));
      bed.cloud.api.failure = 'QuotaExceeded';
      bed.cloud.server.fault = ({ call }, act) => {
        if (how === 'not named') return { ...act(), headers: {} };
        return call === 'operations.get' ? azureError(403, 'AuthorizationFailed', 'no') : act();
      };
      bed.retarget(2);
      expect(await bed.ticks(4)).toEqual([[], [], [], ['CapacityShortage']]);
      expect(bed.condition('Degraded').message).toContain('QuotaExceeded');
    },
  );

  it('is invalid with growDuringUpdate', async () => {
    const bed = await closing(CloudBed.aks(1));
    bed.retarget(1, { growDuringUpdate: true });
    await bed.ticks(1);
    expect(bed.condition('Valid').message).toMatch(/^spec.growDuringUpdate: is for AWS and GKE groups only/);
  });

  it('keeps the last machine of a system pool', async () => {
    const bed = await closing(CloudBed.aks(2));
    bed.cloud.api.pool.mode = 'System';
    bed.retarget(0);
    await bed.ticks(7);
    expect(bed.cloud.api.size).toBe(1);
  });

  it.each([{ type: 'VirtualMachines' }, { scaleDownMode: 'Deallocate' }])('is invalid with %j', async (setting) => {
    const bed = await closing(CloudBed.aks(1));
    Object.assign(bed.cloud.api.pool, setting);
    const { problems } = await (await bed.provider()).validate();
    expect(problems.map(({ path }) => path)).toEqual(['spec.config.nodepool']);
  });
});

it('the names of new GKE machines have eight random hex digits, even with the longest base name', async () => {
  const bed = await closing(CloudBed.gke({ [`europe-west1-b/${'g'.repeat(58)}-grp`]: [] }));
  bed.retarget(1);
  await bed.ticks(7);
  const names = bed.cloud.store.list('nodes').map(({ metadata }) => metadata.name);
  expect(names).toEqual([expect.stringMatching(/^g+-[\da-f]{8}00$/)]);
});
