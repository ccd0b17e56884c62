import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { BatchWriteCommand } from '@aws-sdk/lib-dynamodb';
import { type Connection, openConnection } from '../lib/client/connection.ts';
import type { NodeId } from '../lib/ids.ts';
import { migrate } from '../lib/migration/migrate.ts';
import { shardOf } from '../lib/model/shard.ts';
import type { Item } from '../lib/store/dynamo.ts';
import { unguardWrites } from '../lib/store/format-gate.ts';
import { startEngine } from '../local/engine.ts';
import { count, type Measure } from './figure.ts';

const TASKS = 100_000;
const NODES = 200;
const SHARDS = 8;
/** Each slot has one live task and its history. */
const TASKS_PER_SLOT = 20;
/** Items between two readings of the heap. */
const READ_EVERY = 5_000;

/** Migrates 100,000 tasks of format 1, and compares the heap that stays in use early in each step with the most. */
export async function migration(onProgress: (step: string) => void): Promise<Measure[]> {
  const engine = await startEngine({ paused: 'all', partitionLimits: { readUnits: 1e9, writeUnits: 1e9 } });
  const connection = openConnection({ env: engine.env });
  try {
    unguardWrites(connection.dynamo);
    onProgress(`writing ${TASKS} tasks of format 1`);
    await fill(connection);
    setFlagsFromString('--expose-gc');
    const collect: () => void = runInNewContext('gc');
    const heaps: number[] = [];
    const report = await migrate(connection, {
      beforeChanges: async () => undefined,
      sweep: async () => undefined,
      onProgress(what, done) {
        if (done % READ_EVERY !== 0) return;
        if (done % (5 * READ_EVERY) === 0) onProgress(`${done} ${what}`);
        collect();
        heaps.push(process.memoryUsage().heapUsed / 2 ** 20);
      },
    });
    const [audit] = report.audits;
    const live = TASKS / TASKS_PER_SLOT;
    return [
      count('tasks migrated', report.items.tasks, { atLeast: TASKS }),
      count('live tasks that the audit finds', audit?.tasks ?? 0, { atLeast: live, atMost: live }),
      count('accounts that drifted', audit?.drifts.length ?? Number.NaN, { atMost: 0 }),
      count(`most growth of the heap after the first ${READ_EVERY} tasks`, Math.max(...heaps) - (heaps[0] ?? 0), {
        unit: 'MiB',
        atMost: 25,
      }),
    ];
  } finally {
    connection.dynamo.destroy();
    await engine.stop();
  }
}

async function fill({ dynamo, tables }: Connection): Promise<void> {
  const write = async (table: string, total: number, itemOf: (at: number) => Item) => {
    for (let from = 0; from < total; from += 25) {
      const puts = Array.from({ length: Math.min(25, total - from) }, (_, at) => ({
        PutRequest: { Item: itemOf(from + at) },
      }));
      await dynamo.send(new BatchWriteCommand({ RequestItems: { [table]: puts } }));
    }
  };
  await write(tables.pools, 1, () => ({ pool: 'old', index: 1, shards: SHARDS, settings: {} }));
  await write(tables.nodes, NODES, oldAccount);
  await write(tables.tasks, TASKS, oldTask);
}

function oldAccount(at: number): Item {
  const nodeId = `n${at}` as NodeId;
  return {
    ...{ poolShard: `old#${shardOf(nodeId, SHARDS)}`, nodeId, status: 'ready', eligibility: 'eligible', drain: false },
    ...{ capacity: { cpu: 64_000, 'max-tasks': 1_000 }, free: {}, claims: {}, profile: 1, version: 1, index: 1 },
  };
}

function oldTask(at: number): Item {
  const slot = Math.floor(at / TASKS_PER_SLOT);
  const [serviceId, nodeId, released] = [`s${slot % 50}`, `n${slot % NODES}`, at % TASKS_PER_SLOT > 0];
  return {
    ...{
      slotKey: `${serviceId}#${slot}`,
      taskId: `t${at}`,
      pool: 'old',
      poolNode: `old#${nodeId}`,
      serviceId,
      slot,
      nodeId,
    },
    ...{ state: released ? 'complete' : 'running', desiredState: released ? 'shutdown' : 'running', released },
    ...{ resources: { cpu: 100 }, ports: [{ ip: '10.0.0.1', value: 10_000 + slot }], version: 1, priority: 50 },
    ...{ appliedAt: at, desiredAt: at, createdAt: at, stateTimes: {}, planId: 'p', lastPlanId: 'p' },
  };
}
