import { randomUUID } from 'node:crypto';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { readUnsentEvents } from '../../lib/store/applier-upkeep.ts';
import { planOn } from '../beds/applier.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { leaveOpen } from '../beds/open-plan.ts';
import { faultAt } from '../doubles/faults.ts';
import { faultyBerth } from '../doubles/faulty-berth.ts';

let bed: BerthBed;
let pool: string;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());
beforeEach(async () => {
  pool = randomUUID();
  await bed.berth.registerPool({ pool, shards: 1 });
  await bed.berth.registerNode({ pool, nodeId: 'n1', capacity: { cpu: 10 } });
});

async function die(body: unknown, redrivenAt?: string): Promise<void> {
  const message = { MessageBody: JSON.stringify(body), MessageGroupId: pool, MessageDeduplicationId: randomUUID() };
  const MessageAttributes = redrivenAt ? { redrivenAt: { DataType: 'String', StringValue: redrivenAt } } : undefined;
  await bed.sqs.send(new SendMessageCommand({ QueueUrl: bed.queues.plansDead, ...message, MessageAttributes }));
}

/** Discards all messages, while an applier answers the resume messages. */
async function discardAll() {
  const applier = faultyBerth(bed, () => ({ meanwhile: bed.applyWaiting }));
  const discarded = await applier.berth.deadLetters.discard('all');
  expect(await bed.berth.deadLetters.list()).toEqual([]);
  return discarded.flatMap(({ plans }) =>
    plans.map(({ result, stored }) => `${result.rejectedNodes[0]?.code ?? result.status}${stored ? ' before' : ''}`),
  );
}

const unsent = async () =>
  (await readUnsentEvents({ dynamo: bed.database.client, tables: bed.database.tables }, 100)).flatMap(
    ({ plans }) => plans,
  );
const freeCpu = async () => (await bed.berth.node(pool, 'n1')).account.free.cpu;

describe('discarding a dead letter', () => {
  it('abandons an unstarted plan so that it cannot apply later, and stores its event for sending', async () => {
    const plan = planOn(pool, 1);
    await die(plan);
    await die({ kind: 'Resume' });
    expect(await discardAll()).toEqual(['abandoned']);
    await bed.berth.push(plan);
    await bed.applyWaiting();
    expect(await freeCpu()).toBe(10);
    expect(await unsent()).toContain(plan.planId);
  });

  it.each([
    ['undecided', 'an array', 'abandoned', 9],
    ['undecided', 'a batch', 'abandoned', 9],
    ['decided', 'an array', 'applied before', 7],
  ] as const)(
    'with an open plan that is %s in the middle of %s reports that plan as %s',
    async (phase, kind, end, free) => {
      const plans = [planOn(pool, 1), planOn(pool, 2), planOn(pool, 4)] as const;
      await bed.berth.push(plans[0]);
      await bed.applyWaiting();
      await leaveOpen(bed, plans[1], phase);
      for (const body of kind === 'an array' ? [plans] : plans) await die(body);
      expect(await discardAll()).toEqual(['applied before', end, 'abandoned']);
      expect(await freeCpu()).toBe(free);
    },
  );

  it.each([false, true])('lets a different open plan be applied (same plan id: %s)', async (isSameId) => {
    const open = planOn(pool, 2);
    await leaveOpen(bed, open, 'undecided');
    await die({ ...planOn(pool, 1), ...(isSameId ? { planId: open.planId } : {}) });
    expect(await discardAll()).toEqual([isSameId ? 'applied before' : 'abandoned']);
    expect(await freeCpu()).toBe(8);
  });

  it('stores no result for a redriven plan, whose earlier result may have expired, unless the plan is open', async () => {
    const [open, unknown] = [planOn(pool, 1), planOn(pool, 1)];
    await leaveOpen(bed, open, 'undecided');
    await die([unknown, open], '2026-03-01T12:00:00.000Z');
    expect(await discardAll()).toEqual(['abandoned']);
    expect(await bed.berth.result(unknown.planId)).toBeUndefined();
  });

  it('gives the same result and event if the command fails at any request and is run again', async () => {
    for (let number = 1, hasFailed = true; hasFailed; number++) {
      const plan = planOn(pool, 1);
      await leaveOpen(bed, plan, 'undecided');
      await die(plan);
      const { berth, requests } = faultyBerth(bed, faultAt(number, 'denied'));
      await berth.deadLetters.discard('all').catch(discardAll);
      hasFailed = requests.length >= number;
      expect(await bed.berth.result(plan.planId)).toMatchObject({ rejectedNodes: [{ code: 'abandoned' }] });
      expect(await unsent()).toContain(plan.planId);
    }
  });

  it('is refused by plan id if the message holds other plans too, and the message can still be redriven', async () => {
    const plans = [planOn(pool, 1), planOn(pool, 2)];
    const planIds = plans.map(({ planId }) => planId);
    await die(plans);
    await die({ kind: 'Resume' });
    const messages = await bed.berth.deadLetters.list();
    expect(messages).toMatchObject([
      { planIds, resumes: false },
      { planIds: [], resumes: true },
    ]);
    expect(await bed.berth.deadLetters.discard(planIds.slice(1))).toMatchObject([
      { rejection: expect.stringContaining(`${messages[0]?.messageId} holds other plans`) },
    ]);
    await bed.berth.deadLetters.redrive('all');
    expect([await bed.applyWaiting(), await freeCpu()]).toEqual([2, 7]);
  });
});
