import { setImmediate as turn } from 'node:timers/promises';
import type { PlanResult } from '../../lib/client/index.ts';
import { type NodeSpec, nodeSpecSchema } from '../../lib/model/node.ts';
import { type Plan, planSchema } from '../../lib/model/plan.ts';
import { isTerminal, type TaskState } from '../../lib/model/task-states.ts';
import type { DemoClient } from '../worker/cluster.ts';
import { emptyNode } from './views.ts';

type Placement = Plan['placements'][number];

interface FakeNode {
  readonly spec: NodeSpec;
  readonly free: Record<string, number>;
  readonly claims: Map<string, string>;
}

interface FakeTask extends Placement {
  readonly pool: string;
  readonly planId: string;
  state: TaskState;
  released: boolean;
}

/**
 * Berth in memory, as far as workers and agents use it. Plans are decided one after the other, node by node, and no node ever
 * becomes ineligible. Every answer takes a turn of the event loop, so workers see each other's plans only after these are decided.
 */
export function fakeCluster() {
  const nodes = new Map<string, FakeNode>();
  const indexes = new Map<string, number>();
  const tasks = new Map<string, FakeTask>();
  const results = new Map<string, PlanResult>();
  const decided: Plan[] = [];
  const reports: { taskId: string; state: TaskState }[] = [];

  const move = ({ nodeId, taskId, resources, devices }: Placement, sign: 1 | -1) => {
    const { free, claims } = nodes.get(nodeId) as FakeNode;
    for (const [name, amount] of Object.entries({ ...resources, 'max-tasks': 1 })) {
      free[name] = (free[name] ?? 0) + sign * amount;
    }
    for (const device of devices) claims.set(`device/${device}`, sign === 1 ? '!free' : taskId);
  };

  const decide = (plan: Plan) => {
    const index = (indexes.get(plan.pool) ?? 0) + 1;
    indexes.set(plan.pool, index);
    decided.push(plan);
    const rejectedNodes: { nodeId: string; code: string; message: string }[] = [];
    let placed = 0;
    for (const nodeId of new Set(plan.placements.map((placement) => placement.nodeId))) {
      const placements = plan.placements.filter((placement) => placement.nodeId === nodeId);
      const code = rejectionOf(nodes.get(nodeId), placements);
      if (code !== undefined) {
        rejectedNodes.push({ nodeId, code, message: `${code} is short` });
        continue;
      }
      placed += placements.length;
      for (const placement of placements) {
        const { pool, planId } = plan;
        tasks.set(placement.taskId, { ...placement, pool, planId, state: 'assigned', released: false });
        move(placement, -1);
      }
    }
    const isWhole = rejectedNodes.length === 0;
    results.set(plan.planId, {
      planId: plan.planId,
      status: isWhole ? 'applied' : placed === 0 ? 'rejected' : 'partial',
      index,
      refreshIndex: isWhole ? 0 : index,
      committed: { placements: placed, stops: 0, preemptions: 0 },
      rejectedNodes,
      ineligibleNodes: [],
      problems: [],
    } as unknown as PlanResult);
  };

  const cluster = {
    async registerPool() {
      await turn();
    },
    async registerNodes(inputs: Parameters<DemoClient['registerNodes']>[0]) {
      for (const input of inputs) {
        const spec = nodeSpecSchema.parse(input);
        const free = { ...spec.capacity, 'max-tasks': spec.maxTasks ?? 1_000 };
        const claims = new Map(spec.devices.map(({ id }) => [`device/${id}`, '!free']));
        nodes.set(spec.nodeId, { spec, free, claims });
      }
    },
    async node() {
      return { account: { eligibility: 'eligible' }, events: [] };
    },
    async snapshot(pool: string) {
      const index = indexes.get(pool) ?? 0;
      const own = [...nodes.values()].filter(({ spec }) => spec.pool === pool);
      const copies = own.map(({ spec, free, claims }) => ({
        ...emptyNode(spec),
        capacity: { ...spec.capacity, 'max-tasks': spec.maxTasks ?? 1_000 },
        free: { ...free },
        claims: new Map(claims),
      }));
      await turn();
      return { pool, index, nodes: copies };
    },
    async push(input: Parameters<DemoClient['push']>[0]) {
      const plan = planSchema.parse(input);
      if (!results.has(plan.planId)) decide(plan);
    },
    async submit(plan: Parameters<DemoClient['push']>[0], options?: Parameters<DemoClient['submit']>[1]) {
      await cluster.push(plan);
      await turn();
      options?.signal?.throwIfAborted();
      return results.get(plan.planId);
    },
    async result(planId: string) {
      return structuredClone(results.get(planId));
    },
    async report(_pool: string, _node: string, message: { taskId: string; state: TaskState }[]) {
      await turn();
      for (const { taskId, state } of message) {
        const task = tasks.get(taskId);
        if (task === undefined || isTerminal(task.state)) continue;
        reports.push({ taskId, state });
        task.state = state;
        task.released = isTerminal(state);
        if (task.released) move(task, 1);
      }
    },
    async *tasks(pool: string) {
      for (const task of tasks.values()) if (task.pool === pool) yield task;
    },
  };
  return { cluster: cluster as unknown as DemoClient, tasks, results, decided, reports };
}

/** The code with which a node rejects placements; undefined if they fit. */
function rejectionOf(node: FakeNode | undefined, placements: readonly Placement[]): string | undefined {
  if (node === undefined) return 'node-not-found';
  const used: Record<string, number> = { 'max-tasks': placements.length };
  for (const [name, amount] of placements.flatMap(({ resources }) => Object.entries(resources))) {
    used[name] = (used[name] ?? 0) + amount;
  }
  const short = Object.entries(used).find(([name, amount]) => amount > (node.free[name] ?? 0));
  if (short !== undefined) return short[0];
  const devices = placements.flatMap((placement) => placement.devices);
  const isFree = (device: string, at: number) =>
    node.claims.get(`device/${device}`) === '!free' && devices.indexOf(device as (typeof devices)[number]) === at;
  return devices.every(isFree) ? undefined : 'device-oversubscribed';
}
