import { expect, it } from 'vitest';
import type { ServiceId } from '../ids.ts';
import type { Template } from './template.ts';
import { isMovableFor } from './volume-copies.ts';

const serviceId = 'db' as ServiceId;

function mounting(source: string): Pick<Template, 'mounts'> {
  return { mounts: [{ type: 'volume', source, target: '/data', readOnly: false }] };
}

it.each([
  ['was left before the service became movable', mounting('cache'), {}],
  ['was left while the service was not movable', mounting('cache'), { movable: false }],
  ['may have been left earlier, because the template is unknown', undefined, {}],
])('a movable service keeps a volume that %s', (_, template, use) => {
  expect(isMovableFor({ serviceId, movable: true }, template, 'data-2', use)).toBe(false);
});

it.each([
  ['it mounts', mounting('data-2'), {}],
  ['one of its slots mounts', mounting('data-{{.Task.Slot}}'), { movable: false }],
  ['it has left while it was movable', mounting('cache'), { movable: true }],
])('a service gives up a volume that %s only while it is movable', (_, template, use) => {
  const verdicts = [true, false].map((movable) => isMovableFor({ serviceId, movable }, template, 'data-2', use));
  expect(verdicts).toEqual([true, false]);
});
