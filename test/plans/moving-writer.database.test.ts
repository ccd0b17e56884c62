import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { PlanInput } from '../../lib/client/index.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

const volumes = [{ source: 'ledger', mode: 'single-writer', scope: 'pool' } as const];
const old = { taskId: 'old', serviceId: 'db', slot: 1, nodeId: 'n1' };
const placements = [{ ...old, taskId: 'new', nodeId: 'n2', volumes }];
const MOVE = { placements, stops: [{ ...old, replacedBy: 'new' }] };

let bed: RunningBerth;
let pool: string;
let count = 0;

beforeAll(async () => {
  bed = await startRunningBerth();
});
afterAll(() => bed.stop());
beforeEach(async () => {
  pool = `pool${++count}`;
  // A single rejection that counted would make a node ineligible.
  await bed.berth.registerPool({ pool, shards: 1, settings: { tracker: { threshold: 1 } } });
  await bed.berth.registerNodes(['n1', 'n2'].map((nodeId) => ({ pool, nodeId, capacity: { cpu: 10 } })));
  await submit({ placements: [{ ...old, volumes }] });
});

/** The status of the plan, followed by the codes of the nodes that reject it. */
async function submit(plan: Partial<PlanInput>): Promise<string> {
  const { status, rejectedNodes } = await bed.berth.submit({ ...plan, pool, planId: `plan${++count}` });
  return [status, ...rejectedNodes.map(({ code }) => code)].join(' ');
}

const report = (state: 'running' | 'shutdown') => bed.reportTask({ ...old, pool }, { state });
const tasksOnOldNode = async () => (await bed.berth.tasksByNode(pool, 'n1')).tasks.map(({ taskId }) => taskId);

describe('the writer of a pool volume moves to another node', () => {
  it.each([
    ['replacedBy', MOVE],
    ['allAtOnce', { placements, stops: [old], allAtOnce: true }],
  ])('not with %s, but once it has been stopped and has ended', async (_, move) => {
    await report('running');
    expect(await submit(move)).toBe('rejected volume-conflict');
    expect(await submit({ stops: [old] })).toBe('applied');
    expect([await tasksOnOldNode(), await submit(move)]).toEqual([['old'], expect.stringMatching(/ volume-conflict$/)]);
    await report('shutdown');
    expect([await tasksOnOldNode(), await submit(move)]).toEqual([[], 'applied']);
  });

  it('in one plan if nobody sends reports', async () => {
    expect(await submit(MOVE)).toBe('applied');
  });

  it.each(['disconnected', 'down'] as const)('in one plan if its node is %s', async (status) => {
    await report('running');
    await bed.berth.setNodeStatus(pool, 'n1', status);
    expect(await submit(MOVE)).toBe('applied');
  });

  it.each([
    ['marked down', () => bed.berth.setNodeStatus(pool, 'n1', 'down')],
    ['removed', () => bed.berth.removeNode(pool, 'n1', { force: true })],
  ])('without a report of its end, once the node of its dead agent is %s', async (_, giveUp) => {
    await report('running');
    await submit({ stops: [old] });
    expect(await submit({ placements })).toBe('rejected volume-conflict');
    await giveUp();
    expect(await submit({ placements })).toBe('applied');
  });
});
