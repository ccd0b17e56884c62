import { describe, expect, it } from 'vitest';
import {
  aDrainingNode,
  aGroup,
  aNode,
  aPool,
  aPoolNode,
  aPoolState,
  aServer,
  aSnapshot,
  aSpec,
  NOW,
  OBJECT,
} from '../../test/beds/scaler-plain.ts';
import { SCALER } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';
import { planRemovals } from './plan/drain.ts';
import { checkJoins } from './plan/join-check.ts';
import { chooseNodesToDrain } from './plan/node-order.ts';
import { planUp } from './plan/scale-up.ts';
import type { Selection } from './state/membership.ts';
import { classify } from './state/node-pool.ts';
import { isProtected } from './state/sessions.ts';

describe('a game server', () => {
  it.each([
    ['Allocated', true],
    ['Reserved', true],
    ['AStateOfALaterAgones', true],
    ['Ready', false],
    ['Unhealthy', false],
    ['Shutdown', false],
  ])('in state %s protects its node: %s', (state, expected) => {
    expect(isProtected(aServer('g1', 'n1', state), aSpec())).toBe(expected);
    expect(isProtected({ ...aServer('g1', 'n1', state), deleting: true }, aSpec())).toBe(false);
  });
});

it('nodes are drained in this order: ineligible, without sessions, with few servers', () => {
  const nodes = [
    aPoolNode('n1', { protectedServers: 1 }),
    aPoolNode('n2', { servers: [aServer('g1', 'n2'), aServer('g2', 'n2')] }),
    aPoolNode('n3', { servers: [aServer('g3', 'n3')] }),
    aPoolNode('n4', { node: aNode('n4', { ineligible: true }), protectedServers: 2 }),
  ];
  expect(chooseNodesToDrain(nodes, nodes, 4).map(({ node }) => node.name)).toEqual(['n4', 'n3', 'n2', 'n1']);
});

describe('the nodes of a pool', () => {
  const poolOf = (selection: Partial<Selection>) => {
    const nodes = [aNode('n1'), aNode('n2'), aNode('n3', { labels: {} })];
    const all = { spec: aSpec(), locations: new Map(), ...selection };
    const pool = classify({
      ...all,
      spec: { ...aSpec(), ...all.spec },
      object: OBJECT,
      snapshot: aSnapshot({ nodes }),
      ledger: { version: 1, pendingDeletions: [] },
      now: NOW,
    });
    return { strays: pool.strays, nodes: pool.nodes.map(({ node, class: of, live }) => [node.name, of, live]) };
  };

  it('are those of its group; one that only has the label of the group is a stray', () => {
    expect(poolOf({ group: aGroup(['n1']), locations: new Map([['i-2', 'elsewhere']]) })).toEqual({
      strays: ['n2'],
      nodes: [['n1', 'active', true]],
    });
  });

  it('are left alone while their machine is in standby', () => {
    const group = aGroup(['n1'], { instances: new Map([['i-1', 'Standby']]) });
    expect(poolOf({ group }).nodes).toEqual([['n1', 'held', false]]);
  });

  it('all count as active if the provider cannot list its machines', () => {
    const spec = { provider: 'custom' as const, config: { nodeSelector: 'eks.amazonaws.com/nodegroup=games' } };
    expect(poolOf({ spec }).nodes).toEqual([
      ['n1', 'active', true],
      ['n2', 'active', true],
    ]);
  });
});

it('a machine that has not joined within joinSeconds is reported, unless it is terminating', () => {
  const instances = new Map([
    ['i-1', 'InService'],
    ['i-2', 'InService'],
    ['i-3', 'Terminating'],
  ]);
  const joins = (milliseconds: number) => {
    const unjoined = [{ instance: 'i-1', since: (NOW - milliseconds) as EpochMs }];
    const pendingDeletions = [{ node: 'n2', uid: 'uid-n2', since: NOW, instance: 'i-2' }];
    return checkJoins(
      aPoolState({ group: aGroup([], { instances }), ledger: { version: 1, pendingDeletions, unjoined } }),
    );
  };
  const limit = SCALER.joinSeconds * 1000;
  expect(joins(limit - 1)).toEqual({ findings: [] });
  expect(joins(limit)).toEqual({
    findings: [{ reason: 'NodesNotJoining', message: expect.stringContaining('as nodes: i-1.') }],
  });
});

describe('a pool that needs one more node', () => {
  const draining = [1, 3, 2].map((gamePods) => aDrainingNode(`n${gamePods}`, 10, { gamePods }));

  it('uncordons the draining node with the most games, and no other', () => {
    const { planned } = planUp(aPoolState({ group: aGroup(['n1', 'n2', 'n3']) }), aPool(draining), 1);
    expect(planned).toEqual([{ kind: 'uncordon', node: draining[1] }]);
  });

  it('requests no machine from a group at its maximum, and reports that', () => {
    const part = planUp(aPoolState({ group: aGroup(['n1'], { max: 1 }) }), aPool([]), 1);
    expect(part).toMatchObject({ planned: [], findings: [{ reason: 'AtProviderMaximum' }] });
  });
});

it('a node whose machine has been terminated is removed even if its group is at its minimum', () => {
  const state = aPoolState({ group: aGroup(['n1'], { min: 1 }) });
  const removed = (live: boolean) =>
    planRemovals(state, aPool([aDrainingNode('n1', 10, { live })]), new Set()).planned.length;
  expect([removed(true), removed(false)]).toEqual([0, 1]);
});
