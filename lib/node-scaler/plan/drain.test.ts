import { describe, expect, it } from 'vitest';
import {
  aCordonedNode,
  aDrainingNode,
  aGroup,
  aPool,
  aPoolNode,
  aPoolState,
  aServer,
  aSpec,
  NOW,
} from '../../../test/beds/scaler-plain.ts';
import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import {
  drainsBlocked,
  drainsOf,
  hasCordonSettled,
  nodesBeingRemoved,
  planRemovals,
  planServerDeletions,
  TERMINATE_SUSPENDED,
} from './drain.ts';

/** Tests which servers are deleted and which nodes are removed. */

const DAY = 24 * 60;
const names = (nodes: readonly PoolNode[]) => nodes.map(({ node }) => node.name);
const poolStateOf = (nodes: readonly PoolNode[], fields: Parameters<typeof aGroup>[1] = {}): PoolState =>
  aPoolState({ group: aGroup(names(nodes), fields) });

function removalsOf(poolState: PoolState, nodes: readonly PoolNode[], returning: readonly string[] = []) {
  const { planned, ...rest } = planRemovals(poolState, aPool(nodes), new Set(returning));
  return { removed: planned.map((intent) => 'node' in intent && intent.node.node.name), ...rest };
}

describe('deleting servers', () => {
  it('is planned only for nodes with a server without a session', () => {
    const full = aDrainingNode('n1', 10, { servers: [aServer('g1', 'n1')] });
    const busy = aDrainingNode('n2', 10, { servers: [aServer('g2', 'n2', 'Allocated')] });
    const planned = [{ kind: 'delete-servers', nodes: [full], limit: Number.POSITIVE_INFINITY }];
    expect(planServerDeletions(aPoolState(), [full, busy, aDrainingNode('n3')])).toEqual({ planned, findings: [] });
    expect(planServerDeletions(aPoolState(), [busy])).toEqual({ planned: [], findings: [] });
  });
});

describe('removing nodes', () => {
  it('is planned for empty nodes that have been cordoned long enough, the oldest cordon first, then by name', () => {
    const nodes = [
      aDrainingNode('n3', 10),
      aDrainingNode('n2', 20),
      aDrainingNode('n1', 10),
      aPoolNode('n4'),
      aDrainingNode('n5', 0),
      aDrainingNode('n6', 10, { gamePods: 1 }),
      aDrainingNode('n7', 10, { protectedServers: 1 }),
      aDrainingNode('n8'),
    ];
    for (const listed of [nodes, nodes.toReversed()]) {
      expect(removalsOf(poolStateOf(nodes), listed, ['uid-n8'])).toEqual({ removed: ['n2', 'n1', 'n3'], findings: [] });
    }
  });

  it('is reported as impossible if the provider cannot terminate machines and a node could be removed', () => {
    const poolState = aPoolState({ capabilities: { changesSize: false } });
    expect(removalsOf(poolState, [aDrainingNode('n1')])).toEqual({ removed: [], findings: [], beyondProvider: true });
    expect(removalsOf(poolState, [aDrainingNode('n1', 0)])).toEqual({ removed: [], findings: [] });
  });

  it('stops at the minimum of the group, not counting machines that are terminating already', () => {
    const gone = aDrainingNode('n1', 30, { class: 'leaving', live: false });
    const nodes = [gone, aDrainingNode('n2', 20), aDrainingNode('n3', 10), aPoolNode('n4')];
    const { removed, findings } = removalsOf(poolStateOf(nodes, { desired: 3, min: 2 }), nodes);
    expect(removed).toEqual(['n1', 'n2']);
    expect(findings).toEqual([
      {
        reason: 'BelowProviderMinimum',
        message: 'node n3 is empty but is kept because the group is at its minimum of 2: lower the minimum',
      },
    ]);
  });

  it('is skipped with one warning while Terminate is suspended, except for machines that are terminating already', () => {
    const gone = aDrainingNode('n1', 10, { class: 'leaving', live: false });
    const nodes = [aDrainingNode('n2'), aDrainingNode('n3'), gone];
    const { removed, findings } = removalsOf(poolStateOf(nodes, { terminateSuspended: true }), nodes);
    expect(removed).toEqual(['n1']);
    expect(findings).toEqual([TERMINATE_SUSPENDED]);
  });

  it('is skipped for machines that are being detached', () => {
    const nodes = [aDrainingNode('n1', 10, { class: 'leaving', live: false }), aDrainingNode('n2')];
    const instances = new Map([
      ['i-1', 'Detaching'],
      ['i-2', 'InService'],
    ]);
    expect(removalsOf(poolStateOf(nodes, { instances }), nodes).removed).toEqual(['n2']);
  });
});

it('covers the nodes that this GameServerNode cordoned, except held, deleted and uncordoned ones', () => {
  const nodes = [
    aPoolNode('n1'),
    aDrainingNode('n2'),
    aDrainingNode('n3', 10, { class: 'leaving' }),
    aDrainingNode('n4', 10, { class: 'held' }),
    aDrainingNode('n5'),
    aDrainingNode('n6', 10, { node: aCordonedNode('n6', 10, { deleting: true }) }),
  ];
  expect(names(nodesBeingRemoved(aPool(nodes), new Set(['uid-n5'])))).toEqual(['n2', 'n3']);
});

it('is allowed 30 seconds after the cordon, and never if the time of the cordon is unknown', () => {
  expect(hasCordonSettled({ cordonedAt: (NOW - 30_000) as EpochMs }, NOW)).toBe(true);
  expect(hasCordonSettled({ cordonedAt: (NOW - 29_999) as EpochMs }, NOW)).toBe(false);
  expect(hasCordonSettled({}, NOW)).toBe(false);
});

describe('a blocked drain', () => {
  const busy = (minutes: number, more: Partial<PoolNode> = {}) =>
    aDrainingNode('n1', minutes, { gamePods: 2, protectedServers: 1, ...more });
  const messagesOf = (one: PoolNode, poolState = aPoolState()) =>
    drainsBlocked(drainsOf(poolState, aPool([one]), new Map()), poolState).map(({ message }) => message);

  it('is reported after a day, with what blocks it', () => {
    expect(messagesOf(busy(DAY - 1))).toEqual([]);
    expect(messagesOf(busy(DAY))).toEqual([
      'node n1 has been draining for 24 h: 1 server with a session, 1 game server pod that has not ended. The node scaler never forces a drain, and removes the node once nothing blocks it',
    ]);
  });

  it('is reported with a few server names and in whole hours', () => {
    const servers = [1, 2, 3, 4, 5, 6].map((at) => aServer(`g${at}`, 'n1', 'Allocated'));
    const [message] = messagesOf(busy(90, { servers }), aPoolState({ spec: aSpec({ drainWarningSeconds: 3_600 }) }));
    expect(message).toContain('draining for 1 h');
    expect(message).toContain('(default/g1, default/g2, default/g3, default/g4, default/g5 and 1 more)');
  });

  it('is not reported for an empty node or a cordon without a time', () => {
    expect(messagesOf(busy(2 * DAY, { gamePods: 0, protectedServers: 0 }))).toEqual([]);
    const { cordonedAt: _, ...undated } = busy(2 * DAY);
    expect(messagesOf(undated)).toEqual([]);
  });
});

describe('servers placed on a cordoned node', () => {
  const placed = (seconds: number, count: number) => {
    const createdAt = (NOW - 600_000 + seconds * 1_000) as EpochMs;
    const servers = Array.from({ length: count }, (_, at) => ({ ...aServer(`g${at}`, 'n1'), createdAt }));
    return removalsOf(aPoolState(), [aDrainingNode('n1', 10, { servers, gamePods: count })]).findings;
  };

  it('are reported only if they were created later than a stale scheduler cache explains', () => {
    const { staleCacheSeconds } = SCALER;
    expect(placed(staleCacheSeconds - 1, 1)).toEqual([]);
    expect(placed(staleCacheSeconds, 1)).toMatchObject([{ reason: 'DrainBlocked' }]);
  });

  it('are reported with a few names', () => {
    expect(placed(500, 5)[0]?.message).toContain('default/g3 on n1, default/g4 on n1. Their');
    expect(placed(500, 7)[0]?.message).toContain('default/g4 on n1 and 2 more. Their');
  });
});
