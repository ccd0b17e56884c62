import { describe, expect, it } from 'vitest';
import {
  aCordonedNode,
  aGamePod,
  aGroup,
  ago,
  aNode,
  aServer,
  aSnapshot,
  aSpec,
  NOW,
  OBJECT,
} from '../../../test/beds/scaler-plain.ts';
import { NODE_ANNOTATIONS } from './annotations.ts';
import type { Selection } from './membership.ts';
import { classify, isDetached, lifecyclePhaseOf } from './node-pool.ts';
import type { Ledger, ObservedNode } from './observation.ts';

/** Tests how nodes and machines of a pool are classified. */

const EMPTY: Ledger = { version: 1, pendingDeletions: [] };

function poolOf(
  nodes: readonly ObservedNode[],
  group = aGroup(nodes.map(({ name }) => name)),
  ledger: Ledger = EMPTY,
  rest: Partial<ReturnType<typeof aSnapshot>> = {},
) {
  const selection: Selection = { spec: aSpec(), group, locations: new Map() };
  return classify({
    ...selection,
    spec: { ...aSpec(), ...selection.spec },
    object: OBJECT,
    snapshot: aSnapshot({ nodes, ...rest }),
    ledger,
    now: NOW,
  });
}

const classOf = (node: ObservedNode, ledger?: Ledger) => poolOf([node], aGroup([node.name]), ledger).nodes[0]?.class;

describe('the lifecycle state of a machine in Auto Scaling', () => {
  it.each([
    ['InService', 'live'],
    ['Pending', 'live'],
    ['Pending:Wait', 'live'],
    ['Terminating', 'leaving'],
    ['Terminating:Wait', 'leaving'],
    ['Detaching', 'leaving'],
    [undefined, 'leaving'],
    ['Standby', 'held'],
    ['Warmed:Pending', 'held'],
    // Machines of the warm pool do not count in the desired capacity.
    ['Warmed:Terminating', 'held'],
    ['PendingElsewhere', 'held'],
  ] as const)('%s counts as %s', (state, life) => {
    expect(lifecyclePhaseOf(state)).toBe(life);
  });

  it('shows that a machine is being detached and keeps running', () => {
    const { instances } = aGroup(['n1'], {
      instances: new Map([
        ['i-1', 'Detaching'],
        ['i-2', 'Terminating'],
      ]),
    });
    const nodes = [aNode('n1'), aNode('n2'), aNode('n3'), aNode('n4', { ready: false })];
    expect(nodes.map((one) => isDetached(one, { instances }))).toEqual([true, false, true, false]);
  });
});

describe('the class of a node', () => {
  it.each([
    ['active', 'nobody has cordoned it', aNode('n1')],
    ['draining', 'this object has cordoned it', aCordonedNode('n1')],
    ['held', 'somebody else has cordoned it', aNode('n1', { unschedulable: true })],
    [
      'held',
      'another tool is about to remove it',
      aCordonedNode('n1', 10, { taints: [{ key: 'karpenter.sh/disrupted', effect: 'NoSchedule' }] }),
    ],
    ['leaving', 'it is being deleted, whoever cordoned it', aNode('n1', { unschedulable: true, deleting: true })],
    [
      'leaving',
      'its machine is about to be terminated',
      aCordonedNode('n1', 10, annotated(NODE_ANNOTATIONS.pendingDelete)),
    ],
  ] as const)('is %s if %s', (expected, _, node) => {
    expect(classOf(node)).toBe(expected);
  });

  it('is leaving if the ledger has its uid, even without the annotation', () => {
    const entry = (uid: string) => ({ ...EMPTY, pendingDeletions: [{ node: 'n1', uid, since: NOW }] });
    expect(classOf(aCordonedNode('n1'), entry('uid-n1'))).toBe('leaving');
    expect(classOf(aCordonedNode('n1'), entry('uid-other'))).toBe('draining');
  });

  it('is leaving if its machine is terminating, even if the node is not cordoned', () => {
    const group = aGroup(['n1'], { instances: new Map([['i-1', 'Terminating']]) });
    expect(poolOf([aNode('n1')], group).nodes[0]).toMatchObject({ class: 'leaving', live: false });
  });

  it('comes with the number of unfinished game pods and of servers with a session', () => {
    const pods = [
      aGamePod('n1'),
      aGamePod('n1', { phase: 'Pending' }),
      aGamePod('n2'),
      aGamePod('n1', { phase: 'Succeeded' }),
      aGamePod('n1', { phase: 'Failed' }),
      aGamePod('n1', { labels: { 'agones.dev/role': 'sidecar' } }),
      aGamePod('n1', { ownerKind: 'ReplicaSet' }),
    ];
    const gameServers = [aServer('g1', 'n1'), aServer('g2', 'n1', 'Allocated'), aServer('g3', 'n2', 'Reserved')];
    const { nodes } = poolOf([aNode('n1')], undefined, EMPTY, { pods, gameServers });
    expect(nodes).toEqual([
      {
        node: aNode('n1'),
        class: 'active',
        instance: 'i-1',
        live: true,
        ours: false,
        gamePods: 2,
        sessionPods: [],
        idlePods: [],
        markedPods: [],
        plainPods: pods.slice(5),
        servers: gameServers.slice(0, 2),
        protectedServers: 1,
      },
    ]);
  });

  it('comes with the time of the cordon only if the scaler cordoned the node', () => {
    const [ours, theirs, stale] = poolOf([
      aCordonedNode('n1', 7),
      aCordonedNode('n2', 7, annotated(NODE_ANNOTATIONS.cordonedAt)),
      aCordonedNode('n3', 7, { unschedulable: false }),
    ]).nodes;
    expect(ours).toMatchObject({ ours: true, cordonedAt: ago(7) });
    for (const one of [theirs, stale]) {
      expect(one?.ours).toBe(false);
      expect(one?.cordonedAt).toBeUndefined();
    }
  });

  /**
   * A node with the annotation `name`. The annotation that names the cordoning object is only set with
   * `pendingDelete`.
   */
  function annotated(name: string): Partial<ObservedNode> {
    const by = name === NODE_ANNOTATIONS.pendingDelete ? { [NODE_ANNOTATIONS.cordonedBy]: OBJECT } : {};
    return { annotations: { ...by, [name]: name === NODE_ANNOTATIONS.pendingDelete ? 'i-1' : '2026-01-15T11:00:00Z' } };
  }
});

describe('machines without a node', () => {
  const entry = (name: string, instance: string | undefined = `i-${name.slice(1)}`) => ({
    node: name,
    uid: `uid-${name}`,
    since: NOW,
    ...(instance === '' ? {} : { instance }),
  });

  it('count as pending up to the desired capacity, except those that are being removed', () => {
    const group = aGroup(['n1', 'n2', 'n3'], { desired: 5 });
    const ledger = { ...EMPTY, pendingDeletions: [entry('n3')] };
    const { pending, orphans } = poolOf([aNode('n1'), aNode('n2')], group, ledger);
    expect({ pending, orphans }).toEqual({ pending: 2, orphans: [entry('n3')] });
  });

  it('count as pending in place of machines that are terminating', () => {
    const group = aGroup(['n1', 'n2'], {
      instances: new Map([
        ['i-1', 'InService'],
        ['i-2', 'Terminating'],
      ]),
    });
    expect(poolOf([aNode('n1'), aNode('n2')], group).pending).toBe(1);
  });

  it('are still to be terminated if the ledger lists their removal and they are running', () => {
    const again = aNode('n2', { uid: 'uid-again' });
    const group = aGroup(['n1', 'n2', 'n3', 'n4'], {
      instances: new Map([...aGroup(['n1', 'n2', 'n3']).instances, ['i-4', 'Terminating']]),
    });
    const pendingDeletions = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => entry(name));
    const ledger = { ...EMPTY, pendingDeletions: [...pendingDeletions, entry('n6', '')] };
    expect(poolOf([aCordonedNode('n1'), again], group, ledger).orphans).toEqual([entry('n3')]);
  });

  it('do not include one whose Node exists, even without a provider id', () => {
    const ledger = { ...EMPTY, pendingDeletions: [entry('n1')] };
    expect(poolOf([aCordonedNode('n1', 10, { providerId: '' })], aGroup(['n1']), ledger).orphans).toEqual([]);
  });

  it('are not tracked for termination if the provider reports no group, whatever the ledger says', () => {
    const ledger = { ...EMPTY, pendingDeletions: [entry('n1')] };
    const selection = { spec: { provider: 'custom' as const, config: {} }, locations: new Map() };
    expect(
      classify({
        ...selection,
        spec: { ...aSpec(), ...selection.spec },
        object: OBJECT,
        snapshot: aSnapshot(),
        ledger,
        now: NOW,
      }),
    ).toMatchObject({
      orphans: [],
      pending: 0,
    });
  });

  it('count as pending for 15 minutes after a scale-up request to a hook, minus those that have joined', () => {
    const pending = (minutes: number) => {
      const pendingIncrease = { count: 3, since: ago(minutes), baseline: ['uid-n1'] };
      const spec = { provider: 'custom' as const, config: {} };
      const nodes = [aNode('n1'), aNode('n2'), aNode('n3')];
      const ledger = { ...EMPTY, pendingIncrease };
      return classify({
        spec: { ...aSpec(), ...spec },
        locations: new Map(),
        object: OBJECT,
        snapshot: aSnapshot({ nodes }),
        ledger,
        now: NOW,
      }).pending;
    };
    expect([pending(0), pending(14.99), pending(15)]).toEqual([1, 1, 0]);
  });
});
