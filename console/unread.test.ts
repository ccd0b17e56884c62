import { expect, it } from 'vitest';
import { countText, emptyText, isWhole } from './unread.ts';

it.each([
  ['pools', ['pools', 'services']],
  ['pool', ['pools', 'services']],
  ['services', ['services']],
  ['groups', ['groups']],
  ['queue', ['backlog']],
  ['details', []],
] as const)('without %s, these lists may lack something: %j', (kind, lists) => {
  const all = ['pools', 'services', 'groups', 'backlog'] as const;
  expect(all.filter((list) => !isWhole([{ kind, what: 'something', reason: 'denied' }], list))).toEqual(lists);
});

it('neither calls such a list empty, nor gives its length as the whole', () => {
  expect([emptyText(true, 'None.'), emptyText(false, 'None.')]).toEqual([
    'None.',
    expect.stringMatching(/not be read/),
  ]);
  const counts = [countText(true, 0, 'node'), countText(false, 0, 'node'), countText(false, 2, 'node')];
  expect(counts).toEqual(['0 nodes', 'nodes not known', 'at least 2 nodes']);
});
