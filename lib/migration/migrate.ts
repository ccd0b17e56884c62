import { DescribeTableCommand } from '@aws-sdk/client-dynamodb';
import { PutCommand, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import type { Connection } from '../client/connection.ts';
import { type AuditReport, audit } from '../client/operator/audit.ts';
import { retrying } from '../client/stored/retrying.ts';
import { BerthError } from '../errors.ts';
import type { Item } from '../store/dynamo.ts';
import { checkFormatOf, FORMAT, FORMAT_KEY, isEarlier } from '../store/format.ts';
import { readFormatRecord, unguardWrites } from '../store/format-gate.ts';
import { BY_SERVICE_INDEX } from '../store/tables.ts';
import { listed } from '../text.ts';
import { OLD_INDEX_KEY } from './format-1.ts';
import { rewrite } from './rewrite.ts';
import { hasOldItems, type OldItems, type OnProgress, readPoolItems, survey } from './survey.ts';

export interface MigrateOptions {
  /** Reads and counts, and writes nothing. */
  readonly dryRun?: boolean | undefined;
  /** False to audit only if something was migrated. Default true. */
  readonly auditsAlways?: boolean | undefined;
  readonly onProgress?: OnProgress | undefined;
  /** Called before the first change of old items. `isResumed`: an earlier run has begun. What it throws ends the run. */
  readonly beforeChanges: (isResumed: boolean) => Promise<void>;
  /** Queues a sweep, which makes up for what the paused stream has lost. Returns its id, if there is a task reaper. */
  readonly sweep: () => Promise<string | undefined>;
}

export interface MigrationReport {
  /** The format that the tables had, and the one that they have after a real run. */
  readonly from: number;
  readonly to: number;
  readonly dryRun: boolean;
  /** The items that were rewritten, or would be. */
  readonly items: OldItems;
  readonly notes: readonly string[];
  readonly sweepId?: string | undefined;
  /** The audit of each pool. A dry run has none. */
  readonly audits: readonly AuditReport[];
}

/** Thrown when a migration cannot begin. The message says what to do first. */
class MigrationRefusedError extends BerthError {
  static override readonly brand = 'MigrationRefusedError';
  override readonly name = 'MigrationRefusedError';
}

/**
 * Takes the tables to the present format, records it, and audits every pool. It may be killed at any moment and run again.
 * From here on `connection` writes without checking the format. Throws FormatError for a format that it does not know.
 */
export async function migrate(connection: Connection, options: MigrateOptions): Promise<MigrationReport> {
  const { dryRun = false, auditsAlways = true, onProgress = () => undefined } = options;
  unguardWrites(connection.dynamo);
  const record = await retrying(() => readFormatRecord(connection));
  const isResumed = isEarlier(record?.format);
  if (record && !isResumed) checkFormatOf(record);
  const found = await survey(connection, onProgress);
  for (const pool of found.pools) if (!isEarlier(pool.format)) checkFormatOf(pool);
  if (found.halfDone.size > 0) throw halfDone([...found.halfDone]);
  const isOld = isResumed || hasOldItems(found.old);
  const report = { from: isOld ? 1 : FORMAT, to: FORMAT, dryRun, items: found.old };
  if (dryRun) return { ...report, notes: found.notes.lines(), audits: [] };

  const names = found.pools.map(({ pool }) => pool);
  let sweepId: string | undefined;
  if (isOld) {
    await options.beforeChanges(isResumed);
    await checkQuiet(connection, found.pools);
    await putRecord(connection, { ...record, format: 1, migratingTo: FORMAT });
    for (const pool of names) await markPool(connection, pool, 1);
    await rewrite(connection, found, onProgress);
    sweepId = await options.sweep();
  }
  for (const { pool, format } of found.pools) if (isOld || format !== FORMAT) await markPool(connection, pool, FORMAT);
  if (isOld || !record) await putRecord(connection, { format: FORMAT, ...(isOld ? { migratedPools: names } : {}) });

  const audits: AuditReport[] = [];
  for (const pool of isOld || auditsAlways ? names.toSorted() : []) {
    const counted = (tasks: number) => onProgress(`tasks of ${pool} audited`, tasks);
    audits.push(await audit(connection, pool, { mend: isOld, onProgress: counted }));
  }
  return { ...report, notes: found.notes.lines(), sweepId, audits };
}

function halfDone(plans: readonly string[]): Error {
  return new MigrationRefusedError(
    `nothing was changed, because these plans of format 1 are half done: ${listed(plans, 5)}. Only the release that ` +
      'began a plan can finish it. Run that release until its plan queue is empty; send a dead letter back with its ' +
      '"berth dead-letters redrive --all", or send the plan again. Then stop the workers, and migrate',
  );
}

/** Every commit moves its pool's index, so an index that has moved since the survey began shows an applier that runs. */
async function checkQuiet(connection: Connection, surveyed: readonly Item[]): Promise<void> {
  const before = new Map(surveyed.map(({ pool, index }) => [pool, index]));
  const moved = (await readPoolItems(connection)).filter(({ pool, index }) => before.get(pool) !== index);
  if (moved.length === 0) return;
  const pools = moved.map(({ pool }) => pool);
  throw new MigrationRefusedError(
    `nothing was changed, because something is still writing to ${listed(pools, 5)}: stop the programs of the ` +
      'earlier release, wait until the functions have paused, and migrate again',
  );
}

/** Throws unless the deployment has had the first step of an upgrade, which pauses it and takes the old index away. */
export async function checkPaused({ dynamo, tables }: Connection): Promise<void> {
  const { Table } = await retrying(() => dynamo.send(new DescribeTableCommand({ TableName: tables.tasks })));
  const index = Table?.GlobalSecondaryIndexes?.find(({ IndexName }) => IndexName === BY_SERVICE_INDEX);
  if (!index?.KeySchema?.some(({ AttributeName }) => AttributeName === OLD_INDEX_KEY)) return;
  throw new MigrationRefusedError(
    'nothing was changed, because the earlier release is still deployed: write "upgrading": true into berth.json, ' +
      'run npx cdk deploy --all, and migrate again (docs/reference/early-releases.md). For a local engine, stop it and use --data DIR',
  );
}

async function putRecord({ dynamo, tables }: Connection, record: Item): Promise<void> {
  await retrying(() => dynamo.send(new PutCommand({ TableName: tables.pools, Item: { ...record, pool: FORMAT_KEY } })));
}

async function markPool({ dynamo, tables }: Connection, pool: string, format: number): Promise<void> {
  const update = new UpdateCommand({
    TableName: tables.pools,
    Key: { pool },
    UpdateExpression: 'SET #format = :format',
    ExpressionAttributeNames: { '#format': 'format' },
    ExpressionAttributeValues: { ':format': format },
  });
  await retrying(() => dynamo.send(update));
}
