import type { Logger } from '@aws-lambda-powertools/logger';
import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import { chunksOf } from '../../lib/chunks.ts';
import type { PoolName } from '../../lib/ids.ts';
import { EXERCISE_POOL } from '../../lib/model/exercise-pool.ts';
import { checkServices } from '../../lib/scheduler/check-services.ts';
import type { SchedulerStore } from '../../lib/scheduler/ports.ts';

const POOLS_AT_ONCE = 20;

/**
 * Writes the metric of the alarm `ServicesUnhealthy`. What cannot be read counts as unhealthy, so that an error does not clear
 * the alarm. No zero is written, which would be billed all month.
 */
export async function publishServiceHealth(
  store: SchedulerStore,
  readPools: () => Promise<readonly PoolName[]>,
  now: number,
  logger: Logger,
): Promise<void> {
  let isUnhealthy = false;
  const onReadError = (error: Error, pool?: PoolName): never[] => {
    logger.error('the health of services could not be read', { pool, error });
    isUnhealthy = true;
    return [];
  };
  const checkPool = async (pool: PoolName): Promise<void> => {
    const unhealthy = await checkServices(store, pool, now).catch((error: Error) => onReadError(error, pool));
    for (const { serviceId, health } of unhealthy) logger.warn('service is unhealthy', { pool, serviceId, health });
    isUnhealthy ||= unhealthy.length > 0;
  };
  const pools = (await readPools().catch(onReadError)).filter((pool) => pool !== EXERCISE_POOL);
  for (const chunk of chunksOf(pools, POOLS_AT_ONCE)) await Promise.all(chunk.map(checkPool));
  if (!isUnhealthy) return;
  const metrics = new Metrics({ serviceName: 'scheduler' });
  metrics.addMetric('scheduler.services_unhealthy', MetricUnit.Count, 1);
  metrics.publishStoredMetrics();
}
