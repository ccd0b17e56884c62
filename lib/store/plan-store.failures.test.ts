import { TransactionCanceledException } from '@aws-sdk/client-dynamodb';
import { type DynamoDBDocumentClient, GetCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Database, startDatabase } from '../../test/beds/database.ts';
import { type FaultScript, faultAt } from '../../test/doubles/faults.ts';
import { faultyClient } from '../../test/doubles/faulty-client.ts';
import { NOW } from '../../test/support/builders.ts';
import { commitOf, refOf, resultWrite } from '../../test/support/commits.ts';
import { deliveryOf, invocationAt, poolOf } from '../../test/support/plans.ts';
import { gzip } from '../gzip.ts';
import type { PlanId, PoolName } from '../ids.ts';
import { applyPlans } from '../plan-applier/apply-plans.ts';
import type { ItemRef, WrittenKind } from '../plan-applier/items.ts';
import { dynamoClient } from './dynamo.ts';
import { pieceKey, wakeUpKey } from './keys.ts';
import { locationOf } from './plan-items.ts';
import { planStore, readResults } from './plan-store.ts';

let database: Database;
beforeAll(async () => {
  database = await startDatabase();
});
afterAll(() => database.stop());

let pools = 0;

const put = (TableName: string, Item: object) => database.client.send(new PutCommand({ TableName, Item }));

/** A pool at index 7, its next commit, and a store with the faults of `script`. */
async function start(script?: FaultScript) {
  const pool = poolOf(`failures-${++pools}`, { index: 7 });
  await put(database.tables.pools, pool);
  const { client, requests } = faultyClient(database.client, script);
  return {
    pool,
    commit: commitOf(pool, [resultWrite(pool)], { index: 8 }),
    store: planStore(client, database.tables),
    requests,
  };
}

describe('a commit', () => {
  const FAILED = 'ConditionalCheckFailed';
  it.each([
    [['TransactionConflict', FAILED], { found: [{ kind: 'result' }] }],
    [['TransactionConflict', 'None'], { name: 'ConflictError' }],
    [['None', 'ThrottlingError'], { name: 'RetryError' }],
    // An immediate retry would make the throttling worse.
    [['ProvisionedThroughputExceeded', FAILED], { name: 'RetryError' }],
    [['None', 'ValidationError'], { name: 'PermanentError' }],
    [['None', 'AReasonOfTheFuture'], { name: 'BugError' }],
    [[FAILED], { name: 'BugError' }],
    [[], { name: 'BugError' }],
  ])('of two actions that is cancelled for %j ends with %j', async (codes, expected) => {
    const { commit } = await start();
    const CancellationReasons = codes.map((Code) => ({ Code }));
    const send = () =>
      Promise.reject(new TransactionCanceledException({ message: 'cancelled', CancellationReasons, $metadata: {} }));
    const store = planStore({ send } as unknown as DynamoDBDocumentClient, database.tables);
    expect(await store.commit(commit).catch((error) => error)).toMatchObject(expected);
  });

  it('waits for its record, so that no crash or rival ends an open plan without one', async () => {
    let sent: string[] = [];
    const meanwhile = async (): Promise<void> => {
      await new Promise(setImmediate);
      sent = [...requests];
    };
    const { commit, store, requests } = await start(faultAt(1, { meanwhile }));
    await store.commit({ ...commit, record: { index: 7, nodes: [] } });
    expect(sent).toEqual(['PutItem']);
  });

  it('keeps a result for 16 days and a change log entry for an hour, and succeeds if the entry cannot be written', async () => {
    const { pool, commit, store } = await start(faultAt(1, 'denied'));
    expect(await store.commit({ ...commit, record: { index: 5, nodes: [] } })).toBe('committed');
    await store.commit({ ...commit, record: { index: 6, nodes: [] } });
    const lifeOf = async (planId: string) => {
      const { Item } = await database.client.send(
        new GetCommand({ TableName: database.tables.plans, Key: { planId } }),
      );
      return Item && Item.expiresAt - NOW / 1000;
    };
    expect(await Promise.all(['', '#5', '#6'].map((end) => lifeOf(pool.pool + end)))).toEqual([
      16 * 86_400,
      undefined,
      3_600,
    ]);
  });
});

describe('a read', () => {
  it('asks again for the keys that DynamoDB left out', async () => {
    const { pool, commit, store, requests } = await start(faultAt(2, 'partly-throttled'));
    await store.commit(commit);
    const refs = [refOf('result', 'none'), refOf('result', pool.pool)];
    expect(await store.read(pool, refs)).toEqual([refs[0], ...commit.writes]);
    expect(requests).toHaveLength(3);
  });

  it('throws a RetryError if no key was processed, instead of asking again at once', async () => {
    const { pool, store, requests } = await start(() => 'nothing-processed');
    await expect(store.read(pool, [refOf('account', 'n1')])).rejects.toMatchObject({ name: 'RetryError' });
    expect(requests).toHaveLength(1);
  });

  it('keeps what it has read, so that a large plan ends although every third request is throttled', async () => {
    const { pool, store } = await start(({ number }) =>
      number > 60 ? 'denied' : number % 3 === 0 ? 'throttled' : undefined,
    );
    const placements = Array.from({ length: 500 }, (_, at) => ({ taskId: 't', serviceId: 's', nodeId: `n${at}` }));
    const applied = await applyPlans([deliveryOf({ planId: 'wide', pool: pool.pool, placements })], {
      store,
      ...invocationAt(NOW),
    });
    expect(applied.decided[0]?.result.rejectedNodes).toHaveLength(500);
  });

  it('of results is whole or fails, because a missing result means that there is none', async () => {
    const { client } = faultyClient(database.client, faultAt(2, 'throttled'));
    const plans = Array.from({ length: 101 }, (_, at) => `p${at}` as PlanId);
    await expect(readResults({ dynamo: client, tables: database.tables }, plans)).rejects.toMatchObject({
      name: 'RetryError',
    });
  });

  it('finds no pool under the key of another item of its table', async () => {
    const { pool, store } = await start();
    await put(database.tables.pools, { pool: wakeUpKey(pool.pool) });
    expect(await store.readPool(wakeUpKey(pool.pool) as PoolName)).toBe('missing');
  });
});

describe('a damaged item', () => {
  it.each(['account', 'events', 'window', 'task', 'volume', 'fence', 'result'] as const)(
    'of kind %s is reported beside the sound ones',
    async (kind) => {
      const { pool, store } = await start();
      const ref = refOf(kind, kind === 'task' ? 'web#1 x' : 'x') as ItemRef<WrittenKind>;
      const { table, key } = locationOf(pool, ref);
      await put(database.tables[table], key);
      const sound = refOf('account', 'n1');
      expect(await store.read(pool, [ref, sound])).toEqual([
        { ...ref, damage: expect.stringContaining('malformed') },
        sound,
      ]);
    },
  );

  it.each([gzip('{}'), 'no bytes'])('of a document is reported: %#', async (bytes) => {
    const { pool, store } = await start();
    await put(database.tables.plans, { planId: pieceKey('hash', 0), pieces: 1, bytes });
    expect(await store.read(pool, [refOf('plan', 'hash')])).toMatchObject([
      { damage: expect.stringContaining('malformed') },
    ]);
  });

  it('of a pool is a BugError, so that its plans wait', async () => {
    const { pool, store } = await start();
    await put(database.tables.pools, { pool: pool.pool, index: 'seven' });
    await expect(store.readPool(pool.pool)).rejects.toMatchObject({
      name: 'BugError',
      message: expect.stringContaining(pool.pool),
    });
  });
});

describe('a plan store whose signal is aborted', () => {
  it('sends nothing more', async () => {
    const { pool, commit } = await start();
    const store = planStore(database.client, database.tables, AbortSignal.abort());
    await expect(store.commit(commit)).rejects.toMatchObject({ name: 'RetryError' });
    await expect(store.readPool(pool.pool)).rejects.toMatchObject({ name: 'RetryError' });
    expect(await planStore(database.client, database.tables).readPool(pool.pool)).toEqual(pool);
  });
});

describe('the SDK', () => {
  it('repeats a transaction whose answer was lost, and learns that it was committed', async () => {
    const { pool, commit } = await start();
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' };
    const client = dynamoClient({ endpoint: database.url, region: 'us-east-1', credentials });
    const tokens: unknown[] = [];
    // Below the SDK's retries, so that the first answer is lost on its way.
    client.middlewareStack.add(
      (next, context) => async (args) => {
        const output = await next(args);
        if (context.commandName !== 'TransactWriteItemsCommand') return output;
        const { body } = args.request as { body: Uint8Array };
        tokens.push(JSON.parse(Buffer.from(body).toString()).ClientRequestToken);
        if (tokens.length === 1) throw Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
        return output;
      },
      { step: 'deserialize', priority: 'low' },
    );
    const outcome = await planStore(client, database.tables).commit(commit);
    expect(outcome).toBe('committed');
    expect(tokens).toHaveLength(2);
    expect(new Set(tokens).size).toBe(1);
    expect(await planStore(client, database.tables).readPool(pool.pool)).toEqual({ ...pool, index: 8 });
    client.destroy();
  });

  it('gives two equal transactions different tokens', async () => {
    const { commit, store } = await start(faultAt(1, 'lost-after'));
    await expect(store.commit(commit)).rejects.toMatchObject({ name: 'RetryError' });
    // The second call is another transaction. The pool has moved, and its result is stored.
    expect(await store.commit(commit)).toMatchObject({ pool: { index: 8 }, found: [{ kind: 'result' }] });
  });
});
