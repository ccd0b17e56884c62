import { expect, it } from 'vitest';
import type { StoredAgentGroup } from '../../agent-groups/ports.ts';
import type { BlockedSlotGroup } from '../../scheduler/state/record.ts';
import type { EpochMs } from '../../time.ts';
import { isExpectedWait, outlookOf } from './outlook.ts';

const NOW = 10_000_000 as EpochMs;
const WEB = { serviceId: 'web', mode: 'replicated', desired: 3 } as const;
const GLOBAL = { serviceId: 'logs', mode: 'global', desired: 0 } as const;
const COMING = { serviceId: 'web', slots: 2, outcome: 'coming' };
const PAUSED = { serviceId: 'web', slots: 1, outcome: 'limited', reason: 'the group is paused' };

function group(name: string, blocked: object[], more: object = {}): StoredAgentGroup {
  const demand = { pool: 'prod', nodes: 0, blocked, kept: [] };
  const status = { observedGeneration: 1, demand, conditions: [], ...more };
  const declared = { name, spec: { joinSeconds: 120 } };
  return { declared, version: 1, changesVersion: 0, changes: {}, status } as unknown as StoredAgentGroup;
}

function outlook(groups: StoredAgentGroup[], { seconds = 1, isStale = false, pinned = false } = {}) {
  const record = {
    needs: [{ pinned, exclusions: [{ code: 'closed' }] } as BlockedSlotGroup],
    blockedSince: NOW - seconds * 1_000,
  };
  return outlookOf(WEB, record, { groups, isStale, now: NOW });
}

it('has no outlook without a group, or for slots that only their own node can take', () => {
  expect([outlook([]), outlook([group('a', [])], { pinned: true })]).toEqual([undefined, undefined]);
});

it('names the group that orders and the one that refuses, and leaves out one that has no part in it', () => {
  expect(outlook([group('a', [COMING]), group('b', [PAUSED]), group('c', [])])).toEqual({
    outcome: 'coming',
    message:
      'Machines of agent group a are starting for 2 slots. Agent group b is not launching machines for 1 slot: the group is paused.',
    joinSeconds: 120,
  });
});

it('is undecided until the status names the service, and after the group was changed', () => {
  const undecided = [
    group('a', []),
    { ...group('a', []), status: undefined },
    { ...group('a', [PAUSED]), changesVersion: 1 },
  ];
  expect(undecided.map((one) => outlook([one])?.outcome)).toEqual(['undecided', 'undecided', 'undecided']);
  expect(outlook([group('a', [PAUSED])])?.outcome).toBe('none');
});

it('does not believe the status if the node scaler is not running', () => {
  expect(outlook([group('a', [COMING])], { isStale: true })).toMatchObject({ outcome: 'none' });
});

it('tells what is wrong with the group', () => {
  const invalid = { demand: undefined, conditions: [{ type: 'Valid', status: 'False', reason: 'GroupNotFound' }] };
  const short = { conditions: [{ type: 'Degraded', status: 'True', reason: 'NoCapacity' }] };
  expect([outlook([group('a', [], invalid)]), outlook([group('a', [COMING], short)])]).toMatchObject([
    { outcome: 'none', message: expect.stringContaining('GroupNotFound') },
    { outcome: 'coming', message: expect.stringContaining('NoCapacity') },
  ]);
});

it('expects a wait for machines only for joinSeconds', () => {
  const expected = [120, 121].map((seconds) => isExpectedWait(outlook([group('a', [COMING])], { seconds })));
  expect([...expected, isExpectedWait(outlook([group('a', [PAUSED])]))]).toEqual([true, false, false]);
});

it.each([
  [{ active: 0, pending: 0 }, 'idle'],
  [{ active: 0, pending: 1 }, 'coming'],
  [{ active: 1, pending: 0 }, 'none'],
])('judges a global service that no node matches by the nodes %o', (nodes, outcome) => {
  const pool = { groups: [group('a', [], { nodes })], isStale: false, now: NOW };
  expect(outlookOf(GLOBAL, undefined, pool)?.outcome).toBe(outcome);
});
