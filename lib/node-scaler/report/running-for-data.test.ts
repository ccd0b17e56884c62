import { expect, it } from 'vitest';
import { aGamePod, aNode, aPool, aPoolNode, aPoolState, aSnapshot } from '../../../test/beds/scaler-plain.ts';
import type { TickPlan } from '../plan/plan.ts';
import type { PoolNode } from '../state/node-pool.ts';
import { nodesRunningForData } from './running-for-data.ts';

const allocatable = { cpu: '4', memory: '16Gi', pods: '110' };
const KEPT = aNode('n1', { allocatable, localData: { kind: 'replicas', claims: ['shop/db'] } });
const OTHER = aNode('n2', { allocatable });
const podOf = (ownerKind: string) => aGamePod('n1', { name: ownerKind, labels: {}, ownerKind });
const WEB = podOf('ReplicaSet');
const FOLLOWS_PODS = { podDemand: { target: { source: 'demand' } }, step: { planned: [] } };

it.each<[string, boolean, Partial<PoolNode>, object?]>([
  ['is empty', true, {}],
  ['is empty, while no step is planned', true, {}, { step: undefined }],
  ['is empty, at the floor of its range', false, {}, { podDemand: { target: { source: 'schedule' } } }],
  ['is empty, in a group of an exact size', false, {}, { podDemand: undefined }],
  ['has a pod that fits elsewhere', true, { plainPods: [WEB] }],
  ['has such a pod while the group waits', false, { plainPods: [WEB] }, { step: { waitsFor: 'a cooldown' } }],
  ['also runs a Job', false, { plainPods: [WEB, podOf('Job')] }],
  ['runs a marked pod', false, { markedPods: [WEB] }],
  ['runs tasks of Berth', false, { node: { ...KEPT, tasks: 1 } }],
])('a kept node that %s runs only for its data: %s', (_, expected, fields, more = {}) => {
  const pool = aPool([aPoolNode('n1', { node: KEPT, ...fields }), aPoolNode('n2', { node: OTHER })]);
  const state = aPoolState({ snapshot: aSnapshot({ nodes: [KEPT, OTHER] }) });
  const plan = { pool, ...FOLLOWS_PODS, ...more } as unknown as TickPlan;
  expect(nodesRunningForData(state, plan).map(({ node }) => node.name)).toEqual(expected ? ['n1'] : []);
});
