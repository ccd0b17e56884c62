import { describe, expect, it, onTestFinished } from 'vitest';
import { googleError } from '../../sim/clouds/google.ts';
import { CLOUDS, CloudBed } from '../beds/scaler-clouds.ts';

async function closing<B extends { close(): Promise<void> }>(starting: Promise<B>): Promise<B> {
  const bed = await starting;
  onTestFinished(() => bed.close());
  return bed;
}

const ORDER = /createInstances|createOrUpdate/;
const DELETE = /deleteInstances|deleteMachines/;
const OPERATION = /operations.get/i;
const EXHAUSTED = 'ZONE_RESOURCE_POOL_EXHAUSTED';

/** Runs a tick after each number of minutes, and returns the reasons for Degraded of the last. */
async function ticked(bed: CloudBed, ...minutes: number[]): Promise<string[]> {
  for (const one of minutes.slice(0, -1)) await bed.tick(one);
  bed.pass((minutes.at(-1) ?? 1) - 1);
  return (await bed.ticks(1)).flat();
}

describe.each(CLOUDS)('a node pool on %s', (name) => {
  const start = (machines: number) => closing<CloudBed>(CloudBed[name](machines));

  it.each([{ status: 500 }, { body: '<html>' }])(
    'keeps scaling if polling its operations returns %j',
    async (reply) => {
      const bed = await start(1);
      bed.cloud.server.fault = ({ call }, act) => (OPERATION.test(call) ? reply : act());
      bed.retarget(2);
      await ticked(bed, 1, 1, 3);
      bed.retarget(3);
      expect(await ticked(bed, 1, 5, 5)).toEqual([]);
      expect(bed.cloud.machines.launches).toBe(2);
      expect(bed.ledger?.operations).toBeUndefined();
    },
  );

  it('reports a deletion that succeeds and terminates no machine', async () => {
    const bed = await start(1);
    const done = { name: 'operation-0', status: 'DONE' };
    bed.cloud.server.fault = ({ call }, act) => (DELETE.test(call) || OPERATION.test(call) ? { body: done } : act());
    bed.retarget(0);
    expect(await ticked(bed, 1, 1, 1)).toEqual([]);
    expect(await ticked(bed, 20)).toEqual(['TerminateRefused']);
    expect(bed.condition('Degraded').message).toMatch(/was asked to delete/);
    bed.cloud.server.fault = undefined;
    expect(await ticked(bed, 1, 5, 5)).toEqual([]);
    expect(bed.cloud.machines.running.size).toBe(0);
  });

  it('does not uncordon a node whose deletion took effect but returned 408', async () => {
    const bed = await start(1);
    bed.cloud.api.operationSeconds = 600;
    bed.cloud.server.fault = ({ call }, act) => {
      const reply = act();
      return DELETE.test(call) ? { status: 408 } : reply;
    };
    bed.retarget(0);
    await bed.ticks(3);
    bed.retarget(1);
    await bed.ticks(1);
    expect(bed.cloud.store.list('nodes').map(({ spec }) => spec.unschedulable)).toEqual([true]);
  });

  it('is left alone while an upgrade is half done', async () => {
    const bothSets = { 'europe-west1-b/blue-grp': ['blue-0'], 'europe-west1-b/green-grp': ['green-0'] };
    const bed = await closing<CloudBed>(name === 'gke' ? CloudBed.gke(bothSets) : CloudBed.aks(2));
    const blueGreenInfo = { phase: 'NODE_POOL_SOAKING' };
    const versions = { orchestratorVersion: '1.34', currentOrchestratorVersion: '1.33.5' };
    const half = name === 'gke' ? { updateInfo: { blueGreenInfo } } : { provisioningState: 'Canceled', ...versions };
    Object.assign(bed.cloud.api.pool, half);
    bed.retarget(3, { updateWarningSeconds: 120 });
    expect(await ticked(bed, 1, 3)).toEqual(['ProviderFrozen']);
    expect(bed.takeCalls().filter((call) => ORDER.test(call))).toEqual([]);
  });

  it('does not mistake a 404 from the token endpoint for a deleted node pool', async () => {
    const bed = await start(1);
    const provider = await bed.provider();
    bed.memory.tokens.clear();
    bed.cloud.server.fault = () => ({ status: 404 });
    await expect(provider.validate()).rejects.toMatchObject({ kind: 'rejected' });
  });
});

describe('a node pool on gke', () => {
  async function short(replicas: number, codes: (string | undefined)[], config: object = {}) {
    const bed = await closing(CloudBed.gke(0));
    for (const [at, manager] of bed.cloud.api.managers.entries()) manager.shortage = codes[at];
    bed.retarget(replicas, { config: { nodepool: 'games', ...config } });
    return { bed, reasons: await ticked(bed, 1, 3, 3, 3, 3) };
  }

  it('makes up for an exhausted zone in another one, and drains the machines that arrive late', async () => {
    const { bed, reasons } = await short(4, [undefined, EXHAUSTED]);
    const { api, machines } = bed.cloud;
    expect([reasons, machines.running.size, api.size]).toEqual([[], 4, 6]);
    expect(bed.condition('Valid').message).toMatch(/europe-west1-c has no machines for 2/);
    expect(bed.takeCalls().filter((call) => DELETE.test(call))).toEqual([]);
    for (const manager of api.managers) manager.shortage = undefined;
    expect((await bed.ticks(3)).flat()).toEqual([]);
    expect(await ticked(bed, 2, 2, 5)).toEqual([]);
    expect([machines.running.size, api.size]).toEqual([4, 4]);
  });

  it.each([
    ['once in each zone if all are short', [EXHAUSTED, EXHAUSTED], {}, 4],
    ['in no other zone if the regional quota is used up', [undefined, 'QUOTA_EXCEEDED'], {}, 4],
    ['only up to maxNodes', [undefined, EXHAUSTED], { maxNodes: '5' }, 5],
  ])('during a shortage, requests machines %s', async (_, codes, config, size) => {
    const { bed, reasons } = await short(4, codes, config);
    expect(bed.cloud.api.size).toBe(size);
    expect(reasons).toContain('CapacityShortage');
    expect(bed.condition('Degraded').message).toContain(`europe-west1-c: ${codes[1]}`);
  });

  it('passes over a zone that rejects scale-ups', async () => {
    const bed = await closing(CloudBed.gke(0));
    bed.cloud.server.fault = ({ call, url }, act) =>
      ORDER.test(call) && url.pathname.includes('west1-b') ? googleError(400, 'invalid', 'no') : act();
    bed.retarget(1);
    await ticked(bed, 1, 1, 5);
    expect(bed.cloud.machines.launches).toBe(1);
  });

  it.each([
    ['not found', googleError(404, 'notFound', 'no')],
    ['done', { body: { name: 'operation-1', status: 'DONE' } }],
  ])('does not repeat a scale-up whose operation is %s before the group lists the machine', async (_, reply) => {
    const bed = await closing(CloudBed.gke(1));
    bed.cloud.server.fault = ({ call }, act) => (OPERATION.test(call) ? reply : act());
    bed.retarget(2);
    await ticked(bed, 1, 1, 1, 5);
    expect(bed.cloud.machines.launches).toBe(1);
  });
});
