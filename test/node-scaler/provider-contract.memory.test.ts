import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import { describe, expect, it, onTestFinished } from 'vitest';
import { instanceOf } from '../../lib/node-scaler/state/membership.ts';
import { liveMachines } from '../../lib/node-scaler/state/node-pool.ts';
import type { Group } from '../../lib/node-scaler/state/observation.ts';
import type { Provider } from '../../lib/node-scaler/state/ports.ts';
import { providersOf } from '../../lib/providers/providers.ts';
import type { EpochMs } from '../../lib/time.ts';
import { startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import type { ObjectStore } from '../../sim/kubernetes/object-store.ts';
import { NOW, specOf } from '../beds/provider.ts';
import { CloudBed, type CloudName } from '../beds/scaler-clouds.ts';

/** A pool `games` of three machines and at most six. */
interface Pool {
  /** The provider for one tick. */
  provider(name?: string): Promise<Provider>;
  readonly store: ObjectStore;
  /** Lets everything happen that was asked for. */
  settle(): void;
  /** Makes every change fail with a status, or be carried out without an answer. */
  harm(how: 403 | 429 | 'lost' | undefined): void;
}

async function ofAws(kind: 'eks' | 'asg'): Promise<Pool> {
  let now = NOW;
  const group = { name: 'games', max: 6, desired: 3 };
  const groups = kind === 'eks' ? { nodegroups: [group] } : { autoScalingGroups: [{ ...group, tags: OWNED }] };
  const aws = await startSimulatedEks({ clock: () => now, clusters: [{ name: 'game', ...groups }] });
  onTestFinished(() => aws.close());
  const client = { region: 'eu-central-1', maxAttempts: 1, credentials: { accessKeyId: 'a', secretAccessKey: 's' } };
  const context = {
    cluster: 'game',
    eks: new EKSClient({ ...client, endpoint: aws.endpoints.eks }),
    autoScaling: new AutoScalingClient({ ...client, endpoint: aws.endpoints.autoScaling }),
    resolveService: async () => undefined,
    clock: () => now,
  };
  const key = kind === 'eks' ? 'nodegroup' : 'autoScalingGroup';
  return {
    provider: async (name = 'games') =>
      providersOf(context)('game', specOf({ provider: kind, config: { [key]: name } })),
    store: aws.cluster().store,
    settle() {
      now = (now + 600_000) as EpochMs;
      aws.settle();
    },
    harm(how) {
      aws.faults.clear();
      if (how === undefined) return;
      const rejection = {
        kind: 'reject',
        code: how === 403 ? 'AccessDenied' : 'Throttling',
        status: how === 403 ? 403 : 400,
      } as const;
      for (const operation of ['SetDesiredCapacity', 'TerminateInstanceInAutoScalingGroup']) {
        aws.faults.add({ operation, fault: how === 'lost' ? { kind: 'cut', effect: true } : rejection });
      }
    },
  };
}

const OWNED = { 'kubernetes.io/cluster/game': 'owned' };

async function ofCloud(kind: CloudName): Promise<Pool> {
  const bed: CloudBed = await CloudBed[kind](3);
  onTestFinished(() => bed.close());
  return {
    provider: (nodepool = 'games') => bed.provider({ nodepool, maxNodes: '6' }),
    store: bed.cloud.store,
    settle: () => bed.pass(10),
    harm(how) {
      bed.cloud.server.fault = ({ call }, act) => {
        if (how === undefined || !/create|delete/.test(call)) return act();
        return how === 'lost' ? void act() : { status: how };
      };
    },
  };
}

describe.each([
  ['eks', () => ofAws('eks')],
  ['asg', () => ofAws('asg')],
  ['gke', () => ofCloud('gke')],
  ['aks', () => ofCloud('aks')],
])('provider %s', (_, startPool) => {
  async function start() {
    const pool = await startPool();
    pool.settle();
    /** The machines by the provider ids of their Nodes. */
    const machines = () =>
      pool.store.list('nodes').map(({ spec }) => instanceOf({ providerId: spec.providerID }) ?? '');
    const settled = async () => {
      pool.harm(undefined);
      pool.settle();
      const group = (await (await pool.provider()).describe()) as Group;
      expect(liveMachines(group).sort()).toEqual(machines().sort());
      expect(group.desired).toBe(machines().length);
      return machines();
    };
    const [first = '', second = '', third = ''] = machines();
    return { ...pool, settled, first, second, third, end: { node: 'n', instance: second } };
  }

  it('describes its group, with the machines that the Nodes name', async () => {
    const { provider, settled } = await start();
    const one = await provider();
    expect((await one.validate()).problems).toEqual([]);
    expect(await one.describe()).toMatchObject({ steady: true, desired: 3, min: 0, max: 6 });
    expect(await settled()).toHaveLength(3);
  });

  it('names the setting if the group does not exist', async () => {
    const { problems } = await (await (await start()).provider('other')).validate();
    expect(problems).toEqual([
      { path: expect.stringMatching(/^spec\.config\./), message: expect.stringContaining('other') },
    ]);
  });

  it('adds machines, counts them at once, and rejects the same scale-up again', async () => {
    const { provider, settled, first, second, third } = await start();
    const one = await provider();
    await one.increase({ by: 2, from: 3 });
    expect((await one.inspect())?.desired).toBe(5);
    await expect(one.increase({ by: 2, from: 3 })).rejects.toMatchObject({ kind: 'conflict' });
    const after = await settled();
    expect(after).toHaveLength(5);
    expect(after).toEqual(expect.arrayContaining([first, second, third]));
  });

  it('rejects a scale-up request that would shrink the group, exceed its maximum, or is based on another size', async () => {
    const { provider, settled } = await start();
    const one = await provider();
    for (const by of [-1, 0, 0.5, 4]) await expect(one.increase({ by })).rejects.toMatchObject({ kind: 'rejected' });
    await expect(one.increase({ by: 1, from: 1 })).rejects.toMatchObject({ kind: 'conflict' });
    expect(await settled()).toHaveLength(3);
  });

  it('terminates the named machine and no other, however often it is asked', async () => {
    const { provider, settled, first, second, third, end } = await start();
    await (await provider()).endMachine(end);
    await (await provider()).endMachine(end).catch((error) => expect(error).toMatchObject({ kind: 'conflict' }));
    expect(await settled()).toEqual([first, third]);
    await (await provider()).endMachine(end);
    await expect((await provider()).endMachine({ node: 'n' })).rejects.toMatchObject({ code: 'InstanceUnknown' });
    expect(await settled()).toEqual([first, third]);
    expect(Object.fromEntries(await (await provider()).locate([first, second]))).toEqual({
      [first]: 'here',
      [second]: 'gone',
    });
  });

  it.each([
    [403, 'denied', 3, 3],
    [429, 'throttled', 3, 3],
    ['lost', 'unknown', 4, 3],
  ] as const)('classifies a write whose response is %s as the error kind %s', async (how, kind, grown, shrunk) => {
    const { provider, settled, harm, end } = await start();
    harm(how);
    await expect((await provider()).increase({ by: 1, from: 3 })).rejects.toMatchObject({ kind });
    expect(await settled()).toHaveLength(grown);
    harm(how);
    await expect((await provider()).endMachine(end)).rejects.toMatchObject({ kind });
    expect(await settled()).toHaveLength(shrunk);
  });
});
