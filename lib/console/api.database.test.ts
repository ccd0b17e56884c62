import { setImmediate as turn } from 'node:timers/promises';
import { DynamoDBDocumentClient } from '@aws-sdk/lib-dynamodb';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type BerthBed, startBerthBed } from '../../test/beds/berth.ts';
import { placed } from '../../test/support/running.ts';
import { type ConsoleApi, openApi } from './api.ts';
import { type Answers, QUESTIONS, type Question } from './questions.ts';
import type { Reading } from './shared-answers.ts';

/** The pace of the console on a virtual clock, with two pools and five nodes. */

const TABS = ['status', 'nodes?pool=prod', 'tasks?pool=prod', 'whyNode?pool=prod&node=n1', 'events?last=86400000'];

let bed: BerthBed;
let api: ConsoleApi;
let now: number;
/** The calls that the console has begun. */
let calls: { readonly mock: { readonly results: readonly { readonly value: unknown }[] } }[];

const addNodes = (pool: string, count: number) =>
  bed.berth.registerNodes(
    Array.from({ length: count }, (_, at) => ({ pool, nodeId: `n${at}`, capacity: { cpu: 4000 } })),
  );

beforeEach(async () => {
  bed = await startBerthBed();
  for (const pool of ['prod', 'test']) await bed.berth.registerPool({ pool });
  await Promise.all([addNodes('prod', 3), addNodes('test', 2)]);
  now = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  calls = Object.values<Question>(QUESTIONS).map((question) => vi.spyOn(question, 'read'));
  calls.push(vi.spyOn(DynamoDBDocumentClient.prototype, 'send'));
  api = openApi({ env: bed.env, explain: String });
});
afterEach(async () => {
  vi.restoreAllMocks();
  api.close();
  await bed.stop();
});

async function ask<T>(question: string): Promise<Reading<T> | undefined> {
  const [name = '', query] = question.split('?');
  return (await api.answer(name, new URLSearchParams(query))) as Reading<T> | undefined;
}

/** Lets a second pass in which the tabs ask. Returns the status that they got, as it was before the reads of that second. */
async function second(): Promise<Reading<Answers['status']> | undefined> {
  now += 1000;
  const [status] = await Promise.all(TABS.map(ask<Answers['status']>));
  await Promise.allSettled(calls.flatMap(({ mock }) => mock.results.map(({ value }) => value)));
  await turn();
  return status;
}

/** Lets time pass until the pools count as quiet, and the status has just been read. */
async function untilJustRead(): Promise<void> {
  for (let seconds = 0; seconds < 20; seconds++) await second();
  while (((await second())?.ageMs ?? 0) > 1000);
}

it.each([
  ['a new pool', () => bed.berth.registerPool({ pool: 'fresh' }), /"pool":"fresh"/],
  ['a node that is down', () => bed.berth.setNodeStatus('test', 'n1', 'down'), /"code":"node-down"/],
  [
    'a service that waits for the scheduler',
    () => bed.berth.apply('test', [{ serviceId: 'late', template: { image: 'web' } }]),
    /"late"/,
  ],
])('%s shows within 15 s', async (_, change, text) => {
  await untilJustRead();
  expect(JSON.stringify(await second())).not.toMatch(text);
  await change();
  for (let seconds = 0; seconds < 12; seconds++) await second();
  expect(JSON.stringify(await second())).toMatch(text);
});

it('reads the status of a larger installation only at its share of the requests', async () => {
  await addNodes('prod', 70);
  await untilJustRead();
  expect((await second())?.everyMs).toBeGreaterThan(60_000);
});

it('finds the tasks of all pools with one request, the whole id first, and none for a text that is no id', async () => {
  for (const [slot, taskId] of ['t1', 't10', 'u1'].entries()) {
    bed.now++;
    await placed(bed, { taskId, slot, nodeId: 'n1' });
  }
  await bed.berth.push({ planId: 'other', pool: 'test', placements: [{ taskId: 't11', serviceId: '', nodeId: 'n1' }] });
  await bed.applyWaiting();
  const found = async (id: string) =>
    (await ask<Answers['foundTasks']>(`foundTasks?id=${id}`))?.value?.tasks.map(
      ({ pool, taskId }) => `${pool} ${taskId}`,
    );
  expect(await found('no id')).toEqual([]);
  expect(await found('t1')).toEqual(['prod t1', 'test t11', 'prod t10']);
  const sent = vi.mocked(DynamoDBDocumentClient.prototype.send).mock.calls;
  expect(sent.filter(([{ input }]) => JSON.stringify(input).includes('begins_with(taskId'))).toHaveLength(1);
});

it.each([
  ['01JAB', '01jab'],
  ['web-1', 'WEB'],
  ['Web-1', 'Web'],
])('finds the task %s by %s', async (taskId, id) => {
  await placed(bed, { taskId, slot: 1, nodeId: 'n1' });
  expect((await ask<Answers['foundTasks']>(`foundTasks?id=${id}`))?.value?.tasks).toMatchObject([{ taskId }]);
});
