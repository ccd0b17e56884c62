import { expect, test } from 'vitest';
import { aGamePod, aGroup, aNode, aPoolState, aSnapshot } from '../../../test/beds/scaler-plain.ts';
import { PODS } from '../../kubernetes/pod-shape.ts';
import { readObject } from '../../kubernetes/read-object.ts';
import { classify } from '../state/node-pool.ts';
import type { ObservedNode, ObservedPod } from '../state/observation.ts';
import { countPendingServers, serversPerNodeByRequests } from './places.ts';

const ALLOCATABLE = { cpu: '4', memory: '8Gi', pods: '30' };
const TAINT = { key: 'games', value: 'only', effect: 'NoSchedule' };
const asks = (requests: object, more: object = {}) => ({ resources: { requests }, ...more });

/** The pod of a game server as it is read from a cluster. Without a node it has waited for long. */
function pod(spec: object): ObservedPod {
  const ownerReferences = [{ kind: 'GameServer', controller: true }];
  const metadata = { name: 'g', namespace: 'games', labels: { 'agones.dev/role': 'gameserver' }, ownerReferences };
  const conditions = [{ type: 'PodScheduled', reason: 'Unschedulable', lastTransitionTime: '2026-01-01T00:00:00Z' }];
  return readObject(PODS, { metadata, spec, status: { conditions } });
}

/** A pool of a large node, and of n1 with a DaemonSet of one core. */
function stateOf(pods: readonly ObservedPod[], fields: Partial<ObservedNode> = {}) {
  const nodes = [
    aNode('n1', { allocatable: ALLOCATABLE, ...fields }),
    aNode('n2', { allocatable: { ...ALLOCATABLE, cpu: '8' }, ...fields }),
  ];
  const daemon = aGamePod('n1', { ownerKind: 'DaemonSet', requests: { cpu: 1_000, memory: 0 } });
  return aPoolState({
    snapshot: aSnapshot({ nodes, pods: [daemon, ...pods] }),
    group: aGroup(['n1', 'n2'], { taints: [TAINT] }),
  });
}

test.each<[string, object, number]>([
  ['the CPU of all containers', { containers: [asks({ cpu: '400m' }), asks({ cpu: '0.1' })] }, 6],
  ['memory', { containers: [asks({ cpu: '100m', memory: '3Gi' })] }, 2],
  ['the number of pods', {}, 29],
  ['a large init container', { initContainers: [asks({ cpu: '1' })], containers: [asks({ cpu: '500m' })] }, 3],
  [
    'a sidecar',
    { initContainers: [asks({ cpu: '1' }, { restartPolicy: 'Always' })], containers: [asks({ cpu: '500m' })] },
    2,
  ],
  ['the requests and the overhead of the whole pod', asks({ cpu: '500m' }, { overhead: { cpu: '250m' } }), 4],
])('the number of game servers that fit on the smallest node is limited by %s', (_, spec, places) => {
  const state = stateOf([
    pod({ nodeName: 'n1' }),
    pod({ ...spec, nodeName: 'n2' }),
    pod(asks({ cpu: '9' }, { nodeName: 'other' })),
  ]);
  expect(serversPerNodeByRequests(state, classify(state))).toBe(places);
});

const terms = (...nodeSelectorTerms: object[]) => ({
  affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
});
const term = (key: string, operator: string, ...values: string[]) => ({
  matchExpressions: [{ key, operator, values }],
});

test.each<[object, number]>([
  [{ nodeSelector: { size: '4' } }, 1],
  [{ nodeSelector: { size: '8' } }, 0],
  [{ nodeSelector: { 'kubernetes.io/hostname': 'n1' } }, 0],
  [asks({ cpu: '9' }), 0],
  [{ tolerations: [] }, 0],
  [
    {
      tolerations: [
        { ...TAINT, value: 'other' },
        { ...TAINT, effect: 'NoExecute' },
        { ...TAINT, key: 'other' },
      ],
    },
    0,
  ],
  [{ tolerations: [{ operator: 'Exists' }] }, 1],
  [terms(term('size', 'In', '8'), term('size', 'Gt', '3')), 1],
  [terms(term('gpu', 'DoesNotExist')), 1],
  [terms({}, term('size', 'NotIn', '4'), term('size', 'Lt', '4'), term('gpu', 'Exists')), 0],
])('a Pending game server pod with %j adds %d to the pods that a new node could run', (spec, fit) => {
  const labels = { size: '4', 'kubernetes.io/hostname': 'n1' };
  const state = stateOf([pod({ tolerations: [TAINT], ...spec })], { labels, taints: [TAINT] });
  expect(countPendingServers(state, classify(state))).toEqual({ fit, unfit: 1 - fit });
});

test('a Pending game server that fits two node groups counts only for the older one', () => {
  const both = stateOf([pod({}), pod(asks({ cpu: '6' }))]);
  const state = { ...both, group: aGroup(['n2']), olderBuffers: [{ ...both, object: 'older', group: aGroup(['n1']) }] };
  expect(countPendingServers(state, classify(state))).toEqual({ fit: 1, unfit: 0 });
});
