import { isPrefix, QUEUE_ENV, type QueueName, TABLES, type TableName, tablePhysicalName } from '../store/tables.ts';
import { prefixOf } from './answers/deployment.ts';
import type { Env } from './connection.ts';
import { queueUrlOf } from './queue-url.ts';

/**
 * `berth env` prints only what workers and agents need. For such an environment, this adds the names of `tables` and of
 * all queues, which follow from those. An operator's environment stays as it is, because what it lacks is not deployed.
 */
export function withDerivedNames(env: Env, tables: readonly TableName[]): Env {
  const prefix = prefixOf({ env });
  const isOfWorker = Boolean(env[QUEUE_ENV.plans]) && !env[TABLES.rejections.env];
  if (!isOfWorker || prefix === undefined || !isPrefix(prefix)) return env;
  const derived = tables.map((table) => [TABLES[table].env, tablePhysicalName(prefix, table)]);
  return { ...Object.fromEntries(derived), ...env, ...queueVariables(env) };
}

export function queueVariables(env: Env): Env {
  const queues = Object.keys(QUEUE_ENV) as QueueName[];
  return Object.fromEntries(queues.map((queue) => [QUEUE_ENV[queue], queueUrlOf(env, queue)]));
}
