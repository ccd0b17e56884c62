import { BatchGetItemCommand, GetItemCommand, type GetItemInput, QueryCommand } from '@aws-sdk/client-dynamodb';
import { ReceiveMessageCommand, SendMessageCommand } from '@aws-sdk/client-sqs';
import { UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { berthOver } from '../../lib/client/berth.ts';
import { type Connection, openConnection } from '../../lib/client/connection.ts';
import type { PlanInput, TaskReportInput } from '../../lib/client/index.ts';
import { taskItem } from '../../lib/store/records.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import type { BusEvent } from '../../local/event-bus/server.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { putItems } from '../cases/engine-access.ts';
import { taskOf } from '../support/builders.ts';
import { blockWith } from '../support/code-blocks.ts';
import { berthCommand } from '../support/command.ts';
import { AGENT_READS } from '../support/protocol-page.ts';

/** Agents with the keys and the policy that the engine hands out, and the task reporter and reaper as they are deployed. */

const REPORTER = 'TaskReporter';
const REAPER = 'TaskReaper';
const SWEEPER = 'TaskSweeper';
const clock = new MovableClock();
const events: BusEvent[] = [];
const lines: string[] = [];
let engine: Engine;
let operator: Client;
let n1: Client;
let n2: Client;
/** Milliseconds by which the queues and the functions are ahead. */
let ahead = 0;

type Client = ReturnType<typeof clientOver>;
const clientOver = (connection: Connection) => ({ ...berthOver(connection), connection });
const now = () => (systemClock() + ahead) as EpochMs;
const applied = () => engine.eventSources.idle(REPORTER);
const told = () => events.splice(0).map((event) => [event.detailType, event.detail]);

function pass(seconds: number): void {
  ahead += seconds * 1000;
  clock.set(now());
}

let plans = 0;
async function apply(plan: Partial<PlanInput>): Promise<void> {
  const result = await operator.submit(
    { planId: `plan-${plans++}`, pool: 'prod', validForSeconds: 86_400, ...plan },
    { timeoutMs: 600_000 },
  );
  expect(result.status).toBe('applied');
}

async function historyOf(slot: string) {
  await applied();
  await engine.eventSources.idle('TaskReaper');
  const { tasks } = await operator.taskHistory('prod', slot);
  return Object.fromEntries(tasks.map(({ task }) => [task.taskId, task.state]));
}

const web = (slot: number, taskId: string, nodeId: string) => ({ serviceId: 'web', slot, taskId, nodeId });

beforeAll(async () => {
  engine = await startEngine({
    maxConcurrency: 1,
    clock: now,
    functionClock: clock,
    onEvent: (event) => events.push(event),
    onLog: ({ line }) => lines.push(line),
  });
  const { env } = engine;
  operator = clientOver(openConnection({ env }));
  n1 = clientOver(openConnection({ env: { ...env, AWS_ACCESS_KEY_ID: env.BERTH_AGENT_KEY_N1 } }));
  n2 = clientOver(openConnection({ env: engine.agentEnv('n2') }));
  const verified = ['--agents', 'verified', '--agent-roles', env.BERTH_AGENT_ROLE ?? ''];
  await berth('pool', 'set', 'prod', '--create', '--shards', '1', ...verified);
  await operator.setService({ pool: 'prod', serviceId: 'web', mode: 'replicated', historyLimit: 1 });
  await n1.report('prod', 'n1', [{ kind: 'registration', capacity: { cpu: 1000 } }]);
  await n2.report('prod', 'n2', [{ kind: 'registration', capacity: { cpu: 1000 } }]);
  await applied();
});
afterAll(async () => {
  for (const client of [operator, n1, n2]) client?.close();
  await engine?.stop();
});

const berth = (...argv: string[]) => berthCommand(engine.env, argv);

it('the calls of docs/protocol.md and docs/reference/tables.md work as they are written, under the policy of agents', async () => {
  await apply({ placements: [web(3, 't1', 'n1')] });
  const message = JSON.parse(blockWith('docs/protocol.md', 'json', '"reports"'));
  const calls = [...AGENT_READS.matchAll(/```json\n(.*?)```/gs)].map(([, json = '']) => JSON.parse(json));
  const commands = { GetItem: GetItemCommand, Query: QueryCommand, BatchGetItem: BatchGetItemCommand };
  const answers = [];
  for (const [operation, input] of calls.flatMap((call) => Object.entries(call))) {
    const Command = commands[operation as 'GetItem'];
    answers.push(await n1.connection.dynamo.send(new Command(input as GetItemInput)));
  }
  expect(answers).toMatchObject([
    { Item: { shards: { N: '1' } } },
    {
      Item: {
        incarnation: { S: expect.any(String) },
        version: { N: expect.any(String) },
        capacity: { M: expect.any(Object) },
        free: { M: expect.any(Object) },
      },
    },
    { Items: [{ slotKey: { S: 'prod#web#3' } }] },
    { Responses: { 'Berth-Tasks': [{ desiredState: { S: 'running' } }] } },
  ]);
  await n1.connection.sqs.send(
    new SendMessageCommand({ QueueUrl: engine.env.BERTH_QUEUE_REPORTS, MessageBody: JSON.stringify(message) }),
  );
  expect([await historyOf('web#3'), told()]).toEqual([{ t1: 'failed' }, []]);
});

it('history is in the right order although one agent is a year fast and the other two minutes', async () => {
  const [first, second] = [web(1, 'z', 'n1'), web(1, 'a', 'n2')];
  await apply({ placements: [first] });
  await n1.reportTask(
    { pool: 'prod', ...first },
    { state: 'failed', reportedAt: now() + 365 * 86_400_000, message: '\uFFFF' },
  );
  await apply({ stops: [first], placements: [second] });
  await n2.reportTask({ pool: 'prod', ...second }, { state: 'complete', reportedAt: now() + 120_000 });
  await apply({ stops: [second] });
  expect(await historyOf('web#1')).toEqual({ a: 'complete' });
});

describe('the leaked key of an agent', () => {
  it('cannot invent a node, or report on another node or its tasks', async () => {
    await apply({ placements: [web(2, 'other', 'n2')] });
    const before = (await operator.snapshot('prod')).nodes;
    await n1.report('prod', 'invented', [{ kind: 'registration', capacity: { cpu: 1 } }]);
    await n1.report('prod', 'n2', [
      { kind: 'registration', capacity: {} },
      { kind: 'status', status: 'down' },
    ]);
    for (const node of ['n1', 'n2'])
      await n1.reportTask({ pool: 'prod', ...web(2, 'other', node) }, { state: 'failed' });
    expect(await historyOf('web#2')).toEqual({ other: 'assigned' });
    expect((await operator.snapshot('prod')).nodes).toEqual(before);
    expect(told()).toMatchObject(Array(4).fill(['Report Rejected', { sender: `${engine.env.BERTH_AGENT_ROLE}:n1` }]));
    for (const line of ['"report rejected"', '"report.rejected":'])
      await expect.poll(() => lines.join()).toContain(line);
  });

  it('cannot write a table, send a plan, start a sweep, or take the reports of others', async () => {
    const denied = /not authorized/;
    await expect(n1.registerNode({ pool: 'prod', nodeId: 'n1', capacity: {} })).rejects.toThrow(denied);
    await expect(n1.changePool('prod', { agents: 'trusted' })).rejects.toThrow(denied);
    await expect(n1.push({ planId: 'mine', pool: 'prod', stops: [web(2, 'other', 'n2')] })).rejects.toThrow(denied);
    await expect(n1.sweep()).rejects.toThrow(denied);
    await expect(
      n1.connection.sqs.send(new ReceiveMessageCommand({ QueueUrl: engine.env.BERTH_QUEUE_REPORTS })),
    ).rejects.toThrow(denied);
  });
});

it('a report that cannot be applied becomes a dead letter, and is redriven with its sender and its time', async () => {
  const { dynamo, sqs } = operator.connection;
  const QueueUrl = engine.env.BERTH_QUEUE_REPORTS;
  const setPriority = (priority: unknown) =>
    dynamo.send(
      new UpdateCommand({
        TableName: engine.tables.tasks,
        Key: { slotKey: 'prod#web#4', taskId: 'stuck' },
        UpdateExpression: 'SET priority = :priority',
        ExpressionAttributeValues: { ':priority': priority },
      }),
    );
  await apply({ placements: [web(4, 'stuck', 'n1')] });
  await setPriority('damaged');
  await n1.connection.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: 'hello' }));
  await n1.reportTask({ pool: 'prod', ...web(4, 'stuck', 'n1') }, { state: 'complete' });
  const sentBy = now();
  await expect.poll(() => engine.eventSources.counts(REPORTER).FailedInvokeEventCount).toBeGreaterThan(0);
  // The test uses up the other receives itself.
  await engine.eventSources.pause(REPORTER);
  do pass(181);
  while ((await sqs.send(new ReceiveMessageCommand({ QueueUrl }))).Messages?.length);
  engine.eventSources.resume(REPORTER);

  expect((await berth('reports', 'list')).out).toMatch(/ AROA\w+:n1 +20\S+Z +the message is not JSON/);
  await setPriority(50);
  expect(await berth('reports', 'redrive', '--all')).toMatchObject({
    status: 3,
    out: expect.stringContaining('applied 1 message'),
  });
  const [{ task } = {}] = (await operator.taskHistory('prod', 'web#4')).tasks;
  expect(task?.state).toBe('complete');
  expect(task?.appliedAt).toBeLessThanOrEqual(sentBy);
  expect(await berth('reports', 'discard', '--all')).toMatchObject({ status: 0, out: 'discarded 1 message\n' });
});

it('an invalid report is kept for the operator, and a redrive does not apply its neighbours again', async () => {
  const reports = [
    { kind: 'status', status: 'ready' },
    { kind: 'status', status: 'asleep' },
  ];
  const MessageBody = JSON.stringify({ pool: 'prod', nodeId: 'n1', reports });
  await n1.connection.sqs.send(new SendMessageCommand({ QueueUrl: engine.env.BERTH_QUEUE_REPORTS, MessageBody }));
  await expect
    .poll(async () => (await berth('reports', 'list')).out)
    .toMatch(/:n1 +20\S+Z +reports\[1\].status: expected one of .*, got "asleep"/);
  expect(await berth('reports', 'redrive', '--all')).toMatchObject({
    status: 3,
    out: expect.stringContaining('its other reports were processed'),
  });
  expect(await berth('reports', 'discard', '--all')).toMatchObject({ status: 0, out: 'discarded 1 message\n' });
});

it('a worker learns by watch that a node has died, and places its task anew', async () => {
  // So long that only the test's clock makes a node overdue, and so short that the checks do not seem to have paused.
  await berth(
    'pool',
    'set',
    'prod',
    '--heartbeat',
    '90',
    '--down-after',
    '90',
    '--orphan-after',
    '90',
    '--max-lost',
    '50',
  );
  const lost = web(5, 'lost', 'n1');
  await apply({ placements: [lost] });
  const since = await n1.tasksOf('prod', 'n1');
  await n1.reportTask({ pool: 'prod', ...lost }, { state: 'running' });
  await applied();
  told();
  const aStepLater = async () => {
    pass(91);
    await n2.report('prod', 'n2');
    await applied();
    await engine.functions.get(REPORTER)?.invoke({ kind: 'HeartbeatCheck' });
  };
  const updates = operator
    .watch('prod', { since: await operator.snapshot('prod'), intervalMs: 10 })
    [Symbol.asyncIterator]();
  for (const status of ['disconnected', 'down']) {
    await aStepLater();
    expect((await updates.next()).value).toMatchObject({
      entries: [{ kind: 'status', nodeId: 'n1' }],
      snapshot: { nodes: [{ status }, { status: 'ready' }] },
    });
  }
  await apply({ stops: [lost], placements: [web(5, 'anew', 'n2')] });
  await aStepLater();
  expect(await historyOf('web#5')).toEqual({ lost: 'orphaned', anew: 'assigned' });
  expect(told().map(([type]) => type)).toEqual(['Node Disconnected', 'Node Down', 'Tasks Orphaned']);
  expect((await n1.tasksOf('prod', 'n1', { since })).ended).toMatchObject([lost]);
});

describe('the stream of the tasks', () => {
  const pool = 'reaped';
  const idle = () => engine.eventSources.idle(REAPER);
  const place = { serviceId: 'web', slot: 1, nodeId: 'n1' };
  const submit = (taskId: string, stops: string[] = []) =>
    apply({
      pool,
      placements: [{ taskId, ...place, resources: { cpu: 10 } }],
      stops: stops.map((stopped) => ({ taskId: stopped, ...place })),
    });
  const report = (taskId: string, state: TaskReportInput['state']) =>
    operator.reportTask({ pool, taskId, ...place }, { state }).then(applied);

  beforeAll(async () => {
    await operator.registerPool({ pool, shards: 1 });
    await operator.registerNode({ pool, nodeId: 'n1', capacity: { cpu: 1000 } });
  });

  it('does not invoke the reaper for placements and for reports of running tasks', async () => {
    await operator.setService({ pool, serviceId: 'web', mode: 'replicated', historyLimit: 1 });
    await idle();
    const before = engine.eventSources.counts(REAPER);
    await submit('t1');
    for (const state of ['accepted', 'preparing', 'ready', 'starting', 'running'] as const) await report('t1', state);
    await idle();
    const after = engine.eventSources.counts(REAPER);
    expect(after.FilteredOutEventCount - before.FilteredOutEventCount).toBe(6);
    expect(after.InvokedEventCount).toBe(before.InvokedEventCount);
    expect(after.invocations).toBe(before.invocations);
  });

  it('invokes the reaper once for the end of a task and once for the stop of an ended one, and never for its own deletes', async () => {
    const invoked = () => engine.eventSources.counts(REAPER).InvokedEventCount;
    const before = invoked();
    await report('t1', 'failed');
    await idle();
    expect(invoked()).toBe(before + 1);
    // The plan stops the ended task and places its successor.
    await submit('t2', ['t1']);
    await idle();
    expect(invoked()).toBe(before + 2);
    await submit('t3', ['t2']);
    await report('t2', 'shutdown');
    await idle();
    expect(invoked()).toBe(before + 3);
    // In the order in which their states were applied: t3 was placed before t2 had ended.
    const { tasks } = await operator.taskHistory(pool, 'web#1');
    expect(tasks.map(({ task }) => task.taskId)).toEqual(['t3', 't2']);
    const counts = engine.eventSources.counts(REAPER);
    await idle();
    expect(engine.eventSources.counts(REAPER)).toEqual(counts);
  });
});

describe('a sweep', () => {
  it('goes on for more pages than Lambda allows a recursive loop, and comes to its end', async () => {
    // A page of the table has at most 1 MiB, so three of these tasks fill one.
    const padding = 'x'.repeat(390 * 1024);
    for (let slot = 0; slot < 60; slot += 1) {
      const task = taskOf(
        't',
        { serviceId: 'wide', slot, nodeId: 'n1' },
        { state: 'running', desiredState: 'running' },
      );
      await putItems(operator.connection, engine.tables.tasks, [{ ...taskItem(task), padding }]);
    }
    const sweepId = await operator.sweep();
    const record = () => operator.sweepRecord(sweepId);
    for (let page = 1; (await record())?.finishedAt === undefined; page += 1) {
      await expect.poll(async () => (await record())?.page ?? 0).toBeGreaterThanOrEqual(page);
      // Each page is delayed by the number of slots of the one before.
      await engine.eventSources.pause(SWEEPER);
      pass(60);
      engine.eventSources.resume(SWEEPER);
    }
    const { page, ...rest } = (await record()) ?? {};
    expect(page).toBeGreaterThanOrEqual(20);
    expect(rest).not.toHaveProperty('incomplete');
  });
});
