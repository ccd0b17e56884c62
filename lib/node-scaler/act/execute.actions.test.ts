import { describe, expect, it } from 'vitest';
import type { ScalerBed } from '../../../test/beds/scaler.ts';
import { aPoolState, aSpec, NOW, OBJECT } from '../../../test/beds/scaler-plain.ts';
import { afterCall, changeGroup, drainingPool, settledPool } from '../../../test/beds/scaler-pool.ts';
import { changeLedger, gkePool, inZones, launch, recordRemoval } from '../../../test/beds/scaler-providers.ts';
import { untouched } from '../../../test/beds/scaler-registered.ts';
import { failing } from '../../../test/doubles/failing-calls.ts';
import type { Intercept, WorldCall } from '../../../test/doubles/scaler/world.ts';
import { cronTimes } from '../../cron/croner.ts';
import { ADMISSION_DENIED, CallError } from '../../errors.ts';
import type { EpochMs } from '../../time.ts';
import type { TickContext } from '../context/tick-context.ts';
import { createSharedState } from '../shared-state.ts';
import type { Operation, PlannedAction } from '../state/actions.ts';
import { EXCLUDED_LABEL, NODE_ANNOTATIONS } from '../state/annotations.ts';
import { classify, type PoolNode } from '../state/node-pool.ts';
import type { ObservedGameServer, ObservedNode, PendingDeletion } from '../state/observation.ts';
import type { Provider } from '../state/ports.ts';
import { execute } from './execute.ts';

/** Carries out given plans, so that each action is tested without the circumstances that lead to it. */

type Plan = (node: (name: string) => PoolNode) => PlannedAction[];

/** Carries out a plan with 50 seconds left. `calls` has the calls that it made, and `did` its actions. */
async function carryOut(bed: ScalerBed, plan: Plan, intercept = untouched, earlier: Partial<TickContext> = {}) {
  const { world, now } = bed;
  const { cluster, group, ledger, provider } = world;
  const [spec, snapshot] = [aSpec(bed.spec()), await cluster.snapshot()];
  const pool = classify(aPoolState({ spec, snapshot, group, ledger, now }));
  const context: TickContext = {
    ...{ object: OBJECT, spec, cluster, provider, group, pool, ledger, ledgerStore: world.ledgerStore },
    ...{ clock: () => bed.now, deadline: (now + 50_000) as EpochMs, halted: false, outOfTime: false },
    ...{ actions: [], errors: [], findings: [], throttled: new Set(), missingPermissions: new Set() },
    ...{ changed: new Map(), waits: new Map(), blockedNodes: new Map(), registered: undefined },
    readVolumes: async () => ({ ok: true, value: [] }),
    ...createSharedState([{ name: OBJECT, spec }], snapshot, undefined, { cluster, now, times: cronTimes }),
    ...earlier,
  };
  const calls: string[] = [];
  world.intercept = (call, act) => {
    calls.push(call.operation);
    return intercept(call, act);
  };
  await execute(
    plan((name) => pool.nodes.find(({ node }) => node.name === name) as PoolNode),
    context,
  );
  world.intercept = untouched;
  return { ...context, calls, did: context.actions.map(({ kind }) => kind) };
}

const stallingAfter = (bed: ScalerBed, call: WorldCall['operation'], seconds = 50, nth = 1) =>
  afterCall(call, () => Object.assign(bed, { now: bed.now + seconds * 1000 }), nth);

const ENTRY: PendingDeletion = { node: 'n9', uid: 'uid-n9', instance: 'i-9', since: NOW };
const ORDER = { count: 1, since: NOW, baseline: [] };
const ENDING = { announced: { kind: 'ending', what: 'a Spot interruption' } } as const;

const on =
  (kind: 'cordon' | 'uncordon' | 'clear-annotations' | 'rejoin' | 'warn' | 'remove' | 'revive', name: string): Plan =>
  (node) => [{ kind, node: node(name) }];
const vacate: Plan = (node) => [{ kind: 'vacate', node: node('n1'), moving: node('n1').plainPods ?? [] }];
const swap: Plan = (node) => [{ kind: 'swap', stuck: node('n2'), node: node('n1') }];
const deleteServers =
  (limit = 10, names = ['n2']): Plan =>
  (node) => [{ kind: 'delete-servers', nodes: names.map(node), limit }];

describe.each<[string, Plan, Operation, WorldCall['operation'][]]>([
  ['forget', () => [{ kind: 'forget', entry: ENTRY }], 'ledger', ['writeLedger']],
  ['confirm', () => [{ kind: 'confirm', entry: ENTRY }], 'ledger', ['writeLedger']],
  ['forget-order', () => [{ kind: 'forget-order' }], 'ledger', ['writeLedger']],
  ['revive', on('revive', 'n2'), 'annotate', ['readNode']],
  ['cordon', on('cordon', 'n1'), 'cordon', ['readNode', 'cordon']],
  ['uncordon', on('uncordon', 'n2'), 'uncordon', ['readNode', 'uncordon']],
  ['clear-annotations', on('clear-annotations', 'n1'), 'annotate', ['readNode', 'annotate']],
  ['rejoin', on('rejoin', 'n2'), 'annotate', ['readNode', 'annotate']],
  ['warn', on('warn', 'n2'), 'warnGameServer', ['warnGameServer']],
  ['increase', () => [{ kind: 'increase', order: { by: 1, from: 2 } }], 'increase', ['increase']],
  ['delete-servers', deleteServers(), 'deleteGameServer', ['listGameServers', 'readNode', 'deleteGameServer']],
])('the action %s', (_, plan, operation, expected) => {
  function pool(): ScalerBed {
    const bed = drainingPool();
    recordRemoval(bed, 'n9');
    for (const state of ['Ready', 'Allocated']) bed.addServer('n2', state);
    return bed;
  }

  it(`makes the calls ${expected.join(', ')}`, async () => {
    expect(await carryOut(pool(), plan)).toMatchObject({ calls: expected, errors: [] });
  });

  it(`makes no call once ${operation} was throttled`, async () => {
    expect((await carryOut(pool(), plan, untouched, { throttled: new Set([operation]) })).calls).toEqual([]);
  });
});

describe("a tick's 50 seconds", () => {
  const WRITE: PlannedAction = { kind: 'forget-order' };

  it.each<[string, number, boolean, Partial<ObservedNode>, boolean]>([
    ['before a removal', 29, true, {}, true],
    ['before a removal', 30, false, {}, true],
    ['without a removal', 49, true, {}, false],
    ['before a removal, for an interrupted node', 49, true, ENDING, true],
  ])('%s leave time to delete a server after %i seconds: %s', async (_, seconds, deletes, fields, removes) => {
    const bed = settledPool(3, 1);
    for (const name of ['n2', 'n3']) bed.drain(name);
    bed.changeNode('n2', fields);
    bed.addServer('n2', 'Ready');
    const plan: Plan = (node) => [
      WRITE,
      ...deleteServers(10, ['n2', 'n3'])(node),
      ...(removes ? on('remove', 'n3')(node) : []),
    ];
    const { did } = await carryOut(bed, plan, stallingAfter(bed, 'writeLedger', seconds));
    expect([did.includes('server-deleted'), did.includes('machine-ended')]).toEqual([deletes, removes]);
  });

  it.each<[WorldCall['operation'], number, number, string[]]>([
    ['annotate', 1, 39, ['cordoned', 'machine-ended']],
    ['annotate', 1, 40, ['machine-ended']],
    ['annotate', 1, 46, ['machine-ended']],
    ['annotate', 1, 47, []],
    ['podsOn', 2, 49, ['cordoned', 'machine-ended']],
  ])('with a batch, and a call %s number %i that takes %i seconds, suffice for %j', async (call, nth, seconds, all) => {
    const { bed } = gkePool(3, 1);
    bed.drain('n3');
    const plan: Plan = (node) => [...on('remove', 'n3')(node), ...on('cordon', 'n2')(node)];
    expect((await carryOut(bed, plan, stallingAfter(bed, call, seconds, nth))).did).toEqual(all);
  });
});

describe('a removal whose Node is gone', () => {
  const KARPENTER = { karpenter: { name: 'apps' } } as Partial<TickContext>;

  it.each<[string, Partial<TickContext>, Intercept, string[]]>([
    ['with a group', {}, untouched, ['node-deleted']],
    ['with Karpenter', KARPENTER, untouched, ['machine-ended', 'node-deleted']],
    ['if the ledger cannot be written', {}, failing('writeLedger', 'unknown').intercept, []],
  ])('is confirmed %s', async (_, earlier, intercept, kinds) => {
    const bed = drainingPool();
    recordRemoval(bed, 'n9');
    const { actions } = await carryOut(bed, () => [{ kind: 'confirm', entry: ENTRY }], intercept, earlier);
    expect(actions).toEqual(kinds.map((kind) => ({ kind, node: 'n9' })));
  });

  it.each([
    [undefined, true],
    ['rejected', false],
  ] as const)('that empties a zone, with a failure of the protection (%s), is finished: %s', async (failure, ends) => {
    const bed = settledPool(2, 2);
    launch(bed, 'i-3');
    recordRemoval(bed, 'n3');
    inZones(bed, 'aab').failure = failure;
    const { did } = await carryOut(bed, () =>
      bed.world.ledger.pendingDeletions.map((entry) => ({ kind: 'finish', entry })),
    );
    expect(did.includes('machine-ended')).toBe(ends);
  });
});

describe('the annotations of a node', () => {
  const keysOf = ({ world }: ScalerBed, name: string) => Object.keys(world.nodes.get(name)?.annotations ?? {});
  const { cordonedBy, cordonedAt, moving, movingVolumes, excludedSince } = NODE_ANNOTATIONS;

  it.each([
    ['a cordon', on('cordon', 'n1'), [cordonedBy, cordonedAt]],
    ['a shrink step', vacate, [cordonedBy, cordonedAt, moving, movingVolumes]],
  ])('record %s', async (_, plan, keys) => {
    const bed = settledPool(2, 1);
    expect(await carryOut(bed, plan)).toMatchObject({ calls: ['readNode', 'cordon'], did: ['cordoned'] });
    expect(keysOf(bed, 'n1')).toEqual(keys);
  });

  it.each<[string, boolean, (bed: ScalerBed) => unknown]>([
    ['stays as it was', false, () => undefined],
    ['is put on hold', true, (bed) => bed.annotate('n2', NODE_ANNOTATIONS.hold, 'debugging')],
  ])('that is to rejoin its load balancers and %s still exclude it: %s', async (_, isOut, change) => {
    const bed = drainingPool();
    bed.annotate('n2', excludedSince, new Date(bed.now).toISOString());
    bed.changeNode('n2', { labels: { ...bed.world.nodes.get('n2')?.labels, [EXCLUDED_LABEL]: 'true' } });
    change(bed);
    await carryOut(bed, on('rejoin', 'n2'));
    const labels = bed.world.nodes.get('n2')?.labels ?? {};
    expect([EXCLUDED_LABEL in labels, keysOf(bed, 'n2').includes(excludedSince)]).toEqual([isOut, isOut]);
  });
});

describe.each([
  ['a shrink step', vacate, ['cordoned']],
  ['a swap of drains', swap, ['uncordoned', 'cordoned']],
])('%s', (_, plan, kinds) => {
  function withPods(): ScalerBed {
    const bed = drainingPool();
    for (const name of ['api', 'web']) bed.addPod('n1', name);
    bed.addPod('n1', 'old', { deleting: true });
    bed.world.budgeted.add('old');
    return bed;
  }

  it('cordons a node whose running pods may all be evicted', async () => {
    expect((await carryOut(withPods(), plan)).did).toEqual(kinds);
  });

  it('notes the pod whose eviction a webhook would deny, and reports no error', async () => {
    const denying: Intercept = async ({ subject }, act) => {
      if (subject === 'web') throw new CallError('rejected', ADMISSION_DENIED, 'a policy forbids it');
      return act();
    };
    const { did, errors, blockedNodes } = await carryOut(withPods(), plan, denying);
    expect([did, errors, blockedNodes.get('n1')?.name]).toEqual([[], [], 'web']);
  });

  it('neither cordons nor blames a node once evictions are throttled', async () => {
    const { did, blockedNodes } = await carryOut(withPods(), plan, untouched, { throttled: new Set(['evictPod']) });
    expect([did, blockedNodes.size]).toEqual([[], 0]);
  });
});

it('a swap cordons no node if the stuck one cannot be uncordoned', async () => {
  expect((await carryOut(drainingPool(), swap, failing('uncordon', 'conflict').intercept)).did).toEqual([]);
});

it('a swap cordons no node if the stuck one was changed in this tick, and stays cordoned', async () => {
  const plan: Plan = (node) => [...on('rejoin', 'n2')(node), ...swap(node)];
  expect((await carryOut(drainingPool(), plan, failing('uncordon', 'conflict').intercept)).did).toEqual([]);
});

describe('a request for machines', () => {
  const ended = (instance?: string) => ({ kind: 'machine-ended', node: 'n', ...(instance && { instance }) }) as const;

  it.each<[object, object]>([
    [{ from: 5 }, { from: 2 }],
    [
      { from: 5, part: 'a', instances: new Map([['i-1', 'InService']]) },
      { from: 4, part: 'a' },
    ],
    [{}, {}],
  ])('with %j allows for the terminations of the tick: %j', async (fields, expected) => {
    const bed = drainingPool();
    const sent: object[] = [];
    const provider: Provider = { ...bed.world.provider, increase: async (order) => void sent.push(order) };
    const actions = [ended('i-1'), ended('i-2'), ended(), { kind: 'node-deleted', node: 'n1' } as const];
    await carryOut(bed, () => [{ kind: 'increase', order: { by: 1, ...fields } }], untouched, { provider, actions });
    expect(sent).toEqual([{ by: 1, ...expected }]);
  });

  it("stores the cloud's operation in the ledger", async () => {
    const bed = drainingPool();
    const operations = [{ kind: 'end', group: 'games', since: NOW, instances: [] }] as const;
    const provider: Provider = {
      ...bed.world.provider,
      increase: async (_, record) => void (await record?.(operations)),
    };
    await carryOut(bed, () => [{ kind: 'increase', order: { by: 1 } }], untouched, { provider });
    expect(bed.world.ledger.operations).toEqual(operations);
  });

  it('is not made while the group is busy', async () => {
    const bed = drainingPool();
    changeGroup(bed, { busy: true });
    expect((await carryOut(bed, () => [{ kind: 'increase', order: { by: 1, from: 2 } }])).calls).toEqual([]);
  });

  it.each<[WorldCall['operation'], object | undefined, string[]]>([
    ['increase', ORDER, ['writeLedger', 'increase', 'writeLedger']],
    ['increase', undefined, ['writeLedger', 'increase', 'writeLedger']],
    ['writeLedger', ORDER, ['writeLedger']],
  ])('to a hook whose call %s is rejected leaves %j in the ledger', async (call, before, expected) => {
    const bed = settledPool(1, 3, {}, 'custom');
    if (before) changeLedger(bed, { pendingIncrease: ORDER });
    const { version: _, ...ledger } = bed.world.ledger;
    const plan: Plan = () => [{ kind: 'increase', order: { by: 1, entry: { ...ORDER, count: 2 } } }];
    expect((await carryOut(bed, plan, failing(call, 'rejected').intercept)).calls).toEqual(expected);
    expect(bed.world.ledger).toStrictEqual({ ...ledger, version: expect.any(Number) });
  });

  it('that a group rejects is reported, and writes nothing to the ledger', async () => {
    const plan: Plan = () => [{ kind: 'increase', order: { by: 100, from: 2 } }];
    expect(await carryOut(drainingPool(), plan)).toMatchObject({
      calls: ['increase'],
      errors: [{ operation: 'increase' }],
    });
  });
});

describe('the deletion of spare servers', () => {
  function withServers(count: number, extra: object = {}): ScalerBed {
    const bed = drainingPool(extra);
    for (let at = 0; at < count; at++) bed.addServer('n2', 'Ready');
    return bed;
  }

  it('ignores the limit on an interrupted node, and leaves all of it to the others', async () => {
    const bed = withServers(2);
    const other = bed.addNode();
    bed.drain(other);
    bed.changeNode('n2', ENDING);
    for (const _ of [1, 2]) bed.addServer(other, 'Ready');
    const counts = [];
    for (const limit of [1, 0]) {
      counts.push((await carryOut(bed, deleteServers(limit, ['n2', other]))).did.length);
      bed.addServer('n2', 'Ready');
    }
    expect(counts).toEqual([3, 1]);
  });

  it('does not count a server that a webhook protects against the limit', async () => {
    const denying: Intercept = async ({ subject }, act) => {
      if (subject === 'g3') throw new CallError('rejected', ADMISSION_DENIED, 'a policy forbids it');
      return act();
    };
    expect((await carryOut(withServers(3), deleteServers(1), denying)).actions).toMatchObject([{ name: 'g4' }]);
  });

  it('reads the node again after five servers', async () => {
    const { calls } = await carryOut(withServers(7), deleteServers());
    expect(calls.flatMap((call, at) => (call === 'readNode' ? at : []))).toEqual([1, 7]);
  });

  it('reads a node only once if its drain was cancelled', async () => {
    const bed = withServers(7);
    const uncordons = afterCall('listGameServers', () => bed.changeNode('n2', { unschedulable: false }));
    expect((await carryOut(bed, deleteServers(), uncordons)).calls).toEqual(['listGameServers', 'readNode']);
  });

  it.each<[WorldCall['operation'], string[]]>([
    ['listGameServers', []],
    ['readNode', ['readNode']],
  ])('ends if the time runs out during %s', async (call, more) => {
    const bed = withServers(2);
    expect((await carryOut(bed, deleteServers(), stallingAfter(bed, call))).calls).toEqual([
      'listGameServers',
      ...more,
    ]);
  });

  it('reads no further node once a deletion is throttled', async () => {
    const bed = withServers(1);
    bed.drain('n1');
    bed.addServer('n1', 'Ready');
    const { calls } = await carryOut(
      bed,
      deleteServers(10, ['n1', 'n2']),
      failing('deleteGameServer', 'throttled').intercept,
    );
    expect(calls).toEqual(['listGameServers', 'readNode', 'deleteGameServer']);
  });

  it.each([
    [[], ['a']],
    [['a'], ['b']],
  ])('with a limit of one and a budget for the idle pods %j evicts %j', async (budgeted, names) => {
    const bed = drainingPool({ sessions: { podSelector: 'app=arena', allocatedWhen: 'busy=true' } });
    for (const name of ['a', 'b', 'c']) bed.addPod('n2', name, { labels: { app: 'arena' } });
    for (const name of budgeted) bed.world.budgeted.add(name);
    expect((await carryOut(bed, deleteServers(1))).actions).toMatchObject(names.map((name) => ({ name, node: 'n2' })));
  });

  it.each<[string, Partial<ObservedNode>, boolean]>([
    ['is active', {}, true],
    ['was cordoned by somebody', { unschedulable: true }, false],
    ['has an interruption notice', { announced: { kind: 'at-risk', what: 'maintenance' } }, false],
    ['is held by another tool', { taints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] }, false],
  ])('counts the Ready server of a node that %s (%j) for a minimum: %s', async (_, fields, counts) => {
    const bed = withServers(1, { minReadyServers: 1 });
    bed.addServer('n1', 'Ready');
    bed.changeNode('n1', fields);
    expect((await carryOut(bed, deleteServers())).did).toEqual(counts ? ['server-deleted'] : []);
  });

  it.each<[number, string[], boolean]>([
    [14, [], false],
    [15, [], true],
    [15, ['Starting'], false],
  ])('that a minimum has held up for %i minutes, while %j can go, is overdue: %s', async (minutes, states, overdue) => {
    const bed = withServers(1, { minReadyServers: 1, joinSeconds: 900 });
    for (const state of states) bed.addServer('n2', state);
    bed.drain('n2', minutes);
    expect((await carryOut(bed, deleteServers())).waits.get('n2')).toMatchObject({ overdue, cause: 'minimum' });
  });

  it.each<[string, number, Partial<ObservedGameServer>, boolean]>([
    ['Starting', 0, { state: 'Ready' }, true],
    ['Starting', 1, { state: 'Ready' }, false],
    ['Starting', 1, { state: 'Scheduled' }, true],
    ['Ready', 1, {}, true],
    ['Ready', 0, { state: 'Shutdown' }, false],
  ])('of a %s one, with a minimum of %i, is repeated after the change %j: %s', async (state, least, change, again) => {
    const bed = drainingPool({ minReadyServers: least });
    bed.addServer('n1', 'Ready');
    const name = bed.addServer('n2', state);
    const changes = afterCall('readNode', () => bed.changeServer(name, change));
    expect((await carryOut(bed, deleteServers(), changes)).did).toEqual(again ? ['server-deleted'] : []);
  });

  it.each<[string, Partial<ObservedGameServer>, Intercept, string[]]>([
    ['has a session', { state: 'Allocated' }, untouched, ['deleteGameServer']],
    ['cannot be read', {}, failing('readGameServer', 'unknown').intercept, ['read']],
  ])('reports a changed server that %s', async (_, change, intercept, operations) => {
    const bed = withServers(1);
    const changing: Intercept = (call, act) => {
      if (call.operation === 'readNode') bed.changeServer('g3', change);
      return intercept(call, act);
    };
    const { errors } = await carryOut(bed, deleteServers(), changing);
    expect(errors).toMatchObject(operations.map((operation) => ({ operation, subject: 'g3' })));
  });
});

describe('the warning of game sessions', () => {
  it.each<[string, Intercept, number]>([
    ['names the notice', untouched, 1],
    ['is not reported if it fails', failing('warnGameServer', 'unknown').intercept, 0],
  ])('%s', async (_, intercept, warned) => {
    const bed = drainingPool();
    bed.changeNode('n2', ENDING);
    const name = bed.addServer('n2', 'Allocated');
    const { actions, errors } = await carryOut(bed, on('warn', 'n2'), intercept);
    const action = { kind: 'session-warned', namespace: 'default', name, what: 'a Spot interruption' };
    expect([actions, errors]).toMatchObject(warned ? [[action], []] : [[], [{ operation: 'warnGameServer' }]]);
  });
});
