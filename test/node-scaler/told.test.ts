import { describe, expect, it } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { planTick } from '../../lib/node-scaler/plan/plan.ts';
import { actionEvents, conditionEvents } from '../../lib/node-scaler/report/events.ts';
import { type Condition, poolStatusOf } from '../../lib/node-scaler/report/status.ts';
import type { Action, Finding } from '../../lib/node-scaler/state/actions.ts';
import type { Ledger, PoolState } from '../../lib/node-scaler/state/observation.ts';
import { aCordonedNode, aGroup, ago, aNode, aPoolState, aServer, aSnapshot, aSpec, NOW } from '../beds/scaler-plain.ts';

/** Tests the status of a pool and the events about it. */

function statusAfter(poolState: PoolState, found: readonly Finding[] = [], ledger: Ledger = poolState.ledger) {
  return poolStatusOf(poolState, planTick(poolState, cronTimes), { findings: found, warnings: [], ledger }, cronTimes);
}

function conditionOf(
  type: Condition['type'],
  poolState: PoolState,
  found: readonly Finding[] = [],
): Condition | undefined {
  return statusAfter(poolState, found).conditions.find((condition) => condition.type === type);
}

const group = aGroup(['n1', 'n2', 'n3', 'n4']);
const nodes = [
  aNode('n1'),
  aNode('n2', { ready: false }),
  aCordonedNode('n3', 10),
  aNode('n4', { unschedulable: true }),
];
const gameServers = [
  aServer('g1', 'n1', 'Allocated'),
  aServer('g2', 'n1', 'Reserved'),
  aServer('g3', 'n3', 'Allocated'),
  aServer('g4', 'n2'),
  aServer('g5', 'n9', 'Allocated'),
];
const poolState = aPoolState({ group, snapshot: aSnapshot({ nodes, gameServers }), spec: aSpec({ replicas: 2 }) });

describe('the status of a pool', () => {
  it('counts nodes by class, and the sessions on them', () => {
    const status = statusAfter({ ...poolState, group: { ...group, desired: 6, max: 7 } });
    expect(status).toMatchObject({
      effectiveTarget: 2,
      targetSource: 'base',
      protectedServers: 3,
      nodes: { active: 2, pending: 2, draining: 1, held: 1, notReady: 1 },
      provider: { name: 'eks', desired: 6, min: 0, max: 7 },
    });
    expect(status.drains).toEqual([
      { node: 'n3', waitsFor: expect.stringContaining('default/g3'), since: ago(10), protectedServers: 1, gamePods: 0 },
    ]);
  });

  it('has no fields for drains and for the next change if there are none', () => {
    const status = statusAfter({ ...poolState, snapshot: aSnapshot({ nodes: [aNode('n1')] }) });
    expect(status).not.toHaveProperty('drains');
    expect(status).not.toHaveProperty('nextTransition');
    expect(status.degraded).toEqual([]);
  });

  it('shows the next change of the target', () => {
    const [start, end] = ['2026-01-15T13:00:00Z', '2026-01-15T14:00:00Z'];
    const spec = aSpec({ replicas: 2, overrides: [{ name: 'o', start, end, replicas: 5 }] });
    expect(statusAfter({ ...poolState, spec }).nextTransition).toEqual({
      at: Date.parse(start),
      target: { replicas: 5, source: 'override' },
    });
  });

  it('lists drains by age, then by name, and those without a time first', () => {
    const undated = aCordonedNode('n5');
    const { 'stable.agones.dev/cordoned-at': _, ...annotations } = undated.annotations;
    const draining = [
      aCordonedNode('n4', 10),
      aCordonedNode('n2', 10),
      aCordonedNode('n3', 10),
      aCordonedNode('n1', 5),
      { ...undated, annotations },
    ];
    const { drains } = statusAfter(
      aPoolState({ snapshot: aSnapshot({ nodes: draining }), group: aGroup(['n1', 'n2', 'n3', 'n4', 'n5']) }),
    );
    expect(drains?.map(({ node }) => node)).toEqual(['n5', 'n2', 'n3', 'n4', 'n1']);
    expect(drains?.[0]).not.toHaveProperty('since');
  });

  it('lists machines that are being removed by age, and does not change the ledger', () => {
    const deletion = (at: number) => ({ node: `n${at}`, uid: `uid-n${at}`, since: ago(at) });
    const pendingDeletions = Array.from({ length: 150 }, (_, at) => deletion(at));
    const ledger = { version: 1, pendingDeletions: Object.freeze(pendingDeletions) };
    const shown = statusAfter(poolState, [], ledger).pendingDeletions ?? [];
    expect(shown.length).toBeLessThan(150);
    expect(shown.slice(0, 2)).toEqual([
      { node: 'n149', since: ago(149) },
      { node: 'n148', since: ago(148) },
    ]);
  });
});

describe('the condition', () => {
  it.each([
    [2, 'ScalingDown', 'False'],
    [3, 'ScalingUp', 'False'],
    [1, 'ScalingDown', 'False'],
  ])('AtTarget with a target of %i, two active nodes and one draining is %s', (replicas, reason, status) => {
    expect(conditionOf('AtTarget', { ...poolState, spec: aSpec({ replicas }) })).toMatchObject({
      status,
      reason,
      message: `2 active, 0 pending, 1 draining, target ${replicas}`,
    });
  });

  it('AtTarget is True if enough nodes are active, even if others are held', () => {
    const held = aSnapshot({ nodes: [aNode('n1'), aNode('n4', { unschedulable: true })] });
    const at = { ...poolState, snapshot: held, spec: aSpec({ replicas: 1 }), group: aGroup(['n1', 'n4']) };
    expect(conditionOf('AtTarget', at)).toMatchObject({ status: 'True', reason: 'AtTarget' });
  });

  it('Degraded shows the most serious reason first, groups messages by reason and repeats none', () => {
    const found: Finding[] = [
      { reason: 'DrainBlocked', message: 'drain' },
      { reason: 'Unknown', message: 'first' },
      { reason: 'DrainBlocked', message: 'drain' },
      { reason: 'Unknown', message: 'second' },
    ];
    expect(conditionOf('Degraded', poolState, found)).toMatchObject({
      status: 'True',
      reason: 'Unknown',
      message: 'first; second; drain',
    });
    expect(statusAfter(poolState, found).degraded).toEqual(['Unknown', 'DrainBlocked']);
  });
});

describe('an event', () => {
  const object = { name: 'game', uid: 'u', createdAt: ago(600) };
  const { createdAt: _, ...about } = object;
  const messagesOf = (...actions: Action[]) => actionEvents({ actions }, object, NOW).map(({ message }) => message);

  it.each<[Action, string]>([
    [{ kind: 'increased', by: 1 }, '1 more node is ordered'],
    [{ kind: 'increased', by: 2 }, '2 more nodes are ordered'],
    [{ kind: 'machine-ended', node: 'n1' }, 'the machine of node n1 is terminated'],
    [{ kind: 'machine-ended', node: 'n1', instance: 'i-1' }, 'the machine of node n1 is terminated (i-1)'],
    [{ kind: 'registered', node: 'n1', pool: 'eu' }, 'node n1 is registered in pool eu'],
    [{ kind: 'unregistered', node: 'n1', pool: 'eu', orphaned: 0 }, 'node n1 is removed from pool eu'],
    [
      { kind: 'unregistered', node: 'n1', pool: 'eu', orphaned: 1 },
      'node n1 is removed from pool eu, which orphans 1 task',
    ],
    [
      { kind: 'unregistered', node: 'n1', pool: 'eu', orphaned: 2 },
      'node n1 is removed from pool eu, which orphans 2 tasks',
    ],
  ])('for %o says "%s"', (action, message) => {
    expect(messagesOf(action)).toEqual([message]);
  });

  it('is written for each deleted server', () => {
    expect(messagesOf({ kind: 'server-deleted', namespace: 'default', name: 'g1' })).toEqual([
      'game server default/g1 is deleted',
    ]);
  });

  const valid = (status: 'True' | 'False', reason: string, message = ''): Condition => {
    return { type: 'Valid', status, reason, message };
  };
  const degraded = (status: 'True' | 'False', reason: string, message = ''): Condition => {
    return { type: 'Degraded', status, reason, message };
  };
  const accepted = valid('True', 'Accepted');
  const expected = degraded('False', 'AsExpected');

  it.each<[what: string, before: Condition | undefined, now: Condition, events: object[]]>([
    ['a new valid object', undefined, accepted, []],
    [
      'a new invalid object',
      undefined,
      valid('False', 'InvalidSpec', 'no'),
      [{ type: 'Warning', reason: 'InvalidSpec' }],
    ],
    ['an object that stays invalid', valid('False', 'InvalidSpec', 'no'), valid('False', 'InvalidSpec', 'no'), []],
    [
      'an object that is invalid for another reason',
      valid('False', 'InvalidSpec', 'no'),
      valid('False', 'InvalidConfig', 'no'),
      [{ reason: 'InvalidConfig' }],
    ],
    [
      'an invalid object with a further problem',
      valid('False', 'InvalidSpec', 'no'),
      valid('False', 'InvalidSpec', 'no; nor'),
      [{ message: 'no; nor' }],
    ],
    [
      'an object that was corrected',
      valid('False', 'InvalidSpec', 'no'),
      accepted,
      [{ type: 'Normal', reason: 'Accepted', message: 'the object is valid and has no warnings' }],
    ],
    [
      'a warning',
      accepted,
      valid('True', 'Accepted', 'Spot'),
      [{ type: 'Warning', reason: 'ProviderWarning', message: 'Spot' }],
    ],
    ['a new healthy pool', undefined, expected, []],
    ['a pool that stays healthy', expected, degraded('False', 'AsExpected', 'other words'), []],
    [
      'a new pool with a problem',
      undefined,
      degraded('True', 'DrainBlocked', 'n1'),
      [{ type: 'Warning', reason: 'DrainBlocked', message: 'n1' }],
    ],
    [
      'a pool that keeps its problem',
      degraded('True', 'DrainBlocked', 'n1'),
      degraded('True', 'DrainBlocked', 'n2'),
      [],
    ],
    [
      'a pool with another problem',
      degraded('True', 'DrainBlocked', 'n1'),
      degraded('True', 'Unknown', 'n2'),
      [{ type: 'Warning', reason: 'Unknown' }],
    ],
    [
      'a pool that has recovered',
      degraded('True', 'DrainBlocked', 'n1'),
      expected,
      [{ type: 'Normal', reason: 'Recovered', message: 'no longer the case: n1' }],
    ],
  ])('is written only if a condition has changed in a way that matters: %s', (_, before, now, events) => {
    const status = before === undefined ? undefined : { conditions: [before] };
    expect(conditionEvents({ conditions: [now] }, { ...object, status }, NOW)).toEqual(
      events.map((one) => expect.objectContaining({ object: about, at: NOW, ...one })),
    );
  });

  it('is not written, and nothing fails, if the stored conditions are malformed', () => {
    for (const conditions of ['x', [null, { status: 'True' }, { type: 3 }]]) {
      const events = conditionEvents({ conditions: [accepted] }, { ...object, status: { conditions } }, NOW);
      expect(events).toEqual([]);
    }
  });
});
