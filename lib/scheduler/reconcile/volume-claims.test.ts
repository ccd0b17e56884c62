import { describe, expect, it } from 'vitest';
import type { NodeId, ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import { LACKS_VOLUME, unknownVolume, type VolumeCopies } from '../../model/volume-copies.ts';
import { markerVolumeOf } from '../placement/demand.ts';
import { FRESH_START, type Restart } from './restart.ts';
import type { Round, Slot } from './round.ts';
import {
  backOffLeft,
  hasFailedForLong,
  nodesOfReplicas,
  nodeToJoin,
  volumesClaimedElsewhere,
  waitForSharers,
} from './volume-claims.ts';

const NOW = 1_000_000;
const sharers = new Map([[volumeKey(markerVolumeOf('backup' as ServiceId)), new Set(['present'])]]);
const nodes = new Map<string, object>([
  ['n1', { nodeId: 'n1', sharers }],
  ['n2', { nodeId: 'n2', sharers }],
  ['empty', { nodeId: 'empty', sharers: new Map() }],
]);
const round = { definition: { serviceId: 'db', constraints: [] }, nodes, now: NOW } as unknown as Round;

/** A slot whose last task n1 has rejected, after the nodes of `before`. */
function rejected(agoMs: number, message = `${LACKS_VOLUME} data`, before: string[] = []): Slot {
  const failedOn = before.map((nodeId) => ({ nodeId }));
  const last = { state: 'rejected', nodeId: 'n1', failedOn, message, stateTimes: {}, appliedAt: NOW - agoMs };
  return {
    tasks: [{ state: 'rejected', nodeId: 'n3', message: LACKS_VOLUME }, { state: 'complete' }, last],
  } as unknown as Slot;
}

/** A volume that the service `backup` has claimed. Its task `present` is still on n1 and n2. */
const claimed = (nodeId: string, agoMs: number, holder?: string) =>
  [{ ...unknownVolume('data'), claims: [{ nodeId, serviceId: 'backup', at: NOW - agoMs, holder }] }] as VolumeCopies[];

describe('a slot that n1 has rejected for lack of a volume', () => {
  it.each<[string, VolumeCopies[], string | undefined, boolean]>([
    ['waits for a task that is still there, however long', claimed('n1', 900_000, 'present'), 'n1', true],
    ['waits for a plan that may be in flight', claimed('n1', 4_999, 'coming'), 'n1', true],
    ['does not wait for other tasks of that service', claimed('n1', 5_000, 'ended'), undefined, false],
    ['does not wait for a claim that names no task', claimed('n1', 5_000), undefined, false],
    ['follows a task to another node', claimed('n2', 900_000, 'present'), 'n2', false],
    ['does not follow one that has ended', claimed('empty', 5_000, 'ended'), undefined, false],
    ['does not follow to a node that is gone', claimed('gone', 5_000, 'present'), undefined, false],
  ])('%s', (_what, volumes, followed, waits) => {
    expect(nodeToJoin(round, rejected(0), volumes, FRESH_START)).toBe(followed);
    expect(waitForSharers(round, rejected(0), volumes, FRESH_START) !== undefined).toBe(waits);
  });

  it('follows the newest of two tasks', () => {
    const volumes = [...claimed('n2', 2_000), ...claimed('empty', 1_000)];
    expect(nodeToJoin(round, rejected(0), volumes, FRESH_START)).toBe('empty');
  });

  it.each<[string, string[], number, boolean]>([
    ['waits for a task on a node that it has tried before', ['n2'], 59_999, true],
    ['follows it there after a minute', ['n2'], 60_000, false],
    ['follows it there at once if it is failing already', ['n2', 'n1'], 0, false],
  ])('%s', (_what, before, agoMs, waits) => {
    const slot = rejected(agoMs, LACKS_VOLUME, before);
    expect(waitForSharers(round, slot, claimed('n2', 0), FRESH_START) !== undefined).toBe(waits);
  });

  it('polls less often the longer it waits', () => {
    const pollAfter = (agoMs: number) => waitForSharers(round, rejected(agoMs), claimed('n1', 0), FRESH_START);
    expect([0, 100_000, 900_000].map(pollAfter)).toEqual(
      [2_000, 10_000, 60_000].map((ms) => ({ recheckAt: NOW + ms })),
    );
  });
});

describe('a slot whose pull has failed on n1 ten seconds ago', () => {
  const slot = rejected(10_000, 'no such image');
  const failedOn = [
    { nodeId: 'empty', at: 0 },
    { nodeId: 'n1', at: NOW - 10_000 },
  ];
  const failed = (failures: number, delaySeconds = 20) => ({ failures, failedOn, delaySeconds }) as Restart;

  it.each<[string, number, VolumeCopies[], string | undefined, boolean]>([
    ['goes back to another task there after two failures', 2, claimed('n1', 20_000, 'present'), 'n1', false],
    ['waits for that task after three', 3, claimed('n1', 20_000, 'present'), 'n1', true],
    ['goes back after two failures although that task has ended', 2, claimed('n1', 20_000, 'ended'), 'n1', false],
    ['follows a task that has just ended on another node', 3, claimed('n2', 20_000, 'ended'), 'n2', false],
    ['is free after three once that task has ended', 3, claimed('n1', 20_000, 'ended'), undefined, false],
    ['follows a later claim whose plan is slow', 3, claimed('n1', 10_000, 'coming'), 'n1', false],
    ['waits for the next task there too', 3, claimed('n1', 9_000, 'present'), 'n1', true],
    ['follows a task to a node where it has not failed', 3, claimed('n2', 20_000, 'present'), 'n2', false],
  ])('%s', (_what, failures, volumes, followed, waits) => {
    expect(nodeToJoin(round, slot, volumes, failed(failures))).toBe(followed);
    expect(waitForSharers(round, slot, volumes, failed(failures)) !== undefined).toBe(waits);
  });

  it('does not wait if another of its volumes has a copy, unless it looks for an external one', () => {
    const volumes = [...claimed('n1', 20_000, 'present'), { claims: [], uses: [{}] }] as VolumeCopies[];
    const waits = (which: Slot) => waitForSharers(round, which, volumes, failed(3)) !== undefined;
    expect([slot, rejected(0)].map(waits)).toEqual([false, true]);
  });

  it('waits for ten minutes at most', () => {
    const waitAfter = (agoMs: number) =>
      waitForSharers(round, rejected(agoMs, 'no such image'), claimed('n1', 900_000, 'present'), failed(3));
    expect([599_999, 600_000].map((agoMs) => waitAfter(agoMs) !== undefined)).toEqual([true, false]);
  });

  const endedAs = (more: object) => ({ tasks: [{ ...slot.tasks.at(-1), ...more }] }) as unknown as Slot;
  it.each<[string, Slot, Restart, VolumeCopies[], number]>([
    ['counts that time toward its back-off', slot, failed(3), claimed('n1', 0), 10],
    ['has none left after a longer time', slot, failed(3, 5), claimed('n1', 0), 0],
    ['counts no time that lies ahead of its clock', rejected(-500, 'no such image'), failed(3), claimed('n1', 0), 20],
    ['keeps all of it after two failures', slot, failed(2), claimed('n1', 0), 20],
    ['keeps all of it without a volume', slot, failed(3), [], 20],
    ['keeps all of it in a search', rejected(10_000), failed(3), claimed('n1', 0), 20],
    ['keeps all of it if its next task is replaced', endedAs({ state: 'assigned' }), failed(3), claimed('n1', 0), 20],
    ['keeps all of it if its next task has run', endedAs({ state: 'complete' }), failed(3), claimed('n1', 0), 20],
  ])('%s', (_what, which, restart, volumes, seconds) => {
    expect(backOffLeft(round, which, volumes, restart)).toBe(seconds);
  });

  it.each<[string, object, boolean]>([
    ['does not wait if its service is movable', { movable: true }, false],
    ['does not wait if it may run nowhere else', { constraints: [{ key: 'node.id', is: '==', value: 'n1' }] }, false],
    ['waits if it may run on one other node', { constraints: [{ key: 'node.id', is: '!=', value: 'n2' }] }, true],
  ])('%s', (_what, more, waits) => {
    const other = { ...round, definition: { ...round.definition, ...more } };
    expect(waitForSharers(other, slot, claimed('n1', 20_000, 'present'), failed(3)) !== undefined).toBe(waits);
  });
});

it.each<[string, VolumeCopies[][], string]>([
  ['the first of two tasks', [claimed('n1', 9_000, 'present'), claimed('n2', 8_000, 'present')], 'n1'],
  ['a task before any claim without one', [claimed('empty', 8_000), claimed('n2', 9_000, 'present')], 'n2'],
  ['the newest of the claims without a task', [claimed('n1', 9_000), claimed('n2', 8_000)], 'n2'],
])('a new slot follows %s', (_what, volumes, expected) => {
  expect(nodeToJoin(round, { tasks: [] } as unknown as Slot, volumes.flat(), FRESH_START)).toBe(expected);
});

const roundOf = (definition: object) => ({ ...round, definition: { ...round.definition, ...definition } });
const claimedBy = (...claims: [string, string][]) =>
  [
    { ...unknownVolume('data'), claims: claims.map(([serviceId, nodeId]) => ({ serviceId, nodeId, at: NOW })) },
  ] as VolumeCopies[];

const FIRST = { key: 1 } as Slot;
const OWN_DATA = { claims: [], uses: [{ serviceId: 'db', nodeId: 'empty', slots: [1] }] } as unknown as VolumeCopies;

it('of several new replicas, only the first is blocked by a claim on another node', () => {
  const claimsAgainst = (key: number) =>
    volumesClaimedElsewhere(roundOf({ replicas: 2 }), { key } as Slot, claimedBy(['backup', 'n1']), 'empty' as NodeId);
  expect([1, 2].map((key) => claimsAgainst(key).length)).toEqual([1, 0]);
});

it.each<[string, string, VolumeCopies[], number, string[]]>([
  ['another node', 'empty', claimedBy(['backup', 'n1']), 1, ['n1']],
  ['another node, and the slot is one of two', 'empty', claimedBy(['backup', 'n1']), 2, []],
  ['its node, by a plan in flight, and another', 'empty', claimedBy(['backup', 'n1'], ['cron', 'empty']), 1, []],
  ['another node, by a service that is on its node too', 'n2', claimedBy(['backup', 'n1']), 1, []],
  ['another node, and by itself on its own', 'empty', claimedBy(['db', 'empty'], ['backup', 'n1']), 1, ['n1']],
])("a slot's volume that is claimed on %s blocks it, or not", (_what, pin, volumes, replicas, expected) => {
  const found = volumesClaimedElsewhere(roundOf({ replicas }), FIRST, [OWN_DATA, ...volumes], pin as NodeId);
  expect(found).toEqual(expected.map((nodeId) => ({ volume: 'data', nodeId })));
});

describe('a replica whose pull has failed on n1', () => {
  const failed = { ...rejected(0, 'no such image'), key: 1 };
  const shared = claimedBy(['backup', 'n1'], ['db', 'n1']);

  it.each<[string, object, Slot, VolumeCopies[], string[]]>([
    ['joins the replica on another node', {}, failed, shared, ['n2']],
    ['does not if no other service claims the volume', {}, failed, claimedBy(['backup', 'n1']), []],
    ['does not if it is the only one', { replicas: 1 }, failed, shared, []],
    ['does not if it is movable', { movable: true }, failed, shared, []],
    ['does not if it must find related volumes', { relatedVolumes: ['files'] }, failed, shared, []],
    ['does if only the first must find those', { relatedVolumes: ['files'] }, { ...failed, key: 2 }, shared, ['n2']],
    ['does not in a search for an external volume', {}, rejected(0), shared, []],
    ['does not before its first try', {}, { ...failed, tasks: [] }, shared, []],
  ])('%s', (_what, more, slot, volumes, expected) => {
    expect(nodesOfReplicas(roundOf({ serviceId: 'backup', replicas: 2, ...more }), slot, volumes)).toEqual(expected);
  });
});

it('a claim on a related volume is followed for five seconds, and only if there is no other', () => {
  const followedAfter = (agoMs: number, others: VolumeCopies[] = []) => {
    const volumes = claimed('n1', agoMs, 'present').map((volume) => ({
      ...volume,
      claims: volume.claims.map((claim) => ({ ...claim, isRelated: true })),
    }));
    return nodeToJoin(round, { tasks: [] } as unknown as Slot, [...volumes, ...others], FRESH_START);
  };
  expect([followedAfter(4_999), followedAfter(5_000), followedAfter(0, claimed('n2', 0))]).toEqual([
    'n1',
    undefined,
    'n2',
  ]);
});

it.each([
  [3, 600_000, true],
  [2, 600_000, false],
  [3, 599_999, false],
])('%i failures, %i ms after the apply, count as long: %s', (failures, agoMs, isLong) => {
  expect(hasFailedForLong(roundOf({ changedAt: NOW - agoMs }), { ...FRESH_START, failures })).toBe(isLong);
});
