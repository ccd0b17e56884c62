import { expect, it } from 'vitest';
import { byReason, countText, emptyText, isWhole } from './unread.ts';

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

it('gives one notice for each cause', () => {
  const unread = [...'abcde'].map((pool) => ({ what: `pool ${pool}`, reason: 'silent' }));
  expect(byReason([...unread, { what: 'the alarms', reason: 'denied' }])).toEqual([
    { what: 'pool a, pool b, pool c and 2 more', reason: 'silent' },
    { what: 'the alarms', reason: 'denied' },
  ]);
});
