import { expect, it } from 'vitest';
import {
  aCordonedNode,
  aGamePod,
  aGroup,
  ago,
  aNode,
  aPoolState,
  aServer,
  aSnapshot,
  aSpec,
} from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { planTick } from './plan.ts';

/** How often a tick reads the priority of one Pending pod, while this many nodes with a game are draining. */
function readsOfPendingPod(draining: number, spec: object) {
  const names = Array.from({ length: draining }, (_, at) => `n${at + 2}`);
  let reads = 0;
  const pending = {
    ...aGamePod('n1', { name: 'pending', nodeName: undefined, phase: 'Pending', labels: {} }),
    waiting: { since: ago(2), nodeSelector: { group: 'other' }, tolerations: [] },
    get priority() {
      reads += 1;
      return 1000;
    },
  };
  const snapshot = aSnapshot({
    nodes: [aNode('n1'), ...names.map((name) => aCordonedNode(name))],
    pods: [pending, ...names.map((name) => aGamePod(name, { name }))],
    gameServers: names.map((name) => aServer(name, name, 'Allocated')),
  });
  planTick(aPoolState({ spec: aSpec(spec), group: aGroup(['n1', ...names]), snapshot }), cronTimes);
  return reads;
}

it.each([
  ['an exact size', { replicas: 1 }],
  ['a range that is full', { replicas: 1, maxReplicas: 1 }],
])('a drain to %s does not read the Pending pods again for each node', (_, spec) => {
  expect(readsOfPendingPod(20, spec)).toBe(readsOfPendingPod(2, spec));
});
