import { PutItemCommand, UpdateItemCommand } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import type { NodeId, PoolName } from '../../lib/ids.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import { accountKey } from '../../lib/store/account-item.ts';
import { marshall } from '../../lib/store/dynamo.ts';
import { type ApplierBed, planOn as plan, recordOf as record, startApplierBed } from '../../test/beds/applier.ts';
import type { BerthBed } from '../../test/beds/berth.ts';
import { keepOutput } from '../../test/support/output.ts';

let applier: ApplierBed;
let bed: BerthBed;
beforeAll(async () => {
  applier = await startApplierBed();
  ({ bed } = applier);
});
afterAll(() => applier.stop());
beforeEach(() => {
  // Logs and metrics would only hide the output of the tests.
  keepOutput();
  // No time limit ends by itself, however slow the machine is.
  vi.spyOn(AbortSignal, 'timeout').mockImplementation(() => new AbortController().signal);
  vi.spyOn(performance, 'now').mockReturnValue(0);
});

const statusOf = async ({ planId }: { planId: string }) => (await bed.berth.result(planId))?.status;

describe('the plan applier', () => {
  it('applies the plans of several pools that come in one batch, each pool in its order', async () => {
    const a = await applier.newPool();
    const b = await applier.newPool();
    const list = [plan(a, 6), plan(b, 10), plan(a, 6), plan(a, 4), plan(b, 1)];
    expect(await applier.invoke(list.map((each) => record(each.pool, each)))).toEqual({ batchItemFailures: [] });
    expect(await Promise.all(list.map(statusOf))).toEqual(['applied', 'applied', 'rejected', 'applied', 'rejected']);
  });

  it('returns the first record that failed and every later one of its pool, and none of another pool', async () => {
    const sound = await applier.newPool();
    const broken = await applier.newPool();
    // The stored pool is damaged now. Its plans wait for an operator.
    const item = marshall({ pool: broken, index: 'seven' });
    await bed.database.client.send(new PutItemCommand({ TableName: bed.database.tables.pools, Item: item }));
    const list = [plan(sound, 1), plan(broken, 1), plan(sound, 1), plan(broken, 1)];
    const records = list.map((each) => record(each.pool, each));
    const answer = await applier.invoke(records);
    expect(answer).toEqual({
      batchItemFailures: [{ itemIdentifier: records[1]?.messageId }, { itemIdentifier: records[3]?.messageId }],
    });
    expect(await Promise.all(list.map(statusOf))).toEqual(['applied', undefined, 'applied', undefined]);
  });

  it('quarantines a message that is not a plan with its body, reason and origin, and continues', async () => {
    const pool = await applier.newPool();
    const list = [plan(pool, 1), plan(pool, 1)];
    const nonsense = record(pool, 'no plan at all');
    const records = [record(pool, list[0]), nonsense, record(pool, list[1])];
    expect(await applier.invoke(records)).toEqual({ batchItemFailures: [] });
    expect(await Promise.all(list.map(statusOf))).toEqual(['applied', 'applied']);
    const { messageId, eventSourceARN: source } = nonsense;
    const origin = {
      body: 'no plan at all',
      reason: expect.stringMatching(/not JSON/),
      messageId,
      group: pool,
      source,
    };
    expect(await applier.quarantined()).toEqual([expect.objectContaining(origin)]);
  });

  it('stores a result for a plan that is invalid, expired or without a pool, and commits nothing', async () => {
    const pool = await applier.newPool();
    const wrong = { ...plan(pool, 1), placements: [{ taskId: 't' }] };
    const late = { ...plan(pool, 1), notAfter: '2020-01-01T00:00:00Z' };
    const nowhere = plan('nowhere', 1);
    const astray = plan('another', 1);
    const records = [record(pool, wrong), record(pool, late), record('nowhere', nowhere), record(pool, astray)];
    expect(await applier.invoke(records)).toEqual({ batchItemFailures: [] });
    expect(await Promise.all([wrong, late, nowhere, astray].map(statusOf))).toEqual([
      'invalid',
      'expired',
      'invalid',
      'invalid',
    ]);
    expect((await bed.berth.snapshot(pool)).nodes[0]?.free.cpu).toBe(10);
  });

  it('finds the stored results of a batch that is delivered again, and repeats their events', async () => {
    const pool = await applier.newPool();
    const list = [plan(pool, 8), plan(pool, 8)];
    const records = list.map((each) => record(pool, each));
    await applier.invoke(records);
    const first = await Promise.all(list.map(({ planId }) => bed.berth.result(planId)));
    const before = applier.events.length;
    expect(await applier.invoke(records)).toEqual({ batchItemFailures: [] });
    expect(await Promise.all(list.map(({ planId }) => bed.berth.result(planId)))).toEqual(first);
    expect((await bed.berth.snapshot(pool)).nodes[0]?.free.cpu).toBe(2);
    expect(applier.events.slice(before).map(({ detail }) => (detail as { planId: string }).planId)).toEqual([
      list[1]?.planId,
    ]);
  });

  it('uses settings that were changed since the last batch', async () => {
    const pool = await applier.newPool();
    const first = plan(pool, 10);
    await applier.invoke([record(pool, first)]);
    await bed.berth.registerPool({ pool, settings: { stopRelease: 'terminal' } });
    const stop = { planId: `${pool}-stop`, pool, stops: first.placements.map(({ resources: _of, ...ref }) => ref) };
    await applier.invoke([record(pool, stop)]);
    expect(await statusOf(stop)).toBe('applied');
    expect((await bed.berth.snapshot(pool)).nodes[0]?.free.cpu).toBe(0);
  });

  it('decides on the present state if another applier has changed the pool since the last batch', async () => {
    const pool = await applier.newPool();
    await applier.invoke([record(pool, plan(pool, 2))]);
    await bed.berth.push(plan(pool, 3));
    await bed.applyWaiting();
    await bed.database.client.send(
      new UpdateItemCommand({
        TableName: bed.database.tables.pools,
        Key: marshall({ pool }),
        UpdateExpression: 'SET #index = #index + :more',
        ExpressionAttributeNames: { '#index': 'index' },
        ExpressionAttributeValues: marshall({ ':more': 100 }),
      }),
    );
    const last = plan(pool, 5);
    expect(await applier.invoke([record(pool, last)])).toEqual({ batchItemFailures: [] });
    expect((await bed.berth.result(last.planId))?.index).toBeGreaterThan(100);
    expect((await bed.berth.snapshot(pool)).nodes[0]?.free.cpu).toBe(0);
  });

  it('quarantines the plans that meet a damaged account or result, and continues', async () => {
    const pool = await applier.newPool();
    const { client, tables } = bed.database;
    const onDamaged = { ...plan(pool, 1), placements: [{ taskId: 't', serviceId: 's', nodeId: 'n2' }] };
    const [answered, sound] = [plan(pool, 1), plan(pool, 1)];
    await client.send(
      new PutItemCommand({ TableName: tables.nodes, Item: marshall(accountKey(pool as PoolName, 1, 'n2' as NodeId)) }),
    );
    await client.send(
      new PutItemCommand({ TableName: tables.plans, Item: marshall({ planId: answered.planId, result: 7 }) }),
    );
    const records = [onDamaged, answered, sound].map((each) => record(pool, each));
    expect(await applier.invoke(records)).toEqual({ batchItemFailures: [] });
    expect(await statusOf(sound)).toBe('applied');
    const parked = records
      .slice(0, 2)
      .map(({ body }) => expect.objectContaining({ body, reason: expect.stringContaining('malformed') }));
    expect(await applier.quarantined()).toEqual(expect.arrayContaining(parked));
  });

  it('counts the deliveries that make no progress, and quarantines the plan after APPLIER.stalledDeliveries of them', async () => {
    const pool = await applier.newPool();
    const stalled = record(pool, plan(pool, 1), APPLIER.uncountedReceives + 1);
    for (let left = APPLIER.stalledDeliveries - 1; left >= 0; left--) {
      expect((await applier.invoke([stalled], 0)).batchItemFailures).toHaveLength(Math.min(left, 1));
    }
    expect(await applier.quarantined()).toContainEqual(
      expect.objectContaining({ body: stalled.body, reason: expect.stringContaining('made no progress') }),
    );
  });

  it('rejects a plan with 16,600 unknown nodes in one commit, and applies the next plan', async () => {
    const pool = await applier.newPool();
    const placements = Array.from({ length: 16_600 }, (_, at) => ({
      taskId: 't',
      serviceId: 's',
      nodeId: `gone-${at}`,
    }));
    const next = plan(pool, 1);
    expect(await applier.invoke([record(pool, { planId: 'wide', pool, placements }), record(pool, next)])).toEqual({
      batchItemFailures: [],
    });
    expect(await bed.berth.result('wide')).toMatchObject({
      status: 'rejected',
      index: 2,
      rejectedNodes: { length: 16_600 },
    });
    expect(await statusOf(next)).toBe('applied');
  });

  it('starts no plan for which there is no time left', async () => {
    const pool = await applier.newPool();
    const list = [plan(pool, 1), plan(pool, 1)];
    const records = list.map((each) => record(pool, each));
    // Less time than `APPLIER.reserveMs`.
    const { batchItemFailures } = await applier.invoke(records, 4_000);
    expect(batchItemFailures.map(({ itemIdentifier }) => itemIdentifier)).toEqual(
      records.map(({ messageId }) => messageId),
    );
    expect(await Promise.all(list.map(statusOf))).toEqual([undefined, undefined]);
  });
});
