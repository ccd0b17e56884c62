import { expect, it } from 'vitest';
import type { MapNode } from '../lib/client/index.ts';
import { barOf, leftOutOfTotal, stateOf, total } from './node-sections.ts';

const [web, light] = [{ resources: { cpu: 1000 } }, { resources: { memory: 64 } }];

it.each([
  [1500, { parts: [web], rest: 500 }],
  [1000, { parts: [web], rest: 0 }],
  [400, { parts: [], rest: 400 }],
])('the bar of a node that holds %i is that long, however old the list of tasks is', (cpu, bar) => {
  expect(barOf({ reserved: { cpu } }, 'cpu', [web, light])).toEqual(bar);
});

it.each([
  [['ready', 'disconnected'], 2400, 8000, undefined],
  [['down'], 1200, 4000, undefined],
  [['ready', 'down'], 1200, 4000, '1 node that is down'],
  [['ready', 'down', 'down'], 1200, 4000, '2 nodes that are down'],
])('the totals of nodes that are %j agree with their cards, or say what they leave out', (states, ...expected) => {
  const amounts: Pick<MapNode, 'reserved' | 'capacity'> = { reserved: { cpu: 1200 }, capacity: { cpu: 4000 } };
  const nodes = states.map((status) => ({ status, ...amounts }) as MapNode);
  expect([total(nodes, 'reserved', 'cpu'), total(nodes, 'capacity', 'cpu'), leftOutOfTotal(nodes)]).toEqual(expected);
});

it('a silent node is not called ready', () => {
  const node = { status: 'ready', eligibility: 'eligible', drain: false, rejections: 0 } as MapNode;
  expect([stateOf(node), stateOf({ ...node, silent: true })]).toEqual(['ready', 'silent']);
});
