import { describe, expect, it } from 'vitest';
import type { NodeId, ServiceId } from '../../ids.ts';
import { holderOf, volumeKey } from '../../model/claims.ts';
import type { Placement } from '../../model/placement.ts';
import { templateSchema } from '../../model/template.ts';
import { unknownVolume } from '../../model/volume-copies.ts';
import { markerVolumeOf } from '../placement/demand.ts';
import type { Anchor } from './anchor.ts';
import { claimsFor, contestedUntil, releaseClaims, takeClaims } from './claims.ts';
import type { Round, Slot } from './round.ts';

const NOW = 1_000_000;
const template = templateSchema.parse({ image: 'web', mounts: [{ type: 'volume', source: 'data', target: '/data' }] });
const GROUP = { services: ['db', 'web'], volumes: ['data'] };

/** A round of `web`. The node n1 has the task `present` of `db`, and n2 is down. */
function roundWith(records: Record<string, object>, definition: object = {}): Round {
  const sharers = new Map([[volumeKey(markerVolumeOf('db' as ServiceId)), new Set(['present'])]]);
  return {
    now: NOW,
    definition: { serviceId: 'web', stack: 's', colocation: GROUP, ...definition },
    nodes: new Map(Object.entries({ n1: { status: 'ready', sharers }, n2: { status: 'down', sharers } })),
    templates: new Map([['v1', template]]),
    volumes: new Map(['#', '#s', 'data'].map((name) => [name, { ...unknownVolume(name), ...records[name] }])),
  } as unknown as Round;
}
const claimed = (more: object = {}) => ({ claims: [{ serviceId: 'db', slot: 1, nodeId: 'n1', at: NOW, ...more }] });
const claimsOf = (round: Round, anchor: object) => claimsFor(round, { key: 1 } as Slot, 'v1', anchor as Anchor);
const [FIRST, FREE, PINNED] = [{ reason: 'first' }, { reason: 'free' }, { reason: 'group-volume', pin: 'n1' }];

it.each<[string, object, boolean]>([
  ['whose plan may be queued', { at: NOW - 29_999 }, true],
  ['whose task is on its node', { at: 0, holder: 'present' }, true],
  ['of another slot of its service', { serviceId: 'web', slot: 2 }, true],
  ['whose task never came', { at: NOW - 30_000 }, false],
  ['on a node that is down', { nodeId: 'n2' }, false],
  ['on a node that is gone', { nodeId: 'n9' }, false],
  ['of its own', { serviceId: 'web' }, false],
  ['on a related volume', { isRelated: true }, false],
])('a slot waits for a claim %s, or not', (_what, claim, waits) => {
  const reasons = ['#s', 'data'].map((name) => claimsOf(roundWith({ [name]: claimed(claim) }), FIRST).awaited?.because);
  expect(reasons).toEqual(waits ? ['group-claim', 'volume-claim'] : [undefined, undefined]);
});

const SIBLING = { data: claimed({ serviceId: 'web', slot: 2 }) };
const SPREADS = { colocation: { ...GROUP, spreads: true } };

it.each<[string, Round, object, boolean]>([
  ['follows a task of its group', roundWith({ '#s': claimed() }), { reason: 'group-task' }, true],
  ['prefers its group', roundWith({ '#s': claimed() }), { reason: 'near-group' }, true],
  ['is pinned, and shares a new volume', roundWith({ data: claimed() }), PINNED, true],
  ["is pinned by its group's volume", roundWith({ '#s': claimed() }), PINNED, false],
  ['belongs to another group of the stack', roundWith({ '#s': claimed({ serviceId: 'other' }) }), FIRST, false],
  ['is a further replica that spreads', roundWith({ '#s': claimed() }, SPREADS), FREE, true],
  ['spreads, and is pinned', roundWith({ '#s': claimed() }, SPREADS), PINNED, false],
  ['is free of its group', roundWith({ '#s': claimed() }), FREE, false],
  ['is movable', roundWith({ data: claimed() }, { movable: true }), FREE, false],
  ['makes a copy of its own', roundWith(SIBLING, { colocation: undefined }), FREE, false],
  ['is pinned, as its other replica is', roundWith(SIBLING), PINNED, false],
])('a slot that %s waits for a claim, or not', (_what, round, anchor, waits) => {
  expect(claimsOf(round, anchor).awaited !== undefined).toBe(waits);
});

it('a task claims its volumes that have no copy, and its group only if it is the first', () => {
  const namesFor = (anchor: object, data = {}) => claimsOf(roundWith({ data }), anchor).records.map(({ name }) => name);
  expect([namesFor(FIRST), namesFor({ reason: 'group-task' }), namesFor(PINNED, { uses: [{}] })]).toEqual([
    ['#', '#s', 'data'],
    ['data'],
    [],
  ]);
});

it.each<[object, number | undefined]>([
  [{ serviceId: 'other', at: NOW - 9_999 }, NOW + 1],
  [{ serviceId: 'other', at: NOW - 10_000 }, undefined],
  [{ serviceId: 'other', nodeId: 'n2' }, undefined],
  [{ serviceId: 'db' }, undefined],
])('after the first task %j, n1 is contested until %s', (claim, until) => {
  expect(contestedUntil(roundWith({ '#': claimed(claim) }), 'n1' as NodeId)).toBe(until);
});

describe('a claim', () => {
  const placement = { taskId: 't1', serviceId: 'web', slot: 1, nodeId: 'n1' } as Placement;
  const own = { serviceId: 'web', slot: 1, nodeId: 'n1', at: NOW, holder: holderOf(placement) };
  const NEW_SLOT = { tasks: [] } as never;

  it('of a slot that has run before expects no further members', () => {
    const round = roundWith({ '#s': {} });
    const slot = {
      tasks: [{ stateTimes: {} }, { state: 'shutdown', stateTimes: { starting: NOW, running: NOW } }],
    } as never;
    takeClaims(round, slot, [...round.volumes.values()], placement);
    expect(round.volumes.get('#s')).toEqual({ ...unknownVolume('#s'), claims: [own], members: ['db', 'web'] });
  });

  it("replaces its service's last one, and only that on a group records the members", () => {
    const round = roundWith({ '#': claimed(), '#s': { members: ['old', 'db'] }, data: claimed({ serviceId: 'web' }) });
    takeClaims(round, NEW_SLOT, [...round.volumes.values()], placement);
    expect([...round.volumes.values()]).toEqual([
      { ...unknownVolume('#'), claims: [...claimed().claims, own] },
      { ...unknownVolume('#s'), claims: [own], members: ['db', 'web', 'old'], expectsMembers: true },
      { ...unknownVolume('data'), claims: [own] },
    ]);
  });

  it.each([
    [undefined, 2],
    [Array.from({ length: 500 }, (_, at) => `old${at}`), 500],
  ])('keeps the list of members bounded (%#)', (members, length) => {
    const round = roundWith({ '#s': { members } });
    takeClaims(round, NEW_SLOT, [...round.volumes.values()], placement);
    expect(round.volumes.get('#s')?.members).toHaveLength(length);
  });

  it.each<[string, object, number]>([
    ['stays while its task pulls', {}, 2],
    ['ends with its start', { stateTimes: { starting: NOW } }, 1],
    ['ends with its rejection', { state: 'rejected' }, 1],
    ['ends when it is stopped', { desiredState: 'shutdown' }, 1],
  ])('%s', (_what, more, left) => {
    const round = roundWith({ data: { claims: [...claimed().claims, own] } });
    const before = round.volumes.get('data');
    const task = { ...placement, state: 'assigned', desiredState: 'running', stateTimes: {}, ...more };
    releaseClaims(round, [{ tasks: [task] } as unknown as Slot]);
    expect([round.volumes.get('data')?.claims.length, round.volumes.get('data') === before]).toEqual([
      left,
      left === 2,
    ]);
  });
});
