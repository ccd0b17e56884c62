/**
 * A scheduler worker of one page: places tasks of a service on the nodes of a pool.
 *
 *   npm start -- --write-env berth.env    in one terminal: the local engine
 *   . ./berth.env && npm run example      in another; any number at once (npm run example -- TASKS, default 12)
 */
import { ulid } from 'ulid';
import { type Berth, connect, type PoolSnapshot, RetryError, SnapshotPlanner } from '../lib/client/index.ts';

const POOL = 'example';
const SERVICE = 'web';
const NEED = { cpu: 250, memory: 128 };
const PER_PLAN = 4;

/** Registers some nodes to place tasks on. In production the agent of each node reports it (docs/workers.md). */
async function registerCluster(berth: Berth): Promise<void> {
  console.log(`registering pool ${POOL} and its nodes`);
  await berth.registerPool({ pool: POOL });
  const nodes = ['a', 'b', 'c', 'd'].map((nodeId) => ({ pool: POOL, nodeId, capacity: { cpu: 4000, memory: 4096 } }));
  await berth.registerNodes(nodes);
}

async function placeAll(berth: Berth, tasks: number): Promise<Map<number, string>> {
  const placed = new Map<number, string>();
  let waiting = Array.from({ length: tasks }, (_, slot) => slot);
  let view: PoolSnapshot = await berth.snapshot(POOL);
  while (waiting.length > 0) {
    const planner = new SnapshotPlanner(view);
    // A task id is used once. A task never runs again; its successor in the slot gets a new id.
    for (const slot of waiting.slice(0, PER_PLAN)) {
      planner.place({ taskId: ulid(), serviceId: SERVICE, slot, resources: NEED });
    }
    const plan = planner.plan();
    if (plan.placements.length === 0) throw new Error(`no node of pool ${POOL} has room for another task`);

    const result = await berth.submit(plan);
    if (result.status === 'invalid' || result.status === 'expired') throw new Error(JSON.stringify(result));
    const rejected = new Map(result.rejectedNodes.map(({ nodeId, message }) => [nodeId as string, message]));
    for (const { taskId, slot = 0, nodeId } of plan.placements)
      if (!rejected.has(nodeId)) placed.set(slot, `${nodeId} ${taskId}`);
    for (const [node, why] of rejected) console.log(`  rejected on ${node}: ${why}`);
    console.log(`plan ${plan.planId} ${result.status} at index ${result.index}, ${placed.size} of ${tasks} placed`);

    waiting = waiting.filter((slot) => !placed.has(slot));
    // The snapshot was stale, or is stale now. Nodes with a rejection are read again in any case, the others if
    // plans have changed them.
    view = await berth.snapshot(POOL, { since: view, atLeast: result.index, nodes: [...rejected.keys()] });
  }
  return placed;
}

/** Plays the agents: the tasks run and end, so that the example can be run again. */
async function runAndEnd(berth: Berth, placed: ReadonlyMap<number, string>): Promise<void> {
  for (const [slot, place] of placed) {
    const [nodeId = '', taskId = ''] = place.split(' ');
    await berth.reportTask({ pool: POOL, taskId, serviceId: SERVICE, slot, nodeId }, { state: 'running' });
    await berth.reportTask({ pool: POOL, taskId, serviceId: SERVICE, slot, nodeId }, { state: 'complete' });
  }
  console.log(`${placed.size} tasks have run and ended`);
}

/** Stops the tasks that have ended, which says that they get no successors. Until then they stay in their slots. */
async function dealWithEnds(berth: Berth, placed: ReadonlyMap<number, string>): Promise<void> {
  const stops = [...placed].map(([slot, place]) => {
    const [nodeId = '', taskId = ''] = place.split(' ');
    return { taskId, serviceId: SERVICE, slot, nodeId };
  });
  const { index } = await berth.snapshot(POOL);
  const { status } = await berth.submit({ planId: ulid(), pool: POOL, snapshotIndex: index, stops });
  if (status !== 'applied') throw new Error(`the plan that acknowledges their completion is ${status}`);
}

const berth = connected();
try {
  await registerCluster(berth);
  const placed = await placeAll(berth, Number(process.argv[2] ?? 12));
  await runAndEnd(berth, placed);
  await dealWithEnds(berth, placed);
} catch (error) {
  if (!(error instanceof RetryError)) throw error;
  console.error(`Berth is not responding: ${error.message}`);
  console.error(
    'Check that npm start is still running. Each start has new addresses: read them again with . ./berth.env',
  );
  process.exitCode = 1;
} finally {
  berth.close();
}

/** Berth, or one line that says what is missing. */
function connected(): Berth {
  try {
    return connect();
  } catch (error) {
    console.error((error as Error).message);
    process.exit(2);
  }
}
