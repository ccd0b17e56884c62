import { randomUUID } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { OBJECT, ScalerBed } from '../../../test/beds/scaler.ts';
import { MemoryLeaseStore } from '../../../test/doubles/memory-lease-store.ts';
import { MemoryRegistry } from '../../../test/doubles/memory-registry.ts';
import { cronTimes } from '../../cron/croner.ts';
import { CallError } from '../../errors.ts';
import type { EpochMs } from '../../time.ts';
import { type ClusterOutcome, type ReachedCluster, reconcileCluster } from '../reconcile-cluster.ts';
import { machineFateOf } from './machine-fate.ts';
import { BERTH_LABELS } from './node-spec.ts';
import { registrationsIn } from './sync.ts';

/** Tests what happens to registered nodes after their GameServerNode was deleted. */

const CLUSTER = 'eu-central-1/game';
const MINUTE = 60_000;
const NO_ANSWER = new CallError('unknown', 'Timeout', 'no answer');

/** Thrown by a function that has died. It is no CallError, so the code under test does not handle it. */
class Dead extends Error {}

let bed: ScalerBed;
let leases: MemoryLeaseStore;
let berthNodes: MemoryRegistry;
/** Names of the existing objects. Undefined: the cluster does not know the kind. */
let objects: readonly string[] | undefined;
let calls: string[];
/** Runs before each call. */
let beforeCall: (call: string) => void;

async function setUp(kind: 'eks' | 'custom' = 'eks') {
  bed = new ScalerBed(kind, 2);
  for (const _ of [1, 2]) bed.addNode();
  bed.extra = { config: { ...(kind === 'eks' ? { nodegroup: 'games' } : {}), pool: 'eu' } };
  leases = new MemoryLeaseStore();
  berthNodes = new MemoryRegistry('eu');
  berthNodes.before = (operation) => beforeCall(operation);
  [objects, calls, beforeCall] = [[OBJECT], [], () => undefined];
  await tick();
}

beforeEach(() => setUp());

async function tick(deadlineMs = 44_000): Promise<ClusterOutcome> {
  bed.now = (bed.now + MINUTE) as EpochMs;
  berthNodes.takeCalls();
  calls = [];
  const asked = <T>(call: string, answer: () => T) => {
    calls.push(call);
    beforeCall(call);
    return answer();
  };
  bed.world.intercept = async ({ operation }, act) => asked(operation, act);
  const known = (instance: string) => bed.world.elsewhere.has(instance) || bed.world.group?.instances.has(instance);
  const reached: ReachedCluster = {
    objects: {
      list: async () =>
        asked('list objects', () =>
          objects?.map((name) => ({
            name,
            uid: `uid-${name}`,
            resourceVersion: '1',
            generation: 1,
            createdAt: bed.now,
            spec: bed.spec(),
            status: { observedGeneration: 1 },
          })),
        ),
      writeStatus: async () => undefined,
      createEvent: async () => undefined,
    },
    cluster: bed.world.cluster,
    provider: () => bed.world.provider,
    locate: async (instances: readonly string[]) =>
      asked('locate', () => new Map(instances.map((one) => [one, known(one) ? 'elsewhere' : 'gone']))),
  };
  const { now } = bed;
  return reconcileCluster(
    {
      cluster: CLUSTER,
      scheduledAt: now,
      holder: randomUUID(),
      until: (now + 50_000) as EpochMs,
      deadline: (now + deadlineMs) as EpochMs,
    },
    {
      leases,
      reach: async () => reached,
      registrations: registrationsIn(berthNodes),
      times: cronTimes,
      clock: () => bed.now,
    },
  );
}

const eu = () => berthNodes.nodesOf('eu');
const ledgers = () => [...(leases.clusters.get(CLUSTER)?.ledgers.keys() ?? [])];
const registered = () =>
  [...eu().values()].map(({ nodeId, drain, status }) => `${nodeId} ${drain ? 'drained' : 'open'} ${status}`);
const leavingOf = (outcome: ClusterOutcome) => (outcome.kind === 'done' ? outcome.leaving : undefined);
const endMachine = (instance: string) => {
  const { group } = bed.world;
  if (group === undefined) return;
  const instances = new Map([...group.instances].filter(([id]) => id !== instance));
  bed.world.group = { ...group, instances, desired: instances.size };
};
const failing = (label: string) => (call: string) => {
  if (call === label) throw NO_ANSWER;
};

describe('the nodes of a deleted GameServerNode', () => {
  test('are drained, then removed once they hold no task, and the ledger is deleted at the end', async () => {
    berthNodes.change('eu', 'n1', { tasks: 1 });
    objects = [];
    await tick();
    expect(registered()).toEqual(['n1 drained ready', 'n2 drained ready']);
    const outcome = await tick();
    expect(registered()).toEqual(['n1 drained ready']);
    expect(leavingOf(outcome)).toMatchObject([
      {
        name: OBJECT,
        report: {
          actions: [{ kind: 'unregistered', node: 'n2', orphaned: 0 }],
          findings: [
            { message: expect.stringContaining('node n1 no longer belongs to pool eu') },
            { message: 'nodes are still registered in pool eu: their GameServerNode was deleted' },
          ],
        },
      },
    ]);
    berthNodes.change('eu', 'n1', { tasks: 0 });
    expect(leavingOf(await tick())).toMatchObject([{ report: { findings: [], errors: [] } }]);
    expect(registered()).toEqual([]);
    await tick();
    expect(ledgers()).toEqual([]);
    expect(bed.takeLog().violations).toEqual([]);
  });

  test('are removed together with their tasks once their machine has been terminated, not before', async () => {
    berthNodes.change('eu', 'n1', { tasks: 3 });
    objects = [];
    bed.world.nodes.delete('n1');
    for (const _ of [1, 2]) await tick();
    expect(eu().get('n1')).toMatchObject({ status: 'down', drain: true, tasks: 3 });
    beforeCall = failing('locate');
    endMachine('i-1');
    await tick();
    expect(eu().get('n1')).toMatchObject({ tasks: 3 });
    beforeCall = () => undefined;
    const [leaving] = leavingOf(await tick()) ?? [];
    expect(leaving?.report.actions).toEqual([{ kind: 'unregistered', node: 'n1', pool: 'eu', orphaned: 3 }]);
    expect(registered()).toEqual([]);
  });

  test('keep their tasks if the provider cannot be asked about their machines', async () => {
    await setUp('custom');
    bed.changeNode('n1', { providerId: 'aws:///z/i-1' });
    await tick();
    berthNodes.change('eu', 'n1', { tasks: 3 });
    objects = [];
    bed.world.nodes.delete('n1');
    for (const _ of [1, 2, 3]) await tick();
    expect(eu().get('n1')).toMatchObject({ status: 'down', drain: true, tasks: 3 });
    expect(calls).not.toContain('locate');
    berthNodes.change('eu', 'n1', { tasks: 0 });
    await tick();
    expect(registered()).toEqual([]);
  });

  test('keep their tasks though the cluster answers with no objects and no nodes', async () => {
    for (const name of ['n1', 'n2']) berthNodes.change('eu', name, { tasks: 1 });
    const nodes = new Map(bed.world.nodes);
    objects = [];
    bed.world.nodes.clear();
    for (const _ of [1, 2, 3]) await tick();
    objects = [OBJECT];
    for (const [name, node] of nodes) bed.world.nodes.set(name, node);
    await tick();
    expect([...eu().values()]).toMatchObject([1, 2].map(() => ({ drain: false, status: 'ready', tasks: 1 })));
  });

  test('pass to another GameServerNode only once they hold no task, and a new object of the same name takes them back', async () => {
    berthNodes.change('eu', 'n1', { tasks: 1 });
    objects = ['successor'];
    await tick();
    expect(registered()).toEqual(['n1 drained ready', 'n2 drained ready']);
    for (const _ of [1, 2]) await tick();
    expect(registered().sort()).toEqual(['n1 drained ready', 'n2 open ready']);
    expect(eu().get('n2')?.labels[BERTH_LABELS.registeredBy]).toBe('prod/successor');
    objects = [OBJECT];
    for (const _ of [1, 2, 3]) await tick();
    expect(registered().sort()).toEqual(['n1 open ready', 'n2 open ready']);
    expect(eu().get('n1')).toMatchObject({ tasks: 1 });
    expect(eu().get('n2')?.labels[BERTH_LABELS.registeredBy]).toBe(`prod/${OBJECT}`);
    await tick();
    expect(ledgers()).toEqual([OBJECT]);
  });
});

describe('the nodes of a deleted GameServerNode stay as they are', () => {
  test.each(['list objects', 'snapshot'])('if the call %s fails', async (call) => {
    objects = [];
    beforeCall = failing(call);
    const outcome = await tick();
    expect(registered()).toEqual(['n1 open ready', 'n2 open ready']);
    expect(berthNodes.takeCalls()).toEqual([]);
    if (call === 'snapshot') {
      expect(leavingOf(outcome)).toMatchObject([
        { report: { errors: [{ operation: 'read', subject: 'cluster', code: 'Timeout', kind: 'unknown' }] } },
      ]);
    }
    expect(ledgers()).toEqual([OBJECT]);
  });

  test('if the CRD is no longer installed, and the outcome names the GameServerNode', async () => {
    objects = undefined;
    expect(await tick()).toEqual({ kind: 'no-kind', stranded: [OBJECT] });
    expect(registered()).toEqual(['n1 open ready', 'n2 open ready']);
    expect(berthNodes.takeCalls()).toEqual([]);
    objects = [];
    for (const _ of [1, 2, 3]) await tick();
    expect(ledgers()).toEqual([]);
    objects = undefined;
    expect(await tick()).toEqual({ kind: 'no-kind' });
  });

  test('after the deadline, and the report says that time ran out', async () => {
    objects = [];
    expect(leavingOf(await tick(0))).toMatchObject([{ report: { outOfTime: true } }]);
    expect(calls).toEqual(['list objects']);
    expect(berthNodes.takeCalls()).toEqual([]);
  });
});

test('retries a failed registry call for the nodes of a deleted GameServerNode in later ticks', async () => {
  for (const operation of ['list', 'register', 'remove']) {
    await setUp();
    objects = [];
    beforeCall = failing(operation);
    for (const _ of [1, 2]) expect(leavingOf(await tick())?.[0]?.report.findings).not.toEqual([]);
    expect(registered()).not.toEqual([]);
    beforeCall = () => undefined;
    for (const _ of [1, 2, 3]) await tick();
    expect(registered()).toEqual([]);
    expect(ledgers()).toEqual([]);
  }
});

test('later ticks finish unregistering the nodes of a deleted GameServerNode, wherever a tick crashes', async () => {
  let deaths = 0;
  for (let after = 0, dead = true; dead; after++) {
    await setUp();
    berthNodes.change('eu', 'n1', { tasks: 3 });
    objects = [];
    bed.world.nodes.delete('n1');
    endMachine('i-1');
    await tickThatDies(after).then(
      () => {
        dead = false;
      },
      (error: unknown) => {
        if (!(error instanceof Dead)) throw error;
        deaths += 1;
      },
    );
    for (const _ of [1, 2, 3, 4]) await tick();
    expect(registered()).toEqual([]);
    expect(ledgers()).toEqual([]);
  }
  expect(deaths).toBeGreaterThan(4);
});

async function tickThatDies(after: number): Promise<ClusterOutcome> {
  let left = after;
  beforeCall = () => {
    if (left === 0) throw new Dead();
    left -= 1;
  };
  try {
    return await tick();
  } finally {
    beforeCall = () => undefined;
  }
}

test('a tick makes no cleanup calls unless a deleted GameServerNode has registered nodes', async () => {
  const { requests } = leases;
  await tick();
  expect(calls).toEqual(['list objects', 'validate', 'describe', 'snapshot']);
  expect(berthNodes.takeCalls()).toEqual(['read']);
  expect(leases.requests - requests).toBe(2);
  objects = [];
  for (const _ of [1, 2, 3]) await tick();
  const forgotten = leases.requests;
  await tick();
  expect(calls).toEqual(['list objects']);
  expect(leases.requests - forgotten).toBe(2);
});

test('does not confuse two machines that had the same node name one after the other', () => {
  const seen = {
    nodeId: 'n1',
    capacity: {},
    status: 'ready' as const,
    drain: false,
    ineligible: false,
    revision: 1,
    labels: { [BERTH_LABELS.uid]: 'u2', [BERTH_LABELS.instance]: 'i-2' },
  };
  const group = { steady: true, desired: 1, min: 0, max: 1, instances: new Map([['i-2', 'InService']]) };
  const view = {
    snapshot: { nodes: [] },
    locations: new Map(),
    ended: ['u1'],
    group: { ...group, terminateSuspended: false },
  };
  const ended = { kind: 'machine-ended', node: 'n1' } as const;
  expect(
    machineFateOf(seen, {
      ...view,
      actions: [
        { ...ended, instance: 'i-1' },
        { kind: 'node-deleted', node: 'n1' },
      ],
    }),
  ).toBe('unsure');
  expect(machineFateOf(seen, { ...view, actions: [{ ...ended, instance: 'i-2' }] })).toBe('ended');
  expect(machineFateOf(seen, { ...view, actions: [], ended: ['u2'] })).toBe('ended');
});
