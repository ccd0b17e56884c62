import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { ServiceName, ServiceNames, ServiceNamesOptions } from '../../../client/index.ts';
import { templateSchema } from '../../../model/template.ts';
import { storeError } from '../../../store/errors.ts';
import { AGENT, type AgentOptions } from '../../options.ts';
import { Problems } from '../../problems.ts';
import type { TaskRecord } from '../../record.ts';
import { RemoteNames } from './remote-names.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const dbAt = (address: string) =>
  ({ serviceId: 'shop_db', stack: 'shop', networks: [], addresses: [address] }) as unknown as ServiceName;

const recordOf = (serviceId: string, network = 'back', more = {}) =>
  ({
    task: { serviceId },
    template: templateSchema.parse({ image: 'i', networks: [{ name: network, aliases: ['web'] }] }),
    ...more,
  }) as TaskRecord;

function newNode() {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const node = {
    stateDir,
    records: [recordOf('shop_web')],
    answer: async (): Promise<ServiceNames> => ({ stamp: '1', stacks: ['shop'], names: [dbAt('10.0.0.2')] }),
    reads: [] as (ServiceNamesOptions & { stacks: readonly string[] })[],
    warnings: [] as string[],
    changes: 0,
    start(pool = 'prod') {
      const serviceNames = (_pool: string, stacks: readonly string[], options: ServiceNamesOptions) => {
        node.reads.push({ stacks, ...options });
        return node.answer();
      };
      const options = { stateDir, pool, berth: { serviceNames }, signal: new AbortController().signal };
      const problems = new Problems((line) => node.warnings.push(line));
      const parts = { options: options as unknown as AgentOptions, problems, records: () => node.records };
      return new RemoteNames(parts, () => node.changes++);
    },
  };
  return node;
}

async function pollFor(names: RemoteNames, minutes: number): Promise<void> {
  for (let ms = 0; ms < minutes * 60_000; ms += AGENT.namesMs) {
    await names.poll();
    vi.advanceTimersByTime(AGENT.namesMs);
  }
}

it('reads service addresses only for stacks that have a container on a user-defined network', async () => {
  const node = newNode();
  node.records = [recordOf('ended_web', 'back', { end: {} }), recordOf('plain_web', 'bridge'), recordOf('mailer')];
  const names = node.start();
  await names.poll();
  expect(node.reads).toEqual([]);
  node.records.push(recordOf('my_shop_web'));
  await pollFor(names, 2);
  expect(node.reads.map(({ stacks }) => stacks)).toEqual(Array(24).fill(['my_shop']));
  expect(node.reads[1]).toMatchObject({ since: { stamp: '1' }, consistent: false });
  expect(node.changes).toBe(1);
});

it('keeps cached service addresses through an outage and a restart, but ignores those of another pool or in a damaged file', async () => {
  const node = newNode();
  await node.start().poll();
  node.answer = () => Promise.reject(new Error('no route'));
  const names = node.start();
  await names.poll();
  expect(names.names).toEqual([dbAt('10.0.0.2')]);
  expect(node.start('test').names).toEqual([]);
  writeFileSync(join(node.stateDir, 'names.json'), '{"pool":"prod","stacks":[],"names":[{}]}');
  expect(node.start().names).toEqual([]);
});

it('gives containers that start together one consistent read, and lets them start if it hangs', async () => {
  const node = newNode();
  const names = node.start();
  await Promise.all([names.refresh(), names.refresh()]);
  expect([node.reads, names.names]).toMatchObject([[{ consistent: true }], [dbAt('10.0.0.2')]]);
  node.answer = () => new Promise(() => undefined);
  const refreshed = names.refresh().then(() => 'started');
  await vi.advanceTimersByTimeAsync(AGENT.namesWaitMs);
  expect([await refreshed, node.reads.length]).toEqual(['started', 2]);
});

it.each([{}, { stamp: '1', isLocal: true }])(
  'if no service spans nodes (%j), reads addresses only once a minute, except just after a container starts',
  async (pool) => {
    const node = newNode();
    node.answer = async () => ({ ...pool, stacks: ['shop'], names: [] });
    const names = node.start();
    await pollFor(names, 11);
    expect(node.reads).toHaveLength(12 + 10);
    await names.refresh();
    await pollFor(names, 1);
    expect(node.reads).toHaveLength(22 + 1 + 12);
  },
);

it('warns once if IAM denies reading service addresses, and recovers when it is allowed', async () => {
  const node = newNode();
  const { answer } = node;
  const denied = () => Object.assign(new Error(`request ${node.reads.length}`), { name: 'AccessDeniedException' });
  node.answer = () => Promise.reject(storeError(denied()));
  const names = node.start();
  await pollFor(names, 5);
  await names.refresh();
  expect([node.reads.length, node.warnings]).toEqual([5, [expect.stringContaining('only within this node')]]);
  node.answer = answer;
  await names.poll();
  expect(names.names).toEqual([dbAt('10.0.0.2')]);
});

it('reads the service addresses again when a task of the node is told to stop', async () => {
  const node = newNode();
  node.records = [recordOf('shop_web', 'back', { name: 'a', wanted: 'run' })];
  const names = node.start();
  await names.poll();
  for (const wanted of ['run', 'stop', 'stop']) {
    node.records = [recordOf('shop_web', 'back', { name: 'a', wanted })];
    names.refreshAfterStops();
    await vi.advanceTimersByTimeAsync(1);
  }
  expect(node.reads.map(({ consistent }) => consistent)).toEqual([false, true]);
});

it('a service name resolves to the task that is being replaced if the service has no other', async () => {
  const node = newNode();
  const db = dbAt('10.0.0.2');
  node.answer = async () => ({
    stamp: '1',
    stacks: ['shop'],
    names: [{ ...db, addresses: [], leaving: db.addresses }],
  });
  const names = node.start();
  await names.poll();
  expect(names.names).toMatchObject([{ addresses: ['10.0.0.2'] }]);
});
