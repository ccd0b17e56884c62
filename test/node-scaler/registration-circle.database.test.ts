import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { nodeRegistry } from '../../lib/client/registry/node-registry.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { ScalerBed } from '../beds/scaler.ts';
import { setOpenPlan } from '../beds/set-open-plan.ts';

/** Tests the scaler together with the tables of Berth, applying plans between ticks. */

let berth: BerthBed;
let bed: ScalerBed;
let pools = 0;
let plans = 0;

beforeAll(async () => {
  berth = await startBerthBed();
});
afterAll(() => berth.stop());

const poolName = () => `circle-${pools}`;

beforeEach(async () => {
  pools += 1;
  await berth.berth.registerPool({ pool: poolName(), settings: { tracker: { threshold: 1 } } });
  bed = new ScalerBed('eks', 3);
  for (let at = 0; at < 3; at++) bed.changeNode(bed.addNode(), { allocatable: { cpu: '4', memory: '8Gi' } });
  bed.extra = { config: { nodegroup: 'games', pool: poolName() } };
  bed.registry = nodeRegistry(berth.connection, { cluster: 'prod', allowedPools: ['*'] });
  await bed.tick();
});

// The next test has machines with the same ids.
afterEach(async () => {
  const { nodes } = await berth.berth.snapshot(poolName());
  for (const { nodeId } of nodes) await berth.berth.removeNode(poolName(), nodeId, { force: true });
});

/** Places a task with `cpu` thousandths of a core on `nodeId`. Returns the status of its plan. */
async function place(nodeId: string, cpu: number): Promise<string | undefined> {
  plans += 1;
  const planId = `${poolName()}-${plans}`;
  const task = { taskId: `${planId}-t`, serviceId: 'web', slot: plans, nodeId, resources: { cpu, memory: 256 } };
  await berth.berth.push({ planId, pool: poolName(), placements: [task] });
  await berth.applyWaiting();
  return (await berth.berth.result(planId))?.status;
}

it('a cordoned node gets no placements from the same tick on, and gets them again once it is uncordoned', async () => {
  expect(await place('n1', 500)).toBe('applied');
  bed.changeNode('n1', { unschedulable: true });
  await bed.tick();
  expect(await place('n1', 500)).toBe('rejected');
  expect(await place('n2', 500)).toBe('applied');
  bed.changeNode('n1', { unschedulable: false });
  await bed.tick();
  expect((await berth.berth.node(poolName(), 'n1')).account).toMatchObject({ drain: false, eligibility: 'eligible' });
  expect(await place('n1', 500)).toBe('applied');
});

it('a node that became ineligible by rejections is removed first, and its tasks are orphaned after drainTasksSeconds', async () => {
  expect(await place('n3', 500)).toBe('applied');
  expect(await place('n3', 4000)).toBe('rejected');
  bed.addServer('n3', 'Allocated');
  bed.replicas = 2;
  await bed.tick();
  expect(bed.takeLog().cordoned).toEqual(['n3']);
  bed.removeServer([...bed.world.servers.values()][0]?.name ?? '');
  bed.now = (bed.now + 60_000) as EpochMs;
  expect((await bed.tick())?.status.drains).toMatchObject([{ waitsFor: '1 task has not ended in Berth' }]);
  bed.extra.drainTasksSeconds = 60;
  const outcome = await bed.tick();
  expect(outcome?.report.actions.at(-1)).toEqual({ kind: 'unregistered', node: 'n3', pool: poolName(), orphaned: 1 });
  const { nodes } = await berth.berth.snapshot(poolName());
  expect(nodes.map(({ nodeId }) => nodeId).sort()).toEqual(['n1', 'n2']);
  for await (const task of berth.berth.tasks(poolName())) expect(task.state).toBe('orphaned');
});

it('a tick with nothing to do changes nothing in the tables of Berth', async () => {
  const before = await berth.berth.snapshot(poolName());
  await bed.tick();
  const after = await berth.berth.snapshot(poolName());
  expect(after.nodes).toEqual(before.nodes);
  expect(after.nodes.map(({ capacity, schedulable }) => [capacity.cpu, schedulable])).toEqual(
    Array(3).fill([4000, true]),
  );
});

it('a machine that the scaler has registered cannot join another pool', async () => {
  const { account } = await berth.berth.node(poolName(), 'n1');
  await berth.berth.registerPool({ pool: 'other' });
  expect(account.agent?.sender).toBe(`*:${account.machine}`);
  const node = { pool: 'other', nodeId: 'n9', capacity: {}, machineId: account.machine };
  await expect(berth.berth.registerNode(node)).rejects.toThrow(`is node n1 of pool ${poolName()}`);
});

it('the scaler does not unregister nodes while a plan is only partly written', async () => {
  bed.extra = { config: { nodegroup: 'games' } };
  for (const open of [true, false]) {
    await setOpenPlan(berth, poolName(), open);
    await bed.tick();
    expect((await berth.berth.snapshot(poolName())).nodes).toHaveLength(open ? 3 : 0);
  }
});

it('a task that a plan has stopped keeps the machine until it has ended', async () => {
  await place('n3', 500);
  const ref = { taskId: `${poolName()}-${plans}-t`, serviceId: 'web', slot: plans, nodeId: 'n3' };
  await berth.berth.push({ planId: `${ref.taskId}-stop`, pool: poolName(), stops: [ref] });
  await berth.applyWaiting();
  expect(await bed.registry?.list(poolName())).toMatchObject([{ tasks: 0 }, { tasks: 0 }, { tasks: 0 }]);
  bed.replicas = 2;
  bed.drain('n3');
  await bed.tick();
  await bed.tick();
  expect(bed.takeLog().instancesDeleted).toEqual([]);
  await berth.reportTask({ ...ref, pool: poolName() }, { state: 'shutdown' });
  await bed.tick();
  expect(bed.takeLog().instancesDeleted).toEqual(['i-3']);
});

it('no machine is terminated while a plan is only partly written, because it may have tasks for the node', async () => {
  bed.replicas = 2;
  bed.drain('n3');
  for (const open of [true, false]) {
    await setOpenPlan(berth, poolName(), open);
    await bed.tick();
    await bed.tick();
    expect(bed.takeLog().instancesDeleted).toEqual(open ? [] : ['i-3']);
  }
});

it('a daemon that is placed while its node is being removed keeps the machine', async () => {
  bed.replicas = 2;
  bed.drain('n3');
  await bed.tick();
  if (!bed.registry) throw new Error('the bed has no registry');
  const { tasksOn } = bed.registry;
  vi.spyOn(bed.registry, 'tasksOn').mockImplementationOnce(async (pool, nodeId) => {
    const before = await tasksOn(pool, nodeId);
    const placements = [{ taskId: 'daemon', serviceId: 'logs', nodeId, toleratesDrain: true }];
    await berth.berth.push({ planId: `${pool}-daemon`, pool, placements });
    await berth.applyWaiting();
    return before;
  });
  await bed.tick();
  expect(await berth.berth.result(`${poolName()}-daemon`)).toMatchObject({ status: 'applied' });
  expect(bed.takeLog().instancesDeleted).toEqual([]);
});
