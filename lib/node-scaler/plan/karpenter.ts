import type { PartialPlan, PlannedAction } from '../state/actions.ts';
import { isAgentGroup } from '../state/demand.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { mayBeUncordoned } from './scale-up.ts';

/** Decides whether a NodePool of Karpenter is closed or open. */

/** True for a pool in which Karpenter decides the size: its target is above 0, or somebody else's limit keeps it open. */
export function isAwakePool({ karpenter }: Pick<PoolState, 'karpenter'>, target: number): boolean {
  return karpenter !== undefined && (target > 0 || (karpenter.limitSetBy === 'others' && !karpenter.isClosed));
}

/** Also opens a pool that the object has closed and no longer names, whatever its provider is now. */
export function planPoolLimit({ karpenter, ledger, spec, deleting }: PoolState, target: number): PlannedAction[] {
  if (spec.paused && !deleting) return [];
  const { closedPool } = ledger;
  const left: PlannedAction[] =
    closedPool === undefined || closedPool === karpenter?.name ? [] : [{ kind: 'open-pool', name: closedPool }];
  if (karpenter === undefined) return left;
  const { name, limitSetBy } = karpenter;
  if (target > 0 || deleting) {
    return limitSetBy === 'berth' || closedPool === name ? [...left, { kind: 'open-pool', name }] : left;
  }
  const isDone = limitSetBy === 'others' || (limitSetBy === 'berth' && closedPool === name);
  return isDone ? left : [...left, { kind: 'close-pool', pool: karpenter }];
}

/** Returns the node of Karpenter's controller to service if a pool wakes while that node is draining. */
export function planControllerNode(state: PoolState, { nodes }: GroupNodes): PartialPlan {
  const kept = isAgentGroup(state) ? [] : nodes.filter((one) => one.node.keptBy && mayBeUncordoned(one, state));
  return {
    planned: kept.map((node) => ({ kind: 'uncordon', node, why: `it holds ${node.node.keptBy}` })),
    findings: [],
  };
}
