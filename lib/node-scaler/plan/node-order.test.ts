import { expect, it } from 'vitest';
import { aPoolNode } from '../../../test/beds/scaler-plain.ts';
import type { PoolNode } from '../state/node-pool.ts';
import { chooseNodesToDrain, type DrainPreferences } from './node-order.ts';

it('the nodes whose pods lose their room to an earlier choice go last', () => {
  const nodes = ['n1', 'n2', 'n3', 'n4'].map((name) => aPoolNode(name));
  const scores = new Map<PoolNode, number>();
  let removed = 0;
  const relocation = {
    strandingScore: (one: PoolNode) => scores.get(one) ?? 0,
    hasWorsened: (one: PoolNode) =>
      removed > 0 && ['n2', 'n3'].includes(one.node.name) && !scores.has(one) && scores.set(one, 1).has(one),
    remove: () => (removed += 1),
  } as unknown as NonNullable<DrainPreferences['relocation']>;
  const chosen = chooseNodesToDrain(nodes, nodes, 4, { relocation });
  expect(chosen.map(({ node }) => node.name)).toEqual(['n1', 'n4', 'n2', 'n3']);
});
