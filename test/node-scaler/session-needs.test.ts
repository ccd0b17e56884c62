import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { RemainingRoom } from '../../lib/node-scaler/keep/remaining-room.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import { type ObservedPod, POD_ANNOTATIONS } from '../../lib/node-scaler/state/observation.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { ClusterBed, MINUTE_MS } from '../beds/scaler-cluster.ts';
import { aGamePod, aNode, aSnapshot } from '../beds/scaler-plain.ts';
import { did, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';

const cpu = (thousandths: number) => ({ requests: { cpu: thousandths, memory: 0 } });
const DNS = { ownerName: 'dns', priority: 2_000_000_000, ready: true, ...cpu(100) };
const AGONES = { ...DNS, ownerName: 'agones', priority: 1_000_000, labels: { 'agones.dev/role': 'controller' } };
const API = { ownerName: 'api', priority: 1_000, ready: true, ...cpu(100) };
const GAMES_ONLY = { taints: [{ key: 'games', effect: 'NoSchedule' }] };

/** A pool of nodes with one CPU, of which those beyond `replicas` are draining. */
function shrinking(nodes: number, replicas: number, extra: object = {}): ScalerBed {
  const bed = settledPool(nodes, replicas, { loadBalancerSeconds: 0, ...extra });
  for (let at = 1; at <= nodes; at++) bed.changeNode(`n${at}`, { allocatable: { cpu: '1' } });
  for (let at = replicas + 1; at <= nodes; at++) bed.drain(`n${at}`);
  return bed;
}

function addGame(bed: ScalerBed, node: string, fields: Partial<ObservedPod> = cpu(1_000), state = 'Allocated'): string {
  const name = bed.addServer(node, state);
  bed.world.pods.set(`default/${name}`, aGamePod(node, { name, ...fields }));
  return name;
}

async function waitOf(bed: ScalerBed, node: string): Promise<string | undefined> {
  const { did, status } = await nextTick(bed);
  expect(did).toEqual([]);
  return status.drains?.find((one) => one.node === node)?.waitsFor;
}

describe('a pod on a draining node that might preempt a game session', () => {
  it('stays while the remaining nodes are full, says why, and goes once a game has ended', async () => {
    const bed = shrinking(2, 1);
    const game = addGame(bed, 'n1', cpu(500));
    const other = addGame(bed, 'n1', cpu(500));
    bed.addPod('n2', 'api', API);
    expect(await waitOf(bed, 'n2')).toBe(
      `no remaining node has room for default/api, so the scheduler could preempt the session default/${game} for it`,
    );
    bed.removeServer(other);
    expect(await did(bed)).toEqual(['pod-evicted api']);
  });

  it.each<[string, (bed: ScalerBed) => unknown, Partial<ObservedPod>]>([
    ['has the same priority', (bed) => addGame(bed, 'n1', { ...cpu(1_000), priority: 1_000 }), {}],
    ['never preempts', (bed) => addGame(bed, 'n1'), { neverPreempts: true }],
    [
      'cannot run beside it',
      (bed) => addGame(bed, 'n1'),
      { constraints: { nodeSelector: { a: 'b' }, tolerations: [] } },
    ],
    ['would preempt only an idle server', (bed) => addGame(bed, 'n1', cpu(1_000), 'Ready'), {}],
    [
      'is on a machine with an interruption notice',
      (bed) => [addGame(bed, 'n1'), bed.changeNode('n2', { announced: { kind: 'at-risk', what: 'maintenance' } })],
      {},
    ],
  ])('is evicted without room if it %s', async (_, arrange, fields) => {
    const bed = shrinking(2, 1);
    arrange(bed);
    bed.addPod('n2', 'api', { ...API, ...fields });
    expect(await did(bed)).toContain('pod-evicted api');
  });

  it.each<[string, object, Partial<ObservedPod>]>([
    ['of another framework', { sessions: { podSelector: 'app=arena' } }, { labels: { app: 'arena' } }],
    ['that is a do-not-evict pod', {}, { annotations: { [POD_ANNOTATIONS.safeToEvict]: 'false' } }],
  ])('is also kept if it could preempt a session %s', async (_, spec, session) => {
    const bed = shrinking(2, 1, spec);
    bed.addPod('n1', 'match', { ...cpu(1_000), ...session });
    bed.addPod('n2', 'api', API);
    expect(await waitOf(bed, 'n2')).toContain('preempt the session default/match');
  });

  it.each([
    [0, ['pod-evicted api']],
    [-5, []],
  ])(
    'may take the room of a placeholder of priority -1 only if sessions rank above that (their priority: %i)',
    async (priority, actions) => {
      const bed = shrinking(2, 1);
      addGame(bed, 'n1', { ...cpu(500), priority });
      bed.addPod('n1', 'placeholder', { ...cpu(500), priority: -1 });
      bed.addPod('n2', 'api', API);
      expect(await did(bed)).toEqual(actions);
    },
  );

  it.each([
    ['stays if its disk space is free only beside a game', 0, []],
    ['goes if no preemption would free its disk space', 15, ['pod-evicted api']],
  ])('%s', async (_, besideGame, actions) => {
    const bed = shrinking(3, 2);
    const disk = (gibibytes: number) => ({ otherRequests: { 'ephemeral-storage': gibibytes * 2 ** 30 } });
    for (const node of ['n1', 'n2']) bed.changeNode(node, { allocatable: { cpu: '1', 'ephemeral-storage': '18Gi' } });
    addGame(bed, 'n1');
    bed.addPod('n1', 'logs', { priority: API.priority, ...disk(besideGame) });
    bed.addPod('n2', 'cache', disk(10));
    bed.addPod('n3', 'api', { ...API, ...disk(10) });
    expect(await did(bed)).toEqual(actions);
  });

  it.each([
    ['b', []],
    ['c', ['pod-evicted api']],
  ])(
    'and has a zone spread is evicted only if a zone with the fewest replicas has room (room in zone %s)',
    async (zone, actions) => {
      const bed = shrinking(4, 3);
      for (const [at, one] of ['a', 'b', zone, 'a'].entries())
        bed.changeNode(`n${at + 1}`, { labels: { 'eks.amazonaws.com/nodegroup': 'games', zone: one } });
      addGame(bed, 'n1');
      bed.addPod('n2', 'other', { ...API, spreadBy: ['zone'] });
      bed.addPod('n4', 'api', { ...API, spreadBy: ['zone'] });
      expect(await did(bed)).toEqual(actions);
    },
  );

  it('and tolerates a cordon stays for the games of a draining node', async () => {
    const bed = shrinking(2, 0);
    const game = addGame(bed, 'n1');
    const tolerations = [{ key: '', operator: 'Exists', value: '', effect: '' }];
    bed.addPod('n2', 'api', { ...API, constraints: { nodeSelector: {}, tolerations } });
    expect(await waitOf(bed, 'n2')).toContain(`preempt the session default/${game}`);
  });

  it('does not count on the room of a pod that is still terminating', async () => {
    const bed = shrinking(2, 1);
    addGame(bed, 'n1', cpu(500));
    bed.addPod('n1', 'old', { ...cpu(500), deleting: true });
    bed.addPod('n2', 'api', API);
    expect(await waitOf(bed, 'n2')).toContain('no remaining node has room');
  });

  it('does not count on a node that the same tick cordons', async () => {
    const bed = shrinking(3, 2);
    addGame(bed, 'n1');
    bed.addPod('n3', 'api', API);
    bed.replicas = 1;
    expect(await did(bed)).toEqual(['cordoned n2']);
  });

  it('waits for the next tick if a pod that left before it may take its room', async () => {
    const bed = shrinking(3, 2);
    addGame(bed, 'n1', cpu(650));
    addGame(bed, 'n2', cpu(550));
    bed.addPod('n3', 'web', cpu(300));
    bed.addPod('n3', 'api', { ...API, ...cpu(400) });
    const first = await nextTick(bed);
    expect(first.did).toEqual(['pod-evicted web']);
    expect(first.status.drains?.[0]?.waitsFor).toContain('default/api waits until');
    bed.addPod('n1', 'web', cpu(300));
    expect(await did(bed)).toEqual(['pod-evicted api']);
  });

  it('is not held up by a pod that its budget keeps', async () => {
    const bed = shrinking(2, 1);
    addGame(bed, 'n1', cpu(500));
    bed.addPod('n2', 'web', cpu(500));
    bed.world.budgeted.add('web');
    bed.addPod('n2', 'api', API);
    expect(await did(bed)).toEqual(['pod-evicted api']);
  });

  it('is kept even if it is an idle game server, whose replacement would preempt the game', async () => {
    const bed = shrinking(2, 1);
    const game = addGame(bed, 'n1');
    const idle = addGame(bed, 'n2', { ...cpu(500), priority: 10 }, 'Ready');
    bed.changeServer(idle, { fleet: 'ranked' });
    expect(await waitOf(bed, 'n2')).toContain(`preempt the session default/${game}`);
    bed.removeServer(game);
    expect(await did(bed)).toEqual([`server-deleted ${idle}`]);
  });

  it('keeps its node, and another node goes in its place', async () => {
    const bed = new ClusterBed();
    bed.addNode();
    for (const node of ['n1', 'n2', 'n3']) bed.changeNode(node, { allocatable: { cpu: '1' } });
    addGame(bed, 'n1');
    bed.addPod('n2', 'web', cpu(500));
    bed.addPod('n3', 'api', { ...API, ...cpu(100), constraints: { nodeSelector: {}, tolerations: [] } });
    bed.changeNode('n2', { allocatable: { cpu: '500m' } });
    bed.drain('n3');
    await bed.pass(2);
    expect([...bed.world.nodes.values()].filter((node) => node.unschedulable).map(({ name }) => name)).toEqual(['n2']);
    expect(bed.world.pods.get('default/api')?.deleting).toBeUndefined();
  });

  it.each([
    [1_000, 'increased 1'],
    [900, 'uncordoned n1'],
  ])(
    'and is Pending gets a draining node back only if it fits without preemption (games use %i millicores: "%s")',
    async (taken, action) => {
      const bed = shrinking(1, 0);
      addGame(bed, 'n1', cpu(taken));
      const waiting = { since: bed.now, nodeSelector: {}, tolerations: [] };
      bed.addPod('n1', 'dns', { ...DNS, nodeName: undefined, ready: false, phase: 'Pending', waiting });
      bed.replicas = 1;
      expect(await did(bed)).toEqual([action]);
    },
  );
});

describe.each([
  ['a critical workload', DNS],
  ["Agones's controller", AGONES],
])('the last replica of %s', (words, fields) => {
  /** A game runs on n1, and the replicas on n2 and n3. */
  function night(extra: object = {}): { bed: ScalerBed; game: string } {
    const bed = shrinking(3, 0, { ignoreBudgetsAtZero: true, ...extra });
    for (const node of ['n2', 'n3']) bed.addPod(node, `on-${node}`, fields);
    return { bed, game: addGame(bed, 'n1') };
  }

  it('stays for a game at a target of 0, without an alarm, and goes after it', async () => {
    const { bed, game } = night();
    expect(await did(bed)).toEqual(['pod-evicted on-n2']);
    bed.removeServer('on-n2');
    expect(await did(bed)).toEqual(removalOf('n2'));
    expect(await waitOf(bed, 'n3')).toContain(
      `no remaining node has room for default/on-n3, which is the last replica of ${words}`,
    );
    pass(bed, 120);
    expect(await nextTick(bed)).toMatchObject({ did: [], degraded: 'AsExpected: ' });
    bed.removeServer(game);
    expect(await did(bed)).toContain('pod-evicted on-n3');
  });

  it('keeps its machine when ignoreBudgetsAtZero removes the other replica, although that still looks ready', async () => {
    const { bed } = night({ evictionSeconds: 60 });
    bed.world.budgeted.add('on-n2').add('on-n3');
    const actions = [];
    for (let tick = 0; tick < 5; tick++) actions.push(...(await did(bed)));
    expect(actions.filter((action) => action.startsWith('machine-ended'))).toHaveLength(1);
  });

  it("does not stay for a Deployment's do-not-evict pod that is stuck in Terminating", async () => {
    const bed = shrinking(2, 0);
    const annotations = { [POD_ANNOTATIONS.doNotDisrupt]: 'true' };
    bed.addPod('n1', 'worker', { annotations, deleting: true, deletedAt: (bed.now - 60 * MINUTE_MS) as EpochMs });
    bed.addPod('n2', 'only', fields);
    expect(await did(bed)).toEqual(['pod-evicted only']);
  });

  it('is evicted if a remaining node has room for it', async () => {
    const bed = shrinking(3, 1);
    addGame(bed, 'n2');
    bed.addPod('n3', 'only', fields);
    expect(await did(bed)).toEqual(['pod-evicted only']);
  });

  it('that was scheduled after the cordon still blocks the drain while a game runs', async () => {
    const bed = shrinking(2, 0);
    addGame(bed, 'n1');
    bed.addPod('n2', 'late', { ...fields, startedAt: (bed.now + 60_000) as EpochMs });
    expect(await waitOf(bed, 'n2')).toContain('default/late');
  });

  it('is evicted in a cluster without games', async () => {
    const bed = shrinking(1, 0);
    bed.addPod('n1', 'only', fields);
    expect(await did(bed)).toEqual(['pod-evicted only']);
  });
});

it('a node that stays for the game on another is not reported as being above the target', async () => {
  const bed = new ClusterBed();
  bed.replicas = 0;
  addGame(bed, 'n1');
  bed.addPod('n2', 'dns', DNS);
  await bed.pass(3);
  bed.later(120 * MINUTE_MS);
  await bed.pass();
  expect(bed.status().drains).toHaveLength(2);
  expect(bed.condition('Degraded')).toMatchObject({ status: 'False' });
});

describe("without a session, Agones's controller", () => {
  it('stays until the game pods of the draining nodes have gone', async () => {
    const bed = shrinking(2, 0);
    const idle = addGame(bed, 'n1', cpu(100), 'Ready');
    bed.addPod('n2', 'agones', AGONES);
    expect([await did(bed), await did(bed)]).toEqual([[`server-deleted ${idle}`], []]);
    bed.removeServer(idle);
    expect(await did(bed)).toContain('pod-evicted agones');
  });

  it.each([
    ['goes if it may run', {}, ['pod-evicted agones']],
    ['stays if it may not run', GAMES_ONLY, []],
  ])('%s on the remaining nodes, which idle game servers fill', async (_, node, actions) => {
    const bed = shrinking(2, 1, { config: { nodegroup: 'games', taints: 'games' } });
    bed.changeNode('n1', node);
    addGame(bed, 'n1', cpu(1_000), 'Ready');
    bed.addPod('n2', 'agones', AGONES);
    expect(await did(bed)).toEqual(actions);
  });
});

it("the group that runs DNS waits for the sessions of another group, and uses that group's drainWarningSeconds", async () => {
  const bed = shrinking(1, 0, { sessions: 'none' });
  bed.addPod('n1', 'dns', DNS);
  bed.world.nodes.set('m9', aNode('m9', { ...GAMES_ONLY, labels: { pool: 'arena' }, providerId: '' }));
  bed.addPod('m9', 'match', { labels: { app: 'arena' } });
  pass(bed, 120);
  const arena = { replicas: 1, provider: 'minikube', config: { nodeSelector: 'pool=arena', taints: 'games' } };
  const objects = [
    { name: 'game', createdAt: bed.now, spec: bed.spec() },
    { name: 'arena', createdAt: bed.now, spec: { ...arena, sessions: { podSelector: 'app=arena' } } },
  ];
  const { cluster, ledgerStore: ledger, provider } = bed.world;
  const outcomes = await reconcilePools(objects, {
    cluster,
    portsOf: (name) => ({
      ledger,
      provider: () => (name === 'game' ? provider : settledPool(0, 0, {}, 'minikube').world.provider),
    }),
    times: cronTimes,
    clock: () => bed.now,
    deadline: (bed.now + 50_000) as EpochMs,
  });
  expect(outcomes.find(({ name }) => name === 'game')).toMatchObject({
    report: { actions: [] },
    status: { drains: [{ waitsFor: expect.stringContaining('default/dns') }], degraded: [] },
  });
});

it('the search for room reports none once it has used up maxFitChecks', () => {
  const nodes = Array.from({ length: 5_000 }, (_, at) => aNode(`n${at}`, { unschedulable: at < 4_999 }));
  const room = new RemainingRoom(aSnapshot({ nodes }));
  const look = () => room.roomFor({ pod: aGamePod('n0'), zone: undefined });
  const verdicts = Array.from({ length: SCALER.maxFitChecks / nodes.length + 1 }, look);
  expect(verdicts.slice(-2)).toEqual(['free', 'none']);
});

it.each([
  [0, /set ignoreBudgetsAtZero/],
  [1, /maxUnavailable: 1/],
])(
  'a drain that a disruption budget blocks gets the advice that applies at a target of %i',
  async (replicas, advice) => {
    const bed = shrinking(replicas + 1, replicas);
    bed.addPod(`n${replicas + 1}`, 'dns', DNS);
    bed.world.budgeted.add('dns');
    expect(await waitOf(bed, `n${replicas + 1}`)).toMatch(advice);
  },
);
