import { SendMessageCommand } from '@aws-sdk/client-sqs';
import { PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { placed, reported } from '../../../test/support/running.ts';
import type { PoolName } from '../../ids.ts';
import { accountKey } from '../../store/account-item.ts';
import type { EpochMs } from '../../time.ts';
import { berthOver } from '../berth.ts';
import { PoolNotFoundError, ServiceNotFoundError, TaskNotFoundError } from '../index.ts';
import { scannedTasks } from './inventory/task-items.ts';

let bed: BerthBed;
beforeEach(async () => {
  bed = await startBerthBed();
  await bed.berth.registerPool({ pool: 'prod' });
  await bed.berth.registerNodes(['n2', 'n10'].map((nodeId) => ({ pool: 'prod', nodeId, capacity: { cpu: 1000 } })));
});
afterEach(() => bed.stop());

const later = (ms: number) => {
  bed.now = (bed.now + ms) as EpochMs;
};
const codes = async () => (await bed.berth.status()).problems.map(({ code }) => code);

/** A client whose requests are counted, and fail with the error that `fail` names. */
function watched(fail: (command: string, input: Record<string, string>) => string | undefined = () => undefined) {
  const requests: string[] = [];
  const through = <T extends { send(command: never): unknown }>(client: T) =>
    ({
      async send(command: { input: Record<string, string> }) {
        requests.push(command.constructor.name);
        const name = fail(command.constructor.name, command.input);
        if (name) throw Object.assign(new Error('not allowed'), { name });
        return client.send(command as never);
      },
    }) as unknown as T;
  const { dynamo, sqs } = bed.connection;
  return { requests, berth: berthOver({ ...bed.connection, dynamo: through(dynamo), sqs: through(sqs) }) };
}

describe('status', () => {
  it('finds nothing wrong with a pool that works, in at most twenty requests', async () => {
    await reported(bed, await placed(bed, { taskId: 'a', slot: 1, nodeId: 'n2' }), 'running');
    await bed.berth.apply('prod', [{ serviceId: 'kept', stack: 's', template: { image: 'web' } }]);
    const { berth, requests } = watched();
    expect(await berth.status()).toMatchObject({
      problems: [],
      unread: [],
      notDeployed: ['node scaler'],
      pools: [{ nodes: { all: 2, schedulable: 2 }, tasks: 1, capacity: { cpu: 2000 }, reserved: { cpu: 100 } }],
      services: [
        { serviceId: 'kept', placedBy: 'scheduler', condition: 'pending', desired: 1 },
        { serviceId: 'web', placedBy: 'worker', condition: 'running', running: 1, states: { running: 1 } },
      ],
    });
    expect(requests.length).toBeLessThanOrEqual(20);
  });

  it('puts the worst first, each with a cause and a command', async () => {
    await bed.sqs.send(new SendMessageCommand({ QueueUrl: bed.queues.quarantine, MessageBody: 'x' }));
    await bed.berth.setEligibility('prod', 'n2', 'ineligible');
    await bed.berth.setNodeStatus('prod', 'n10', 'down');
    const { problems } = await bed.berth.status();
    expect(problems.map(({ code, next }) => [code, next])).toEqual([
      ['pool-unschedulable', 'berth node list --pool prod'],
      ['node-down', 'berth why n10 --pool prod'],
      ['node-ineligible', 'berth why n2 --pool prod'],
      ['messages-parked', 'berth quarantine list'],
    ]);
    expect(problems[2]?.message).toMatch(/^Node n2 of pool prod is ineligible: an operator/);
  });

  it('folds many nodes into one line, and takes no more requests for more of them', async () => {
    const register = (from: number) =>
      bed.berth.registerNodes(
        Array.from({ length: 160 }, (_, at) => ({
          pool: 'prod',
          nodeId: `d${from + at}`,
          capacity: {},
          status: 'down' as const,
        })),
      );
    const counts: number[] = [];
    for (const from of [0, 160]) {
      await register(from);
      const { berth, requests } = watched();
      expect((await berth.status()).problems).toMatchObject([
        { message: expect.stringContaining(`${from + 160} nodes of pool prod are down: d0, d1, d2 and`) },
      ]);
      counts.push(requests.length);
    }
    expect(counts[1]).toBe(counts[0]);
  });

  it('names a task that no agent takes after a minute, and says that heartbeats are off', async () => {
    await placed(bed, { taskId: 'a', slot: 1, nodeId: 'n2' });
    later(59_000);
    expect(await codes()).toEqual([]);
    later(2_000);
    expect((await bed.berth.status()).problems).toMatchObject([
      {
        code: 'tasks-not-started',
        message: expect.stringMatching(/web#1 has been assigned for 61 s.*Heartbeats are off/),
      },
    ]);
  });

  it('counts a failed task until it is stopped, and a one-off task for an hour', async () => {
    await reported(bed, await placed(bed, { taskId: 'a', slot: 1, nodeId: 'n2' }), 'failed', 'exit status 1');
    const once = await placed(bed, { taskId: 'b', serviceId: 'job', slot: 1, nodeId: 'n2', desiredState: 'complete' });
    await reported(bed, once, 'failed');
    expect(await codes()).toEqual(['service-failing', 'service-failing']);
    later(2 * 3_600_000);
    expect((await bed.berth.status()).problems).toMatchObject([
      { message: expect.stringContaining('web#1: Its task failed on n2: exit status 1') },
    ]);
  });

  it('returns the rest if a part is denied, and reads nodes without the right to scan them', async () => {
    const { tasks, nodes } = bed.connection.tables;
    const { berth } = watched((command, { TableName, QueueUrl }) => {
      const isDenied =
        (command === 'ScanCommand' && [tasks, nodes].includes(`${TableName}`)) || QueueUrl === bed.queues.plans;
      return isDenied ? 'AccessDeniedException' : undefined;
    });
    const { unread, pools } = await berth.status();
    expect(unread).toMatchObject([
      { kind: 'queue', what: 'queue plans' },
      { kind: 'services', what: 'the tasks and services' },
    ]);
    expect(pools[0]?.nodes.all).toBe(2);
  });

  it('tells a table that is not deployed from one that is denied', async () => {
    const statusIf = (described: string | undefined) =>
      watched((command, { TableName }) => {
        if (TableName !== bed.connection.schedulerTable()) return undefined;
        return command === 'DescribeTableCommand' ? described : 'AccessDeniedException';
      }).berth.status();
    expect(await statusIf('ResourceNotFoundException')).toMatchObject({
      notDeployed: ['node scaler', 'scheduler'],
      unread: [],
    });
    expect(await statusIf(undefined)).toMatchObject({
      notDeployed: ['node scaler'],
      unread: [{ kind: 'services', what: "the scheduler's services of pool prod" }],
    });
  });

  it('names damaged items, and tables of an earlier format', async () => {
    const { dynamo, tables } = bed.connection;
    const key = accountKey('prod' as PoolName, 8, 'n2' as never);
    await dynamo.send(new PutCommand({ TableName: tables.nodes, Item: { ...key, incarnation: 'i' } }));
    await dynamo.send(
      new PutCommand({ TableName: tables.tasks, Item: { slotKey: 'prod#web#1', taskId: 'x', pool: 'prod' } }),
    );
    expect(await codes()).toEqual(['node-damaged', 'task-damaged']);
    await dynamo.send(new PutCommand({ TableName: tables.pools, Item: { pool: '#format', format: 1 } }));
    expect((await bed.berth.status()).problems).toMatchObject([{ code: 'upgrade-unfinished', next: 'berth migrate' }]);
  });
});

describe('tasks and services', () => {
  beforeEach(async () => {
    await reported(bed, await placed(bed, { taskId: 'ab', slot: 10, nodeId: 'n2' }), 'failed', 'boom');
    later(60_000);
    await reported(bed, await placed(bed, { taskId: 'abc', slot: 10, nodeId: 'n10' }), 'running');
    later(1_000);
    await placed(bed, { taskId: 'abd', slot: 2, nodeId: 'n2' });
    later(1_000);
    await placed(bed, { taskId: 'x1', serviceId: 'db', slot: 1, nodeId: 'n2' });
  });

  it.each([
    [{}, ['x1', 'abd', 'abc', 'ab']],
    [{ service: 'web' }, ['abd', 'abc', 'ab']],
    [{ node: 'n2' }, ['x1', 'abd', 'ab']],
    [{ node: 'n2', states: ['assigned'] }, ['x1', 'abd']],
    [{ service: 'web', node: 'n2', states: ['failed'] }, ['ab']],
  ] as const)('lists the tasks of %j, the newest first', async (filter, ids) => {
    expect((await bed.berth.listTasks('prod', filter)).tasks.map(({ taskId }) => taskId)).toEqual(ids);
  });

  it('says when a list is cut, and leaves out only what ended before a time', async () => {
    expect(await bed.berth.listTasks('prod', { limit: 3 })).toMatchObject({ more: true, tasks: { length: 3 } });
    expect(await bed.berth.listTasks('prod', { since: bed.now })).toMatchObject({ more: false, tasks: { length: 3 } });
  });

  it('keeps only whole slots of a scan that is cut', async () => {
    for (const most of [1, 2, 3]) {
      const { tasks, cut } = await scannedTasks(bed.connection, { most });
      expect(cut).toBe(true);
      expect(tasks.filter(({ slot }) => slot === 10).length).not.toBe(1);
    }
  });

  it('finds a task by its id before any prefix, and names the candidates of a prefix', async () => {
    expect((await bed.berth.findTask('prod', 'ab')).taskId).toBe('ab');
    expect((await bed.berth.findTask('prod', 'x')).taskId).toBe('x1');
    expect((await bed.berth.findTask('prod', 'a', { slot: 'web#2' })).taskId).toBe('abd');
    await expect(bed.berth.findTask('prod', 'a')).rejects.toThrow('3 tasks begin with a: abd (web#2), abc (web#10)');
    await expect(bed.berth.findTask('prod', 'z')).rejects.toThrow(TaskNotFoundError);
  });

  it('shows the slots of a service by number, and the nodes with what is reserved', async () => {
    expect(await bed.berth.serviceDetails('prod', 'web')).toMatchObject({
      condition: 'starting',
      states: { assigned: 1, running: 1 },
      slots: [
        { slot: 'web#2', reason: expect.stringContaining('assigned on n2') },
        { slot: 'web#10', tasks: [{ taskId: 'abc' }, { taskId: 'ab', message: 'boom' }] },
      ],
    });
    expect((await bed.berth.nodeMap('prod')).nodes).toMatchObject([
      { nodeId: 'n2', tasks: 2, reserved: { cpu: 200 } },
      { nodeId: 'n10', tasks: 1, reserved: { cpu: 100 } },
    ]);
  });

  it('does not take a wrong name for an empty one', async () => {
    const { berth } = bed;
    await expect(berth.serviceDetails('prod', 'wbe')).rejects.toThrow(ServiceNotFoundError);
    const calls = [
      berth.status({ pool: 'x' }),
      berth.listTasks('x'),
      berth.findTask('x', 'a'),
      berth.nodeMap('x'),
      berth.serviceSummaries('x'),
    ];
    for (const outcome of await Promise.allSettled(calls)) {
      expect(outcome).toEqual({ status: 'rejected', reason: expect.any(PoolNotFoundError) });
    }
  });
});

it("explains a worker's service to a role that may not read the Scheduler table", async () => {
  await placed(bed, { taskId: 'a', serviceId: 'own', slot: 1, nodeId: 'n2' });
  const { berth } = watched((_, input) =>
    JSON.stringify(input).includes(bed.connection.schedulerTable()) ? 'AccessDeniedException' : undefined,
  );
  expect(await berth.explainService('prod', 'own')).toEqual(await bed.berth.explainService('prod', 'own'));
});
