import { DeleteCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import * as z from 'zod/mini';
import type { PoolName } from '../../ids.ts';
import { epochMs } from '../../schema.ts';
import type { Item } from '../../store/dynamo.ts';
import { queryPartition } from '../../store/pages.ts';
import { schedulerKey, schedulerPartition } from '../../store/scheduler-items.ts';
import { fromItem } from '../../store/stored.ts';
import type { Connection } from '../connection.ts';
import { passOver } from '../passed-over.ts';
import { reading } from './definitions.ts';
import { retrying } from './retrying.ts';

/** How far the last release of each stack has come. It is no part of a definition, whose every write affects the scheduler. */

const stackReleaseSchema = z.object({
  stack: z.string(),
  /** The services that it has yet to create, change or prune. */
  notApplied: z.array(z.string()),
  /** When the process that applies it last wrote this. */
  heardAt: epochMs,
  hasEnded: z.boolean(),
});
export type StackRelease = z.output<typeof stackReleaseSchema>;

/** Milliseconds between the writes of a release that is under way. */
export const RELEASE_HEARTBEAT_MS = 60_000;

function readItems(connection: Connection, pool: PoolName): Promise<Item[]> {
  const key = ['poolKind', schedulerPartition(pool, 'stacks')] as const;
  return reading(connection, () => queryPartition(connection, connection.schedulerTable(), key));
}

/** The releases that have not applied everything, whether or not they are under way. */
export async function readOpenReleases(connection: Connection, pool: PoolName): Promise<StackRelease[]> {
  return (await readItems(connection, pool)).flatMap((item) => {
    try {
      const release = fromItem(stackReleaseSchema, item, `release of stack ${item.name}`);
      return release.notApplied.length > 0 ? release : [];
    } catch (error) {
      return passOver(connection, `it is not known whether stack ${item.name} is fully applied`)(error) ?? [];
    }
  });
}

export async function writeStackRelease(connection: Connection, pool: PoolName, release: StackRelease): Promise<void> {
  const Item = { ...release, ...schedulerKey(pool, 'stacks', release.stack) };
  await retrying(() => connection.dynamo.send(new PutCommand({ TableName: connection.schedulerTable(), Item })));
}

export async function deleteStackReleases(connection: Connection, pool: PoolName): Promise<void> {
  for (const { poolKind, name } of await readItems(connection, pool)) {
    const command = new DeleteCommand({ TableName: connection.schedulerTable(), Key: { poolKind, name } });
    await retrying(() => connection.dynamo.send(command));
  }
}
