import { expect, it } from 'vitest';
import { templateSchema } from '../../model/template.ts';
import { LACKS_VOLUME, unknownVolume } from '../../model/volume-copies.ts';
import { FRESH_START } from './restart.ts';
import type { Round, Slot } from './round.ts';
import { makesClaim, volumesOf } from './slot-volumes.ts';

const template = templateSchema.parse({ image: 'db', mounts: [{ type: 'volume', source: 'data', target: '/data' }] });

/** A pool of two nodes, an hour after `db` was applied. */
const roundWith = (definition: object, data: object = {}) =>
  ({
    definition: { serviceId: 'db', constraints: [], changedAt: 0, ...definition },
    now: 3_600_000,
    nodes: new Map(['n1', 'n2'].map((nodeId) => [nodeId, { nodeId }])),
    templates: new Map([['v1', template]]),
    volumes: new Map([['data', { ...unknownVolume('data'), ...data }]]),
  }) as unknown as Round;

const FREE = roundWith({});
const CONSTRAINED = roundWith({ constraints: [{ key: 'node.id', is: '==', value: 'n1' }] });
const PINNED = roundWith({}, { uses: [{ serviceId: 'db', nodeId: 'n1', slots: [1] }] });

it.each<[string, Round, string, number, boolean]>([
  ['a slot that has failed for long', FREE, 'no such image', 3, true],
  ['such a slot with a constraint to its node', CONSTRAINED, 'no such image', 3, false],
  ['such a slot with data on its node', PINNED, 'no such image', 3, false],
  ['a slot with data on its node that has just begun to fail', PINNED, 'no such image', 2, true],
  ['a slot with data on a node that lacks its external volume', PINNED, LACKS_VOLUME, 0, false],
])('others follow %s, or not', (_what, round, message, failures, isFollowed) => {
  const slot = { key: 1, tasks: [{ state: 'rejected', nodeId: 'n1', message }] } as unknown as Slot;
  expect(makesClaim(round, slot, { ...FRESH_START, failures, template: 'v1' })).toBe(isFollowed);
});

it("a slot's own volumes have only the claims of the services that mount them", () => {
  const claims = [{ serviceId: 'web', isRelated: true }, { serviceId: 'backup' }];
  expect(volumesOf(roundWith({}, { claims }), { key: 1 } as Slot, 'v1')[0]?.claims).toEqual([{ serviceId: 'backup' }]);
});
