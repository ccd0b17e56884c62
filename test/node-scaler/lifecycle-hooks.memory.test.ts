import { describe, expect, it } from 'vitest';
import { startBesideAws } from '../beds/scaler-beside-aws.ts';

const SLOW = { name: 'slow', on: [0], graceSeconds: 600, stopSeconds: 330 };
const STRICT = { name: 'strict', on: [0], minAvailable: 1 };
const IN_STEPS = { replicas: 1, maxReplicas: 4 };

describe('while a lifecycle hook drains a node', () => {
  it.each(['refresh', 'recommendation', 'new zone', 'lowered size'] as const)(
    'after a %s, a pod keeps its grace period, and one machine is launched',
    async (action) => {
      const aws = await startBesideAws({ nodes: 2, apps: [SLOW] });
      aws.act(action);
      await aws.run(12);
      expect([aws.harm(), aws.hasNode(aws.machine(0)), aws.launches()]).toEqual([[], false, 1]);
      expect(aws.alarms()).toEqual(action === 'lowered size' ? ['ChangedByOthers'] : []);
    },
  );

  it('as the last one of an update, a pod keeps its grace period', async () => {
    const aws = await startBesideAws({ nodes: 1, apps: [SLOW] });
    aws.act('update');
    await aws.run(11);
    expect([aws.harm(), aws.machine(0).running]).toEqual([[], false]);
  });

  it('a pod behind a strict budget runs until the hook gives up, and the status says what is awaited', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [STRICT] });
    aws.act('refresh');
    await aws.run(15);
    expect([aws.starts, aws.alarms()]).toEqual([{}, []]);
    expect(aws.bed.status()?.drains).toMatchObject([{ waitsFor: expect.stringMatching(/terminat.*default\/strict/) }]);
    await aws.run(4);
    expect([aws.hasNode(aws.machine(0)), aws.launches(), aws.starts]).toEqual([false, 1, { strict: 1 }]);
  });

  it.each([
    ['Berth', 0],
    ['EKS', 30],
  ])('that %s has cordoned, the empty replacement stays for its pods', async (_, eventDelaySeconds) => {
    const apps = [
      { ...SLOW, kind: 'StatefulSet', cpu: 2800 },
      { name: 'web', on: [1], cpu: 2800 },
    ] as const;
    const aws = await startBesideAws({ nodes: 2, apps }, IN_STEPS);
    aws.eventDelaySeconds = eventDelaySeconds;
    aws.act('refresh');
    await aws.run(10);
    expect([aws.harm(), aws.launches(), aws.open().length]).toEqual([[], 1, 2]);
  });

  it.each([
    ['Berth has cordoned the node', 0, 'Terminating:Wait'],
    ['EKS has cordoned the node', 30, 'Terminating:Wait'],
    ['the machine returns to a warm pool', 0, 'Warmed:Pending:Wait'],
  ])('in vain, the replacement stays until the pod has been recreated, if %s', async (_, eventDelaySeconds, state) => {
    const apps = [
      { ...STRICT, cpu: 2800 },
      { name: 'web', on: [1], cpu: 2800 },
    ];
    const aws = await startBesideAws({ nodes: 2, apps }, IN_STEPS);
    aws.eventDelaySeconds = eventDelaySeconds;
    aws.act('refresh');
    Object.assign(aws.bed.group.instances.get(aws.machine(0).instance) ?? {}, { state });
    await aws.run(23);
    expect(aws.launches()).toBe(1);
    expect(aws.downSeconds.strict).toBeLessThanOrEqual(180);
  });

  it('without Berth, a pod is deleted by force if somebody deletes the Node', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [SLOW] }, { paused: true });
    aws.act('refresh');
    await aws.run(1);
    aws.cluster.content.remove('nodes', aws.machine(0).node);
    await aws.run(1);
    expect(aws.harm()).toEqual(['slow was cut short']);
  });
});

describe('Berth does not wait for the hook', () => {
  it('if the machine is dead, because its pods cannot stop', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [{ ...SLOW, kind: 'StatefulSet' }] });
    aws.act('failure');
    await aws.run(7);
    expect(aws.downSeconds.slow).toBeLessThanOrEqual(300);
  });

  it('in the second minute of a Spot interruption, so that a pod which cannot be evicted returns soon', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [STRICT] });
    aws.act('interruption');
    await aws.run(5);
    expect(aws.downSeconds.strict).toBeLessThanOrEqual(60);
  });

  it('if only DaemonSets are left', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [{ name: 'logs', kind: 'DaemonSet', on: [] }] });
    await aws.run(0.5);
    aws.act('refresh');
    await aws.run(0.5);
    expect([aws.machine(0).running, aws.hasNode(aws.machine(0))]).toEqual([true, false]);
  });

  it('after its own drain in the evening', async () => {
    const aws = await startBesideAws({ nodes: 2, apps: [{ name: 'web', on: [0, 1] }] }, { replicas: 0 });
    await aws.run(7);
    expect([aws.cluster.store.list('nodes'), aws.harm(), aws.alarms()]).toEqual([[], [], []]);
  });
});

it('the Node stays during the first minute of a Spot interruption', async () => {
  const aws = await startBesideAws({ nodes: 2, apps: [{ ...SLOW, stopSeconds: 90 }] });
  await aws.run(0.5);
  aws.act('interruption');
  await aws.run(3);
  expect(aws.harm()).toEqual([]);
});

it('the pods of a detached machine keep no empty node', async () => {
  const aws = await startBesideAws({ nodes: 2, apps: [{ name: 'web', on: [0, 1], cpu: 2800 }] }, IN_STEPS);
  aws.bed.world.outside.groups.detach(aws.machine(0).instance, false);
  await aws.run(20);
  expect([aws.launches(), aws.bed.group.desired]).toEqual([1, 1]);
});
