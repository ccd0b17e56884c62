import { describe, expect, it } from 'vitest';
import { ADMISSION_DENIED, CallError } from '../../lib/errors.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import { did, drainingPool, nextTick, removalOf, settledPool } from '../beds/scaler-pool.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

const labelled = ({ world }: ScalerBed) =>
  [...world.servers.values()].filter((one) => one.draining).map(({ name }) => name);

describe('the draining label of GameServers', () => {
  it('is set on the Allocated servers of a node in the tick that cordons it, and only once', async () => {
    const bed = settledPool(2, 1);
    for (const _ of [1, 2]) bed.addServer('n1', 'Allocated');
    const game = bed.addServer('n2', 'Allocated');
    bed.addServer('n2', 'Ready');
    await did(bed);
    expect(labelled(bed)).toEqual([game]);
    const version = bed.world.servers.get(`default/${game}`)?.resourceVersion;
    await did(bed);
    expect(bed.world.servers.get(`default/${game}`)?.resourceVersion).toBe(version);
  });

  it.each<[string, (bed: ScalerBed) => unknown]>([
    ['the target rises', (bed) => Object.assign(bed, { replicas: 2 })],
    ['the node is put on hold', (bed) => bed.annotate('n2', NODE_ANNOTATIONS.hold, 'debugging')],
    [
      'somebody uncordons the node during a pause',
      (bed) => [Object.assign(bed.extra, { paused: true }), bed.changeNode('n2', { unschedulable: false })],
    ],
    [
      'the node has left the group',
      (bed) => bed.changeNode('n2', { unschedulable: false, labels: {}, providerId: 'metal://2' }),
    ],
  ])('is removed when %s, also from a server that is Ready again', async (_, cancel) => {
    const bed = drainingPool();
    const games = [bed.addServer('n2', 'Allocated'), bed.addServer('n2', 'Allocated')];
    await did(bed);
    expect(labelled(bed)).toEqual(games);
    bed.changeServer(games[0] as string, { state: 'Ready' });
    cancel(bed);
    await did(bed);
    expect(labelled(bed)).toEqual([]);
  });

  it('is set on a bounded number of servers in each tick', async () => {
    const bed = drainingPool();
    for (let at = 0; at <= SCALER.labelsPerTick; at++) bed.addServer('n2', 'Allocated');
    await did(bed);
    expect(labelled(bed)).toHaveLength(SCALER.labelsPerTick);
    await did(bed);
    expect(labelled(bed)).toHaveLength(SCALER.labelsPerTick + 1);
  });

  it.each([
    ['is slow', 30_000, undefined, 2],
    ['is denied', 0, new CallError('rejected', ADMISSION_DENIED, 'a policy forbids it'), 3],
  ])('delays no removal if its patch %s', async (_, ms, error, tries) => {
    const bed = drainingPool();
    for (let at = 0; at < 10; at++) bed.addServer('n2', 'Allocated');
    const empty = bed.addNode();
    bed.drain(empty);
    let patches = 0;
    const patching: Intercept = async ({ operation }, act) => {
      if (operation !== 'labelGameServer') return act();
      patches += 1;
      bed.now = (bed.now + ms) as EpochMs;
      if (error) throw error;
      return act();
    };
    const { did, status } = await nextTick(bed, patching);
    expect([did, patches, status.degraded]).toEqual([removalOf(empty), tries, error ? ['AdmissionDenied'] : []]);
  });
});
