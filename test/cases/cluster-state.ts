import type { NodeId, PlanId, PoolName } from '../../lib/ids.ts';
import { type Account, accountOf, withResourceChange } from '../../lib/model/account.ts';
import { holdingOf } from '../../lib/model/holding.ts';
import type { NodeSpec } from '../../lib/model/node.ts';
import { type Pool, poolSettingsSchema } from '../../lib/model/pool.ts';
import { freeVolume, type PoolVolume, poolVolumesOf, volumeAfterChange } from '../../lib/model/pool-volume.ts';
import type { RejectionWindow } from '../../lib/model/rejection-window.ts';
import { isLive, slotKeyOf, type Task, type TaskRef, taskKeyOf } from '../../lib/model/task.ts';
import { isTerminal } from '../../lib/model/task-states.ts';
import { POOL_DEFAULTS } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type Audited, discrepancies, overcommitted } from '../../sim/invariants/no-overcommit.ts';
import type { CaseTask, PlanCase } from './plan-case.ts';

/** Everything that is stored about the pools of a case. */
export interface ClusterState {
  readonly pools: ReadonlyMap<PoolName, Pool>;
  readonly accounts: ReadonlyMap<PoolName, ReadonlyMap<NodeId, Account>>;
  /** By `keyIn`. */
  readonly tasks: ReadonlyMap<string, Task>;
  /** Rejections by the nodes of the pool that the case is about. */
  readonly windows: ReadonlyMap<NodeId, RejectionWindow>;
}

/** Identifies a task among those of all pools. */
export function keyIn(pool: string, task: TaskRef): string {
  return `${pool} ${taskKeyOf(task)}`;
}

/** The volumes with the scope `pool` that the tasks of a pool hold. */
export function volumesOf({ tasks }: ClusterState, pool: PoolName): PoolVolume[] {
  const holders = [...tasks.values()].filter((task) => task.pool === pool && !task.released);
  const exchange = { gives: [], takes: holders.map(holdingOf) };
  return poolVolumesOf(exchange).map((source) => ({ ...volumeAfterChange(freeVolume(source), exchange), version: 1 }));
}

/** Stands for the plans that placed the tasks that a case begins with. */
const EARLIER_PLAN = 'earlier' as PlanId;

/** The state that a case begins with. No plan need be able to reach it: a node may hold too much or be missing. */
export function initialState(planCase: PlanCase, now: EpochMs): ClusterState {
  const stored = planCase.tasks.map((task) => storedTask(task, planCase, now));
  const tasks = new Map(stored.map((task) => [keyIn(task.pool, task), task]));
  const accounts = new Map<PoolName, Map<NodeId, Account>>();
  for (const node of planCase.nodes) {
    const ofPool = accounts.get(node.pool) ?? new Map<NodeId, Account>();
    accounts.set(node.pool, ofPool.set(node.nodeId, accountWith(node, [...tasks.values()])));
  }
  const names = [...accounts.keys(), ...[...tasks.values()].map(({ pool }) => pool)];
  const pools = new Map<PoolName, Pool>();
  for (const pool of names) {
    pools.set(pool, { pool, index: 1, shards: POOL_DEFAULTS.shards, settings: poolSettingsSchema.parse({}) });
  }
  return {
    pools: pools.set(planCase.mainPool, { pool: planCase.mainPool, index: 1, ...planCase.pool }),
    accounts,
    tasks,
    windows: new Map(),
  };
}

function storedTask(task: CaseTask, { nodes, mainPool, pool }: PlanCase, now: EpochMs): Task {
  const { state, desiredState, pool: named, released, ...placement } = task;
  const homes = nodes.filter(({ nodeId }) => nodeId === task.nodeId).map((node) => node.pool);
  const home = homes.includes(mainPool) ? mainPool : (homes[0] ?? mainPool);
  const stoppedIsReleased = pool.settings.stopRelease === 'plan';
  return {
    ...placement,
    slotKey: slotKeyOf(named ?? home, placement),
    pool: named ?? home,
    version: 1,
    state,
    desiredState,
    released: released ?? (stoppedIsReleased ? !isLive(task) : isTerminal(state)),
    appliedAt: now,
    stateTimes: { [state]: now },
    desiredAt: now,
    createdAt: now,
    planId: EARLIER_PLAN,
    lastPlanId: EARLIER_PLAN,
    priority: 50,
  };
}

/** The account of a node whose unreleased tasks are among `tasks`. */
export function accountWith(node: NodeSpec, tasks: readonly Task[]): Account {
  const holders = tasks.filter(
    ({ pool, nodeId, released }) => pool === node.pool && nodeId === node.nodeId && !released,
  );
  const held = withResourceChange(accountOf(node), { gives: [], takes: holders.map(holdingOf) });
  // Registering the node again withdraws the things that its tasks hold and that it does not list.
  return accountOf(node, held);
}

/**
 * Where accounts do not match the tasks of their nodes, and where a node has more on it than it holds. A case may begin with
 * such a node, so problems of the state `before` it are left out.
 */
export function accountProblems(after: ClusterState, before: ClusterState): string[] {
  return [...after.accounts].flatMap(([pool, accounts]) =>
    [...accounts.keys()].flatMap((nodeId) => {
      const [now, earlier] = [auditedNode(after, pool, nodeId), auditedNode(before, pool, nodeId)];
      const known = discrepancies(earlier);
      const excess = overcommitted(earlier);
      const grown = [...overcommitted(now)].filter(([name, used]) => used > (excess.get(name) ?? 0));
      return [
        ...discrepancies(now).filter((problem) => !known.includes(problem)),
        ...grown.map(([name, used]) => `${name}: ${used} used of ${now.account.capacity[name] ?? 0}`),
      ].map((problem) => `node ${nodeId}: ${problem}`);
    }),
  );
}

const NO_ACCOUNT: Audited['account'] = { capacity: {}, free: {}, claims: new Map(), sharers: new Map() };

function auditedNode({ accounts, tasks }: ClusterState, pool: PoolName, nodeId: NodeId): Audited {
  const account = accounts.get(pool)?.get(nodeId) ?? NO_ACCOUNT;
  const own = [...tasks.values()].filter((task) => task.pool === pool && task.nodeId === nodeId && !task.released);
  return { account, tasks: own };
}
