import { UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { BerthError } from '../../errors.ts';
import type { NodeId, PoolName } from '../../ids.ts';
import { restoreUnknownAttributes, unknownAttributesOf, withUnknownAttributes } from '../../model/additions.ts';
import {
  type GivenSettings,
  NEVER,
  type Pool,
  type PoolSettingsInput,
  type PoolSpec,
  type PoolSpecInput,
  poolSettingsSchema,
  poolSpecSchema,
  type TrackerSettings,
} from '../../model/pool.ts';
import { parsedWithNulls } from '../../nulls.ts';
import { flag, InvalidInputError, parsed, problemsOf } from '../../schema.ts';
import { POOL_DEFAULTS } from '../../settings/settings.ts';
import type { Item } from '../../store/dynamo.ts';
import { poolFromItem } from '../../store/records.ts';
import { parseStored } from '../../store/stored.ts';
import { wakeUp } from '../../store/wake-up.ts';
import type { Connection, NodeConnection } from '../connection.ts';
import { getPool, PoolNotFoundError } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';

/**
 * Thrown when a pool that exists is registered with another number of shards, with which its nodes would not be found.
 */
export class PoolShardsError extends BerthError {
  static override readonly brand = 'PoolShardsError';
  override readonly name = 'PoolShardsError';
}

/** Tells the workers of `pool` that `nodes` have changed. */
export function wakeWorkers(connection: NodeConnection, pool: PoolName, nodes: readonly NodeId[]): Promise<void> {
  return retrying(() => wakeUp(connection, pool, nodes));
}

/**
 * Creates a pool, or replaces the settings of one that exists if `settings` are given. Its index moves, so that the applier
 * sees the change with its next batch.
 */
export async function registerPool(connection: Connection, input: PoolSpecInput): Promise<Pool> {
  const { dynamo, tables } = connection;
  const spec: PoolSpec = parsedWithNulls(poolSpecSchema, input, 'the pool');
  const races = racesUpdate(spec.countRaces);
  const { Attributes } = await retrying(async () => {
    const { settings, condition, values } = await settingsUpdate(connection, spec, Boolean(input.settings));
    return dynamo.send(
      new UpdateCommand({
        TableName: tables.pools,
        Key: { pool: spec.pool },
        UpdateExpression: `SET #settings = :settings, #shards = if_not_exists(#shards, :shards)${races.set} ADD #index :one`,
        ConditionExpression: condition,
        ExpressionAttributeNames: { '#index': 'index', '#settings': 'settings', '#shards': 'shards' },
        ExpressionAttributeValues: {
          ':settings': settings,
          ':shards': spec.shards,
          ':one': 1,
          ...races.values,
          ...values,
        },
        ReturnValues: 'ALL_NEW',
      }),
    );
  });
  const pool = poolFromItem(Attributes ?? {});
  // A pool that is made again takes no setting from the one that was removed.
  if (Attributes?.removedIndex === pool.index - 1 && pool.countRaces && spec.countRaces === undefined) {
    return registerPool(connection, { ...input, countRaces: false });
  }
  if (input.shards !== undefined && pool.shards !== spec.shards) {
    throw new PoolShardsError(
      `pool ${spec.pool} has ${pool.shards} shards, which cannot change; omit \`shards\`, or register another pool (its other settings were changed)`,
    );
  }
  return pool;
}

/** The settings that a registration stores, and the condition under which they are still right. */
async function settingsUpdate(
  connection: Connection,
  { pool, settings: { ineligibleForSeconds: given, ...others } }: PoolSpec,
  namesSettings: boolean,
): Promise<{ readonly settings: Item; readonly condition?: string; readonly values?: Item }> {
  const withTime = (seconds: number | typeof NEVER | undefined): Item =>
    typeof seconds === 'number' ? { ...others, ineligibleForSeconds: seconds } : others;
  if (given) return { settings: withTime(given) };
  const before = (await getPool(connection, pool))?.settings;
  if (before === undefined) {
    const condition = 'attribute_not_exists(#settings) OR removedIndex = #index';
    return { settings: withTime(POOL_DEFAULTS.ineligibleForSeconds), condition };
  }
  // A registration repairs damaged settings, so it keeps only what is valid.
  const isKept = !namesSettings && parseStored(poolSettingsSchema, before).success;
  const seconds = poolSettingsSchema.shape.ineligibleForSeconds.safeParse(before?.ineligibleForSeconds).data;
  const settings = isKept ? before : withTime(seconds);
  return { settings, condition: '#settings = :before', values: { ':before': before } };
}

function racesUpdate(countRaces: boolean | undefined): { readonly set: string; readonly values: Item } {
  if (countRaces === undefined) return { set: '', values: {} };
  return { set: ', countRaces = :races', values: { ':races': countRaces } };
}

/** Settings to change. One that is left out stays as it is; null restores its default, which for `ineligibleForSeconds` is `never`. */
export interface PoolChange extends Resettable<Omit<GivenSettings, 'tracker'>> {
  readonly tracker?: Resettable<TrackerSettings>;
  /** True if the tracker also counts the rejections of workers that have lost a race. Default false. */
  readonly countRaces?: boolean | null;
}

type Resettable<T> = { readonly [name in keyof T]?: T[name] | null };

/**
 * Changes settings of a pool that exists. Safe beside somebody who changes other settings at the same time. The pool's
 * index moves, so that the applier sees the change with its next batch. Throws InvalidInputError, PoolNotFoundError.
 */
export async function changePool(
  connection: Connection,
  name: PoolName,
  { countRaces, ...change }: PoolChange,
): Promise<Pool> {
  const { dynamo, tables } = connection;
  const races = racesUpdate(countRaces === undefined ? undefined : parsed(flag, countRaces ?? false, 'countRaces'));
  const outcome = await retrying(async () => {
    const before = await getPool(connection, name);
    if (!before) return undefined;
    const known = parseStored(poolSettingsSchema, before.settings).data;
    const input = changedSettings(known ?? before.settings, change);
    const settings = poolSettingsSchema.safeParse(input);
    if (!settings.success) return problemsOf(settings.error, input);
    const kept = known && withUnknownAttributes(known, before.settings);
    const tracker = { ...unknownAttributesOf(kept?.tracker), ...settings.data.tracker };
    const after = restoreUnknownAttributes({ ...unknownAttributesOf(kept), ...settings.data, tracker });
    const { Attributes } = await dynamo.send(
      new UpdateCommand({
        TableName: tables.pools,
        Key: { pool: name },
        UpdateExpression: `SET #settings = :settings${races.set} ADD #index :one`,
        ConditionExpression: '#settings = :before',
        ExpressionAttributeNames: { '#index': 'index', '#settings': 'settings' },
        ExpressionAttributeValues: { ':settings': after, ':before': before.settings, ':one': 1, ...races.values },
        ReturnValues: 'ALL_NEW',
      }),
    );
    return poolFromItem(Attributes ?? {});
  });
  if (!outcome) throw new PoolNotFoundError(name);
  if ('pool' in outcome) return outcome;
  throw new InvalidInputError('a setting', outcome);
}

/**
 * `before` with the settings of `change`. A setting that is null is left out, so that the schema fills in its default.
 */
function changedSettings(before: PoolSettingsInput, { tracker, ...rest }: PoolChange): Record<string, unknown> {
  const merged = (old: object, changes: object) =>
    Object.fromEntries(Object.entries({ ...old, ...withoutUndefined(changes) }).filter(([, value]) => value !== null));
  const changes = rest.ineligibleForSeconds === NEVER ? { ...rest, ineligibleForSeconds: null } : rest;
  return { ...merged(before, changes), tracker: merged(before.tracker ?? {}, tracker ?? {}) };
}

function withoutUndefined(changes: object): object {
  return Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined));
}
