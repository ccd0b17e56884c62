import { poolName } from '../../ids.ts';
import { parsed } from '../../schema.ts';
import { type Applied, type ApplyOptions, apply, type Scheduled } from './apply.ts';
import type { ScheduledServiceInput } from './spec.ts';

/** The calls for services that Berth's own scheduler keeps running. Each throws NoSchedulerError if there is none. */
export interface SchedulerCalls {
  /**
   * Defines services, or changes them, and answers the difference. Nothing is written for one that is unchanged. It does
   * not wait for their tasks. Throws PoolNotFoundError, and ServiceChangeError for another worker's service or another mode.
   */
  apply(pool: string, services: readonly ScheduledServiceInput[], options?: ApplyOptions): Promise<Applied>;
}

export function schedulerCalls(client: Scheduled): SchedulerCalls {
  const pooled = (pool: string) => parsed(poolName, pool, 'the name of the pool');
  return {
    apply: async (pool, services, options) => apply(client, pooled(pool), services, options),
  };
}
