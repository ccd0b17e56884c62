import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DeleteCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { berthCommand } from '../../../test/support/command.ts';
import type { NodeId, PoolName, ServiceId } from '../../ids.ts';
import { unknownVolume, withUse } from '../../model/volume-copies.ts';
import { writeVolume } from '../../store/volume-copies.ts';
import type { EpochMs } from '../../time.ts';
import { reading } from '../stored/definitions.ts';
import { readOpenReleases, writeStackRelease } from '../stored/stack-releases.ts';
import { withVolumeTable } from '../volumes/stored.ts';
import { listStacks } from './list.ts';

/** No scheduler runs here, so an ordered release waits for its first service until it is stopped. */

let bed: BerthBed;
let pool: PoolName;
let pools = 0;
const dir = mkdtempSync(join(tmpdir(), 'berth-stacks-'));
beforeAll(async () => {
  bed = await startBerthBed();
});
beforeEach(async () => {
  pool = `p${pools++}` as PoolName;
  await bed.berth.registerPool({ pool, shards: 1, settings: { heartbeatSeconds: 3_600 } });
});
afterAll(async () => {
  await bed.stop();
  rmSync(dir, { recursive: true });
});

const berth = (line: string, input = '') => berthCommand({ ...bed.env, BERTH_POOL: pool }, line.split(' '), input);
const servicesOf = (stack: string) =>
  ['db', 'web'].map((name) => ({ serviceId: `${stack}_${name}`, stack, template: { image: name } }));
const definitions = () => reading(bed.connection, (items) => items.readDefinitions(pool));
const live = async () => (await definitions()).flatMap(({ serviceId, removed }) => (removed ? [] : serviceId));

it('lists, explains and removes a stack, and keeps its volumes and a stack with a similar name', async () => {
  await bed.berth.apply(pool, [...servicesOf('shop'), ...servicesOf('shop_eu')]);
  await bed.berth.registerNode({ pool, nodeId: 'n1', capacity: {} });
  for (const name of ['shop_db', 'shop_eu_db', 'shop_pruned']) {
    const volume = withUse(unknownVolume(`${name}-data`), {
      nodeId: 'n1' as NodeId,
      serviceId: name as ServiceId,
      slot: 1,
    });
    await withVolumeTable(bed.connection, (db) => writeVolume(db, pool, volume));
  }
  expect((await berth('stack list')).out).toMatch(/shop +2 pending.*\n.*shop_eu +2 pending/);
  expect((await berth('why shop')).out).toMatch(/has 2 services.\nshop_db is pending.*\nshop_web is pending/);
  expect((await berth('stack remove shop --dry-run')).out).toMatch(/^would remove .* shop_db, shop_web\n/);
  expect(await live()).toHaveLength(4);
  await bed.berth.registerPool({ pool: 'empty', shards: 1 });
  const { out } = await berthCommand(bed.env, ['stack', 'remove', 'shop']);
  expect(out).toMatch(/shop_db-data +n1 +ready\nshop_pruned-data +n1 +ready\n/);
  expect(await live()).toEqual(['shop_eu_db', 'shop_eu_web']);
  expect((await bed.berth.volumes(pool)).volumes).toHaveLength(3);
  expect(await berth('stack remove sho')).toMatchObject({ status: 1, err: expect.stringContaining('no stack sho') });
});

it('removes the other services of a stack that has a damaged one, and names that', async () => {
  await bed.berth.apply(pool, servicesOf('s'));
  const Item = { poolKind: `${pool}#definitions`, name: 's_db', stack: 's' };
  await bed.connection.dynamo.send(new PutCommand({ TableName: bed.connection.schedulerTable(), Item }));
  expect(await berth('stack remove s')).toMatchObject({
    status: 1,
    err: expect.stringMatching(/s_db was not removed.*Restore or delete/),
  });
  expect(await live()).toEqual([]);
});

it.each(['down', 'stack rm s', 'service remove a b', 'apply -f - --prune'])(
  'berth %s points to stack remove',
  async (line) => {
    expect(await berth(line, 'services: {}')).toMatchObject({
      status: 2,
      err: expect.stringContaining('berth stack remove'),
    });
  },
);

function applyFile(path: string, image: string, flags = '--detach'): ReturnType<typeof berth> {
  const file = join(dir, path);
  const web = { image, restart: 'always', depends_on: { job: { condition: 'service_completed_successfully' } } };
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, JSON.stringify({ services: { web, job: { image: 'job', restart: 'no' } } }));
  return berth(`apply -f ${file} ${flags}`);
}

it('does not let another file of the same folder replace an application', async () => {
  await applyFile('stacks/blog.yml', 'blog:1');
  const before = await definitions();
  for (const flags of ['--detach', '--timeout 0', '--prune --dry-run']) {
    const err = expect.stringMatching(/nothing was applied.*from blog.yml, not stats.yml.*--stack NAME/);
    expect(await applyFile('stacks/stats.yml', 'stats:1', flags)).toMatchObject({ status: 1, err });
  }
  expect(await definitions()).toEqual(before);
  const quiet = { status: 0, err: expect.not.stringContaining('its folder') };
  expect(await applyFile('checkout/stacks/blog.yaml', 'docker.io/library/blog:2')).toMatchObject(quiet);
  expect(await applyFile('stacks/staging.yml', 'blog:3')).toMatchObject({
    status: 0,
    err: expect.stringContaining('not staging.yml'),
  });
  expect(await applyFile('stacks/stats.yml', 'stats:1', '--detach --stack stacks')).toMatchObject(quiet);
});

it('warns once when a service replaces one of another stack', async () => {
  await berth('apply -f - --detach --stack a_b', 'services: { c: { image: a } }');
  const replace = async () => (await berth('apply -f - --detach --stack a', 'services: { b_c: { image: b } }')).err;
  expect(await replace()).toContain('stack a replaces service a_b_c of stack a_b');
  expect(await replace()).not.toContain('replaces service');
});

it('does not list a stack whose removal ends while it is read', async () => {
  await bed.berth.apply(pool, servicesOf('s').slice(0, 1));
  const snapshot = async () => {
    const Key = { poolKind: `${pool}#definitions`, name: 's_db' };
    await bed.connection.dynamo.send(new DeleteCommand({ TableName: bed.connection.schedulerTable(), Key }));
    return bed.berth.snapshot(pool);
  };
  expect(await listStacks({ connection: bed.connection, worker: { ...bed.berth, snapshot } }, pool)).toEqual([]);
});

it('does not let another file prune a whole application, unless it has the same images', async () => {
  const prune = (name: string, image: string, flags = '--detach') => {
    const services = {
      [name]: { image },
      [`${name}2`]: { image, depends_on: { [name]: { condition: 'service_healthy' } } },
    };
    writeFileSync(join(dir, `${name}.yml`), JSON.stringify({ services }));
    return berth(`apply -f ${join(dir, `${name}.yml`)} --prune ${flags}`);
  };
  await prune('blue', 'shop:1');
  const before = await definitions();
  for (const flags of ['--detach', '--timeout 0'])
    expect(await prune('blog', 'blog:1', flags)).toMatchObject({
      status: 1,
      err: expect.stringContaining('would remove all'),
    });
  expect(await definitions()).toEqual(before);
  expect(await prune('green', 'shop:2')).toMatchObject({ status: 0 });
});

it('a wait says that its service was removed', async () => {
  await bed.berth.apply(pool, servicesOf('s'));
  const Key = { poolKind: `${pool}#definitions`, name: 's_db' };
  const onProgress = () =>
    bed.connection.dynamo.send(new DeleteCommand({ TableName: bed.connection.schedulerTable(), Key }));
  await expect(bed.berth.waitForServices(pool, ['s_db'], { onProgress })).rejects.toThrow('s_db was removed');
});

it('leaves a stack whose file is not known unchanged, and only warns of another repository', async () => {
  const file = join(dir, 'app.yml');
  const stack = dir.replace(/.*\//, '').toLowerCase();
  await berth(`apply -f - --detach --stack ${stack}`, 'services: { web: { image: a } }');
  const before = await definitions();
  writeFileSync(file, 'services: { web: { image: a } }');
  expect((await berth(`apply -f ${file} --detach`)).out).toContain('unchanged');
  expect(await definitions()).toEqual(before);
  expect(await applyFile('app.yml', 'b')).toMatchObject({ status: 0, err: expect.stringContaining('from a to b') });
});

/** What the status says of the release of stack `s`, after checking that `why` agrees. */
async function unfinished(): Promise<string | undefined> {
  const message = (await bed.berth.status({ pool })).problems.find(
    ({ code }) => code === 'release-unfinished',
  )?.message;
  for (const name of ['s', 's_web'])
    expect((await berth(`why ${name}`)).out.match(/.*not fully applied.*/)?.[0]).toBe(message);
  return message;
}

it('reports a release that is silent or was interrupted, until it is applied again', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const stop = new AbortController();
  const dependencies = [{ serviceId: 's_web', on: 's_db', until: 'healthy', isRequired: true }] as const;
  const release = bed.berth.apply(pool, servicesOf('s'), { inOrder: { dependencies, signal: stop.signal } });
  const left = async () => (await bed.berth.stacks(pool))[0]?.notApplied;
  await expect.poll(() => readOpenReleases(bed.connection, pool)).toMatchObject([{ notApplied: ['s_web'] }]);
  expect(await left()).toEqual([]);
  bed.now = (bed.now + 200_000) as EpochMs;
  expect((await bed.berth.explainStack(pool, 's')).says[0]).toContain('gone silent');
  vi.advanceTimersByTime(60_000);
  await expect.poll(left).toEqual([]);
  stop.abort();
  await expect(release).rejects.toThrow();
  await bed.berth.apply(pool, servicesOf('s'), { dryRun: true });
  await bed.berth.apply(pool, servicesOf('other'));
  expect(await unfinished()).toContain('did not apply s_web');
  await bed.berth.apply(pool, servicesOf('s'));
  expect(await unfinished()).toBeUndefined();
});

it('forgets an unfinished release with its stack, and its record with the pool', async () => {
  const release = { stack: 's', notApplied: ['s_web'], heardAt: bed.now, hasEnded: true };
  await bed.berth.apply(pool, servicesOf('s'));
  await writeStackRelease(bed.connection, pool, release);
  expect(await unfinished()).toBeDefined();
  await bed.berth.removeStack(pool, 's');
  expect(await unfinished()).toBeUndefined();
  await bed.berth.registerPool({ pool: 'gone', shards: 1 });
  await writeStackRelease(bed.connection, 'gone' as PoolName, release);
  await bed.berth.removePool('gone');
  expect(await readOpenReleases(bed.connection, 'gone' as PoolName)).toEqual([]);
});
