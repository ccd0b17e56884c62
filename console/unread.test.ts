import { expect, it } from 'vitest';
import { countText, emptyText, isWhole } from './unread.ts';

it.each([
  ['the pools', ['pools', 'services']],
  ['the nodes of pool prod', ['pools', 'services']],
  ['the tasks and services', ['services']],
  ['some tasks', ['services']],
  ['cluster us-east-1/services', ['groups']],
  ['the nodes of cluster us-east-1/local', []],
  ['the node groups', ['groups']],
  ['queue plans', ['backlog']],
  ['the alarms', []],
])('without %s, these lists may lack something: %j', (what, lists) => {
  const all = ['pools', 'services', 'groups', 'backlog'] as const;
  expect(all.filter((list) => !isWhole([{ what, reason: 'denied' }], list))).toEqual(lists);
});

it('neither calls such a list empty, nor gives its length as the whole', () => {
  expect([emptyText(true, 'None.'), emptyText(false, 'None.')]).toEqual([
    'None.',
    expect.stringMatching(/not be read/),
  ]);
  const counts = [countText(true, 0, 'node'), countText(false, 0, 'node'), countText(false, 2, 'node')];
  expect(counts).toEqual(['0 nodes', 'nodes not known', 'at least 2 nodes']);
});
