import { DeleteItemCommand, PutItemCommand } from '@aws-sdk/client-dynamodb';
import { marshall } from '@aws-sdk/util-dynamodb';
import { describe, expect, test, vi } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { numbered, StreamBed } from '../../test/beds/stream.ts';
import { Streams } from '../dynamodb/streams.ts';
import { MovableClock } from '../functions/movable-clock.ts';
import { BUNDLE_FILES } from '../test-assembly.ts';

const bed = StreamBed.use();

/** Prints each record. */
const SHOW =
  'export const handler = async ({ Records }) => { for (const one of Records) console.log(JSON.stringify(one)); };';

describe('a change', () => {
  test('has the format of Lambda: attributes in DynamoDB JSON, times in seconds', async () => {
    await bed.start({ handler: SHOW });
    const Key = marshall({ p: 'a', s: '1' });
    const Item = {
      ...Key,
      ...marshall({ n: 1.5, b: Buffer.from('xy'), l: [Buffer.from('z'), null], m: { set: new Set(['q']) } }),
    };
    await bed.dynamodb.send(new PutItemCommand({ TableName: 'Things', Item }));
    await bed.dynamodb.send(new DeleteItemCommand({ TableName: 'Things', Key }));
    await bed.work();
    const NewImage = {
      ...Key,
      n: { N: '1.5' },
      b: { B: 'eHk=' },
      l: { L: [{ B: 'eg==' }, { NULL: true }] },
      m: { M: { set: { SS: ['q'] } } },
    };
    const [inserted, removed] = bed.got();
    expect(inserted).toEqual({
      eventID: expect.stringMatching(/^[0-9a-f]{32}$/),
      eventName: 'INSERT',
      eventVersion: '1.1',
      eventSource: 'aws:dynamodb',
      awsRegion: 'us-east-1',
      dynamodb: {
        ApproximateCreationDateTime: expect.any(Number),
        Keys: Key,
        NewImage,
        SequenceNumber: '1',
        SizeBytes: expect.any(Number),
        StreamViewType: 'NEW_AND_OLD_IMAGES',
      },
      eventSourceARN: expect.stringMatching(/:table\/Things\/stream\//),
    });
    expect(Math.abs(inserted.dynamodb.ApproximateCreationDateTime * 1000 - bed.now)).toBeLessThan(600_000);
    expect(removed).toMatchObject({
      eventName: 'REMOVE',
      dynamodb: { Keys: Key, OldImage: NewImage, SequenceNumber: '2' },
    });
    expect(removed.dynamodb).not.toHaveProperty('NewImage');
    expect(removed).not.toHaveProperty('userIdentity');
    expect(removed.eventID).not.toBe(inserted.eventID);
  });

  test.each(['the engine', 'another program'])('by %s ends the rest of a quiet stream', async (writer) => {
    const [polls, reads] = [vi.spyOn(Streams.prototype, 'writesTo'), vi.spyOn(Streams.prototype, 'read')];
    const counted = vi.spyOn(Streams.prototype, 'countWrite');
    if (writer === 'another program') counted.mockReturnValue();
    await bed.start();
    bed.engine.eventSources.resume();
    await expect.poll(() => polls.mock.calls.length - reads.mock.calls.length).toBeGreaterThan(2);
    await bed.put('a/1');
    await expect.poll(() => bed.got()).toHaveLength(1);
    expect(counted).toHaveBeenCalledWith('Things');
  });

  test('that passes no filter causes no invocation, and is counted', async () => {
    const pattern = (value: unknown) => ({
      Pattern: JSON.stringify({ dynamodb: { NewImage: { does: { S: [value] } } } }),
    });
    await bed.start({ mapping: { FilterCriteria: { Filters: [pattern('x'), pattern('yy')] } } });
    await bed.put('a/1', 'a/2 n', 'a/3 z');
    await bed.work();
    expect(bed.got()).toEqual([]);
    expect(bed.engine.functions.get('Worker')?.statistics.invocations).toBe(0);
    expect(bed.counts()).toMatchObject({
      PolledEventCount: 3,
      FilteredOutEventCount: 3,
      InvokedEventCount: 0,
      invocations: 0,
    });
    await bed.engine.eventSources.pause();
    await bed.put('a/4 x', 'a/5', 'a/6 yy');
    await bed.work();
    expect(bed.got()).toEqual([['a/4 x', 'a/6 yy']]);
    expect(bed.counts()).toMatchObject({
      PolledEventCount: 6,
      FilteredOutEventCount: 4,
      InvokedEventCount: 2,
      invocations: 1,
    });
  });

  test('by TTL is marked as the service’s own, and a delete by a client is not', async () => {
    const clock = new MovableClock();
    await bed.start({ handler: SHOW, functionClock: clock });
    const at = Math.floor(bed.now / 1000);
    const item = (s: string, expiresAt: number) =>
      bed.dynamodb.send(new PutItemCommand({ TableName: 'Things', Item: marshall({ p: 'a', s, expiresAt }) }));
    await Promise.all([
      item('soon', at + 3_600),
      item('late', at + 90_000),
      item('mine', at + 3_600),
      item('ancient', 1),
    ]);
    expect(await bed.engine.expire()).toBe(0);
    await bed.dynamodb.send(new DeleteItemCommand({ TableName: 'Things', Key: marshall({ p: 'a', s: 'mine' }) }));
    await item('mine', at + 3_600);
    clock.set((bed.now + 86_400_000) as EpochMs);
    expect(await bed.engine.expire()).toBe(2);
    await bed.work();
    const removed = bed.got().filter(({ eventName }) => eventName === 'REMOVE');
    const [byUser, ...byTtl] = removed.map((record) => [record.dynamodb.Keys.s.S, record.userIdentity]);
    expect(byUser).toEqual(['mine', undefined]);
    const identity = { type: 'Service', principalId: 'dynamodb.amazonaws.com' };
    expect(byTtl.sort()).toEqual([
      ['mine', identity],
      ['soon', identity],
    ]);
  });
});

describe('batches', () => {
  test('have all present changes in order, up to the size in the mapping', async () => {
    await bed.start({ mapping: { BatchSize: 3 } });
    await bed.put(...numbered(7));
    await bed.work();
    expect(bed.got()).toEqual([['a/1', 'a/2', 'a/3'], ['a/4', 'a/5', 'a/6'], ['a/7']]);
  });

  test('fit into the size limit of an invocation', async () => {
    const handler = 'export const handler = async ({ Records }) => { console.log(Records.length); };';
    await bed.start({ handler });
    const large = 'x'.repeat(380_000);
    for (let s = 1; s <= 20; s += 1) {
      await bed.dynamodb.send(
        new PutItemCommand({ TableName: 'Things', Item: marshall({ p: 'a', s: String(s), large }) }),
      );
    }
    await bed.work();
    // 16 changes of about 380 kB fit into 6 MiB.
    expect(bed.got()).toEqual([16, 4]);
  });

  test('are delivered when their window ends, or when a caller waits for idle', async () => {
    await bed.start({ mapping: { MaximumBatchingWindowInSeconds: 300 } });
    bed.engine.eventSources.resume();
    await bed.put('a/1');
    await expect.poll(() => bed.counts().PolledEventCount).toBe(1);
    expect(bed.got()).toEqual([]);
    bed.passSeconds(300);
    await expect.poll(() => bed.got()).toEqual([['a/1']]);
    await bed.put('a/2');
    await bed.engine.eventSources.idle();
    expect(bed.got()).toEqual([['a/1'], ['a/2']]);
  });

  // Each invocation waits for the other. If only one ran at a time, it would time out.
  const MEETING = `${BUNDLE_FILES}
    export const handler = async ({ Records: [{ dynamodb: { Keys } }] }) => {
      leave('met-' + Keys.s.S);
      await until(() => found('met-') === 2);
    };`;

  test('of different lanes run at the same time', async () => {
    await bed.start({ handler: MEETING, mapping: { ParallelizationFactor: 10, BatchSize: 1 } });
    // These items of one partition have different lanes.
    await bed.put('a/1', 'a/3');
    await bed.work();
    expect(bed.problems()).toEqual([]);
  });

  test('keep the order of each item, whatever its lane', async () => {
    await bed.start({ mapping: { ParallelizationFactor: 10, BatchSize: 2 } });
    const items = Array.from('abcdefghijkl', (p) => `${p}/1`);
    const marks = ['first', 'once', 'third', 'fourth', 'fifth'];
    for (const mark of marks) await bed.put(...items.map((item) => `${item} ${mark}`));
    await bed.work();
    const firsts = [...new Set(bed.got().flat())];
    for (const item of items) {
      expect(firsts.filter((id) => id.startsWith(item))).toEqual(marks.map((mark) => `${item} ${mark}`));
    }
    expect(bed.counts().PolledEventCount).toBe(60);
  });

  test('of one lane run one after the other', async () => {
    await bed.start({ mapping: { BatchSize: 1 } });
    await bed.put('a/1 wait', 'b/1');
    bed.engine.eventSources.resume();
    await expect.poll(() => bed.got()).toHaveLength(1);
    await expect.poll(() => bed.counts().PolledEventCount).toBe(2);
    expect(bed.engine.functions.get('Worker')?.statistics.running).toBe(1);
    bed.go();
    await bed.engine.eventSources.idle();
    expect(bed.got()).toEqual([['a/1 wait'], ['b/1']]);
  });
});

test('reads of the stream are not metered', async () => {
  await bed.start();
  await bed.put('a/1');
  await bed.work();
  expect(bed.engine.meter.read().Worker).toEqual({});
  expect(Object.keys(bed.engine.meter.read().client ?? {})).toEqual(['PutItem']);
});
