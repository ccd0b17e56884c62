import type { PoolName } from '../ids.ts';
import { imageDigest, type Release } from '../model/release.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { type SchedulerKey, schedulerKey } from './scheduler-items.ts';
import type { SchedulerTable } from './scheduler-table.ts';

type Table = Pick<SchedulerTable, 'dynamo' | 'table' | 'signal'>;

/**
 * A release is in the partition of the templates, which every agent may already read. It is an item of its own, because
 * earlier clients replace the whole item of a template.
 */
function releaseKey(pool: PoolName, hash: string): SchedulerKey {
  return schedulerKey(pool, 'templates', `${hash}#release`);
}

/** A damaged attribute counts as missing, so that the tasks still run. */
function releaseFromItem(item: Item = {}): Release {
  const digest = imageDigest.safeParse(item.digest).data;
  return {
    ...(digest === undefined ? {} : { digest }),
    usesImageDefaults: item.usesImageDefaults === true,
    ...(item.ownStopSignal === true ? { ownStopSignal: true } : {}),
    ...(item.healthcheckDisabled === true ? { healthcheckDisabled: true } : {}),
  };
}

export async function readRelease(db: Table, pool: PoolName, hash: string): Promise<Release> {
  const [item] = await batchReadTable(db, db.table, [releaseKey(pool, hash)]);
  return releaseFromItem(item);
}
