import type { TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../errors.ts';
import type { PoolName } from '../../ids.ts';
import { sendResume } from '../../store/queue.ts';
import type { Connection } from '../connection.ts';
import { retrying } from '../stored/retrying.ts';

/** Changes that must not be made while a plan is open: its tasks may be committed without being written yet. */

/** Thrown when a change was not made because a plan of the pool is open. */
export class PlanOpenError extends BerthError {
  static override readonly brand = 'PlanOpenError';
  override readonly name = 'PlanOpenError';

  constructor(pool: PoolName) {
    super(
      `a plan of pool ${pool} is open and may still place tasks, so nothing was changed; try again when it has finished`,
    );
  }
}

/** Moves the pool's index, so that appliers forget what they have read. Unless `force` is set, no plan may be open. */
export function indexMove(table: string, pool: PoolName, { force = false } = {}): TransactWriteItem {
  return {
    Update: {
      TableName: table,
      Key: { pool },
      UpdateExpression: 'ADD #index :one',
      ConditionExpression: force
        ? 'attribute_exists(#index)'
        : 'attribute_exists(#index) AND attribute_not_exists(#open)',
      ExpressionAttributeNames: force ? { '#index': 'index' } : { '#index': 'index', '#open': 'open' },
      ExpressionAttributeValues: { ':one': 1 },
    },
  };
}

const PAUSE_MS = 250;

/** Runs `change`. If it meets an open plan, has the applier resume that plan, and tries again for `waitMs` milliseconds. */
export async function afterOpenPlan<T>(
  connection: Connection,
  pool: PoolName,
  change: () => Promise<T>,
  waitMs = 30_000,
): Promise<T> {
  for (let waited = 0; ; waited += PAUSE_MS) {
    try {
      return await change();
    } catch (error) {
      if (!(error instanceof PlanOpenError)) throw error;
      if (waited === 0) await retrying(() => sendResume(connection.sqs, connection.planQueueUrl, pool));
      if (!(waited < waitMs)) throw error;
      await connection.sleep(PAUSE_MS);
    }
  }
}
