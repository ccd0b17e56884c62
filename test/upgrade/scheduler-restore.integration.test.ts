import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PurgeQueueCommand, SendMessageCommand } from '@aws-sdk/client-sqs';
import { expect, onTestFinished, test } from 'vitest';
import { processId } from '../../lib/agent/pids.ts';
import { runAgent } from '../../lib/agent/run-agent.ts';
import { type Berth, berthOver } from '../../lib/client/berth.ts';
import { type Connection, openConnection } from '../../lib/client/connection.ts';
import { TABLES } from '../../lib/store/tables.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { byType, synthesized } from '../beds/synthesized.ts';
import { berthCommand } from '../support/command.ts';
import { rowsIn } from './data-bed.ts';

/** The restore of docs/upgrading.md, with the tables and the commands that the page names. */

const STEPS = readFileSync('docs/upgrading.md', 'utf8').split('## Restore from a backup')[1]?.split('\n#')[0] ?? '';

/** The tables for which the page runs `aws dynamodb COMMAND` in a loop. */
function tablesOf(command: string): string[] {
  const [, names = ''] = new RegExp(`for t in ([\\w ]+); do\\s+aws dynamodb ${command} `).exec(STEPS) ?? [];
  return names.split(' ').toSorted();
}

test('the steps give every table but History the settings of the template before they import it', () => {
  const { state } = synthesized({ scheduler: true, prefix: 'Berth2' });
  const tables = byType(state, 'AWS::DynamoDB::Table').filter(([id]) => id !== 'History');
  const having = (property: string): string[] =>
    tables.flatMap(([id, { Properties }]) => (property in Properties ? [id] : [])).toSorted();
  expect([...tablesOf('restore-table-to-point-in-time'), 'Scaler'].toSorted()).toEqual(having('TableName'));
  expect(tablesOf('wait')).toEqual(having('TableName'));
  expect(tablesOf('update-table')).toEqual(having('StreamSpecification'));
  expect(tablesOf('update-time-to-live')).toEqual(having('TimeToLiveSpecification'));
  expect(tablesOf('update-continuous-backups')).toEqual(having('PointInTimeRecoverySpecification'));
  expect(JSON.parse(/--resource-mapping-inline '(.*?)'/s.exec(STEPS)?.[1] ?? '')).toEqual(
    Object.fromEntries(tables.map(([id, { Properties }]) => [id, { TableName: Properties.TableName }])),
  );
  expect(STEPS.lastIndexOf('aws dynamodb')).toBeLessThan(STEPS.indexOf('cdk import'));
});

interface Deployment {
  readonly engine: Engine;
  readonly connection: Connection;
  readonly berth: Berth;
  readonly rows: ReturnType<typeof rowsIn>;
}

async function deploy(): Promise<Deployment> {
  const engine = await startEngine({ scheduler: true, paused: 'all', maxConcurrency: 1 });
  const connection = openConnection({ env: engine.env });
  const berth = berthOver(connection);
  onTestFinished(() => engine.stop().finally(() => berth.close()));
  return { engine, connection, berth, rows: rowsIn(connection.dynamo, engine.tables) };
}

async function run({ engine }: Deployment, line: string, file: string): Promise<void> {
  const { status, out, err } = await berthCommand(engine.env, line.split(' '), file);
  expect(status, `${line}\n${out}${err}`).toBe(0);
}

/** Starts two agents, so that a global service has a slot that an update reaches late. Stopping them leaves their tasks running. */
function startAgents({ berth }: Deployment, folder: string): () => Promise<void> {
  const ending = new AbortController();
  const machine = { pool: 'prod', address: '127.0.0.1', allowProcesses: true };
  const agents = ['n1', 'n2'].map((node) =>
    runAgent({ berth, ...machine, node, stateDir: join(folder, node), signal: ending.signal, log: () => undefined }),
  );
  const stop = async (): Promise<void> => {
    ending.abort();
    await Promise.all(agents);
  };
  onTestFinished(stop);
  return stop;
}

test('a restored scheduler keeps running tasks and finished jobs, and catches up with later changes', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'berth-restore-'));
  const log = join(folder, 'starts');
  const starts = (name: string): number[] =>
    (existsSync(log) ? readFileSync(log, 'utf8').trim().split('\n') : [])
      .filter((line) => line.startsWith(name))
      .map((line) => Number(line.split(' ')[1]));
  const alive = (name: string): number[] => starts(name).filter((pid) => processId(pid) !== undefined);
  onTestFinished(() => {
    for (const pid of alive('')) process.kill(pid, 'SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  const service = (name: string, deploy: object = {}, work = 'exec sleep 600'): object => ({
    'x-berth': { driver: 'process' },
    command: ['sh', '-c', `echo ${name} $$$$ >> ${log}; ${work}`],
    deploy: { restart_policy: { delay: '0s' }, update_config: { monitor: '1s' }, ...deploy },
  });
  const job = service('job', { mode: 'replicated-job' }, 'true');
  const file = (release: string): string =>
    JSON.stringify({
      name: 's',
      services: {
        db: service('db'),
        job,
        web: service(release, { replicas: 2 }),
        logs: service(release, { mode: 'global' }),
      },
    });
  const APPLY = 'apply -f - --pool prod';

  const old = await deploy();
  old.engine.eventSources.resume();
  await run(old, `${APPLY} --create --detach`, file('v1'));
  const stopAgents = startAgents(old, join(folder, 'agent'));
  await expect.poll(() => starts('')).toHaveLength(6);
  await run(old, APPLY, file('v1'));
  await old.engine.eventSources.pause();
  await run(old, `${APPLY} --detach`, JSON.stringify({ name: 't', services: { queued: service('queued') } }));
  const restored = tablesOf('restore-table-to-point-in-time');
  const backup = (await old.rows.read()).filter(({ table }) => restored.includes(TABLES[table].id));
  expect(backup.filter(({ table, item }) => table === 'tasks' && item.serviceId === 't_queued')).toEqual([]);
  old.engine.eventSources.resume();
  await run(old, APPLY, file('v2'));
  await expect.poll(() => alive('queued')).toHaveLength(1);
  await stopAgents();
  const [db, later] = [alive('db'), [...alive('v2'), ...alive('queued')]];

  const next = await deploy();
  const { eventSources, queues } = next.engine;
  await next.rows.add(backup);
  // On AWS, restored items never pass through a stream.
  eventSources.resume('SchedulerForwarder');
  await eventSources.idle('SchedulerForwarder');
  await next.connection.sqs.send(new PurgeQueueCommand({ QueueUrl: queues.get('Berth-evaluations.fifo')?.url }));
  eventSources.resume();
  for (const [, line = ''] of STEPS.matchAll(/^ +berth ([^#\n]+)/gm)) {
    const words = line.trim().replace('Berth2', 'Berth').replace('POOL', 'prod').replace('compose.yaml', '-');
    await run(next, words.replace('SERVICE', 's_web').replace('GLOBAL', 's_logs').replace('STACK', 's'), file('v2'));
  }
  const [, body = '', queue] = /send-message --message-body '(.*?)'.*?--queue-name Berth2(\S+)/s.exec(STEPS) ?? [];
  const message = { QueueUrl: queues.get(`Berth${queue}`)?.url, MessageBody: body.replace('POOL', 'prod') };
  await next.connection.sqs.send(new SendMessageCommand(message));
  startAgents(next, join(folder, 'agent'));
  await expect.poll(() => later.filter((pid) => processId(pid) !== undefined)).toEqual([]);
  await expect.poll(() => [alive('v1').length, alive('v2').length]).toEqual([0, 4]);
  await expect.poll(() => alive('queued')).toHaveLength(1);
  await run(next, APPLY, file('v2'));
  expect([alive('db'), starts('db').length, starts('job').length]).toEqual([db, 1, 1]);
  expect(starts('v1'), 'the release of the backup does not start again').toHaveLength(4);
  expect(await next.berth.audit('prod')).toMatchObject({ drifts: [], homeless: [] });
});
