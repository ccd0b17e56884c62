import { describe, expect, it } from 'vitest';
import { PoolInMemory, placement, placing, SIZES, taskRef } from '../../test/beds/pool-in-memory.ts';
import { NOW } from '../../test/support/builders.ts';
import type { Account } from '../model/account.ts';
import type { PlanInput } from '../model/plan.ts';
import type { Task } from '../model/task.ts';
import { BOUNDS } from '../settings/settings.ts';

type Volume = Task['volumes'][number];

const claimOf = (mode: Volume['mode'] = 'single-writer'): Volume[] => [{ source: 'v', mode, scope: 'pool' }];
const onN2 = (taskId: string, volumes = claimOf()) => placing(taskId, 1, { nodeId: 'n2', volumes });
const stop = taskRef('old', 'n2');
const claim = placing('a', 1, { volumes: claimOf() });

function setState(pool: PoolInMemory, state: Task['state']): void {
  pool.tasks.set('web#1 old', { ...(pool.task('old') as Task), state });
}

function changeOldNode(pool: PoolInMemory, change: Partial<Account>): void {
  pool.accounts.set('n2', { ...(pool.accounts.get('n2') as Account), ...change });
}

async function messageOf(pool: PoolInMemory, plan: Partial<PlanInput>): Promise<string | undefined> {
  return (await pool.results(plan))[0]?.rejectedNodes[0]?.message;
}

describe.each(SIZES)('a plan that claims the pool volume of a stopped task, $size,', ({ allowance }) => {
  /** A pool in which the task `old` on n2 has claimed the volume. */
  async function poolWithUser(state: Task['state'] = 'running', volumes = claimOf()): Promise<PoolInMemory> {
    const pool = new PoolInMemory({ allowance });
    await pool.results(onN2('old', volumes));
    setState(pool, state);
    return pool;
  }

  it('is rejected on another node until that task has ended, which counts against no node', async () => {
    const pool = await poolWithUser();
    expect(pool.volumes.get('v')?.stopped).toBeUndefined();
    expect(await pool.verdicts({ ...claim, stops: [stop] })).toEqual(['partial volume-conflict']);
    expect([pool.task('old')?.released, pool.freeCpu('n2')]).toEqual([true, 10]);
    expect(pool.volumes.get('v')?.stopped).toEqual(['web#1 old']);
    pool.now += 3_600_000;
    expect(await messageOf(pool, claim)).toBe(
      'volume v may still be in use by task old on node n2: place again when its end is reported, or mark that node down if it is lost',
    );
    setState(pool, 'shutdown');
    expect(await pool.verdicts(claim)).toEqual(['applied']);
    expect([pool.windows.size, pool.volumes.get('v')?.stopped]).toEqual([0, undefined]);
  });

  it.each([
    ['replacedBy', { ...claim, stops: [{ ...stop, replacedBy: 'a' }] }],
    ['preemptedBy', { ...claim, preemptions: [{ ...stop, preemptedBy: 'a' }] }],
    ['allAtOnce', { ...claim, stops: [stop], allAtOnce: true }],
  ])('is told to stop it first, if it has %s', async (_, plan) => {
    const pool = await poolWithUser();
    expect(await messageOf(pool, plan)).toContain('stop it in a plan of its own');
    expect(pool.task('old')?.desiredState).toBe('running');
  });

  it.each([
    ['multi-writer', 'single-writer', 'rejected volume-conflict'],
    ['single-writer', 'reader-only', 'rejected volume-conflict'],
    ['multi-writer', 'multi-writer', 'applied'],
  ] as const)('after the stop of a %s, as %s, is %s', async (before, after, verdict) => {
    const pool = await poolWithUser('running', claimOf(before));
    const next = placing('a', 1, { volumes: claimOf(after) });
    expect(await pool.verdicts({ stops: [stop] }, next)).toEqual(['applied', verdict]);
  });

  it('is not held up by what that task writes elsewhere', async () => {
    const other: Volume = { source: 'other', mode: 'single-writer', scope: 'pool' };
    const local: Volume = { source: 'v', mode: 'reader-only', scope: 'node' };
    const pool = await poolWithUser('running', [other, ...claimOf('multi-writer')]);
    await pool.results(onN2('local', [local]));
    const next = placing('a', 1, { volumes: claimOf('multi-writer') });
    expect(await pool.verdicts({ stops: [stop, taskRef('local', 'n2')] }, next)).toEqual(['applied', 'applied']);
    expect(pool.volumes.get('v')?.stopped).toEqual(['web#1 old']);
  });

  it('waits for a task without a report only if its node has an agent', async () => {
    const [silent, reporting] = [await poolWithUser('assigned'), await poolWithUser('assigned')];
    changeOldNode(reporting, { agent: { last: { at: NOW, place: 0, message: 'm' } } });
    expect(await silent.verdicts({ ...claim, stops: [stop] })).toEqual(['applied']);
    expect(await reporting.verdicts({ stops: [stop] }, claim)).toEqual(['applied', 'rejected volume-conflict']);
  });

  it('takes it over at once on the same node, and the first task is still waited for elsewhere', async () => {
    const pool = await poolWithUser();
    const verdicts = await pool.verdicts({ ...onN2('b'), stops: [stop] }, { ...claim, stops: [taskRef('b', 'n2')] });
    expect(verdicts).toEqual(['applied', 'partial volume-conflict']);
  });

  it('is accepted, and the volume forgets that task, once it is deleted', async () => {
    const pool = await poolWithUser();
    await pool.results({ stops: [stop] });
    pool.tasks.delete('web#1 old');
    expect([await pool.verdicts(claim), pool.volumes.get('v')?.stopped]).toEqual([['applied'], undefined]);
  });

  it('does not wait for a later task with the same id, which has no claim on it', async () => {
    const pool = await poolWithUser();
    await pool.results({ stops: [stop] });
    pool.tasks.delete('web#1 old');
    await pool.results(onN2('old', []));
    setState(pool, 'running');
    expect(await pool.verdicts({ stops: [stop] }, claim)).toEqual(['applied', 'applied']);
  });

  it('does not wait for a running task that gives the volume up by an update in place', async () => {
    const pool = await poolWithUser();
    const placements = [...claim.placements, placement('old', 1, { nodeId: 'n2' })];
    expect(await pool.verdicts({ placements })).toEqual(['applied']);
  });
});

it('a pool volume lists only its last stopped tasks', async () => {
  const pool = new PoolInMemory();
  const ids = Array.from({ length: BOUNDS.stoppedPerPoolVolume + 1 }, (_, at) => `t${at}`);
  await pool.results({ placements: ids.map((id) => placement(id, 0, { volumes: claimOf('multi-writer') })) });
  await pool.results({ stops: ids.map((id) => taskRef(id)) });
  expect(pool.volumes.get('v')?.stopped).toEqual(ids.slice(1).map((id) => `web#1 ${id}`));
});
