import { GetItemCommand } from '@aws-sdk/client-dynamodb';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { NodeId, PlanId, PoolName } from '../../lib/ids.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import { PLATFORM } from '../../lib/settings/settings.ts';
import { accountKey } from '../../lib/store/account-item.ts';
import { marshall } from '../../lib/store/dynamo.ts';
import { itemBytes } from '../../sim/dynamodb/item-size.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';

/** Workers choose the names of ports and volumes. A node rejects more of them than its item can hold, and no plan is lost. */

const pool = 'crowded';
let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool, shards: 1 });
});
afterAll(() => bed.stop());

let plans = 0;
async function apply(plan: Partial<PlanInput>) {
  const planId = `plan-${plans++}` as PlanId;
  await bed.berth.push({ planId, pool, ...plan });
  await bed.applyWaiting();
  const result = await bed.berth.result(planId);
  // A plan without a result was parked.
  if (!result) throw new Error(`${planId} has no result`);
  return result;
}

const ref = (at: number, nodeId: string) => ({
  taskId: `${nodeId}-${'t'.repeat(110)}-${at}`,
  serviceId: 's',
  slot: at,
  nodeId,
});
const portsFrom = (from: number, count: number, ignoreCollision: boolean) =>
  Array.from({ length: count }, (_, at) => ({ ip: `fe80${':abcd'.repeat(7)}`, value: from + at + 1, ignoreCollision }));

async function bytesOf(nodeId: string): Promise<number> {
  const Key = marshall(accountKey(pool as PoolName, 1, nodeId as NodeId));
  const { Item } = await bed.database.client.send(new GetItemCommand({ TableName: bed.database.tables.nodes, Key }));
  return itemBytes(Item ?? {});
}

/** Few ports are checked by conditions of the write; many at once only by the account that was read. */
const KINDS = [
  ['few shared', 20, true],
  ['many', 64, false],
  ['few', 20, false],
  ['many shared', 64, true],
] as const;

test.each(KINDS)(
  'a node rejects tasks with %s ports each before its DynamoDB item grows too large',
  async (_few, count, ignoring) => {
    const nodeId = `n${count}-${ignoring}`;
    await bed.berth.registerNode({ nodeId, pool, capacity: { cpu: 100 } });
    const place = (at: number) =>
      apply({ placements: [{ ...ref(at, nodeId), ports: portsFrom(at * count, count, ignoring) }] });
    let at = 0;
    let result = await place(at);
    for (; result.status === 'applied' && at < 100; result = await place(at)) at++;
    expect(result).toMatchObject({ status: 'rejected', rejectedNodes: [{ nodeId, code: 'max-tasks' }] });
    expect(result.rejectedNodes[0]?.message).toMatch(
      /^the ports and volumes asked for take \d+ bytes to write down, \d+ of 98304 are left on the node$/,
    );
    const bytes = await bytesOf(nodeId);
    expect(bytes).toBeGreaterThan(80_000);
    expect(bytes).toBeLessThan(PLATFORM.itemBytes / 2);

    expect(await apply({ placements: [{ ...ref(at, nodeId), resources: { cpu: 1 } }] })).toMatchObject({
      status: 'applied',
    });
    expect(await apply({ stops: [ref(0, nodeId)] })).toMatchObject({ status: 'applied' });
    expect(await place(at + 1)).toMatchObject({ status: 'applied' });
    expect((await bed.berth.audit(pool)).drifts).toEqual([]);
  },
);
