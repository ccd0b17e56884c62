import { expect, it } from 'vitest';
import { aNode } from '../../../test/beds/scaler-plain.ts';
import type { ObservedPod } from '../state/observation.ts';
import { findContestedPods } from './contested-pods.ts';

const NODES = 500;

it.each([
  ['have a selector for their own group', { group: 'workers' }, []],
  ['compete for the room', {}, ['dns']],
])('looks at each of many nodes only a few times if the applications %s', (_, nodeSelector, contested) => {
  let looks = 0;
  const staying = Array.from({ length: NODES }, (_, at) => ({
    ...aNode(`n${at}`, { allocatable: { cpu: '1' } }),
    get taints() {
      looks += 1;
      return [];
    },
  }));
  const podOf = (name: string, more: Partial<ObservedPod>) => ({
    pod: { namespace: 'default', name, labels: {}, phase: 'Running', requests: { cpu: 100, memory: 0 }, ...more },
    zone: undefined,
  });
  const leaving = [
    podOf('dns', { priority: 2e9 }),
    ...Array.from({ length: 20 * NODES }, (_, at) =>
      podOf(`web-${at}`, { constraints: { nodeSelector, tolerations: [] } }),
    ),
  ];
  const found = findContestedPods(leaving, staying, { nodes: staying, pods: [], gameServers: [] });
  expect(found.map(({ name }) => name)).toEqual(contested);
  expect(looks).toBe(3 * NODES);
});
