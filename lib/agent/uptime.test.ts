import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Task } from '../client/index.ts';
import { hashOfTemplate, payloadText, type TemplateInput, templateSchema } from '../model/template.ts';
import { Bell } from './bell.ts';
import { owedReport } from './decide.ts';
import type { Driver } from './drivers/driver.ts';
import type { AgentOptions } from './options.ts';
import { Problems } from './problems.ts';
import { nameOfTask, type ObservedState, type TaskRecord } from './record.ts';
import { saveRecord } from './state.ts';
import { Supervisor } from './supervisor.ts';
import { shouldSaveLastSeen } from './uptime.ts';

const ref = { slotKey: 'p#s#1', serviceId: 's' };
const task = { ...ref, state: 'assigned', desiredState: 'running', resources: {}, version: 1 } as Task;
const name = nameOfTask(task);
const EXITED: ObservedState = { is: 'exited', status: 1 };

/** A node with one task, which starts in the first round. */
function nodeWith(template: TemplateInput = {}, stored: Partial<TaskRecord> = {}) {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(stateDir, { recursive: true });
  });
  const parsed = templateSchema.parse({ driver: 'process', ...template });
  saveRecord(stateDir, { name, task, wanted: 'run', seenAt: 0, template: parsed, ...stored });
  const runtime = { observed: { is: 'absent' } as ObservedState | undefined, isHealthy: false };
  const driver = {
    look: async () => (runtime.observed ? new Map([[name, runtime.observed]]) : Promise.reject(new Error('away'))),
    prepare: async () => undefined,
    remove: async () => undefined,
    check: async () => ({ isHealthy: runtime.isHealthy }),
    start: async () => {
      runtime.observed = { is: 'running', handle: 'h' };
      return 'h';
    },
  } as unknown as Driver;
  const options = { stateDir, log: () => undefined } as unknown as AgentOptions;
  const parts = { options, drivers: { process: driver }, problems: new Problems(() => undefined), bell: new Bell() };
  const newAgent = () => new Supervisor({ ...parts, onNews: () => undefined });
  let agent = newAgent();
  /** Runs supervisor rounds until a record passes `test`, without advancing the clock. */
  const until = async (test: (record: TaskRecord) => unknown) => {
    while (!agent.records.some(test)) await agent.round().then(() => vi.advanceTimersByTimeAsync(0));
  };
  return Object.assign(runtime, {
    async start() {
      agent.learn({ version: '', run: [task], stop: [], ended: [] });
      await until(({ handle }) => handle);
    },
    async watch(seconds: number) {
      for (let passed = 0; passed < seconds; passed += 2) {
        await vi.advanceTimersByTimeAsync(2000);
        await agent.round().then(() => vi.advanceTimersByTimeAsync(0));
      }
    },
    async restartAfter(seconds: number) {
      await vi.advanceTimersByTimeAsync(seconds * 1000);
      agent = newAgent();
    },
    owed: () => agent.records.map(owedReport)[0],
    async reportedAfter(observed: ObservedState) {
      runtime.observed = observed;
      await until(({ end }) => end);
      await agent.close();
      await vi.advanceTimersByTimeAsync(3_600_000);
      return agent.records.map(owedReport)[0];
    },
  });
}

it('a task whose exit is noticed at once is reported with its full run time, however late the report is sent', async () => {
  const node = nodeWith();
  await node.start();
  await node.watch(30);
  await vi.advanceTimersByTimeAsync(1000);
  expect(await node.reportedAfter(EXITED)).toMatchObject({ state: 'failed', ranSeconds: 31 });
});

it("a task's run time excludes the time in which the runtime did not respond", async () => {
  const node = nodeWith();
  await node.start();
  await node.watch(30);
  node.observed = undefined;
  await node.watch(700);
  expect(await node.reportedAfter(EXITED)).toMatchObject({ ranSeconds: 30 });
});

it.each([
  [0, EXITED],
  [30, EXITED],
  [900, { is: 'absent' } as const],
])(
  'a restarted agent reports at least 80 percent of the %i s for which the previous agent saw the task run',
  async (seconds, observed) => {
    const node = nodeWith();
    await node.start();
    await node.watch(seconds);
    await node.restartAfter(600);
    const ranSeconds = (await node.reportedAfter(observed))?.ranSeconds;
    expect(ranSeconds).toBeGreaterThanOrEqual(seconds * 0.8);
    expect(ranSeconds).toBeLessThanOrEqual(seconds);
  },
);

it("a task's run time includes the agent's downtime if the restarted agent finds it running", async () => {
  const node = nodeWith();
  await node.start();
  await node.restartAfter(600);
  await node.watch(2);
  expect(await node.reportedAfter(EXITED)).toMatchObject({ ranSeconds: 602 });
});

it.each([
  [true, 20],
  [false, undefined],
])("a task's run time excludes the time before it is healthy (becomes healthy: %s)", async (isHealthy, ranSeconds) => {
  const node = nodeWith({ healthcheck: { command: ['true'], startPeriodSeconds: 900, startIntervalSeconds: 1 } });
  await node.start();
  await node.watch(100);
  node.isHealthy = isHealthy;
  await node.watch(22);
  expect((await node.reportedAfter(EXITED))?.ranSeconds).toBe(ranSeconds);
});

describe('a task with a health check', () => {
  async function healthyFor20Seconds(intervalSeconds = 5) {
    const node = nodeWith({ healthcheck: { command: ['true'], intervalSeconds, retries: 3 } });
    node.isHealthy = true;
    await node.start();
    await node.watch(22);
    return node;
  }

  describe.each([
    ['its agent is down', (node) => node.restartAfter(600)],
    ['its agent is frozen', () => vi.advanceTimersByTimeAsync(600_000)],
    [
      'its runtime does not answer',
      async (node) => {
        const { observed } = node;
        node.observed = undefined;
        await node.watch(600);
        node.observed = observed;
      },
    ],
  ] as [string, (node: ReturnType<typeof nodeWith>) => Promise<unknown>][])('while %s', (_name, interrupt) => {
    it.each([
      [false, 16, 22],
      [true, 620, 630],
    ])(
      'counts that time as run time only if it passes a check afterwards (passes: %s)',
      async (isHealthy, least, most) => {
        const node = await healthyFor20Seconds();
        node.isHealthy = isHealthy;
        await interrupt(node);
        await node.watch(8);
        const ranSeconds = (await node.reportedAfter(EXITED))?.ranSeconds;
        expect(ranSeconds).toBeGreaterThanOrEqual(least);
        expect(ranSeconds).toBeLessThanOrEqual(most);
      },
    );
  });

  it('counts a pause of the agent as run time if no check was due during it', async () => {
    const node = await healthyFor20Seconds(3600);
    await vi.advanceTimersByTimeAsync(600_000);
    await node.watch(2);
    expect((await node.reportedAfter(EXITED))?.ranSeconds).toBe(622);
  });

  it('counts as running until its end if the agent has seen it fail its checks', async () => {
    const node = await healthyFor20Seconds(30);
    node.isHealthy = false;
    await node.watch(50);
    expect((await node.reportedAfter(EXITED))?.ranSeconds).toBe(70);
  });
});

it("a task's run time excludes the time in which its container may have been paused", async () => {
  const node = nodeWith();
  await node.start();
  await node.restartAfter(600);
  node.observed = { is: 'running', handle: 'h', isPaused: true };
  await node.watch(2);
  expect(await node.reportedAfter(EXITED)).toMatchObject({ ranSeconds: 0 });
});

it('no run time is reported for a task that only an older agent has seen running', async () => {
  const node = nodeWith({}, { startedAt: 0, handle: 'h' });
  await node.restartAfter(5000);
  expect(await node.reportedAfter(EXITED)).not.toHaveProperty('ranSeconds');
});

it('the record of a task that runs for a day is written fewer than 50 times', () => {
  const times = Array.from({ length: 43_200 }, (_, round) => round * 2000);
  const stored = times.filter((sightedAt) =>
    shouldSaveLastSeen({ startedAt: 0, sightedAt } as TaskRecord, sightedAt + 2000),
  );
  expect(stored.length).toBeLessThan(50);
});

describe('a task that Berth shows as running', () => {
  const payload = payloadText({
    template: hashOfTemplate(templateSchema.parse({ image: 'a' })),
    sequence: 1,
    failures: 0,
    delaySeconds: 0,
  });

  it.each([
    [590, { payload }, undefined],
    [600, { payload }, { state: 'running', ranSeconds: 602 }],
    [600, { payload, stayedUp: true }, undefined],
    [600, { payload: 'of another worker' }, undefined],
  ])(
    "is reported again after ten minutes, if it is the scheduler's and is not yet recorded as stable (%#)",
    async (seconds, fields, report) => {
      const node = nodeWith({}, { task: { ...task, state: 'running', ...fields }, startedAt: 0, handle: 'h' });
      node.observed = { is: 'running', handle: 'h' };
      await node.restartAfter(seconds);
      await node.watch(2);
      expect(node.owed()).toEqual(report && expect.objectContaining(report));
    },
  );
});
