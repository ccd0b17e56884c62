import { PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { faultsInTurn } from '../../../test/doubles/faults.ts';
import { faultyBerth } from '../../../test/doubles/faulty-berth.ts';
import { InvalidInputError } from '../../schema.ts';
import type { EpochMs } from '../../time.ts';
import { connect } from '../berth.ts';
import { PlanTimeoutError } from './waiting.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool: 'prod', shards: 1 });
});
afterAll(() => bed.stop());

let plans = 0;
/** Sends a plan to the queue. */
async function pushed(): Promise<string> {
  const planId = `plan-${plans++}`;
  await bed.berth.push({ planId, pool: 'prod' });
  return planId;
}

describe('the result of a plan', () => {
  it('is undefined before the plan is decided, and stays the same afterwards', async () => {
    const planId = await pushed();
    expect(await bed.berth.result(planId)).toBeUndefined();
    await bed.applyWaiting();
    const result = await bed.berth.result(planId);
    expect(result).toMatchObject({ planId, status: 'applied' });
    expect(await bed.berth.result(planId)).toEqual(result);
  });

  it('is found although the database left it out of its first answers', async () => {
    const planId = await pushed();
    await bed.applyWaiting();
    const { berth } = faultyBerth(bed, faultsInTurn(['nothing-processed', 'throttled', 'partly-throttled']));
    expect(await berth.result(planId)).toMatchObject({ planId });
  });

  it('is undefined while the plan is under way', async () => {
    const item = { planId: 'under-way', openIn: 'prod' };
    await bed.database.client.send(new PutCommand({ TableName: bed.database.tables.plans, Item: item }));
    expect(await bed.berth.result('under-way')).toBeUndefined();
  });

  it('is rejected for an invalid id before anything is sent', async () => {
    const { berth, requests } = faultyBerth(bed);
    await expect(berth.result('no id')).rejects.toBeInstanceOf(InvalidInputError);
    await expect(berth.waitForResult('')).rejects.toBeInstanceOf(InvalidInputError);
    expect(requests).toEqual([]);
  });
});

describe('waiting for results', () => {
  it('sends one read for all who wait, however many they are', async () => {
    const ids = await Promise.all(Array.from({ length: 20 }, pushed));
    const { berth, requests } = faultyBerth(bed);
    const waiting = Promise.all(ids.map((id) => berth.waitForResult(id)));
    await bed.applyWaiting();
    const results = await waiting;
    expect(results.map(({ planId }) => planId)).toEqual(ids);
    // When all results are there, one read is enough. While they are applied, there are more.
    const before = requests.length;
    await Promise.all(ids.map((id) => berth.waitForResult(id)));
    expect(requests.length - before).toBeLessThanOrEqual(2);
  });

  it('goes on while the database throttles or cannot be reached', async () => {
    const planId = await pushed();
    await bed.applyWaiting();
    const faults = ['nothing-processed', 'throttled', 'server-error', 'lost-before', 'lost-after'] as const;
    const { berth } = faultyBerth(bed, faultsInTurn(faults));
    expect(await berth.waitForResult(planId)).toMatchObject({ planId });
  });

  it.each([{ result: { status: 'fine' } }, { resultPacked: new Uint8Array([1]) }])(
    'ends only for the caller whose result is damaged: %j',
    async (damage) => {
      const planId = await pushed();
      const Item = { planId: 'damaged', fingerprint: 'f', ...damage };
      await bed.database.client.send(new PutCommand({ TableName: bed.database.tables.plans, Item }));
      const waiting = bed.berth.waitForResult(planId);
      await expect(bed.berth.waitForResult('damaged')).rejects.toThrow(/plan damaged is malformed/);
      await bed.applyWaiting();
      expect(await waiting).toMatchObject({ planId });
    },
  );

  it('ends only for the caller whose time is over', async () => {
    const planId = await pushed();
    const late = bed.berth.waitForResult('never', { timeoutMs: 1 });
    const waiting = bed.berth.waitForResult(planId);
    await expect(late).rejects.toBeInstanceOf(PlanTimeoutError);
    await bed.applyWaiting();
    expect(await waiting).toMatchObject({ planId });
  });

  it('ends only for the caller whose signal is aborted', async () => {
    const planId = await pushed();
    const controller = new AbortController();
    const stopped = bed.berth.waitForResult(planId, { signal: controller.signal });
    const waiting = bed.berth.waitForResult(planId);
    controller.abort(new Error('enough'));
    await expect(stopped).rejects.toThrow('enough');
    await bed.applyWaiting();
    expect(await waiting).toMatchObject({ planId });
  });
});

it('a wait is measured by the clock and the pause of a test', async () => {
  let now = 0;
  const sleep = async (ms: number) => {
    now += 1_000 * ms;
  };
  const berth = connect({ env: bed.env, clock: () => now as EpochMs, sleep });
  onTestFinished(() => berth.close());
  await expect(berth.waitForResult('never', { timeoutMs: 3_600_000 })).rejects.toBeInstanceOf(PlanTimeoutError);
  expect(now).toBeGreaterThanOrEqual(3_600_000);
});

it('a wait that times out says that its reads were throttled', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  let reads = 0;
  const { berth } = faultyBerth(bed, () => {
    if (++reads === 2) vi.advanceTimersByTime(60_000);
    return reads > 2 ? 'denied' : 'throttled';
  });
  await expect(berth.waitForResult('p')).rejects.toMatchObject({
    name: 'PlanTimeoutError',
    message: expect.stringMatching(/results cannot be read.*(Throttl|Throughput)/),
  });
});
