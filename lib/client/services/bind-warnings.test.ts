import { expect, it } from 'vitest';
import { bindWarnings } from './bind-warnings.ts';
import { checkedServices, type ScheduledServiceInput } from './spec.ts';

const bind = { type: 'bind', source: '/srv/db', target: '/data' };
const warningsOf = (mounts: object[], more: object = {}) =>
  checkedServices([{ serviceId: 'db', template: { image: 'db', mounts }, ...more } as ScheduledServiceInput]).flatMap(
    bindWarnings,
  );

it('warns of a writable bind mount, and advises a named volume first', () => {
  expect(warningsOf([bind], { replicas: 2 })).toEqual([
    expect.stringMatching(/\/srv\/db.*another node\. Use a named volume/),
  ]);
});

it('warns that a single replica stays where it crashes', () => {
  expect(warningsOf([bind])).toEqual([expect.stringContaining('stays on a node where it keeps crashing')]);
});

it.each<[string, object[], object?]>([
  ['is read-only', [{ ...bind, readOnly: true }]],
  ['is a socket', [{ ...bind, source: '/srv/app.sock' }]],
  ['stays with a named volume', [bind, { type: 'volume', source: 'logs', target: '/logs' }]],
  ['has one node', [bind], { constraints: [{ key: 'node.id', is: '==', value: 'n1' }] }],
  ['is global', [bind], { mode: 'global' }],
  ['is movable', [bind], { movable: true }],
])('does not warn of one that %s', (_what, mounts, more) => {
  expect(warningsOf(mounts, more)).toEqual([]);
});
