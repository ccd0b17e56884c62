import { DeleteCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { faultyBerth } from '../doubles/faulty-berth.ts';
import { newPool, ref, taskReport } from './pool.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const REGISTRATION = { kind: 'registration', capacity: { cpu: 5 } };

function passMinute(): void {
  bed.now = (bed.now + 60_000) as EpochMs;
}

it('an object that pretends to have a length is rejected, and the rest of its batch is applied', async () => {
  const p = await newPool(bed);
  const hostile = { length: { toString: 1 } };
  const bad = p.message('n1', [{ ...REGISTRATION, cores: hostile, reservedPorts: hostile }]);
  expect(await bed.deliver(bad, p.message('n2', [REGISTRATION]))).toMatchObject({ applied: 1, codes: ['invalid'] });
});

it('a repeated end does not end a later task that has the same id, slot and node', async () => {
  const p = await newPool(bed);
  await p.place([1]);
  const end = p.message('n1', [taskReport(1, 'failed')]);
  await bed.deliver(end);
  const Key = { slotKey: `${p.pool}#web#1`, taskId: 't1' };
  await bed.database.client.send(new DeleteCommand({ TableName: bed.database.tables.tasks, Key }));
  passMinute();
  await p.place([1]);
  expect(await bed.deliver(end)).toMatchObject({ applied: 0, codes: ['task-not-found'] });
  // The clock of the queue may be a little behind that of the plan applier.
  expect(await bed.deliver({ ...end, sentAt: (bed.now - 500) as EpochMs })).toMatchObject({ applied: 1 });
});

it('a removed node comes back by a new registration, but not by a repeated or late one', async () => {
  const p = await newPool(bed);
  const [repeated, late] = [p.message('n3', [REGISTRATION]), p.message('n3', [REGISTRATION])];
  await bed.deliver(repeated);
  passMinute();
  await bed.berth.removeNode(p.pool, 'n3');
  expect(await bed.deliver(repeated, late)).toMatchObject({ applied: 0, codes: [] });
  expect(await p.send('n3', [REGISTRATION])).toMatchObject({ applied: 1 });
});

it('a removal spares the tasks of a node that has registered again since its account was deleted', async () => {
  const p = await newPool(bed);
  const faults = [{ meanwhile: () => p.send('n1', [REGISTRATION]).then(() => p.place([1])) }];
  const { berth } = faultyBerth(bed, ({ name }) => (name === 'Query' ? faults.pop() : undefined));
  await berth.removeNode(p.pool, 'n1');
  expect(await p.task(1)).toMatchObject({ state: 'assigned', released: false });
});

it('a verified agent cannot make a second node of a machine that has one under another name', async () => {
  const [role, instance] = ['AROAAGENTS00000000000', 'i-0123456789abcdef0'];
  const p = await newPool(bed, { agents: 'verified', agentRoles: [role] });
  await bed.berth.registerNode({ pool: p.pool, nodeId: 'n1', capacity: {}, machineId: instance });
  expect(await p.send(instance, [REGISTRATION], `${role}:${instance}`)).toMatchObject({ codes: ['machine-taken'] });
});

it('a payload with characters that SQS rejects reaches its agent', async () => {
  const p = await newPool(bed);
  await p.apply({ placements: [{ ...ref(1), payload: '\uFFFE\uFFFF' }] });
  expect((await bed.berth.tasksOf(p.pool, 'n1')).run).toMatchObject([{ payload: '\uFFFE\uFFFF' }]);
});

it('a task keeps the exit code of its first end, and a report with an unusable one still counts', async () => {
  const p = await newPool(bed);
  await p.place([1, 2, 3]);
  const report = (slot: number, state: string, exitCode: unknown) => ({ ...taskReport(slot, state), exitCode });
  await p.send('n1', [report(1, 'complete', 0), report(2, 'failed', 'three'), report(3, 'running', 1)]);
  await p.send('n1', [report(1, 'failed', 9)]);
  const { tasks } = await bed.berth.tasksByService(p.pool, 'web');
  expect(tasks.map(({ state, exitCode }) => `${state} ${exitCode}`).sort()).toEqual([
    'complete 0',
    'failed undefined',
    'running undefined',
  ]);
});
