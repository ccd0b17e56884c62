import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { KubeObject } from '../../sim/kubernetes/kube-object.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { HttpWorld } from '../beds/scaler-http.ts';
import { WorkloadBed } from '../beds/scaler-workloads.ts';
import { failingOnce } from '../doubles/scaler/faults.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

/** Tests how a tick treats machines of a group that run but do not join the cluster as nodes. */

const MINUTE = 60_000;

/** A pool with two nodes, and `machines` machines in `state` that have no node. */
function bedWith(state = 'InService', machines = 1): ScalerBed {
  const bed = new ScalerBed('eks', 2 + machines);
  bed.addNode();
  bed.addNode();
  const { group } = bed.world;
  if (group === undefined) throw new Error('the world has no group');
  const late = Array.from({ length: machines }, (_, at): [string, string] => [
    `i-late${String(at).padStart(3, '0')}`,
    state,
  ]);
  bed.world.group = { ...group, desired: 2 + machines, max: 200, instances: new Map([...group.instances, ...late]) };
  return bed;
}

const untouched: Intercept = async (_, act) => act();

/** Runs a tick `minutes` later. Returns condition Degraded and the number of ledger writes. */
async function later(bed: ScalerBed, minutes: number, intercept: Intercept = untouched) {
  bed.now = (bed.now + minutes * MINUTE) as EpochMs;
  let writes = 0;
  const outcome = await bed.tick((call, act) => {
    if (call.operation === 'writeLedger') writes += 1;
    return intercept(call, act);
  });
  const condition = outcome?.status.conditions.find(({ type }) => type === 'Degraded');
  return { reason: condition?.reason, message: condition?.message ?? '', writes, outcome };
}

const remembered = (bed: ScalerBed) => bed.world.ledger.unjoined?.map(({ instance }) => instance);

describe('a machine that does not join', () => {
  it('is reported after 15 minutes, with what to check, and always counts as pending', async () => {
    const bed = bedWith();
    const first = await later(bed, 0);
    expect(first).toMatchObject({ reason: 'AsExpected', writes: 1 });
    const since = bed.now;
    bed.now = (since + 15 * MINUTE - 1) as EpochMs;
    expect(await later(bed, 0)).toMatchObject({ reason: 'AsExpected', writes: 0 });
    bed.now = (since + 15 * MINUTE) as EpochMs;
    const { reason, message, writes, outcome } = await later(bed, 0);
    expect({ reason, writes }).toEqual({ reason: 'NodesNotJoining', writes: 0 });
    expect(message).toContain('without joining the cluster as nodes: i-late000.');
    expect(message).toContain('aws ec2 get-console-output --latest --instance-id i-late000');
    expect(message.length).toBeLessThan(1_024);
    expect(outcome?.status.nodes).toMatchObject({ active: 2, pending: 1 });
    await later(bed, 600);
    expect(bed.takeLog().increaseBy).toBe(0);
  });

  it('is deleted from the ledger and no longer reported when it joins late', async () => {
    const bed = bedWith();
    await later(bed, 0);
    expect((await later(bed, 15)).reason).toBe('NodesNotJoining');
    bed.addNode({ grow: false, instance: 'i-late000' });
    expect(await later(bed, 1)).toMatchObject({ reason: 'AsExpected', writes: 1 });
    expect(bed.world.ledger).not.toHaveProperty('unjoined');
    expect(await later(bed, 1)).toMatchObject({ writes: 0 });
  });

  it('is deleted from the ledger when it ends; its replacement gets its own 15 minutes', async () => {
    const bed = bedWith();
    await later(bed, 0);
    await later(bed, 15);
    const { group } = bed.world;
    if (group === undefined) throw new Error('the world has no group');
    const instances = new Map(group.instances).set('i-late000', 'Terminating').set('i-other', 'Pending');
    bed.world.group = { ...group, instances };
    expect(await later(bed, 1)).toMatchObject({ reason: 'AsExpected', writes: 1 });
    expect(remembered(bed)).toEqual(['i-other']);
    expect((await later(bed, 14)).reason).toBe('AsExpected');
    expect((await later(bed, 1)).reason).toBe('NodesNotJoining');
  });

  it('is reported too if somebody deleted its node', async () => {
    const bed = bedWith();
    bed.addNode({ grow: false, instance: 'i-late000' });
    expect(await later(bed, 0)).toMatchObject({ writes: 0 });
    bed.world.nodes.delete('n3');
    await later(bed, 1);
    expect((await later(bed, 15)).reason).toBe('NodesNotJoining');
  });

  it.each(['Standby', 'EnteringStandby', 'Warmed:Stopped', 'Warmed:Pending', 'Detaching', 'Terminating:Wait'])(
    'is ignored in state %s',
    async (state) => {
      const bed = bedWith(state);
      bed.replicas = 2;
      if (bed.world.group) bed.world.group = { ...bed.world.group, desired: 2 };
      expect(await later(bed, 0)).toMatchObject({ writes: 0 });
      expect(await later(bed, 20)).toMatchObject({ reason: 'AsExpected', writes: 0 });
    },
  );

  it('is ignored if the scaler is removing its node', async () => {
    const bed = bedWith();
    const since = bed.now;
    bed.world.ledger = { version: 1, pendingDeletions: [{ node: 'n9', uid: 'uid-n9', instance: 'i-late000', since }] };
    if (bed.world.group) bed.world.group = { ...bed.world.group, steady: true, terminateSuspended: true };
    await later(bed, 0);
    await later(bed, 16);
    expect(bed.world.ledger).not.toHaveProperty('unjoined');
  });

  it('is listed only up to a limit: of 150 such machines, 25 are stored and five are named', async () => {
    const bed = bedWith('InService', 150);
    await later(bed, 0);
    const { message, writes } = await later(bed, 15);
    expect(writes).toBe(0);
    expect(remembered(bed)).toHaveLength(25);
    expect(message).toContain('i-late004 and 20 more.');
    expect(message.length).toBeLessThan(1_024);
  });
});

describe('the stored list of machines without a node', () => {
  it.each([
    ['nothing is written', async () => Promise.reject(new CallError('throttled', 'Throttled', 'no'))],
    [
      'it is written but the answer is lost',
      async (act: () => unknown) => {
        act();
        throw new CallError('unknown', 'Timeout', 'no answer');
      },
    ],
  ])(
    'is stored by the next tick at the latest if its write fails (%s), and the scale-up still happens',
    async (_, struck) => {
      const bed = bedWith();
      bed.replicas = 5;
      const lost: Intercept = async (call, act) => (call.operation === 'writeLedger' ? struck(act) : act());
      const { outcome } = await later(bed, 0, lost);
      expect(outcome?.report.actions).toEqual([{ kind: 'increased', by: 2 }]);
      expect(outcome?.report.errors).toMatchObject([{ operation: 'ledger' }]);
      await later(bed, 1);
      expect(remembered(bed)).toEqual(['i-late000']);
      expect((await later(bed, 15)).reason).toBe('NodesNotJoining');
      expect(bed.takeLog()).toMatchObject({ increaseBy: 2, violations: [] });
    },
  );

  it('stays consistent if two invocations run at once, and only one requests a machine', async () => {
    const bed = bedWith();
    bed.replicas = 4;
    let calls = 0;
    const mixed: Intercept = async (_, act) => {
      for (let lease = (++calls * 7) % 5; lease > 0; lease--) await Promise.resolve();
      return act();
    };
    await Promise.all([bed.tick(mixed), bed.tick(mixed)]);
    expect(remembered(bed)).toEqual(['i-late000']);
    expect(bed.takeLog()).toMatchObject({ increaseBy: 1, violations: [] });
  });

  it('corrects a time that a wrong clock stored far ahead', async () => {
    const bed = bedWith();
    await later(bed, 24 * 60);
    expect(await later(bed, -24 * 60)).toMatchObject({ reason: 'AsExpected', writes: 1 });
    expect(bed.world.ledger.unjoined).toEqual([{ instance: 'i-late000', since: bed.now }]);
    expect((await later(bed, 15)).reason).toBe('NodesNotJoining');
  });

  it('is not written again because two clocks differ by seconds', async () => {
    const bed = bedWith();
    await later(bed, 0);
    expect(await later(bed, -0.5)).toMatchObject({ reason: 'AsExpected', writes: 0 });
  });

  it('is deleted once the provider has no group', async () => {
    const bed = new ScalerBed('custom', 0);
    bed.world.ledger = { version: 1, pendingDeletions: [], unjoined: [{ instance: 'i-1', since: bed.now }] };
    expect(await later(bed, 20)).toMatchObject({ reason: 'AsExpected', writes: 1 });
    expect(bed.world.ledger).not.toHaveProperty('unjoined');
  });
});

describe('a pool that is not acted on', () => {
  it.each([
    ['paused', { paused: true }],
    ['invalid', { replicas: -1 }],
  ])('because it is %s reports no missing machine, and remembers since when it is missing', async (_, extra) => {
    const bed = bedWith();
    await later(bed, 0);
    bed.extra = extra;
    const { reason, writes } = await later(bed, 16);
    expect({ degraded: reason === 'NodesNotJoining', writes }).toEqual({ degraded: false, writes: 0 });
    bed.extra = {};
    expect((await later(bed, 1)).reason).toBe('NodesNotJoining');
  });

  it('because EKS updates its group still reports a missing machine, and writes nothing', async () => {
    const bed = bedWith();
    await later(bed, 0);
    if (bed.world.group) {
      const instances = new Map(bed.world.group.instances).set('i-new', 'InService');
      bed.world.group = { ...bed.world.group, steady: false, instances };
    }
    expect(await later(bed, 15)).toMatchObject({ reason: 'NodesNotJoining', writes: 0 });
  });

  it('because the provider does not answer keeps the stored list', async () => {
    const bed = bedWith();
    await later(bed, 0);
    expect(await later(bed, 1, failingOnce('describe', '500'))).toMatchObject({ writes: 0 });
    expect(remembered(bed)).toEqual(['i-late000']);
  });
});

describe('over HTTP', () => {
  let world: HttpWorld;
  afterEach(() => world.close());

  const minutes = async (count: number) => {
    for (let at = 0; at < count; at++) {
      world.now = (world.now + MINUTE) as EpochMs;
      world.outside.settle();
      expect(await world.run().done).toBe('done');
    }
  };
  const degraded = () => {
    const { status } = world.outside.cluster().store.get('gameservernodes', 'game') as KubeObject;
    const { conditions } = status as { conditions: Record<string, string>[] };
    return conditions.find(({ type }) => type === 'Degraded')?.reason;
  };
  const eventsWith = (of: string) => {
    const events = world.outside.cluster().store.list('events') as unknown as { reason: string }[];
    return events.filter(({ reason }) => reason === of).length;
  };

  it('a machine that does not join causes one event and no second scale-up, until the group replaces it', async () => {
    world = await HttpWorld.start(2, 0);
    world.retarget(2);
    await minutes(3);
    world.outside.machines.failNextJoins(1);
    world.retarget(4);
    await minutes(14);
    expect(degraded()).toBe('AsExpected');
    await minutes(10);
    expect(degraded()).toBe('NodesNotJoining');
    expect(eventsWith('NodesNotJoining')).toBe(1);
    expect(world.outside.groups.get('eks-games')?.desired).toBe(4);
    // Such a machine must not make a tick with nothing to do more expensive.
    world.scaler.leases.requests = 0;
    await minutes(1);
    expect(world.scaler.leases.requests).toBe(2);

    const [lost] = world.outside.machines.list().filter(({ joined }) => !joined);
    world.outside.groups.replaceUnhealthy(lost?.instance ?? '');
    await minutes(5);
    expect(degraded()).toBe('AsExpected');
    expect({ gone: eventsWith('Recovered'), nodes: world.outside.cluster().store.list('nodes').length }).toEqual({
      gone: 1,
      nodes: 4,
    });
    expect(world.outside.violations).toEqual([]);
  });
});

it('Auto Scaling replaces a machine that never joins a group at its minimum', async () => {
  const bed = await WorkloadBed.start(2, [], 1, { min: 2, max: 2 });
  onTestFinished(() => bed.world.close());
  const { machines, groups } = bed.world.outside;
  bed.put({ replicas: 2 });
  await bed.run(1);
  machines.failNextJoins(1);
  groups.replaceUnhealthy(machines.list()[0]?.instance ?? '');
  for (let minute = 0; minute < 90; minute += 5) {
    bed.pass(300);
    await bed.tick();
  }
  expect(machines.list().filter(({ running }) => running)).toMatchObject([{ joined: true }, { joined: true }]);
  expect([bed.alarms(), bed.message(), bed.harm()]).toEqual([['NodesNotJoining'], '', []]);
});

it('a machine that joins while a hook delays its termination is cordoned, and the group reaches its size', async () => {
  const bed = await WorkloadBed.start(1, [], 1, { hookSecondsWithoutNode: 1800 });
  onTestFinished(() => bed.world.close());
  const { machines, store } = bed.world.outside.cluster();
  const letJoin = machines.delayJoins();
  bed.put({ replicas: 2 });
  for (let minute = 0; minute < 70; minute += 5) {
    bed.pass(300);
    await bed.tick();
  }
  const late = machines.list().find(({ ending }) => ending !== undefined);
  letJoin();
  await bed.run(1);
  expect(store.get('nodes', late?.node ?? '')?.spec.unschedulable).toBe(true);
  await bed.run(30);
  expect(machines.list().filter(({ running }) => running)).toMatchObject([{ joined: true }, { joined: true }]);
  expect([late?.running, bed.message(), bed.harm()]).toEqual([false, '', []]);
});
