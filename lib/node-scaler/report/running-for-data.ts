import { Consolidation } from '../plan/consolidation.ts';
import type { TickPlan } from '../plan/plan.ts';
import { hasLocalClaims } from '../state/local-data.ts';
import { isUnused, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { hasOnlyEvictablePods, wouldLoseWork } from '../state/sessions.ts';
import { reasonToStay } from '../state/staying.ts';

/** The status and the alarms each ask for the estimate of a plan. */
const estimates = new WeakMap<TickPlan, readonly PoolNode[]>();

/** The nodes of a range that run only for a local volume: they are empty, or a step could move their pods to the others now. */
export function nodesRunningForData(state: PoolState, plan: TickPlan): readonly PoolNode[] {
  const nodes = estimates.get(plan) ?? estimate(state, plan);
  estimates.set(plan, nodes);
  return nodes;
}

function estimate({ snapshot }: PoolState, { pool, podDemand, step }: TickPlan): PoolNode[] {
  const active = nodesOf(pool, 'active');
  const kept = active.filter(({ node }) => hasLocalClaims(node) && reasonToStay(node)?.kind === 'data');
  if (kept.length === 0 || podDemand?.target.source !== 'demand') return [];
  if (step === undefined || step.waitsFor !== undefined) return kept.filter(isUnused);
  const movable = kept.filter(
    (one) => hasOnlyEvictablePods(one) && !one.node.tasks && !one.plainPods?.some(wouldLoseWork),
  );
  const consolidation = new Consolidation(active, pool, snapshot);
  const emptyFirst = [...movable.filter(isUnused), ...movable.filter((one) => !isUnused(one))];
  return emptyFirst.filter((one) => consolidation.removeWherePossible([one]) > 0);
}
