import { expect, it } from 'vitest';
import { aDrainingNode, aNode, aPool, aPoolNode, aPoolState, aSpec, NOW } from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import type { TickPlan } from '../plan/plan.ts';
import { sleepEventOf, sleepStateOf } from './sleep-events.ts';

const ending = (ready: boolean) => aPool([aPoolNode('n1', { live: false, node: aNode('n1', { ready }) })]);
const ALL_DAY = { name: 'day', from: '0:00', to: '24:00', timezone: 'UTC' };

it.each<[string, string, object, object?]>([
  ['has no node and asks for none', 'asleep', {}],
  ['has only the Node of a machine that has ended', 'asleep', {}, { pool: ending(false) }],
  ['is a closed NodePool without machines', 'asleep', { karpenter: { isClosed: true, machines: 0 } }],
  ['is a closed NodePool with a machine', 'awake', { karpenter: { isClosed: true, machines: 1 } }],
  ['is an open NodePool', 'awake', { karpenter: { isClosed: false, machines: 0 } }],
  [
    'has a node that is not ready',
    'awake',
    {},
    { pool: aPool([aPoolNode('n1', { node: aNode('n1', { ready: false }) })]) },
  ],
  ['has a ready node whose machine is ending', 'awake', {}, { pool: ending(true) }],
  ['has only a draining node', 'awake', {}, { pool: aPool([aDrainingNode('n1')]) }],
  ['has ordered a machine', 'awake', {}, { pool: aPool([], { pending: 1 }) }],
  ['has a minimum', 'awake', {}, { effectiveTarget: { replicas: 1 } }],
  ['is paused', 'awake', { spec: aSpec({ replicas: 0, paused: true }) }],
  ['is being deleted', 'awake', { deleting: true }],
  [
    'may grow from 0',
    'awake',
    { spec: aSpec({ replicas: 0, schedules: [{ ...ALL_DAY, replicas: 0, maxReplicas: 3 }] }) },
  ],
])('a group that %s is %s', (_, expected, state, plan) => {
  const planned = { pool: aPool([]), effectiveTarget: { replicas: 0 }, ...plan } as TickPlan;
  expect(sleepStateOf(aPoolState({ spec: aSpec({ replicas: 0 }), ...state }), planned, cronTimes)).toBe(expected);
});

it('the event leaves out a group that was not read', () => {
  const objects = [{ name: 'workers', sleep: 'asleep' }, { name: 'unread' }] as const;
  expect(sleepEventOf({ deployment: 'Berth', cluster: 'eu-central-1/live' }, objects, NOW).detail).toEqual({
    deployment: 'Berth',
    cluster: 'eu-central-1/live',
    groups: { workers: 'asleep' },
    appliedAt: '2026-01-15T12:00:00.000Z',
  });
});
