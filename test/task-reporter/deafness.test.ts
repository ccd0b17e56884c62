import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import type { ReportsQueue } from '../../lib/task-reporter/ports.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { reportMessage } from '../beds/reporter.ts';
import { newPool, ref, upTo } from './pool.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

let p: Awaited<ReturnType<typeof newPool>>;
afterEach(() => bed.berth.changePool(p.pool, { heartbeatSeconds: null }));

function pass(seconds: number): void {
  bed.now = (bed.now + seconds * 1000) as EpochMs;
}
const beat = (nodes: number[]) => bed.deliver(...nodes.map((node) => p.message(`n${node}`)));
const statuses = async () => (await bed.berth.snapshot(p.pool)).nodes.map(({ status }) => status).join(' ');

async function start(nodes: number, settings: object = {}) {
  p = await newPool(bed, { heartbeatSeconds: 60, downAfterSeconds: 120, ...settings }, nodes);
  await minutes(1, upTo(nodes));
}

/** Lets minutes pass in which only the nodes `alive` are heard. */
async function minutes(count: number, alive: number[] = [], queue?: ReportsQueue) {
  for (let minute = 0; minute < count; minute++) {
    pass(60);
    await beat(alive);
    await bed.checkHeartbeats(queue);
  }
}

/** A queue with `waiting` messages that does not deliver its probes, unless it `works`. */
function queueOf(waiting: number, works = false): ReportsQueue {
  return {
    backlog: async () => ({ waiting, inFlight: 1 }),
    send: async (body) => void (works && (await bed.deliver(reportMessage(body, bed.now)))),
  };
}

it('a node whose heartbeats wait in the queue stays ready, and goes down if none was among them', async () => {
  await start(1, { maxLostPercent: 100 });
  await minutes(8, [], queueOf(3));
  await minutes(1);
  expect(await statuses()).toBe('ready');
  await minutes(4);
  expect(await statuses()).toBe('down');
});

it('an agent that is heard early in a long backlog says nothing about the others', async () => {
  await start(3);
  await minutes(8, [2, 3], queueOf(500));
  expect(await statuses()).toBe('ready ready ready');
});

it.each([0, 500])(
  'a dead node is noticed beside %d messages of other pools, if probes get through',
  async (waiting) => {
    await start(1, { maxLostPercent: 100 });
    await minutes(8, [], queueOf(waiting, true));
    expect(await statuses()).toBe('down');
  },
);

it('a dead node is noticed if other pools have a message under way at every second check', async () => {
  await start(1, { maxLostPercent: 100 });
  for (let round = 0; round < 4; round++) {
    await minutes(1);
    await minutes(1, [], queueOf(0, true));
  }
  expect(await statuses()).toBe('down');
});

it('time in which the pool is silent brings no node closer to down', async () => {
  await start(5);
  await minutes(2, [3, 4, 5]);
  await minutes(10);
  await minutes(1, [3, 4, 5]);
  expect(await statuses()).toBe('disconnected disconnected ready ready ready');
  await minutes(3, [2, 3, 4, 5]);
  expect(await statuses()).toBe('down ready ready ready ready');
});

it('time in which no check ran brings no node closer to down', async () => {
  await start(3);
  await minutes(1, [2, 3]);
  pass(3_600);
  await minutes(2, [2, 3]);
  expect(await statuses()).toBe('disconnected ready ready');
});

it('one dead node of two is noticed', async () => {
  await start(2);
  await minutes(5, [2]);
  expect(await statuses()).toBe('down ready');
});

it('the second dead node of three is noticed, also while the first is only disconnected, but not the last', async () => {
  await start(3, { downAfterSeconds: 300 });
  await minutes(2, [2, 3]);
  await minutes(8, [3]);
  await minutes(8);
  expect(await statuses()).toBe('down down ready');
});

it.each([[[]], [[{ kind: 'status', status: 'ready' }]], [[{ kind: 'registration', capacity: {} }]]])(
  'the last message of a dead machine, %j, does not bring it back',
  async (reports) => {
    await start(2);
    const last = p.message('n1', reports);
    await minutes(5, [2]);
    await bed.deliver(last);
    await minutes(1, [2]);
    expect(await statuses()).toBe('down ready');
  },
);

it('a stopped task on a dead node is orphaned, although it holds nothing', async () => {
  await start(2, { orphanAfterSeconds: 60 });
  await p.place([1]);
  await bed.berth.setNodeStatus(p.pool, 'n1', 'down');
  await p.apply({ stops: [ref(1)] });
  await minutes(4, [2]);
  expect(await p.task(1)).toMatchObject({ state: 'orphaned' });
});
