import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { reportMessage } from '../beds/reporter.ts';
import { faultAt } from '../doubles/faults.ts';
import { faultyBerth } from '../doubles/faulty-berth.ts';
import { newPool, ref, taskReport, upTo } from './pool.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const status = (value: string) => ({ kind: 'status', status: value });
const registration = (cpu: number) => ({ kind: 'registration', capacity: { cpu } });

describe('a batch of reports', () => {
  it('writes all ends of a node in one transaction, and wakes the pool once', async () => {
    const p = await newPool(bed);
    await p.place(upTo(5));
    const { deliver, requests } = faultyBerth(bed);
    const messages = upTo(5).map((slot) => p.message('n1', [taskReport(slot, 'running'), taskReport(slot, 'failed')]));
    await deliver(...messages, p.message('n1', [{ kind: 'capacity', capacity: { cpu: 50 } }]));
    expect(requests).toEqual(['GetItem', 'BatchGetItem', 'TransactWriteItems', 'UpdateItem']);
    expect((await p.account()).free.cpu).toBe(50);
  });

  it('takes one plain write for reports that end nothing', async () => {
    const p = await newPool(bed);
    await p.place([1]);
    const { deliver, requests } = faultyBerth(bed);
    await deliver(p.message('n1', [taskReport(1, 'starting'), taskReport(1, 'running')]));
    expect(requests).toEqual(['GetItem', 'BatchGetItem', 'PutItem']);
  });

  it('ends more tasks than a transaction holds', async () => {
    const p = await newPool(bed);
    await p.place(upTo(120));
    const ends = upTo(120).map((slot) => taskReport(slot, 'complete'));
    expect(await bed.deliver(p.message('n1', ends.slice(0, 100)), p.message('n1', ends.slice(100)))).toMatchObject({
      applied: 120,
    });
    expect((await p.account()).free.cpu).toBe(1000);
  });

  it('gives a task the end that was sent first, with the time of that report', async () => {
    const p = await newPool(bed);
    await p.place([1]);
    const first = p.message('n1', [status('ready'), { ...taskReport(1, 'failed'), reportedAt: 5 }]);
    await bed.deliver(p.message('n1', [taskReport(1, 'complete')]), first);
    expect(await p.task(1)).toMatchObject({ state: 'failed', appliedAt: first.sentAt });
  });

  it('orders the ends of one message by their places', async () => {
    const p = await newPool(bed);
    const tasks = ['z', 'a'].map((taskId) => ({ ...ref(1), taskId }));
    await bed.berth.setService({ pool: p.pool, serviceId: 'web', mode: 'replicated', historyLimit: 1 });
    await p.apply({ placements: tasks });
    await p.apply({ stops: tasks });
    await p.send(
      'n1',
      tasks.map(({ taskId }) => ({ ...taskReport(1, 'shutdown'), taskId })),
    );
    const history = await bed.berth.taskHistory(p.pool, 'web#1');
    expect(history.tasks.filter(({ verdict }) => verdict === 'goes').map(({ task }) => task.taskId)).toEqual(['z']);
  });

  it('applies the good reports beside bad ones, tells the bad ones, and keeps those of a damaged task', async () => {
    const p = await newPool(bed);
    await p.place([1, 2]);
    await p.setPriority(2, 'damaged');
    const bad = [
      null,
      taskReport(1, 'orphaned'),
      { ...registration(1), eligibility: 'eligible' },
      taskReport(9, 'failed'),
    ];
    const damaged = p.message('n1', [taskReport(2, 'failed')]);
    const noNode = ['{', '[]', { pool: p.pool, nodeId: 'n1', reports: upTo(101) }].map((body) =>
      reportMessage(body, 1),
    );
    const { codes, failed, unusable, events } = await bed.deliver(
      damaged,
      p.message('n1', [...bad, taskReport(1, 'complete')]),
      p.message('n9'),
      reportMessage({ pool: 'none', nodeId: 'n1' }, 1),
      ...noNode,
    );
    expect(codes.toSorted()).toEqual([
      ...Array(6).fill('invalid'),
      'node-not-found',
      'pool-not-found',
      'task-not-found',
    ]);
    expect(JSON.stringify(events)).toContain('reports[1].state: expected one of accepted');
    expect([[...failed.keys()], unusable.size]).toEqual([[damaged.messageId], 3]);
    expect(await p.task(1)).toMatchObject({ state: 'complete' });
  });

  it('returns only the messages of the node whose write fails', async () => {
    const p = await newPool(bed);
    const messages = ['n1', 'n2'].map((node) => p.message(node, [registration(5)]));
    const { failed, applied } = await faultyBerth(bed, faultAt(3, 'denied')).deliver(...messages);
    expect([failed.size, applied]).toEqual([1, 1]);
  });

  it('wakes the pool when an end comes again whose wake-up has failed', async () => {
    const p = await newPool(bed);
    await p.place([1]);
    const message = p.message('n1', [taskReport(1, 'failed')]);
    expect((await faultyBerth(bed, faultAt(4, 'denied')).deliver(message)).failed.size).toBe(1);
    const { deliver, requests } = faultyBerth(bed);
    await deliver(message);
    expect(requests).toEqual(['GetItem', 'BatchGetItem', 'UpdateItem']);
  });
});

describe('a node report', () => {
  it('sets no field that a newer one has set, even if that one changed nothing', async () => {
    const p = await newPool(bed);
    const older = p.message('n1', [registration(5), status('down')]);
    await p.send('n1', [status('ready')]);
    expect(await bed.deliver(older)).toMatchObject({ applied: 1, codes: [] });
    expect(await p.account()).toMatchObject({ status: 'ready', free: { cpu: 5 } });
  });

  it('does not undo the change of an operator when it is delivered again', async () => {
    const p = await newPool(bed);
    const message = p.message('n3', [{ ...registration(5), status: 'initializing' }, status('ready')]);
    await bed.deliver(message);
    expect((await p.account('n3')).status).toBe('ready');
    await bed.berth.setNodeStatus(p.pool, 'n3', 'down');
    await bed.deliver(message);
    expect((await p.account('n3')).status).toBe('down');
  });

  it('keeps a drain, and what a plan takes between its read and its write', async () => {
    const p = await newPool(bed);
    const meanwhile = () => p.place([1]).then(() => bed.berth.setDrain(p.pool, 'n1', true));
    const { deliver } = faultyBerth(bed, faultAt(3, { meanwhile }));
    expect(await deliver(p.message('n1', [registration(5)]))).toMatchObject({ conflicts: 1 });
    expect(await p.account()).toMatchObject({ drain: true, free: { cpu: 4 } });
  });

  it('tells of two machines that register one node in turn, and keeps its free amounts right', async () => {
    const p = await newPool(bed);
    await p.place(upTo(3));
    const told = [];
    for (const [sender, cpu] of [
      ['a', 10],
      ['a', 10],
      ['b', 2],
      ['a', 10],
    ] as const) {
      told.push((await p.send('n1', [registration(cpu)], sender)).events);
      expect((await p.account()).free.cpu).toBe(cpu - 3);
    }
    expect(told).toMatchObject([[], [], [], [{ type: 'Node Cloned', detail: { senders: ['b', 'a'] } }]]);
  });
});

describe('a pool with verified agents', () => {
  const ROLE = 'AROAAGENTS00000000000';
  const OTHER = 'AROAOTHERS00000000000';
  const verified = () => newPool(bed, { agents: 'verified', agentRoles: [ROLE] });

  it.each([`${ROLE}:n1`, `${OTHER}:new`, `${ROLE}:newer`, 'new', '*:new'])(
    'does not let %s register the node new',
    async (sender) => {
      const p = await verified();
      const { events } = await p.send('new', [registration(5)], sender);
      expect(events).toMatchObject([{ detail: { sender, rejections: [{ code: 'wrong-sender' }] } }]);
      await expect(p.account('new')).rejects.toThrow('there is no node');
    },
  );

  it.each([
    [`${OTHER}:i-1`, `${OTHER}:i-1`, [`${ROLE}:i-1`, `${OTHER}:i-2`, `${ROLE}:n1`]],
    ['*:i-1', `${ROLE}:i-1`, [`${OTHER}:i-1`, `${ROLE}:i-2`]],
  ])('takes reports on a node with the sender %s only from %s', async (sender, right, wrong) => {
    const p = await verified();
    await bed.berth.registerNode({ pool: p.pool, nodeId: 'n1', capacity: { cpu: 9 }, sender });
    await p.place([1]);
    const reports = [taskReport(1, 'failed'), status('down')];
    for (const one of wrong) {
      expect(await p.send('n1', reports, one)).toMatchObject({ applied: 0, codes: ['wrong-sender', 'wrong-sender'] });
    }
    expect(await p.send('n1', reports, right)).toMatchObject({ applied: 2, codes: [] });
  });

  it('rejects the registration of a machine that is in another pool, and says where', async () => {
    const [first, second] = [await verified(), await verified()];
    const instance = 'i-0123456789abcdef0';
    const register = (p: typeof first) => p.send(instance, [registration(5)], `${ROLE}:${instance}`);
    expect(await register(first)).toMatchObject({ applied: 1 });
    const rejections = [{ code: 'machine-taken', reason: expect.stringContaining(`of pool ${first.pool}`) }];
    expect(await register(second)).toMatchObject({ applied: 0, events: [{ detail: { rejections } }] });
    await bed.berth.removeNode(first.pool, instance);
    expect(await register(second)).toMatchObject({ applied: 1 });
  });

  it('takes no report on a node that is registered without a sender', async () => {
    const p = await verified();
    expect((await p.send('n1', [], `${ROLE}:n1`)).codes).toEqual(['wrong-sender']);
  });
});
