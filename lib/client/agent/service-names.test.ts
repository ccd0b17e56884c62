import { afterAll, beforeAll, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { storeName } from '../../../test/beds/service-names.ts';
import { queryPartition } from '../../store/pages.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

it('returns the names of the given stacks, and follows the stamp', async () => {
  const read = (stacks: string[], since?: Awaited<ReturnType<typeof bed.berth.serviceNames>>) =>
    bed.berth.serviceNames('prod', stacks, { since });
  const none = await read(['shop']);
  expect(none).toEqual({ stacks: ['shop'], names: [] });
  const db = await storeName(bed.connection, 'prod', 'shop', ['10.0.0.1']);
  const other = await storeName(bed.connection, 'prod', 'shop_eu', ['10.0.0.2']);
  await storeName(bed.connection, 'test', 'shop', ['10.0.0.3']);
  const first = await read(['shop'], none);
  expect(first.names).toEqual([db]);
  expect((await read(['shop_eu', 'shop', 'shop'], first)).names).toEqual([db, other]);
  const moved = await storeName(bed.connection, 'prod', 'shop', ['10.0.0.4']);
  expect((await read(['shop'], first)).names).toEqual([moved]);
});

it('keeps nothing of a pool that is removed', async () => {
  await bed.berth.registerPool({ pool: 'gone', shards: 1 });
  await storeName(bed.connection, 'gone', 'shop', []);
  await bed.berth.removePool('gone');
  expect(await queryPartition(bed.connection, bed.connection.schedulerTable(), ['poolKind', 'gone#names'])).toEqual([]);
});

it('also returns the services of other stacks on the given networks', async () => {
  const db = await storeName(bed.connection, 'shared', 'data', ['10.0.0.1']);
  const since = await bed.berth.serviceNames('shared', ['app'], { networks: ['app_default'] });
  const joined = await bed.berth.serviceNames('shared', ['app'], { since, networks: ['data_default'] });
  expect([since.names, joined.names]).toEqual([[], [db]]);
});

it('returns a service without published ports only with `networks`, and says if the pool has no other', async () => {
  const db = await storeName(bed.connection, 'near', 'app', [], { isLocal: true });
  expect((await bed.berth.serviceNames('near', ['app'])).names).toEqual([]);
  const since = await bed.berth.serviceNames('near', ['app'], { networks: [] });
  const again = () => bed.berth.serviceNames('near', ['app'], { since, networks: [] });
  expect(await again()).toMatchObject({ names: [db], isLocal: true });
  await storeName(bed.connection, 'near', 'other', []);
  expect(await again()).not.toHaveProperty('isLocal');
});
