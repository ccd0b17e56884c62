import { expect, it } from 'vitest';
import { Bed } from '../../../test/scheduler/bed.ts';
import type { ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import { templateSchema } from '../../model/template.ts';
import { unknownVolume } from '../../model/volume-copies.ts';
import { markerVolumeOf } from '../placement/demand.ts';
import { anchorOf } from './anchor.ts';
import type { Round, Slot } from './round.ts';

/** The slot of `web`, whose group has `db` and the volumes `data` and `files`, on the nodes n1 to n3. */
interface Case {
  readonly definition?: object;
  readonly spreads?: boolean;
  readonly mounts?: string[];
  /** For each volume, its uses as `service@node`, or `service@node@slot`. */
  readonly copies?: Record<string, string[]>;
  /** The tasks in the nodes' accounts, as `service@node`. */
  readonly placed?: string[];
  readonly nodes?: Record<string, object>;
  readonly founded?: string[];
  readonly slot?: object;
  readonly round?: object;
}

function anchorIn({ mounts = [], copies = {}, placed = [], spreads = false, founded = ['db'], ...more }: Case): string {
  const pairs = (list: string[] = []) => list.map((one) => one.split('@') as [ServiceId, string, string?]);
  const nodeOf = (nodeId: string) => {
    const here = pairs(placed).filter(([, node]) => node === nodeId);
    const sharers = new Map(here.map(([service]) => [volumeKey(markerVolumeOf(service)), new Set(['task'])]));
    return { nodeId, status: 'ready', eligibility: 'eligible', labels: {}, sharers, ...more.nodes?.[nodeId] };
  };
  const volumeOf = (name: string) => ({
    ...unknownVolume(name),
    uses: pairs(copies[name]).map(([serviceId, nodeId, slot = 1]) => ({ serviceId, nodeId, slots: [Number(slot)] })),
    members: founded,
  });
  const colocation = { services: ['db', 'web'], volumes: ['data', 'files'], spreads };
  const volumes = mounts.map((source) => ({ type: 'volume', source, target: `/${source}` }));
  const round = {
    definition: { serviceId: 'web', stack: 's', replicas: 1, constraints: [], colocation, ...more.definition },
    nodes: new Map(['n1', 'n2', 'n3'].map((id) => [id, nodeOf(id)])),
    templates: new Map([['v1', templateSchema.parse({ image: 'web', mounts: volumes })]]),
    volumes: new Map(['#s', 'data', 'files', 'own'].map((name) => [name, volumeOf(name)])),
    progress: { blocked: new Map(), rollout: {} },
    recalls: new Map(),
    ...more.round,
  };
  const { reason, pin, prefer } = anchorOf(
    round as unknown as Round,
    { key: 1, tasks: [], ...more.slot } as unknown as Slot,
    'v1',
  );
  return [reason, pin && `pins ${pin}`, prefer && `prefers ${prefer}`].filter(Boolean).join(' ');
}

const task = (nodeId: string, more: object = {}) => ({
  ...{ nodeId, state: 'complete', desiredState: 'shutdown', stateTimes: {}, released: true },
  ...more,
});
const ranOn = (nodeId: string, more: object = {}) => ({ tasks: [task(nodeId, more)] });
const PULLING = { state: 'assigned', desiredState: 'running', released: false };
const DB_DATA = { copies: { data: ['db@n2'] } };
const TWO = { spreads: true, definition: { replicas: 2 } };
const BIND = { type: 'bind', source: '/srv/data', target: '/data' };
const BINDS = { round: { templates: new Map([['v1', templateSchema.parse({ image: 'web', mounts: [BIND] })]]) } };
const avoids = (value: string) => ({ constraints: [{ key: 'node.id', is: '!=', value }] });

it.each<[string, Case, string]>([
  ['is global', { slot: { nodeId: 'n3' }, ...DB_DATA }, 'global pins n3'],
  ['has used a copy', { mounts: ['files'], copies: { files: ['web@n1'], data: ['db@n2'] } }, 'own-volume pins n1'],
  ['has a group with a volume', { ...DB_DATA, placed: ['db@n3'] }, 'group-volume pins n2'],
  ['has a group whose node is gone', { copies: { data: ['db@n9'] }, definition: avoids('n1') }, 'group-volume pins n9'],
  ['has run beside its group', { ...DB_DATA, slot: ranOn('n2') }, 'group-volume pins n2'],
  [
    'has run apart, on a node that is down',
    { ...DB_DATA, slot: ranOn('n1'), nodes: { n1: { status: 'down' } } },
    'group-volume pins n2',
  ],
  ['has run apart, on a node that is gone', { ...DB_DATA, slot: ranOn('n9') }, 'group-volume pins n2'],
  ['has a group whose volume a stranger has made', { copies: { data: ['agent@n3'] } }, 'group-volume pins n3'],
  [
    'has a group whose volume a stranger has copied',
    { copies: { data: ['agent@n1', 'db@n2'] } },
    'group-volume pins n2',
  ],
  [
    'is the second replica, in a split group',
    { mounts: ['files', 'own'], copies: { files: ['web@n1'], data: ['db@n2'] }, slot: { key: 2 } },
    'group-volume pins n1',
  ],
  ['has a group with a task', { placed: ['db@n2'] }, 'group-task pins n2'],
  [
    'has a task beside that of its group',
    { placed: ['db@n2', 'web@n2'], slot: ranOn('n2', PULLING) },
    'group-task pins n2',
  ],
  ['has an ended task beside that of its group', { placed: ['db@n2'], slot: ranOn('n2') }, 'group-task pins n2'],
  [
    'has a task apart from its group',
    { placed: ['db@n2', 'web@n1'], slot: ranOn('n1', PULLING) },
    'group-task pins n2',
  ],
  ['spreads, but has no volume', { ...TWO, ...DB_DATA }, 'group-volume pins n2'],
  ['spreads, but has one replica', { spreads: true, mounts: ['files'], ...DB_DATA }, 'group-volume pins n2'],
  [
    'is movable',
    { definition: { movable: true, colocation: undefined }, mounts: ['own'], copies: { own: ['web@n1'] } },
    'movable prefers n1',
  ],
  ['may be writing already', { mounts: ['own'], slot: ranOn('n1', PULLING) }, 'present prefers n1'],
  ['has run apart', { ...DB_DATA, slot: ranOn('n1') }, 'near-group prefers n2'],
  ['has a split group', { placed: ['db@n2', 'db@n3'] }, 'near-group prefers n2'],
  ['has run in a split group', { placed: ['db@n2', 'db@n3'], slot: ranOn('n3') }, 'near-group prefers n3'],
  ['is older than its group', { ...DB_DATA, slot: ranOn('n2'), founded: ['other'] }, 'near-group prefers n2'],
  ['needs an external volume', { ...DB_DATA, definition: { externalMounts: ['/own'] } }, 'near-group prefers n2'],
  ['makes a copy for each replica', { ...TWO, mounts: ['files'], ...DB_DATA }, 'near-group prefers n2'],
  [
    'spreads, and would make the first copy',
    { ...TWO, mounts: ['own', 'files'], ...DB_DATA, slot: { key: 2 } },
    'near-group prefers n2',
  ],
  [
    'makes copies, and only its own service has one',
    { ...TWO, mounts: ['files'], copies: { files: ['web@n1@2'] }, placed: ['db@n2'] },
    'near-group prefers n2',
  ],
  ['spreads, and another replica is there', { ...TWO, ...DB_DATA, placed: ['web@n2'] }, 'near-group prefers n2'],
  [
    'follows its other replica',
    { definition: { replicas: 2 }, ...DB_DATA, placed: ['web@n2'] },
    'group-volume pins n2',
  ],
  ['spreads, and is being scaled to one', { spreads: true, ...DB_DATA, placed: ['web@n2'] }, 'group-volume pins n2'],
  ['spreads, and has a group whose node is gone', { ...TWO, copies: { data: ['db@n9'] } }, 'group-volume pins n9'],
  ['has a new group', { founded: [] }, 'first'],
  [
    'was recalled',
    { round: { recalls: new Map([[1, 'n3']]) }, nodes: { n3: new Bed({ nodes: 3 }).nodes[2] as object } },
    'recall pins n3',
  ],
  ['has data in a bind mount', { ...BINDS, slot: ranOn('n1') }, 'other-data'],
  ['has such data beside its group', { ...BINDS, ...DB_DATA, slot: ranOn('n2') }, 'group-volume pins n2'],
  ['has such data on a draining node', { ...BINDS, slot: ranOn('n1'), nodes: { n1: { drain: true } } }, 'first'],
  ['has such data for each replica', { ...BINDS, slot: ranOn('n1'), definition: { replicas: 2 } }, 'first'],
  [
    'makes copies, and another replica has one',
    { ...TWO, mounts: ['files'], copies: { files: ['web@n1@2'], data: ['db@n2'] } },
    'near-group prefers n2',
  ],
  ['has a group on a draining node', { placed: ['db@n2'], nodes: { n2: { drain: true } } }, 'first'],
  ['has the only task of its group', { placed: ['web@n1'], slot: ranOn('n1', PULLING) }, 'first'],
  [
    'has a volume, and its task was stopped',
    { mounts: ['own'], slot: ranOn('n1', { ...PULLING, desiredState: 'shutdown' }) },
    'first',
  ],
  [
    'is new in a service that is older than such a group',
    { founded: [], round: { progress: { blocked: new Map(), rollout: { proven: true } } } },
    'free',
  ],
  [
    'is new in such a service, and shares a volume',
    {
      ...{ mounts: ['data'], copies: { data: ['web@n2', 'db@n2'] }, slot: { key: 2 }, founded: [] },
      round: { progress: { blocked: new Map(), rollout: { proven: true } } },
    },
    'group-volume pins n2',
  ],
  ['is older than a group that is nowhere', { slot: ranOn('n1'), founded: [] }, 'free'],
  ["must avoid its group's node", { ...DB_DATA, definition: avoids('n2') }, 'free'],
  [
    'spreads beyond the first copy',
    { ...TWO, mounts: ['files', 'own'], copies: { files: ['web@n1'], data: ['db@n1'] }, slot: { key: 2 } },
    'free',
  ],
  ['has no group', { ...DB_DATA, definition: { colocation: undefined } }, 'free'],
])('the anchor of a slot that %s', (_what, setup, expected) => {
  expect(anchorIn(setup)).toBe(expected);
});
