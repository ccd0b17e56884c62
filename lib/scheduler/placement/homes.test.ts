import { expect, it } from 'vitest';
import type { NodeId, ServiceId } from '../../ids.ts';
import { volumeKey } from '../../model/claims.ts';
import { unknownVolume } from '../../model/volume-copies.ts';
import { markerVolumeOf } from './demand.ts';
import { claimedNodes, withClaim } from './homes.ts';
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
