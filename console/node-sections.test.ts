import { expect, it } from 'vitest';
import { barOf } from './node-sections.ts';

const [web, light] = [{ resources: { cpu: 1000 } }, { resources: { memory: 64 } }];

it.each([
  [1500, { parts: [web], rest: 500 }],
  [1000, { parts: [web], rest: 0 }],
  [400, { parts: [], rest: 400 }],
])('the bar of a node that holds %i is that long, however old the list of tasks is', (cpu, bar) => {
  expect(barOf({ reserved: { cpu } }, 'cpu', [web, light])).toEqual(bar);
});
