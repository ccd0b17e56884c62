import type { PlanId } from '../../lib/ids.ts';
import type { Pool } from '../../lib/model/pool.ts';
import type { Commit, ItemRef, Put, Write } from '../../lib/plan-applier/items.ts';
import { resultOf } from '../../lib/plan-applier/result.ts';
import { NOW } from './builders.ts';
import { deliveryOf } from './plans.ts';

export const refOf = (kind: ItemRef['kind'], key: string) => ({ kind, key }) as ItemRef;

/** A commit of `writes` that makes `change` to the pool's item. */
export function commitOf(pool: Pool, writes: readonly Write[] = [], change: Partial<Pool> = {}): Commit {
  return { name: pool.pool, pool: { before: pool, after: { ...pool, ...change } }, writes, at: NOW };
}

/** Writes the result of the plan whose id is the name of the pool. */
export function resultWrite({ pool, index }: Pool, fingerprint = 'first'): Put<'result'> {
  const result = resultOf(deliveryOf({ planId: pool, pool }), { index, now: NOW }, { status: 'applied' });
  return { kind: 'result', key: pool as string as PlanId, before: undefined, value: { result, fingerprint } };
}
