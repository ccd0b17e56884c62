import { expect, it } from 'vitest';
import { applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { sqsRecordOf } from '../../test/beds/berth.ts';
import { PoolInMemory } from '../../test/beds/pool-in-memory.ts';
import { planRecord } from './records.ts';

const REDRIVEN = { redrivenAt: { dataType: 'String', stringValue: '2026-03-01T12:00:00.000Z' } };

it.each([
  [{ validForSeconds: 60 }, {}, 'applied'],
  [{ validForSeconds: 60 }, REDRIVEN, 'expired'],
  [{ notAfter: '2026-03-01T13:00:00Z' }, REDRIVEN, 'applied'],
  [{}, REDRIVEN, 'applied'],
])('a plan with %j whose new message has the attributes %j is %s', async (limit, messageAttributes, status) => {
  const record = sqsRecordOf({ planId: 'p', pool: 'prod', ...limit }, { MessageGroupId: 'prod' });
  const { deliveries } = readMessage(planRecord({ ...record, messageAttributes }));
  expect((await applyPlans(deliveries, new PoolInMemory().context())).decided).toMatchObject([{ result: { status } }]);
});
