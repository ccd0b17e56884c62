import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { BatchGetItemCommand, GetItemCommand, type GetItemInput, QueryCommand } from '@aws-sdk/client-dynamodb';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { PlanInput } from '../../../lib/client/index.ts';
import { type Item, unmarshall } from '../../../lib/store/dynamo.ts';
import { type BerthBed, startBerthBed } from '../../beds/berth.ts';
import { lacking, permissionsOf, policyFile } from '../../permissions/policies.ts';
import { documentedReads, PROTOCOL_PAGE } from '../../support/protocol-page.ts';
import { ITEMS } from './items.ts';

const schemaOf = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../docs/schemas/${name}.schema.json`, import.meta.url), 'utf8'));
const ajv = new Ajv2020({ strict: false, validateFormats: false, schemas: [schemaOf('plan')] });

/** Its names are sorted, so its JSON is the text of its fingerprint. */
const PLAN: PlanInput = {
  placements: [
    {
      cores: [0],
      nodeId: 'n1',
      payload: 'é',
      ports: [{ ip: '10.0.0.5', value: 80 }],
      serviceId: 'web',
      slot: 3,
      taskId: 't1',
      volumes: [{ mode: 'reader-only', source: 'data' }],
    },
  ],
  planId: 'p1',
  pool: 'prod',
};

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
  const { berth } = bed;
  await berth.registerPool({ pool: 'prod', shards: 1 });
  const devices = [{ id: 'gpu', healthy: false }];
  await berth.registerNode({
    pool: 'prod',
    nodeId: 'n1',
    capacity: {},
    cores: [0, 1],
    devices,
    addresses: [{ ip: '10.0.0.5' }],
    reservedPorts: '22',
  });
  await berth.push({ ...PLAN, validForSeconds: 60 });
  await bed.applyWaiting();
  const placements = Array.from({ length: 100 }, (_, slot) => ({ taskId: 't', serviceId: 'big', slot, nodeId: 'n1' }));
  await berth.push({ planId: 'large', pool: 'prod', placements });
  // Enough commits that the first leaves the pool's item.
  for (let at = 0; at < 45; at++) {
    await berth.push({ planId: `empty-${at}`, pool: 'prod' });
    await bed.applyWaiting();
  }
});
afterAll(() => bed.stop());

/** The items that the documented reads answer, as JSON has them. */
async function documentedItems(): Promise<Item[][]> {
  const commands = { GetItem: GetItemCommand, Query: QueryCommand, BatchGetItem: BatchGetItemCommand };
  const reads = documentedReads().map(async ({ operation, input }) => {
    const answer: Item = await bed.connection.dynamo.send(
      new commands[operation as 'GetItem'](input as unknown as GetItemInput),
    );
    return (answer.Items ?? Object.values(answer.Responses ?? [answer.Item]).flat()).map(unmarshall);
  });
  return JSON.parse(
    JSON.stringify(await Promise.all(reads), (_name, value) => (value instanceof Set ? [...value].sort() : value)),
  );
}

it('the reads of docs/reference/tables.md answer the items that it describes', async () => {
  const [results, pools, accounts, again, profiles, heads, changes, keys, tasks] = await documentedItems();
  const items: Record<keyof typeof ITEMS, unknown> = {
    result: results?.[0],
    pool: pools?.[0],
    account: accounts?.[0],
    profile: profiles?.[0],
    'wake-up': heads?.find(({ pool }) => pool === 'prod#wake'),
    changes: changes?.[0],
    task: tasks?.[0],
  };
  for (const [name, item] of Object.entries(items)) {
    ajv.validate(schemaOf(`${name}-item`), item);
    expect(ajv.errors, name).toBeNull();
  }
  expect(again).toEqual(accounts);
  expect(keys).toMatchObject([{ slotKey: 'prod#web#3', taskId: 't1' }]);
  expect(items).toMatchObject({
    result: {
      result: { status: 'applied' },
      fingerprint: createHash('sha256').update(JSON.stringify(PLAN)).digest('base64url'),
    },
    account: {
      claims: { 'core/0': expect.not.stringMatching('!free'), 'core/1': '!free' },
      'port/80': [expect.any(String)],
      'volume/data': [expect.any(String)],
      withdrawn: ['device/gpu', 'port/*/22'],
      index: 3,
    },
    'wake-up': { count: 1, recent: [['n1']] },
    changes: { index: 3, nodes: ['n1'] },
  });
});

it("the pool's item leads to the commits that have left it, as docs/reference/tables.md says", async () => {
  const [, pools] = await documentedItems();
  const Key = { planId: { S: pools?.[0]?.log.page.planId } };
  const answer = await bed.connection.dynamo.send(new GetItemCommand({ TableName: bed.connection.tables.plans, Key }));
  const item = unmarshall(answer.Item ?? {});
  expect(ITEMS.result.safeParse(item).success).toBe(true);
  expect(item.changes.commits[0]).toEqual({ index: 2, nodes: ['n1'] });
});

it('the policy of workers allows the reads of docs/reference/tables.md', () => {
  expect(lacking([policyFile('worker')], permissionsOf(documentedReads()))).toEqual([]);
});

it.each(['plan', 'result', ...Object.keys(ITEMS).map((name) => `${name}-item`)])(
  'the protocol names every field of the schema %s',
  (name) => {
    const { properties } = schemaOf(name);
    const fields = Object.keys({ ...properties, ...properties.placements?.items.properties });
    expect(fields.filter((field) => !PROTOCOL_PAGE.includes(`\`${field}\``))).toEqual([]);
  },
);

it('the schema of arrays takes 1 to 100 valid plans', () => {
  const validate = ajv.compile(schemaOf('plan-array'));
  const arrays = [[PLAN], Array(100).fill(PLAN), Array(101).fill(PLAN), [], [{}]];
  expect(arrays.map((array) => validate(array))).toEqual([true, true, false, false, false]);
});
