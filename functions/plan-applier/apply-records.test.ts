import { describe, expect, it } from 'vitest';
import { PermanentError } from '../../lib/errors.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import { fail, PoolInMemory, placement, taskRef } from '../../test/beds/pool-in-memory.ts';
import { SENT_AT } from '../../test/support/plans.ts';
import { applyRecords, type SideEffects } from './apply-records.ts';
import type { QueueRecord } from './records.ts';

const RESUME = { kind: 'Resume' };
const planOf = (planId: string, tasks = 1) => ({
  planId,
  pool: 'prod',
  allAtOnce: true,
  placements: Array.from({ length: tasks }, (_, at) => placement(`${planId}-${at}`, 0)),
});

/** A queue with the messages `m0`, `m1`, and so on, for a pool whose transactions hold one placement. */
function queueOf(...bodies: readonly unknown[]) {
  const pool = new PoolInMemory({ allowance: 4 });
  const results: PlanResult[] = [];
  const quarantined: string[] = [];
  const delays: number[] = [];
  const stalls: string[] = [];
  const edges: SideEffects = {
    quarantine: async ({ messageId }, reason) => void quarantined.push(`${messageId}: ${reason}`),
    report: async ({ resumed, decided }) =>
      void results.push(...[...resumed, ...decided.filter(({ stored }) => !stored)].map(({ result }) => result)),
    async countStall({ messageId }, index) {
      stalls.push(`${messageId} ${index}`);
      return stalls.filter((key) => key === stalls.at(-1)).length;
    },
    returnToQueue: async (_records, _error, seconds) => void delays.push(seconds),
  };
  const origin = { group: 'prod', sentAt: SENT_AT, receives: 0, source: 'queue', receiptHandle: 'handle' };
  let records: readonly QueueRecord[] = bodies.map((body, at) => ({
    ...origin,
    messageId: `m${at}`,
    body: JSON.stringify(body),
  }));
  /** Delivers all messages, `times` over. Returns those that are left. */
  const deliver = async (times = 1) => {
    for (let count = 0; count < times; count++) {
      records = await applyRecords(
        records.map((record) => ({ ...record, receives: record.receives + 1 })),
        pool.context(),
        edges,
      );
    }
    return records.map(({ messageId }) => messageId);
  };
  /** Lets every commit of a plan fail. */
  const poison = (planId: string, error?: Error) => {
    pool.before = (_, commit) => commit?.writes.some(({ key }) => key === planId) && fail(error);
  };
  const applied = () =>
    results
      .filter(({ status }) => status === 'applied')
      .map(({ planId }) => planId)
      .join('');
  return { pool, edges, quarantined, delays, stalls, deliver, poison, applied };
}

describe('the messages of a pool', () => {
  it('are applied in order, and those that contain anything but plans are quarantined', async () => {
    const queue = queueOf(planOf('a'), 7, RESUME, [planOf('b'), {}, planOf('c')], planOf('d'));
    expect(await queue.deliver()).toEqual([]);
    expect([queue.applied(), queue.delays, queue.stalls]).toEqual(['abcd', [], []]);
    expect(queue.quarantined).toEqual([
      expect.stringContaining('m1: the message is 7'),
      expect.stringContaining('m3: [1].planId'),
    ]);
  });

  it('are still applied after a plan that fails permanently, which is quarantined', async () => {
    const queue = queueOf([planOf('a'), planOf('b')], planOf('c'));
    queue.poison('b', new PermanentError('never'));
    expect(await queue.deliver()).toEqual([]);
    expect([queue.applied(), queue.quarantined]).toEqual(['ac', ['m0: never']]);
  });

  it('return to the queue, starting with the first that could not be quarantined', async () => {
    const queue = queueOf(planOf('a'), 7, planOf('b'));
    queue.edges.quarantine = async () => fail();
    expect(await queue.deliver()).toEqual(['m1', 'm2']);
  });

  it('return to the queue with back-off from the first failure on, and a partly applied array is finished later', async () => {
    const queue = queueOf(planOf('a'), [planOf('b'), planOf('c')], 7, planOf('d'));
    queue.poison('c');
    expect(await queue.deliver(7)).toEqual(['m1', 'm2', 'm3']);
    expect([queue.applied(), queue.quarantined, queue.delays]).toEqual(['ab', [], [2, 4, 8, 16, 32, 60, 60]]);
    queue.poison('none');
    expect(await queue.deliver(2)).toEqual([]);
    expect(queue.applied()).toBe('abcd');
  });

  it('are redelivered without delay, and all get results, if each of ten plans takes two invocations', async () => {
    // Plans that name the same task are not decided together.
    const queue = queueOf(...[...'abcdefghij'].map((id) => ({ ...planOf(id, 6), stops: [taskRef('gone')] })));
    queue.pool.after = (request) => {
      if (['decide', 'end'].includes(request)) queue.pool.now += 25_000;
    };
    expect(await queue.deliver(19)).toEqual(['m9']);
    expect(await queue.deliver()).toEqual([]);
    expect([queue.applied(), queue.quarantined, queue.delays]).toEqual(['abcdefghij', [], Array(19).fill(0)]);
  });

  it.each([[[RESUME]], [[RESUME, 7]], [[RESUME, RESUME]]])(
    'with the bodies %j are redelivered until the open plan is finished',
    async (bodies) => {
      const queue = queueOf(...bodies);
      queue.pool.before = (request) => request === 'part' && fail();
      await queue.pool.deliver(planOf('a', 6));
      expect(await queue.deliver()).not.toEqual([]);
      queue.poison('none');
      expect(await queue.deliver()).toEqual([]);
      expect(queue.applied()).toBe('a');
    },
  );
});

describe('a message whose deliveries make no progress', () => {
  const MOST = APPLIER.uncountedReceives + APPLIER.stalledDeliveries;

  it('is quarantined with the reason, and the messages behind it are applied', async () => {
    const queue = queueOf(planOf('a'), planOf('b'));
    queue.poison('a');
    expect(await queue.deliver(MOST - 1)).toEqual(['m0', 'm1']);
    expect(await queue.deliver(2)).toEqual([]);
    expect([queue.applied(), queue.quarantined]).toEqual(['b', ['m0: 20 deliveries made no progress: a bug']]);
  });

  it('is not quarantined if a later message in the same transaction causes the failure', async () => {
    const queue = queueOf(planOf('a', 0), planOf('b', 0));
    queue.poison('b');
    expect(await queue.deliver(2 * MOST)).toEqual([]);
    expect([queue.applied(), queue.quarantined]).toEqual(['a', [expect.stringMatching(/^m1/)]]);
  });

  it('is quarantined without another attempt if the function has crashed on it each time', async () => {
    const queue = queueOf(planOf('a'));
    queue.poison('a');
    await queue.deliver(APPLIER.uncountedReceives);
    queue.stalls.push(...Array(APPLIER.stalledDeliveries).fill('m0 1'));
    expect(await queue.deliver()).toEqual([]);
    expect(queue.quarantined).toEqual([expect.stringContaining('crashed or timed out')]);
  });

  it.each([
    ['a committed plan cannot go on', 'part'],
    ['the database is away', 'pool'],
  ])('stays on the queue while %s', async (_why, failing) => {
    const queue = queueOf(planOf('a', 6), planOf('b'));
    queue.pool.before = (request) => request === failing && fail();
    expect(await queue.deliver(2 * MOST)).toEqual(['m0', 'm1']);
  });
});
