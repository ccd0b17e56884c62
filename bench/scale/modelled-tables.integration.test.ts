import { afterEach, beforeEach, expect, it } from 'vitest';
import { ModelledTables } from './modelled-tables.ts';
import { ProcessClock } from './process-clock.ts';

const TableName = 'Berth-Nodes';
let clock: ProcessClock;
let tables: ModelledTables;

beforeEach(async () => {
  clock = new ProcessClock();
  tables = await ModelledTables.start(clock);
});
afterEach(() => tables.stop());

const keyOf = (shard: string, node: number): object => ({ poolShard: { S: shard }, nodeId: { S: `n${node}` } });
/** An item of just under 100 KB: 100 write units, or 25 read units. */
const itemOf = (shard: string, node = 0): object => ({ ...keyOf(shard, node), filler: { S: 'x'.repeat(102_000) } });
const transaction = (...items: object[]) =>
  tables.answer('TransactWriteItems', { TransactItems: items.map((Item) => ({ Put: { TableName, Item } })) });

/** The requests that succeed in the second after the first second's units are used up. */
function steadyRate(send: () => Promise<{ readonly status: number }>): Promise<number> {
  return clock.run(async () => {
    while ((await send()).status === 200);
    let succeeded = 0;
    for (const end = clock.now + 1000; clock.now < end; ) if ((await send()).status === 200) succeeded++;
    return succeeded;
  });
}

it('lets a partition key take 1,000 write units a second', async () => {
  const put = () => tables.answer('PutItem', { TableName, Item: itemOf('a') });
  expect(await steadyRate(put)).toBe(10);
  expect([...tables.throttled.keys()]).toEqual([TableName]);
});

it('charges double for the writes of a transaction', async () => {
  expect(await steadyRate(() => transaction(itemOf('a')))).toBe(5);
});

it('lets a partition key take 3,000 read units a second', async () => {
  await clock.run(() => transaction(...[0, 1, 2, 3].map((node) => itemOf('a', node))));
  const query = {
    TableName,
    KeyConditionExpression: 'poolShard = :shard',
    ExpressionAttributeValues: { ':shard': { S: 'a' } },
    ProjectionExpression: 'nodeId',
    ConsistentRead: true,
  };
  expect(await steadyRate(() => tables.answer('Query', query))).toBe(30);
});

it('throttles no other key', async () => {
  const statuses = await clock.run(async () => {
    await transaction(...[0, 1, 2, 3, 4, 5].map((node) => itemOf('a', node)));
    return [(await transaction(itemOf('a'))).status, (await transaction(itemOf('b'))).status];
  });
  expect(statuses).toEqual([400, 200]);
});

it('overlaps transactions, but cancels one that meets another on an item', async () => {
  const answers = await clock.run(() => Promise.all([0, 1, 0].map((node) => transaction(keyOf('a', node)))));
  expect(answers.map(({ status }) => status)).toEqual([200, 200, 400]);
  expect(answers[2]?.body.CancellationReasons).toMatchObject([{ Code: 'TransactionConflict' }]);
  expect(clock.now).toBe(25);
});
