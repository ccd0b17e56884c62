import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Berth, PlanInput, PlanResult } from '../../lib/client/index.ts';
import type { TrackerSettings } from '../../lib/model/pool.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

/** The loop of hashicorp/nomad#13017: workers choose a node again and again that rejects their plans. */

let bed: RunningBerth;
let berth: Berth;

beforeAll(async () => {
  bed = await startRunningBerth();
  ({ berth } = bed);
});
afterAll(() => bed.stop());

/** Makes a pool of two good nodes, and of bad ones that take no tasks but look best to a worker that ignores task limits. */
async function makePool(pool: string, bad: number, tracker: Partial<TrackerSettings>): Promise<void> {
  await berth.registerPool({ pool, settings: { tracker } });
  const node = (nodeId: string, cpu: number) => ({ nodeId, pool, capacity: { cpu, memory: 4096 } });
  await berth.registerNodes([
    ...Array.from({ length: bad }, (_, at) => ({ ...node(`bad-${at}`, 2000), maxTasks: 0 })),
    node('good-0', 8000),
    node('good-1', 8000),
  ]);
}

function planFor(pool: string, planId: string, nodeId: string): PlanInput {
  const task = { taskId: `${planId}-task`, serviceId: `${pool}-service`, slot: 1, nodeId, resources: { cpu: 100 } };
  return { planId: `${pool}-${planId}`, pool, placements: [task] };
}

/** The best fit: the schedulable node with the least cpu left. */
async function choose(pool: string, atLeast: number): Promise<string> {
  const { nodes } = await berth.snapshot(pool, { atLeast });
  const [best] = nodes.filter(({ schedulable }) => schedulable).sort((a, b) => (a.free.cpu ?? 0) - (b.free.cpu ?? 0));
  return best?.nodeId ?? '';
}

/** One evaluation: a worker plans again after every rejection, on a snapshot of at least the result's `refreshIndex`. */
async function evaluate(pool: string, tries: number): Promise<PlanResult[]> {
  const results: PlanResult[] = [];
  let index = 0;
  for (let at = 0; at < tries; at++) {
    const result = await berth.submit(planFor(pool, `try-${at}`, await choose(pool, index)));
    results.push(result);
    if (result.status === 'applied') break;
    index = result.refreshIndex;
  }
  return results;
}

test('a node that keeps rejecting plans becomes ineligible at the rejection threshold, and the next plan is applied', async () => {
  await makePool('tracked', 1, { threshold: 5 });
  const results = await evaluate('tracked', 20);
  expect(results.map(({ status }) => status)).toEqual([...Array(5).fill('rejected'), 'applied']);
  expect(results.map(({ ineligibleNodes }) => ineligibleNodes)).toEqual([[], [], [], [], ['bad-0'], []]);

  const { account, profile } = await berth.node('tracked', 'bad-0');
  expect(account.eligibility).toBe('ineligible');
  expect(profile?.events.map(({ message }) => message)).toEqual(['made ineligible: rejected 5 times in 300 seconds']);
});

test('with the rejection tracker disabled, a node that rejects every plan stays eligible', async () => {
  await makePool('untracked', 1, { threshold: 5, enabled: false });
  const results = await evaluate('untracked', 15);
  expect(new Set(results.map(({ status }) => status))).toEqual(new Set(['rejected']));
  expect((await berth.node('untracked', 'bad-0')).account.eligibility).toBe('eligible');
});

test('the rate limit lets ten nodes be made ineligible at once, and an eleventh later', async () => {
  await makePool('many', 11, { threshold: 2 });
  const reject = async (round: number, at: number) =>
    (await berth.submit(planFor('many', `round-${round}-${at}`, `bad-${at}`))).ineligibleNodes;
  const ineligible: string[][] = [];
  for (let at = 0; at < 11; at++) {
    expect(await reject(1, at)).toEqual([]);
    ineligible.push([...(await reject(2, at))]);
  }
  expect(ineligible.slice(0, 10)).toEqual(Array.from({ length: 10 }, (_, at) => [`bad-${at}`]));
  expect(ineligible[10]).toEqual([]);

  await berth.changePool('many', { tracker: { markRatePerSecond: 1000 } });
  expect(await reject(3, 10)).toEqual(['bad-10']);
});

test('a node that an operator makes eligible again starts with a rejection count of zero', async () => {
  await makePool('again', 1, { threshold: 3 });
  await evaluate('again', 10);
  await berth.setEligibility('again', 'bad-0', 'eligible');
  const results: string[][] = [];
  for (let at = 0; at < 3; at++) {
    results.push([...(await berth.submit(planFor('again', `later-${at}`, 'bad-0'))).ineligibleNodes]);
  }
  expect(results).toEqual([[], [], ['bad-0']]);
});

test('a node becomes eligible again after the time that its pool sets', async () => {
  await berth.registerPool({ pool: 'timed', settings: { tracker: { threshold: 1 }, ineligibleForSeconds: 60 } });
  await berth.registerNode({ nodeId: 'n', pool: 'timed', capacity: { cpu: 100 } });
  const big = { ...planFor('timed', 'big', 'n') };
  await berth.submit({
    ...big,
    placements: big.placements?.map((task) => ({ ...task, resources: { cpu: 1000 } })) ?? [],
  });
  await bed.pass(58);
  expect((await berth.submit(planFor('timed', 'early', 'n'))).status).toBe('rejected');
  await bed.pass(2);
  expect((await berth.submit(planFor('timed', 'late', 'n'))).status).toBe('applied');
});
