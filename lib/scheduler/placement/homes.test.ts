import { expect, it } from 'vitest';
import type { NodeId, ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import type { Definition } from '../../model/definition.ts';
import { unknownVolume, withUse } from '../../model/volume-copies.ts';
import { markerVolumeOf } from './demand.ts';
import { claimedNodes, nodesWithoutCopy, relatedVolumesOf, withClaim } from './homes.ts';
import type { Nodes } from './room.ts';

const claim = (serviceId: string, nodeId: string) => ({
  serviceId: serviceId as ServiceId,
  nodeId: nodeId as NodeId,
  at: 0,
});
const volume = withClaim(unknownVolume('data'), claim('db', 'n1'));

it.each<[string, string, string, number, number, boolean]>([
  ['while its plan may be on its way', 'n1', 'ready', 0, 29_999, true],
  ['not after that', 'n1', 'ready', 0, 30_000, false],
  ['while its task is on the node', 'n1', 'disconnected', 1, 30_000, true],
  ['not on a node that is down', 'n1', 'down', 1, 0, false],
  ['not on a node that is gone', 'n2', 'ready', 1, 0, false],
])('a claim stands for other services %s', (_name, nodeId, status, ...[tasks, now, stands]) => {
  const sharers = new Map([[volumeKey(markerVolumeOf('db' as ServiceId)), new Set(Array(tasks).keys())]]);
  const nodes = new Map([[nodeId, { status, sharers }]]) as unknown as Nodes;
  expect(claimedNodes(volume.claims, 'backup' as ServiceId, nodes, now)).toEqual(stands ? ['n1'] : []);
  expect(claimedNodes(volume.claims, 'db' as ServiceId, nodes, now)).toEqual([]);
});

it('a service has one claim, its newest', () => {
  const claims = [claim('backup', 'n1'), claim('db', 'n2')];
  expect(claims.reduce(withClaim, volume).claims).toEqual(claims);
});

it('only the first replica of a service that is not movable has related volumes', () => {
  const of = (slot: number, movable: boolean) =>
    relatedVolumesOf({ relatedVolumes: ['x'], movable } as Definition, slot);
  expect([of(1, false), of(2, false), of(1, true)]).toEqual([['x'], [], []]);
});

it("a service avoids the nodes without another service's copy, and then those without its claim", () => {
  const nodes = new Map(['n1', 'n2', 'n3'].map((id) => [id, {}])) as unknown as Nodes;
  const usedBy = (service: string, node: string) => withUse(unknownVolume('data'), claim(service, node));
  const volumes = [usedBy('db', 'n1'), usedBy('backup', 'n2'), unknownVolume('new')];
  const avoided = (claimed?: string) =>
    nodesWithoutCopy(volumes, 'backup' as ServiceId, nodes, claimed as NodeId).map((group) => [...group].join());
  expect([avoided(), avoided('n3')]).toEqual([['n2,n3'], ['n2,n3', 'n1,n2']]);
});
