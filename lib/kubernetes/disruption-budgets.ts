import * as z from 'zod/mini';
import type { DisruptionBudget } from '../node-scaler/state/observation.ts';
import type { KubernetesApi } from './api.ts';
import { list, name, shape, shapeOf, text } from './fields.ts';
import { labelSelector, toRequirements } from './label-selector.ts';
import { listAll } from './list-all.ts';

const count = z.optional(z.number());
const conditions = list(shape({ reason: z.nullish(text) }));
const budget = shape({
  metadata: shape({ namespace: name, name }),
  spec: z.nullish(shape({ selector: labelSelector, unhealthyPodEvictionPolicy: z.nullish(text) })),
  status: z.nullish(shape({ disruptionsAllowed: count, currentHealthy: count, desiredHealthy: count, conditions })),
});

const BUDGETS = shapeOf('poddisruptionbudgets', budget, ({ metadata, spec, status }): DisruptionBudget[] => {
  // A budget without a selector selects no pod, and one with an empty selector selects all of its namespace.
  if (!spec?.selector) return [];
  const { disruptionsAllowed = 0, currentHealthy = 0, desiredHealthy = 0 } = status ?? {};
  const isHealthy = desiredHealthy > 0 && currentHealthy >= desiredHealthy;
  const guardsUnready = !isHealthy && spec.unhealthyPodEvictionPolicy !== 'AlwaysAllow';
  const hasFailed = (status?.conditions ?? []).some(({ reason }) => reason === 'SyncFailed');
  return [{ ...metadata, selector: toRequirements(spec.selector), disruptionsAllowed, guardsUnready, hasFailed }];
});

/** Lists the PodDisruptionBudgets of all namespaces. Throws a CallError. */
export async function listDisruptionBudgets(api: KubernetesApi): Promise<DisruptionBudget[]> {
  return ((await listAll(api, BUDGETS, { path: ['apis', 'policy', 'v1', 'poddisruptionbudgets'] })) ?? []).flat();
}
