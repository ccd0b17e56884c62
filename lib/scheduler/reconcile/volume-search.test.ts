import { describe, expect, it } from 'vitest';
import type { Definition } from '../../model/definition.ts';
import { templateSchema } from '../../model/template.ts';
import { LACKS_VOLUME } from '../../model/volume-copies.ts';
import type { PlacementRequest } from '../placement/placer.ts';
import { isSearchingForVolume } from './restart.ts';
import type { Round, Slot } from './round.ts';
import type { SlotTask } from './slot-view.ts';
import { externalMountsOf, nextNodeToTry, searchDelayOf } from './volume-search.ts';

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

  it('is left to the placer once a task has found the volume', () => {
    const crashed = rejectedOn('n2', ['n1'], { state: 'failed' });
    expect(nextNodeToTry(roundWith(), slotOf(rejectedOn('n1', []), crashed), request)).toBeUndefined();
  });

  it('is left to the placer if a volume pins the slot', () => {
    const pinned = { ...request, pin: 'n1' } as PlacementRequest;
    expect(nextNodeToTry(roundWith(), slotOf(againOn('n1')), pinned)).toBeUndefined();
  });
});

it('a search backs off when it has failed as often as the pool has nodes', () => {
  expect([3, 4].map((failures) => searchDelayOf(roundWith(), failures, 40))).toEqual([5, 40]);
});
