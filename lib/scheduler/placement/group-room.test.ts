import { expect, it } from 'vitest';
import { checkedServices } from '../../client/services/spec.ts';
import type { ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import type { Definition } from '../../model/definition.ts';
import type { SchedulerNode } from '../state/node.ts';
import { markerVolumeOf } from './demand.ts';
import { findIncompleteGroups, reservationForMissing } from './group-room.ts';

const service = (serviceId: string, memory: number, more: object = {}, ...ports: number[]) => ({
  ...{ serviceId, stack: 's', ...more },
  template: {
    image: 'app',
    reservations: { memory },
    ports: ports.map((published) => ({ published, target: 80 })),
    mounts: [{ type: 'volume' as const, source: 'data', target: '/data' }],
  },
});
const STACK = checkedServices([
  service('db', 1, {}, 5432),
  service('job', 10, { mode: 'replicated-job' }),
  service('once', 10_000, { restart: { condition: 'none' } }),
  service('web', 100, { replicas: 3 }, 80),
  service('worker', 1_000, { replicas: 2 }),
]);
const templates = new Map(STACK.map(({ serviceId, template }) => [serviceId, template]));
const defined = (names: string[], stack = STACK) =>
  stack.flatMap((one) =>
    names.includes(one.serviceId) ? { ...one, template: one.serviceId } : [],
  ) as unknown as Definition[];
const holdAfter = (...names: string[]) =>
  findIncompleteGroups(defined(names)).map((group) => reservationForMissing(group, templates))[0];

it.each([
  [['db'], 'job', 2_100, [80]],
  [['job'], 'db', 2_101, [5432, 80]],
  [['db', 'job', 'once', 'web'], 'worker', 2_000, []],
  [['job', 'worker'], 'db', 101, [5432, 80]],
])('after %j, room is kept for %s and the rest', (names, serviceId, memory, ports) => {
  expect(holdAfter(...names)).toMatchObject({
    holder: { serviceId },
    template: { reservations: { memory }, ports: ports.map((published) => ({ published })) },
  });
});

it('room is kept beside the members that do not spread', () => {
  const nodeWith = (name: string) =>
    ({
      sharers: new Map([[volumeKey(markerVolumeOf(name as ServiceId)), new Set(['task'])]]),
    }) as unknown as SchedulerNode;
  const hold = holdAfter('db', 'web', 'worker');
  expect(['db', 'worker', 'web', 'other'].map((name) => hold?.tasksOn(nodeWith(name)))).toEqual([1, 1, 0, 0]);
});

it('no room is kept for a complete group, one that needs none, or one whose template is damaged', () => {
  expect(findIncompleteGroups(defined([...templates.keys()]))).toEqual([]);
  expect(findIncompleteGroups(defined(['a'], checkedServices([service('a', 0), service('b', 0)])))).toEqual([]);
  const groups = findIncompleteGroups(defined(['db']));
  expect(groups.map((group) => [group.record, reservationForMissing(group, new Map())])).toEqual([['#s', undefined]]);
});

it('a member whose template is damaged counts as not yet there', () => {
  const [group] = findIncompleteGroups(defined(['db', 'web']));
  const hold = group && reservationForMissing(group, new Map([...templates].slice(0, 1)));
  expect(hold?.template).toMatchObject({ reservations: { memory: 2_100 }, ports: [{ published: 80 }] });
});

it('each group of a pool is judged by itself', () => {
  const others = defined(['a', 'b'], checkedServices([service('a', 1), service('b', 1)]));
  const alone = defined(['alone'], checkedServices([service('alone', 1)]));
  const groups = findIncompleteGroups([...alone, ...others, ...defined(['db'])]);
  expect(groups.map(({ defined }) => defined.map(({ serviceId }) => serviceId))).toEqual([['db']]);
});
