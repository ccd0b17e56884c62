import { expect, it } from 'vitest';
import { aGroup, aNode, aSnapshot, aSpec } from '../../../test/beds/scaler-plain.ts';
import { MemoryRegistry } from '../../../test/doubles/memory-registry.ts';
import type { NodeRegistry } from '../state/ports.ts';
import { BERTH_LABELS } from './node-spec.ts';
import { readRegistry, withEligibility } from './read.ts';

const berth = (pool: string, fields: object = {}) => aSpec({ config: { nodegroup: 'games', pool }, ...fields });

it('reads the registrations of all pools at once, for the nodes that may belong to each', async () => {
  const asked: unknown[] = [];
  const registry: NodeRegistry = Object.assign(new MemoryRegistry('eu'), {
    read: async (nodes: ReadonlyMap<string, readonly string[]>) => {
      asked.push(Object.fromEntries(nodes));
      return new Map();
    },
  });
  const nodes = [
    aNode('n1'),
    aNode('n2', { labels: {} }),
    aNode('n3'),
    aNode('n4', { labels: { 'eks.amazonaws.com/nodegroup': 'web' } }),
  ];
  const hook = { provider: 'custom', config: { pool: 'us', nodeSelector: 'eks.amazonaws.com/nodegroup=web' } };
  const grpcHook = { address: 'a:1', caBundle: 'LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t' };
  const view = await readRegistry(
    registry,
    [
      // n3 is labelled as a member, and its machine may still join the group. The machine of n2 is in the group.
      { spec: berth('eu'), group: aGroup(['n1', 'n2']) },
      { spec: aSpec({ ...hook, grpcHook }), group: undefined },
      { spec: aSpec(), group: aGroup([]) },
    ],
    aSnapshot({ nodes }),
  );
  expect(asked).toEqual([{ eu: ['n1', 'n2', 'n3'], us: ['n4'] }]);
  expect([...(view?.asked.get('us') ?? [])]).toEqual(['n4']);
});

it('does not read registrations if no GameServerNode names a pool, or without a connection to Berth', async () => {
  const registry = new MemoryRegistry('eu');
  const named = [{ spec: berth('eu'), group: aGroup(['n1']) }];
  expect(await readRegistry(registry, [{ spec: aSpec(), group: aGroup([]) }], aSnapshot())).toBeUndefined();
  expect(await readRegistry(undefined, named, aSnapshot())).toBeUndefined();
  expect(registry.takeCalls()).toEqual([]);
});

it('takes a node as ineligible only if the ineligible registration is of the same machine', async () => {
  const registry = new MemoryRegistry('eu');
  const state = { status: 'ready', drain: false, ineligible: true, revision: 1, tasks: 0, capacity: {} } as const;
  for (const nodeId of ['n1', 'n2']) {
    registry.nodesOf('eu').set(nodeId, { ...state, nodeId, labels: { [BERTH_LABELS.instance]: 'i-1' } });
  }
  registry
    .nodesOf('eu')
    .set('n3', { ...state, nodeId: 'n3', ineligible: false, labels: { [BERTH_LABELS.instance]: 'i-3' } });
  const snapshot = aSnapshot({ nodes: [aNode('n1'), aNode('n2'), aNode('n3'), aNode('n4')] });
  const group = aGroup(['n1', 'n2', 'n3', 'n4']);
  const view = await readRegistry(registry, [{ spec: berth('eu'), group }], snapshot);
  const ineligible = withEligibility(snapshot, berth('eu'), view).nodes.map((node) => node.ineligible);
  expect(ineligible).toEqual([true, false, false, false]);
  expect(withEligibility(snapshot, berth('us'), view)).toBe(snapshot);
});
