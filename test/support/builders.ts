import type { PoolName } from '../../lib/ids.ts';
import { type Account, accountOf, type Holding, withResourceChange } from '../../lib/model/account.ts';
import { holderOf } from '../../lib/model/claims.ts';
import { holdingOf } from '../../lib/model/holding.ts';
import type { NodeSpecInput } from '../../lib/model/node.ts';
import { type Placement, placementSchema } from '../../lib/model/placement.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import { slotKeyOf, type Task, taskSchema } from '../../lib/model/task.ts';
import type { EpochMs } from '../../lib/time.ts';
import { nodeOf } from './plans.ts';

/** The current time that tests pass to pure functions. */
export const NOW = Date.parse('2026-03-01T12:00:00Z') as EpochMs;

/** The pool of everything that is built here. */
export const PROD = 'prod' as PoolName;

export type PlacementInput = NonNullable<PlanInput['placements']>[number];
type Wants = Partial<Omit<PlacementInput, 'taskId' | 'serviceId' | 'nodeId'>> & { nodeId?: string; serviceId?: string };

/** A placement of `taskId` as a checked plan has it: slot 1 of `web` on `n1`, without resources. `wants` overrides fields. */
export function placementOf(taskId: string, wants: Wants = {}): Placement {
  return placementSchema.parse({ taskId, serviceId: 'web', slot: 1, nodeId: 'n1', ...wants });
}

/** A running task that an earlier plan has placed. */
export function taskOf(taskId: string, wants: Wants = {}, state: Partial<Task> = {}): Task {
  const placement = placementOf(taskId, wants);
  return taskSchema.parse({
    ...placement,
    slotKey: slotKeyOf(state.pool ?? PROD, placement),
    pool: 'prod',
    version: 3,
    state: 'running',
    desiredState: 'running',
    released: false,
    appliedAt: NOW - 1000,
    stateTimes: { assigned: NOW - 2000, running: NOW - 1000 },
    desiredAt: NOW - 2000,
    createdAt: NOW - 2000,
    planId: 'plan-0',
    lastPlanId: 'plan-0',
    priority: 50,
    ...state,
  });
}

/** The resources and claims that a task would hold on its node. */
export function holding(taskId: string, wants: Wants = {}): Holding {
  return holdingOf(placementOf(taskId, wants));
}

/** The account of node `n1` of pool `prod`, on which `tasks` run. */
export function accountWith(spec: Partial<NodeSpecInput>, tasks: readonly Placement[] = []): Account {
  const account = accountOf(nodeOf({ nodeId: 'n1', pool: 'prod', capacity: {}, ...spec }));
  return withResourceChange(account, { gives: [], takes: tasks.map(holdingOf) });
}

/** The token by which accounts name the task `taskId` of slot `web#1`. */
export const holder = (taskId: string) => holderOf(placementOf(taskId));
