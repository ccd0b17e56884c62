/**
 * A worker that keeps a service running: it fills empty slots by best fit, and replaces tasks that end or must move. It
 * sleeps until `watch` says that the pool has changed. With 0 slots it keeps a daemon on every node, draining ones too.
 * It does not roll out a new command, lower the count, spread tasks, or wait before a restart: `berth apply` does.
 *
 *   npx tsx examples/service-worker.ts POOL SERVICE SLOTS COMMAND
 */
import { ulid } from 'ulid';
import { connect, type NodeView, type PoolSnapshot, type Task } from '../lib/client/index.ts';

const NEEDS = { cpu: 500, memory: 256 };
const ENDS = ['complete', 'shutdown', 'failed', 'rejected', 'orphaned'];

const [pool = '', serviceId = '', slots = '', payload] = process.argv.slice(2);
if (payload === undefined || !/^\d+$/.test(slots)) {
  console.error('usage: service-worker.ts POOL SERVICE SLOTS COMMAND');
  process.exit(2);
}
const isDaemon = Number(slots) === 0;
const berth = connect();
/** The slots that have been reported as waiting for room. */
const waiting = new Set<string>();

function accepts({ status, eligibility, drain, free }: NodeView): boolean {
  const hasRoom = Object.entries({ ...NEEDS, 'max-tasks': 1 }).every(([name, amount]) => (free[name] ?? 0) >= amount);
  return status === 'ready' && eligibility === 'eligible' && hasRoom && (isDaemon || !drain);
}

function mayStay(task: Task, nodes: readonly NodeView[]): boolean {
  const node = nodes.find(({ nodeId }) => nodeId === task.nodeId);
  return !ENDS.includes(task.state) && node !== undefined && node.status !== 'down' && (isDaemon || !node.drain);
}

/** Gives a slot a new task on one of `nodes`, unless one of its `wanted` tasks may stay. Answers true if it sent a plan. */
async function fill(slot: number | undefined, wanted: readonly Task[], nodes: readonly NodeView[]): Promise<boolean> {
  const [best] = nodes.filter(accepts).sort((a, b) => (a.free.cpu ?? 0) - (b.free.cpu ?? 0));
  if (wanted.some((task) => mayStay(task, nodes))) return false;
  const name = `slot ${slot ?? nodes[0]?.nodeId}`;
  if (!best) {
    if (!waiting.has(name)) console.log(`${name} waits for a node with ${JSON.stringify(NEEDS)} free`);
    waiting.add(name);
    return false;
  }
  waiting.delete(name);
  // Berth rejects the placement if the slot has another live task, so any number of these workers can run.
  const replaces = wanted.find(({ state }) => !ENDS.includes(state))?.taskId ?? null;
  const { status, rejectedNodes } = await berth.submit({
    planId: ulid(),
    pool,
    allAtOnce: true,
    placements: [
      {
        serviceId,
        slot,
        taskId: ulid(),
        nodeId: best.nodeId,
        resources: NEEDS,
        payload,
        toleratesDrain: isDaemon,
        replaces,
      },
    ],
    // An ended task is stopped too. That tells the task reaper that its end was dealt with.
    stops: wanted.map(({ taskId, nodeId }) => ({ serviceId, slot, taskId, nodeId })),
  });
  console.log(`slot ${slot ?? serviceId} on ${best.nodeId}:`, status, ...rejectedNodes.map(({ message }) => message));
  return true;
}

/** Sends at most one plan. Even a rejected one moves the pool's index, so `watch` then brings the next snapshot at once. */
async function reconcile({ nodes }: PoolSnapshot): Promise<void> {
  const all = await berth.tasksByService(pool, serviceId);
  const tasks = all.tasks.filter(({ desiredState }) => desiredState !== 'shutdown' && desiredState !== 'remove');
  for (let slot = 1; slot <= Number(slots); slot++) {
    const wanted = tasks.filter((task) => task.slot === slot);
    if (await fill(slot, wanted, nodes)) return;
  }
  for (const node of isDaemon ? nodes : []) {
    const wanted = tasks.filter((task) => task.nodeId === node.nodeId);
    if (await fill(undefined, wanted, [node])) return;
  }
}

for await (const { snapshot } of berth.watch(pool)) await reconcile(snapshot);
