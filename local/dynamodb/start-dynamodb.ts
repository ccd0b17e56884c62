import { mkdtempSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { DynamoDBStreamsClient } from '@aws-sdk/client-dynamodb-streams';
import type { AccessControl } from '../../sim/iam/access-control.ts';
import type { Cleanup } from '../cleanup.ts';
import { checkEndpoint } from '../foreign-endpoint.ts';
import { GuardedProcess } from '../guarded-process.ts';
import { CREDENTIALS } from '../local-environment.ts';
import type { Resources } from '../template/scope.ts';
import { declaredTables } from '../template/tables.ts';
import { createTable } from './create-tables.ts';
import { startDynoxide } from './dynoxide.ts';
import { startFollower } from './follower.ts';
import { Meter } from './meter.ts';
import type { PartitionLimits } from './partition-throughput.ts';
import { Streams } from './streams.ts';
import { TableKeys } from './table-keys.ts';

export interface DynamoDbOptions {
  /** URL of a DynamoDB that runs already. Default: the engine starts one. */
  readonly endpoint?: string | undefined;
  /** Directory of temporary files. It is removed when the engine ends, even by `kill -9`. */
  readonly temporary: string;
  /** File that keeps the data. Default: a temporary one. */
  readonly file?: string | undefined;
}

/** Starts DynamoDB, or uses the one at `endpoint`. `failed` settles with the reason if it ends by itself. */
export async function startDynamoDb(
  { endpoint, temporary, file }: DynamoDbOptions,
  cleanup: Cleanup,
): Promise<{ readonly url: string; readonly failed: Promise<Error> }> {
  if (endpoint === undefined) {
    const dynoxide = await startDynoxide(
      temporary,
      file ?? join(directoryInMemory(cleanup) ?? temporary, 'dynamodb.sqlite'),
    );
    cleanup.add(() => dynoxide.stop());
    return dynoxide;
  }
  // Otherwise the database's guard looks after the directory.
  const guard = new GuardedProcess(temporary);
  cleanup.add(() => guard.stop());
  return { url: checkEndpoint('AWS_ENDPOINT_URL_DYNAMODB', endpoint), failed: new Promise(() => undefined) };
}

const SHARED_MEMORY = '/dev/shm';
/** Bytes that must be free there. A container has 64 MB by default, which a long run would fill. */
const LEAST_BYTES = 2 ** 30;

/**
 * A temporary directory in memory, if this machine has room for one. Only a database in a file can be indexed, and on a
 * disk each write waits for its flush.
 */
function directoryInMemory(cleanup: Cleanup): string | undefined {
  try {
    const { bavail, bsize } = statfsSync(SHARED_MEMORY);
    if (bavail * bsize < LEAST_BYTES) return undefined;
    const directory = mkdtempSync(join(SHARED_MEMORY, 'berth-database-'));
    const guard = new GuardedProcess(directory);
    cleanup.add(() => guard.stop());
    return directory;
  } catch {
    return undefined;
  }
}

/** Creates the missing tables of the template and defines the ARNs of all streams. */
export async function createTables(resources: Resources, url: string, cleanup: Cleanup): Promise<Streams> {
  const options = { endpoint: url, region: resources.place.region, credentials: CREDENTIALS };
  const client = new DynamoDBClient({ ...options, useFipsEndpoint: false, useDualstackEndpoint: false });
  cleanup.add(() => client.destroy());
  const streams = new DynamoDBStreamsClient(options);
  cleanup.add(() => streams.destroy());
  const tables = await Promise.all(
    declaredTables(resources).map(async (table) => {
      const created = await createTable(client, table);
      resources.define(table.declared, { attributes: { StreamArn: created.streamArn } });
      return created;
    }),
  );
  return new Streams(streams, client, tables);
}

export interface MeterSettings {
  /** URL of DynamoDB. */
  readonly url: string;
  readonly streams: Streams;
  readonly access: AccessControl;
  readonly readLagMs?: number | undefined;
  readonly partitionLimits?: PartitionLimits | undefined;
}

/** Starts the proxy through which all clients and functions reach the tables of the template. */
export async function startMeter(resources: Resources, settings: MeterSettings, cleanup: Cleanup): Promise<Meter> {
  const { url, streams, access, readLagMs: lagMs = 0, partitionLimits } = settings;
  const tables = declaredTables(resources).map(({ create }) => create);
  const keys = new TableKeys(resources.place, tables);
  const lag = () => delay(lagMs, undefined, { ref: false });
  const follower = lagMs > 0 ? await startFollower({ url, tables, keys, lag }, cleanup) : undefined;
  streams.onExpired = (table, deleted) => follower?.follow(table, deleted);
  const onWrite = (table: string): void => streams.countWrite(table);
  const meter = new Meter(url, { tables: keys, access, partitionLimits, follower, onWrite });
  cleanup.add(() => meter.close());
  return meter;
}
