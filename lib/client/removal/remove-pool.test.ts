import { randomUUID } from 'node:crypto';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { planOn } from '../../../test/beds/applier.ts';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { leaveOpen } from '../../../test/beds/open-plan.ts';
import { berthCommand } from '../../../test/support/command.ts';
import type { PoolName } from '../../ids.ts';
import { reporterContext } from '../../store/report-store.ts';
import { berthOver } from '../berth.ts';
import { PoolShardsError } from '../operator/pools.ts';
import { PoolNotFoundError } from '../stored/pools.ts';

let bed: BerthBed;
let pool: PoolName;
let pools = 0;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());
beforeEach(async () => {
  pool = `pool-${++pools}` as PoolName;
  await bed.berth.registerPool({ pool, shards: 2, countRaces: true, settings: { heartbeatSeconds: 60 } });
});

const node = () => ({ pool, nodeId: 'n1', capacity: { cpu: 10 } });
const isListed = async () => (await bed.berth.pools()).some((one) => one.pool === pool);
const isMark = (command: object) => command instanceof UpdateCommand;

async function resultOfPlan(): Promise<unknown> {
  const planId = randomUUID();
  await bed.berth.push({ planId, pool });
  await bed.applyWaiting();
  return bed.berth.result(planId);
}

/** A client that runs `meanwhile` around the first request that `picks` chooses. */
function interrupted(
  picks: (command: object) => boolean,
  meanwhile: (send: () => Promise<unknown>) => Promise<unknown>,
) {
  const real = bed.connection.dynamo;
  let isDone = false;
  const send = (command: never) => {
    if (isDone || !picks(command)) return real.send(command);
    isDone = true;
    return meanwhile(() => real.send(command));
  };
  const dynamo = new Proxy(real, { get: (target, name) => (name === 'send' ? send : Reflect.get(target, name)) });
  return berthOver({ ...bed.connection, dynamo });
}

it('asks first, and then the pool is gone for everybody', async () => {
  const berth = (...words: string[]) => berthCommand(bed.env, ['pool', 'remove', pool, ...words]);
  expect(await berth()).toMatchObject({ status: 2, err: expect.stringContaining('--yes') });
  expect(await berth('--dry-run', '--yes')).toMatchObject({ status: 0, out: expect.stringContaining('would remove') });
  expect(await berth('--yes')).toMatchObject({ status: 0, out: `removed pool ${pool}\n` });
  expect(await isListed()).toBe(false);
  expect((await bed.berth.status()).pools).toEqual([]);
  await expect(bed.berth.snapshot(pool)).rejects.toThrow(PoolNotFoundError);
  await expect(bed.berth.registerNode(node())).rejects.toThrow(PoolNotFoundError);
  await expect(bed.berth.changePool(pool, { maxLostPercent: 5 })).rejects.toThrow(PoolNotFoundError);
  const tables = { ...bed.connection.tables, rejections: bed.connection.rejectionsTable() };
  const { store } = reporterContext({ dynamo: bed.connection.dynamo, tables }, () => bed.now);
  expect(await store.readPool(pool)).toBeUndefined();
});

it('refuses while something is left, and names the command that removes it', async () => {
  await bed.berth.setService({ pool, serviceId: 'db', mode: 'replicated' });
  await bed.berth.registerNode(node());
  await bed.berth.push({ planId: 'p', pool, placements: [{ taskId: 't', serviceId: 'web', slot: 1, nodeId: 'n1' }] });
  await bed.applyWaiting();
  await leaveOpen(bed, planOn(pool, 1), 'undecided');
  await expect(bed.berth.removePool(pool)).rejects.toMatchObject({
    left: [/node remove n1 --pool \S+$/, /service remove db /, /plan abandon/, /^tasks.*service remove web /].map(
      (says) => expect.stringMatching(says),
    ),
  });
  expect(await isListed()).toBe(true);
});

it('a pool that is made again has new settings, the old shards and a higher index', async () => {
  const before = await bed.berth.snapshot(pool);
  await bed.berth.removePool(pool);
  const again = await bed.berth.registerPool({ pool });
  expect([again.shards, again.countRaces, again.settings.heartbeatSeconds]).toEqual([2, false, undefined]);
  expect(again.index).toBeGreaterThan(before.index + 1);
  await bed.berth.registerNode(node());
  expect((await bed.berth.snapshot(pool, { since: before })).nodes).toHaveLength(1);
  await expect(bed.berth.registerPool({ pool, shards: 3 })).rejects.toThrow(PoolShardsError);
});

it('a plan that commits after the check keeps the pool', async () => {
  const berth = interrupted(isMark, async (send) => {
    await bed.berth.registerNode(node());
    await bed.berth.push(planOn(pool, 1));
    await bed.applyWaiting();
    await bed.berth.removeNode(pool, 'n1', { force: true });
    return send();
  });
  await expect(berth.removePool(pool)).rejects.toThrow('a very recent plan or change');
  expect(await isListed()).toBe(true);
});

it('a service that is set after the check keeps the pool', async () => {
  const set = () => bed.berth.setService({ pool, serviceId: 'db', mode: 'replicated' });
  await expect(interrupted(isMark, (send) => set().then(send)).removePool(pool)).rejects.toThrow('service remove db');
  expect(await isListed()).toBe(true);
});

it('a node that registers after the check keeps the pool, also if the removal is killed', async () => {
  const berth = interrupted(isMark, async (send) => {
    await bed.berth.registerNode(node());
    await send();
    throw new Error('killed');
  });
  await expect(berth.removePool(pool)).rejects.toThrow('killed');
  expect((await bed.berth.snapshot(pool)).nodes).toHaveLength(1);
  expect(await resultOfPlan()).toMatchObject({ status: 'applied' });
});

it('a registration that is written after the whole removal brings the pool back', async () => {
  const isWrite = (command: object) => command.constructor.name === 'TransactWriteCommand';
  await interrupted(isWrite, (send) => bed.berth.removePool(pool).then(send)).registerNode(node());
  expect(await isListed()).toBe(true);
  await bed.berth.removeNode(pool, 'n1');
  expect(await isListed()).toBe(true);
});

it('an apply that is written after the whole removal brings the pool back', async () => {
  const isWrite = (command: object) => command.constructor.name === 'PutCommand';
  const berth = interrupted(isWrite, (send) => bed.berth.removePool(pool).then(send));
  await berth.apply(pool, [{ serviceId: 'db', template: { image: 'db:1' } }]);
  expect(await isListed()).toBe(true);
});

it.each([false, true])('a late plan is invalid, and the pool stays removed (cached: %s)', async (isCached) => {
  if (isCached) await resultOfPlan();
  await bed.berth.removePool(pool);
  expect(await resultOfPlan()).toMatchObject({ status: 'invalid' });
  expect(await isListed()).toBe(false);
  await bed.berth.registerPool({ pool });
  expect(await resultOfPlan()).toMatchObject({ status: 'applied' });
});

it('a plan that comes twice, or a late report, does not bring the pool back', async () => {
  const plan = planOn(pool, 1);
  await bed.berth.push(plan);
  await bed.applyWaiting();
  await bed.berth.removePool(pool);
  const MessageBody = JSON.stringify(plan);
  const again = { QueueUrl: bed.queues.plans, MessageBody, MessageGroupId: pool, MessageDeduplicationId: 'again' };
  await bed.sqs.send(new SendMessageCommand(again));
  expect(await bed.applyWaiting()).toBe(1);
  const task = { pool, taskId: 't', serviceId: 'web', slot: 1, nodeId: 'n1' };
  await bed.reportTask(task, { state: 'running' });
  expect(await isListed()).toBe(false);
});
