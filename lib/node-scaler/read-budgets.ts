import { tryCall } from './context/tick-context.ts';
import type { ClusterSnapshot } from './state/observation.ts';
import type { Cluster } from './state/ports.ts';

interface BudgetPorts {
  readonly cluster: Pick<Cluster, 'listDisruptionBudgets'>;
  /** A dry run ignores a failure, because its user's permissions say nothing about the scaler's. */
  readonly isDry?: boolean;
}

/** Adds the disruption budgets if a pod has a local volume, because they decide whether the scheduler preempts that pod. */
export async function readBudgets(
  snapshot: ClusterSnapshot,
  { cluster, isDry }: BudgetPorts,
): Promise<ClusterSnapshot> {
  if (!snapshot.pods.some(({ isTied }) => isTied)) return snapshot;
  const read = await tryCall(async () => (await cluster.listDisruptionBudgets?.()) ?? []);
  if (read.ok) return { ...snapshot, budgets: read.value };
  if (isDry) return snapshot;
  // After a passing failure, evictions wait for the next tick. A missing permission lasts, and would keep groups awake in vain.
  const budgetErrorCode = read.error.code;
  return { ...snapshot, budgetErrorCode, budgets: budgetErrorCode === '403' ? [] : 'unknown' };
}
