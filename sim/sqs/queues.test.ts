import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { fillDiskForOneLine } from '../../test/doubles/full-disk.ts';
import type { EpochMs } from '../clock.ts';
import { Queues } from './queues.ts';

const DEAD = 'arn:aws:sqs:r:a:dead.fifo';

let directory: string;
let journalFile: string;
let now: EpochMs;
const open: Queues[] = [];

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-queues-'));
  journalFile = join(directory, 'queues.jsonl');
  now = 1_800_000_000_000 as EpochMs;
});

afterEach(() => {
  for (const queues of open.splice(0)) queues.close();
  rmSync(directory, { recursive: true });
});

/** Opens the journal. Queues that were opened before are not closed, which is like a `kill -9`. */
async function start(): Promise<Queues> {
  const queues = await Queues.open({ region: 'r', account: 'a', journalFile, clock: () => now });
  open.push(queues);
  return queues;
}

async function startWithQueue(): Promise<Queues> {
  const queues = await start();
  queues.create('dead.fifo', { FifoQueue: 'true' });
  queues.create('q.fifo', {
    FifoQueue: 'true',
    RedrivePolicy: JSON.stringify({ deadLetterTargetArn: DEAD, maxReceiveCount: 1 }),
  });
  return queues;
}

const send = (queues: Queues, body: string) =>
  queues.send('q.fifo', { body, attributes: {}, groupId: body[0], deduplicationId: body });

const bodies = async (queues: Queues, name: string) =>
  (await queues.receive(name, { max: 10 })).map(({ message }) => message.body);

describe('a journal', () => {
  test('restores queues with their attributes, messages and deduplication', async () => {
    const before = await startWithQueue();
    send(before, 'a1');
    send(before, 'b1');
    const [first] = await before.receive('q.fifo', { max: 1 });
    before.delete('q.fifo', first?.receiptHandle as string);

    const after = await start();
    expect(after.attributes('q.fifo')).toEqual(before.attributes('q.fifo'));
    expect(after.counts('q.fifo')).toEqual({ visible: 1, inFlight: 0, delayed: 0 });
    expect(send(after, 'a1').duplicate).toBe(true);
    expect(await bodies(after, 'q.fifo')).toEqual(['b1']);
  });

  test('restores a message in flight, which stays so until its visibility time-out has passed', async () => {
    const before = await startWithQueue();
    send(before, 'a1');
    const [received] = await before.receive('q.fifo', { max: 1, visibilitySeconds: 10 });
    before.changeVisibility('q.fifo', received?.receiptHandle as string, 180);
    // The second start reads what the first has compacted.
    for (const _ of [1, 2]) {
      const after = await start();
      expect(after.counts('q.fifo')).toEqual({ visible: 0, inFlight: 1, delayed: 0 });
      expect(await bodies(after, 'q.fifo')).toEqual([]);
    }
    now = (now + 180_000) as EpochMs;
    const after = await start();
    expect(await bodies(after, 'q.fifo')).toEqual([]);
    expect(await bodies(after, 'dead.fifo')).toEqual(['a1']);
  });

  test('has a dead letter in exactly one queue, wherever the file ends', async () => {
    const before = await startWithQueue();
    send(before, 'a1');
    await before.receive('q.fifo', { max: 1, visibilitySeconds: 0 });
    await before.receive('q.fifo', { max: 1 });
    const lines = readFileSync(journalFile, 'utf8').split('\n');
    for (let kept = 3; kept <= lines.length; kept += 1) {
      writeFileSync(
        journalFile,
        lines
          .slice(0, kept)
          .map((line) => `${line}\n`)
          .join(''),
      );
      const after = await start();
      const counted = after.counts('q.fifo').visible + after.counts('dead.fifo').visible;
      expect([kept, counted]).toEqual([kept, 1]);
    }
  });

  test('ignores an incomplete last line', async () => {
    send(await startWithQueue(), 'a1');
    appendFileSync(journalFile, '[{"queue":"q.fifo","change":{"kind":"sent","mess');
    const after = await start();
    expect(await bodies(after, 'q.fifo')).toEqual(['a1']);
    send(after, 'a2');
    expect((await start()).counts('q.fifo')).toEqual({ visible: 1, inFlight: 1, delayed: 0 });
  });

  test.each<[string, (queues: Queues, handle: string) => unknown]>([
    ['a send', (queues) => send(queues, 'c1')],
    ['a receive', (queues) => queues.receive('q.fifo', { max: 1 })],
    ['a delete', (queues, handle) => queues.delete('q.fifo', handle)],
    ['a change of visibility', (queues, handle) => queues.changeVisibility('q.fifo', handle, 0)],
    ['a purge', (queues) => queues.purge('q.fifo')],
    ['a change of attributes', (queues) => queues.setAttributes('q.fifo', { VisibilityTimeout: '5' })],
  ])(
    'that cannot store %s refuses its retry and all later work, and keeps what it has answered',
    async (_, operation) => {
      const before = await startWithQueue();
      send(before, 'a1');
      send(before, 'b1');
      const handle = (await before.receive('q.fifo', { max: 1 }))[0]?.receiptHandle as string;
      fillDiskForOneLine();
      const cause = `${journalFile} cannot be written: ENOSPC`;
      for (const _ of [1, 2]) expect(() => operation(before, handle)).toThrow(cause);
      for (const body of ['d1', 'e1']) expect(() => send(before, body)).toThrow(cause);
      expect((await before.failed).message).toContain(cause);
      expect((await start()).counts('q.fifo')).toEqual({ visible: 1, inFlight: 1, delayed: 0 });
    },
  );

  test('that cannot store a delivery to a waiting receive reports that, and delivers nothing', async () => {
    const queues = await start();
    queues.create('q', {});
    queues.send('q', { body: 'a', attributes: {} });
    await queues.receive('q', { max: 1, visibilitySeconds: 1 });
    now = (now + 999) as EpochMs;
    const waiting = queues.receive('q', { max: 1, waitSeconds: 20 });
    now = (now + 1) as EpochMs;
    fillDiskForOneLine();
    await queues.failed;
    queues.close();
    expect(await waiting).toEqual([]);
  });

  test('with a damaged line causes an error that names the line', async () => {
    send(await startWithQueue(), 'a1');
    const [first, ...rest] = readFileSync(journalFile, 'utf8').split('\n');
    writeFileSync(journalFile, [first, 'nonsense', ...rest].join('\n'));
    await expect(start()).rejects.toThrow(`${journalFile}:2: not a list of changes in JSON`);
  });

  test('is compacted when the queues are opened again', async () => {
    const before = await startWithQueue();
    for (let index = 0; index < 50; index += 1) {
      send(before, `a${index}`);
      const [message] = await before.receive('q.fifo', { max: 1 });
      before.delete('q.fifo', message?.receiptHandle as string);
    }
    now = (now + 5 * 60 * 1000) as EpochMs;
    await start();
    expect(readFileSync(journalFile, 'utf8').trim().split('\n')).toHaveLength(2);
  });
});

describe('a redrive allow policy', () => {
  const redrive = { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: DEAD, maxReceiveCount: 1 }) };
  const allow = (redrivePermission: string, sourceQueueArns?: string[]) => ({
    RedriveAllowPolicy: JSON.stringify({ redrivePermission, sourceQueueArns }),
  });

  test.each([
    { what: 'denyAll', policy: allow('denyAll') },
    { what: 'byQueue without it', policy: allow('byQueue', ['arn:aws:sqs:r:a:other.fifo']) },
  ])('of $what keeps a queue from using the dead-letter queue', async ({ policy }) => {
    const queues = await start();
    queues.create('dead.fifo', { FifoQueue: 'true', ...policy });
    const rejection = expect.objectContaining({
      code: 'InvalidParameterValue',
      message:
        `Value RedrivePolicy(maxReceiveCount=1, deadLetterTargetArn=${DEAD}) for parameter RedrivePolicy is invalid. ` +
        "Reason: The value for the dead-letter queue's RedriveAllowPolicy attribute prevents you from completing this request.",
    });
    expect(() => queues.create('q.fifo', { FifoQueue: 'true', ...redrive })).toThrow(rejection);
    queues.create('q.fifo', { FifoQueue: 'true' });
    expect(() => queues.setAttributes('q.fifo', redrive)).toThrow(rejection);
    expect(queues.attributes('q.fifo')).not.toHaveProperty('RedrivePolicy');
    queues.setAttributes('dead.fifo', allow('byQueue', ['arn:aws:sqs:r:a:q.fifo']));
    queues.setAttributes('q.fifo', redrive);
  });

  test('that changes to denyAll keeps messages in their queue, until it allows the queue again', async () => {
    const queues = await startWithQueue();
    send(queues, 'a1');
    queues.setAttributes('dead.fifo', allow('denyAll'));
    const receive = () => queues.receive('q.fifo', { max: 1, visibilitySeconds: 0 });
    for (const _ of [1, 2, 3]) expect(await receive()).toHaveLength(1);
    queues.setAttributes('dead.fifo', allow('allowAll'));
    expect(await receive()).toEqual([]);
    expect(await bodies(queues, 'dead.fifo')).toEqual(['a1']);
  });
});

test('time does not run backwards when the clock is set back', async () => {
  const queues = await startWithQueue();
  send(queues, 'a1');
  now = (now - 60_000) as EpochMs;
  expect(await bodies(queues, 'q.fifo')).toEqual(['a1']);
});

test('a dead letter answers a waiting receive of the dead-letter queue', async () => {
  const queues = await startWithQueue();
  send(queues, 'a1');
  await queues.receive('q.fifo', { max: 1, visibilitySeconds: 0 });
  const waiting = queues.receive('dead.fifo', { max: 1, waitSeconds: 20 });
  await queues.receive('q.fifo', { max: 1 });
  expect((await waiting).map(({ message }) => message.body)).toEqual(['a1']);
});

test('waiting receives are answered in the order of their arrival', async () => {
  const queues = await startWithQueue();
  const first = queues.receive('q.fifo', { max: 1, waitSeconds: 20 });
  const second = queues.receive('q.fifo', { max: 1, waitSeconds: 20 });
  send(queues, 'a1');
  expect((await first).map(({ message }) => message.body)).toEqual(['a1']);
  queues.endWaits('q.fifo');
  expect(await second).toEqual([]);
});

test('a receiver that has disconnected gets no message', async () => {
  const queues = await startWithQueue();
  const gone = new AbortController();
  const waiting = queues.receive('q.fifo', { max: 1, waitSeconds: 20, signal: gone.signal });
  gone.abort();
  send(queues, 'a1');
  expect(await waiting).toEqual([]);
  expect(queues.counts('q.fifo')).toEqual({ visible: 1, inFlight: 0, delayed: 0 });
});
