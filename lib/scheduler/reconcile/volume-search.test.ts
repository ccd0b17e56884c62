import { describe, expect, it } from 'vitest';
import type { ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import type { Definition } from '../../model/definition.ts';
import { templateSchema } from '../../model/template.ts';
import { LACKS_VOLUME, unknownVolume, type VolumeCopies } from '../../model/volume-copies.ts';
import { markerVolumeOf } from '../placement/demand.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { isSearchingForVolume } from './restart.ts';
import type { Round, Slot } from './round.ts';
import type { SlotTask } from './slot-view.ts';
import {
  claimsDuringSearch,
  claimsToFollow,
  externalMountsOf,
  nextNodeToTry,
  searchDelayOf,
  waitForSharers,
} from './volume-search.ts';

const externalMounts = ['/data'];
const definition = { externalMounts, mode: 'replicated', restart: { delaySeconds: 5 } } as Definition;
const templateWith = (...mounts: object[]) => templateSchema.parse({ image: 'db', mounts });
const volumeAt = (target: string) => ({ type: 'volume', source: target.slice(1), target });

const rejectedOn = (nodeId: string, before: string[], more: object = {}) =>
  ({
    state: 'rejected',
    message: `${LACKS_VOLUME} data`,
    nodeId,
    failedOn: before.map((one) => ({ nodeId: one })),
    ...more,
  }) as SlotTask;
const otherNodes = (length: number) => Array.from({ length }, (_, at) => `other${at}`);
const slotOf = (...tasks: SlotTask[]) => ({ key: 1, tasks }) as unknown as Slot;

/** Nodes in another order than that of their ids. */
function roundWith({ unheard = '', full = '' } = {}): Round {
  return {
    definition,
    nodes: new Map(['n3', 'n1', 'n4', 'n2'].map((id) => [id, {}])),
    neighbours: { unheard: new Set([unheard]) },
    placer: { choose: ({ pin = '' }) => (full.includes(pin) ? undefined : pin) },
  } as unknown as Round;
}

it.each<[string, object[], string[] | undefined]>([
  ['the volume among others', [volumeAt('/logs'), volumeAt('/data')], ['/data']],
  ['only another volume', [volumeAt('/logs')], undefined],
  ['a bind mount in its place', [{ type: 'bind', source: '/srv', target: '/data' }], undefined],
])('a release that has %s needs the external mounts that it has', (_what, mounts, paths) => {
  expect(externalMountsOf(definition, templateWith(...mounts))).toEqual(paths);
});

it.each<[string, SlotTask, boolean]>([
  ['the eighth node has rejected it', rejectedOn('n1', otherNodes(7)), true],
  ['the ninth has', rejectedOn('n1', otherNodes(8)), false],
  ['a node has rejected it again', rejectedOn('n1', ['n1', 'n2']), false],
  ['its image is missing', rejectedOn('n1', [], { message: 'no such image' }), false],
  ['it has crashed', rejectedOn('n1', [], { state: 'failed' }), false],
])('the end of a task belongs to the free search, or not, if %s', (_what, task, isSearching) => {
  expect(isSearchingForVolume(task)).toBe(isSearching);
});

describe('the next node to try', () => {
  const request = { template: templateWith(volumeAt('/data')) } as PlacementRequest;
  const againOn = (nodeId: string) => rejectedOn(nodeId, [nodeId]);

  it.each<[string, SlotTask, object, string | undefined]>([
    ['is left to the placer while the slot can remember two more', rejectedOn('n2', otherNodes(6)), {}, undefined],
    ['follows by its id for the last that it can remember', rejectedOn('n2', otherNodes(7)), {}, 'n3'],
    ['follows by its id after a second rejection', againOn('n1'), {}, 'n2'],
    ['is the first after the last', againOn('n4'), {}, 'n1'],
    ['is none that is silent', againOn('n2'), { unheard: 'n3' }, 'n4'],
    ['is none that is full', againOn('n2'), { full: 'n3 n4' }, 'n1'],
    ['is the same if no other has room', againOn('n2'), { full: 'n1 n3 n4' }, 'n2'],
  ])('%s', (_what, last, pool, next) => {
    expect(nextNodeToTry(roundWith(pool), slotOf(last), request)).toBe(next);
  });

  it('follows a broken node by its id, but only in a search', () => {
    const broken = rejectedOn('n2', ['n1'], { message: 'the volumes cannot be listed' });
    expect(nextNodeToTry(roundWith(), slotOf(rejectedOn('n1', []), broken), request)).toBe('n3');
    expect(nextNodeToTry(roundWith(), slotOf(broken), request)).toBeUndefined();
  });

  it('is left to the placer if a volume pins the slot', () => {
    const pinned = { ...request, pin: 'n1' } as PlacementRequest;
    expect(nextNodeToTry(roundWith(), slotOf(againOn('n1')), pinned)).toBeUndefined();
  });
});

it('a search backs off when it has failed as often as the pool has nodes', () => {
  expect([3, 4].map((failures) => searchDelayOf(roundWith(), failures, 40))).toEqual([5, 40]);
});

describe('a slot that n1 has rejected for lack of a volume', () => {
  const NOW = 1_000_000;
  const sharers = new Map([[volumeKey(markerVolumeOf('backup' as ServiceId)), new Set(['present'])]]);
  const nodes = new Map<string, object>([
    ['n1', { sharers }],
    ['n2', { sharers }],
    ['empty', { sharers: new Map() }],
  ]);
  const round = { definition, nodes, now: NOW } as unknown as Round;
  const rejected = (agoMs: number, message = `${LACKS_VOLUME} data`) =>
    slotOf(rejectedOn('n3', []), rejectedOn('n2', []), rejectedOn('n1', [], { message, appliedAt: NOW - agoMs }));
  const claimed = (nodeId: string, agoMs: number, holder?: string) =>
    [
      { ...unknownVolume('data'), claims: [{ nodeId, serviceId: 'backup', at: NOW - agoMs, holder }] },
    ] as VolumeCopies[];

  it.each<[string, VolumeCopies[], string[], boolean]>([
    ['waits for a task that is still there, however long', claimed('n1', 900_000, 'present'), ['n1'], true],
    ['waits for a plan that may be in flight', claimed('n1', 4_999, 'coming'), ['n1'], true],
    ['does not wait for other tasks of that service', claimed('n1', 5_000, 'ended'), [], false],
    ['does not wait for a claim that names no task', claimed('n1', 5_000), [], false],
    ['follows a task to another node', claimed('n2', 900_000, 'present'), ['n2'], false],
    ['does not follow one that has ended', claimed('empty', 5_000, 'ended'), [], false],
    ['does not follow to a node that is gone', claimed('gone', 5_000, 'present'), [], false],
  ])('%s', (_what, volumes, followed, waits) => {
    expect(claimsDuringSearch(round, rejected(0), volumes)).toEqual(followed);
    expect(waitForSharers(round, rejected(0), volumes) !== undefined).toBe(waits);
  });

  it.each<[string, string[], number, boolean]>([
    ['waits for a task on a node that it has tried before', ['n2'], 59_999, true],
    ['follows it there after a minute', ['n2'], 60_000, false],
    ['follows it there at once if it is failing already', ['n2', 'n1'], 0, false],
  ])('%s', (_what, before, agoMs, waits) => {
    const slot = slotOf(rejectedOn('n1', before, { message: LACKS_VOLUME, appliedAt: NOW - agoMs }));
    expect(waitForSharers(round, slot, claimed('n2', 0)) !== undefined).toBe(waits);
  });

  it('polls less often the longer it waits', () => {
    const polls = [0, 100_000, 900_000].map((agoMs) => waitForSharers(round, rejected(agoMs), claimed('n1', 0)));
    expect(polls).toEqual([2_000, 10_000, 60_000].map((ms) => ({ recheckAt: NOW + ms })));
  });

  it('is the only one that waits', () => {
    expect(waitForSharers(round, rejected(0, 'no such image'), claimed('n1', 0))).toBeUndefined();
  });
});

it.each<[string, Partial<Definition>, string[]]>([
  ['the newest of the claims that nobody tries if it needs an external volume', {}, ['n3', 'n2', 'n1']],
  ['the first claim otherwise', { externalMounts: undefined }, ['n1', 'n3', 'n2']],
])('a service follows %s', (_what, more, expected) => {
  const claims = ['n1', 'n3', 'n2'].map((nodeId, at) => ({ nodeId, serviceId: `on-${nodeId}`, at: [1, 3, 2][at] }));
  const volumes = [{ ...unknownVolume('data'), claims }] as VolumeCopies[];
  const later = { definition: { ...definition, ...more }, nodes: new Map(), now: 60_000 } as unknown as Round;
  expect(claimsToFollow(later, volumes).map(({ nodeId }) => nodeId)).toEqual(expected);
});
