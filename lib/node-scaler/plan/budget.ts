import type { PoolMemory } from '../state/memory.ts';
import { type GroupNodes, liveMachines } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import type { TickPlan } from './plan.ts';

/** Counts the machine hours of a node group, and stops its launches at `maxMachineHoursPerDay`. */

const HOUR_MS = 3_600_000;

/** The machine hours used since 00:00 UTC. The last tick's number of machines is assumed to have run until now. */
export function machineHoursOf({ memory, now }: Pick<PoolState, 'memory' | 'now'>): number {
  if (memory?.seen === undefined) return 0;
  const { at, machines, hours } = memory.seen;
  const midnight = now - (now % (24 * HOUR_MS));
  return (at < midnight ? 0 : hours) + (machines * Math.max(0, now - Math.max(at, midnight))) / HOUR_MS;
}

export function countMachineHours(state: PoolState, pool: GroupNodes): NonNullable<PoolMemory['seen']> {
  const machines = state.group === undefined ? pool.nodes.length : liveMachines(state.group).length;
  return { at: state.now, machines, hours: machineHoursOf(state) };
}

/**
 * Removes the launches from `plan` once `budget` hours are spent. Uncordons stay, because those machines already run.
 */
export function withinBudget(plan: TickPlan, state: PoolState, budget: number): TickPlan {
  if (!state.budgetSpent) return plan;
  const planned = plan.planned.filter(({ kind }) => kind !== 'increase');
  const message = `today's ${budget} machine hours are used up, so no machines are launched until 00:00 UTC: raise maxMachineHoursPerDay to let the node group grow`;
  return {
    ...plan,
    planned,
    findings: [...plan.findings, { reason: 'BudgetSpent', message }],
    limitedBy: planned.length < plan.planned.length ? `maxMachineHoursPerDay is ${budget}` : plan.limitedBy,
  };
}
