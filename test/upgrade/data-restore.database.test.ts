import { expect, onTestFinished, test } from 'vitest';
import { applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import { readMessage } from '../../lib/plan-applier/plan-message.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { startRunningBerth } from '../beds/running-berth.ts';
import { faultyClient } from '../doubles/faulty-client.ts';
import { invocationAt } from '../support/plans.ts';
import { type Row, rowsIn } from './data-bed.ts';

/** The procedure of docs/upgrading.md. A second bed stands for the Berth with the new prefix. */

async function start() {
  const bed = await startRunningBerth();
  onTestFinished(() => bed.stop());
  return Object.assign(bed, { rows: rowsIn(bed.connection.dynamo, bed.database.tables) });
}

const planOf = (pool: string, name: string, tasks: number) => ({
  planId: `${pool}-${name}`,
  pool,
  placements: Array.from({ length: tasks }, (_, slot) => ({
    ...{ taskId: `${name}-${slot}`, serviceId: name, slot, nodeId: `n${slot % 3}` },
    resources: { cpu: 10 },
  })),
});

/** In each of the last three pools, the backup has one commit in one table only. */
const POOLS = ['open', 'tasks', 'nodes', 'pools'];

test('a restore with plans under way ends with a clean audit, and applies no plan twice', async () => {
  const old = await start();
  for (const pool of POOLS) {
    await old.berth.registerPool({ pool, shards: 1 });
    await old.berth.registerNodes([0, 1, 2].map((at) => ({ pool, nodeId: `n${at}`, capacity: { cpu: 10_000 } })));
  }
  const [done, underWay] = [
    POOLS.map((pool) => planOf(pool, 'done', 3)),
    POOLS.map((pool) => planOf(pool, 'late', pool === 'open' ? 240 : 3)),
  ];
  const results = await Promise.all(done.map((plan) => old.berth.submit(plan)));

  // The applier of the large plan dies with some of its parts written.
  let commits = 0;
  const dying = faultyClient(old.connection.dynamo, ({ name }) => {
    if (name !== 'TransactWriteItems' || ++commits < 3) return undefined;
    // The parts of the other lanes are under way at the same time.
    return commits === 3 ? 'kill-after' : 'throttled';
  });
  const { deliveries } = readMessage({ body: JSON.stringify(underWay[0]), group: 'open', sentAt: old.now });
  const store = planStore(dying.client, old.database.tables);
  await Promise.race([dying.killed, applyPlans(deliveries, { store, ...invocationAt(old.now) })]);
  const before = await old.rows.read();
  const written = before.filter(({ item }) => item.planId === 'open-late' && item.taskId).length;
  expect([written > 0, written < 240]).toEqual([true, true]);
  await Promise.all(underWay.slice(1).map((plan) => old.berth.submit(plan)));
  const isAhead = ({ table, item }: Row) => String(item.poolShard ?? item.pool).split('#')[0] === table;
  const backup = [...before.filter((row) => !isAhead(row)), ...(await old.rows.read()).filter(isAhead)];

  const { berth, rows, settle } = await start();
  await rows.add(backup);
  const mended: string[] = [];
  for (const pool of POOLS) {
    await berth.resumePlan(pool);
    if ((await berth.audit(pool, { mend: true })).drifts.length > 0) mended.push(pool);
  }
  expect(mended).toEqual(['tasks', 'nodes']);
  await berth.waitForSweep(await berth.sweep());

  for (const plan of [...done, ...underWay]) await berth.push(plan);
  await settle();
  expect(await Promise.all(done.map(({ planId }) => berth.result(planId)))).toEqual(results);
  for (const { pool, planId, placements } of underWay) {
    const tasks = placements.length + 3;
    expect((await berth.result(planId))?.status).toBe('applied');
    expect(await berth.audit(pool)).toMatchObject({ tasks, drifts: [], homeless: [], openPlan: undefined });
    expect((await berth.node(pool, 'n0')).account.free.cpu).toBe(10_000 - (tasks / 3) * 10);
  }
});
