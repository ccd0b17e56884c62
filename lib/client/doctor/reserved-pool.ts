import type { ServiceId } from '../../ids.ts';
import {
  EXERCISE_SETTINGS,
  isExercisePool,
  EXERCISE_POOL as pool,
  SCHEDULED_SERVICE,
  SELF_PLACED_SERVICE,
} from '../../model/exercise-pool.ts';
import type { Pool } from '../../model/pool.ts';
import { driverLabel } from '../../model/template.ts';
import { PoolInUseError } from '../removal/remove-pool.ts';
import { readService } from '../retention/services.ts';
import { markRemoved, readDefinition } from '../stored/definitions.ts';
import { PoolNotFoundError } from '../stored/pools.ts';
import { type ExerciseRun, NODE_PREFIX, StepError } from './exercise-run.ts';
import { NODE_CPU } from './steps.ts';

/** Makes and removes the pool of the exercise. Both need the lease. */

/** Removes what an earlier run has left, and makes the pool with one node. */
export async function makePool(run: ExerciseRun): Promise<string> {
  const wasLeft = await removePool(run);
  await run.berth.registerPool({ pool, settings: EXERCISE_SETTINGS, countRaces: true });
  const labels = { [driverLabel('process')]: 'true' };
  await run.berth.registerNode({ pool, nodeId: run.nodeId, capacity: { cpu: NODE_CPU }, labels });
  const made = 'created the pool, with one node that has no machine';
  return wasLeft ? `removed what an earlier run had left, and ${made}` : made;
}

/**
 * Removes the pool with all that any run has put into it, and returns false if there is none. It goes by what is stored,
 * so it continues wherever a run was killed.
 */
export async function removePool(run: ExerciseRun): Promise<boolean> {
  const { berth, connection } = run;
  const stored = await berth.pool(pool).catch((error: unknown) => {
    if (!(error instanceof PoolNotFoundError)) throw error;
  });
  if (!stored) return false;
  if (!isExercisePool(stored))
    throw new StepError('foreign', `pool ${pool} exists, but was not created by an exercise`);
  const nodes = (await berth.snapshot(pool)).nodes.map(({ nodeId }) => nodeId);
  const foreign = nodes.find((nodeId) => !nodeId.startsWith(NODE_PREFIX));
  if (foreign)
    throw new StepError('foreign', `pool ${pool} has the node ${foreign}, which was not registered by an exercise`);
  // In this order the scheduler replaces no task, no late plan finds its node, and the sweeps find every task ended.
  if (run.jobs.has('scheduler'))
    await markRemoved(connection, { pool, serviceId: SCHEDULED_SERVICE }, (denial) => Promise.reject(denial));
  for (const nodeId of nodes) await berth.removeNode(pool, nodeId, { force: true });
  for (const serviceId of run.jobs.has('task reaper') ? [SELF_PLACED_SERVICE, SCHEDULED_SERVICE] : []) {
    if (await isLeft(run, stored, serviceId)) await berth.removeService(pool, serviceId);
  }
  await run.until(
    'the task sweeper to remove the services',
    async () => !(await berth.pool(pool)).removedServices?.[0],
  );
  await removeEmptyPool(run);
  return true;
}

async function isLeft(run: ExerciseRun, { removedServices = [] }: Pool, serviceId: ServiceId): Promise<boolean> {
  const ref = { pool, serviceId };
  // Whoever began a removal may have been killed before it sent the sweep.
  if (removedServices.includes(serviceId)) return true;
  const set = await readService(run.connection, ref);
  if (set && set.removedAt === undefined) return true;
  if (run.jobs.has('scheduler') && (await readDefinition(run.connection, ref))) return true;
  return (await run.berth.taskHistory(pool, `${serviceId}#1`)).tasks.length > 0;
}

/** Tries of the removal, which a late plan of the scheduler can fail. Each scans the table of tasks. */
const REMOVALS = 5;

async function removeEmptyPool(run: ExerciseRun): Promise<void> {
  let tries = 0;
  await run.until('the pool to be empty', () =>
    run.berth.removePool(pool).then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof PoolInUseError)) throw error;
        if (++tries >= REMOVALS) throw new StepError('wrong', `pool ${pool} still has ${error.left.join('; ')}`);
        return false;
      },
    ),
  );
}
