import { appendFileSync, cpSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UpdateTableCommand } from '@aws-sdk/client-dynamodb';
import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { afterEach, expect, test } from 'vitest';
import { berthOver } from '../../lib/client/berth.ts';
import { openConnection } from '../../lib/client/connection.ts';
import { checkPaused } from '../../lib/migration/migrate.ts';
import { FORMAT_KEY } from '../../lib/store/format.ts';
import { unguardWrites } from '../../lib/store/format-gate.ts';
import { BY_SERVICE_INDEX as IndexName } from '../../lib/store/tables.ts';
import { type EngineOptions, startEngine } from '../../local/engine.ts';
import { migrateDirectory } from '../../local/migrate-directory.ts';
import { dumpOf, HOLDER, portPlan, rowsIn, sorted, takeOver } from './data-bed.ts';

const ends: (() => unknown)[] = [];
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});
const SLOW = { timeout: 120_000 };

async function start(options: EngineOptions) {
  const engine = await startEngine({ maxConcurrency: 1, ...options });
  const connection = openConnection({ env: engine.env });
  unguardWrites(connection.dynamo);
  const berth = berthOver(connection);
  const stop = () => engine.stop().finally(() => berth.close());
  ends.push(stop);
  return { engine, connection, berth, stop, rows: rowsIn(connection.dynamo, engine.tables) };
}

/** A directory as an engine of format 1 leaves it when it is killed, with a plan and a sweep in their queues. */
async function oldDirectory(): Promise<string> {
  const dataDir = mkdtempSync(join(tmpdir(), 'berth-old-'));
  ends.push(() => rmSync(dataDir, { recursive: true }));
  const { engine, connection, berth, rows, stop } = await start({ dataDir, paused: 'all' });
  const TableName = engine.tables.tasks;
  const keys = ['serviceId', 'taskId'];
  const Create = {
    IndexName,
    KeySchema: keys.map((AttributeName, at) => ({ AttributeName, KeyType: at === 0 ? 'HASH' : 'RANGE' }) as const),
    Projection: { ProjectionType: 'KEYS_ONLY' as const },
  };
  const AttributeDefinitions = keys.map((AttributeName) => ({ AttributeName, AttributeType: 'S' as const }));
  const { dynamo, sqs } = connection;
  await dynamo.send(new UpdateTableCommand({ TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] }));
  await dynamo.send(
    new UpdateTableCommand({ TableName, AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] }),
  );
  await expect(checkPaused(connection)).rejects.toThrow('"upgrading": true');
  await rows.add(dumpOf(1));
  await berth.push(portPlan('waiting', 'n1', '10.0.0.1', 8080));
  const page = { apiVersion: 'berth/v1', kind: 'SweepPage', sweepId: 'old', reason: 'scaled-away', serviceId: 'web' };
  const MessageBody = JSON.stringify({ ...page, slots: [[2, 3]] });
  const sent = await sqs.send(new SendMessageCommand({ QueueUrl: connection.queueUrl('sweep'), MessageBody }));
  await stop();
  const change = { kind: 'received', messageIds: [sent.MessageId], at: Date.now() };
  appendFileSync(join(dataDir, 'queues.jsonl'), `${JSON.stringify([{ queue: 'Berth-sweep', change }])}\n[{"que`);
  writeFileSync(join(dataDir, 'lock'), JSON.stringify({ pid: process.pid, port: 1, token: 'gone' }));
  return dataDir;
}

test('the engine migrates an old directory, keeps a copy, and loses no message', SLOW, async () => {
  const dataDir = await oldDirectory();
  const { engine, berth, rows } = await start({ dataDir });
  expect((await berth.waitForResult('waiting')).rejectedNodes).toMatchObject([{ code: 'port-collision' }]);
  await berth.reportTask({ pool: 'games', ...HOLDER }, { state: 'complete' });
  await berth.waitForSweep('old');
  await engine.eventSources.idle();
  expect((await berth.submit(takeOver('late'))).status).toBe('applied');
  expect((await berth.tasksByService('games', 'chat')).tasks).toHaveLength(6);
  const wanted = (await rows.read()).filter(({ item }) => ['named', 'other'].includes(item.taskId));
  expect(wanted.map(({ item }) => item.desiredState)).toEqual(['remove', 'remove']);
  expect((await berth.audit('games')).drifts).toEqual([]);

  const back = join(dataDir, 'back');
  cpSync(join(dataDir, 'before-migration'), back, { recursive: true });
  expect(await migrateDirectory(back, { dryRun: true })).toMatchObject({ from: 1, items: { tasks: 10 } });
  expect(existsSync(join(back, 'before-migration'))).toBe(false);
  expect(await migrateDirectory(back, {})).toMatchObject({ from: 1, audits: [{ drifts: [] }, { drifts: [] }] });
  expect(await migrateDirectory(back, {})).toMatchObject({ from: 2 });
  expect(readdirSync(back).filter((name) => name.startsWith('before'))).toEqual(['before-migration']);
  await expect(migrateDirectory(dataDir, {})).rejects.toThrow('held by another engine');
  await expect(migrateDirectory(join(dataDir, 'none'), {})).rejects.toThrow('has no Berth tables');
});

test('a file that is no database is named, with what to do', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'berth-old-'));
  ends.push(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(join(dataDir, 'dynamodb.sqlite'), 'no database '.repeat(1_000));
  await expect(migrateDirectory(dataDir, {})).rejects.toThrow(
    'dynamodb.sqlite is damaged or is not a database: restore',
  );
});

test.each([
  ['format 1 without a record', dumpOf(1), 'run berth migrate'],
  ['a later format', [...dumpOf(2), { table: 'pools' as const, item: { pool: FORMAT_KEY, format: 3 } }], 'format 3'],
])('on %s every function refuses, and writes nothing', SLOW, async (_, before, advice) => {
  const refused = new Set<string>();
  const { engine, connection, berth, rows } = await start({
    paused: 'all',
    onLog: ({ source, line }) => line.includes(advice) && refused.add(source),
  });
  await rows.add(before);
  await berth.push({ planId: 'stop', pool: 'games', stops: [HOLDER] });
  const report = { apiVersion: 'berth/v1', kind: 'Reports', pool: 'games', nodeId: 'n1', reports: [] };
  const QueueUrl = connection.queueUrl('reports');
  await connection.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: JSON.stringify(report) }));
  await berth.sweep();
  // The stream passes on a task's end, but no task that is put there as ended.
  const ended = before.filter(({ item }) => item.taskId === 'chat-a');
  await rows.add([...ended.map(({ table, item }) => ({ table, item: { ...item, phase: undefined } })), ...ended]);
  engine.eventSources.resume();
  const functions = ['PlanApplier', 'TaskReaper', 'TaskReporter', 'TaskSweeper'];
  await expect.poll(() => [...refused].sort()).toEqual(functions);
  expect(await rows.read()).toEqual(sorted(before));
});
