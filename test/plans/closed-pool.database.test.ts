import { afterAll, beforeAll, expect, it } from 'vitest';
import type { PoolSpecInput } from '../../lib/client/index.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { berthCommand } from '../support/command.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const register = async (pool: string, settings?: PoolSpecInput['settings']): Promise<number | undefined> =>
  (await bed.berth.registerPool({ pool, settings })).settings.ineligibleForSeconds;

it('nodes made ineligible by rejections accept work again after an hour, unlike one that an operator made ineligible', async () => {
  const pool = 'ci';
  const nodes = ['n1', 'n2'];
  await register(pool, { tracker: { threshold: 1 } });
  await bed.berth.registerNodes(nodes.map((nodeId) => ({ pool, nodeId, capacity: { cpu: 1 } })));
  const rejectionsOf = async (planId: string, cpu: number): Promise<string[] | undefined> => {
    const placements = nodes.map((nodeId) => ({ taskId: planId, serviceId: 'job', nodeId, resources: { cpu } }));
    await bed.berth.push({ planId, pool, placements });
    await bed.applyWaiting();
    return (await bed.berth.result(planId))?.rejectedNodes.map(({ nodeId, code }) => `${nodeId} ${code}`);
  };
  await rejectionsOf('too-large', 2);
  await bed.berth.setEligibility(pool, 'n2', 'ineligible');
  bed.now = (bed.now + 3_599_000) as EpochMs;
  expect(await rejectionsOf('early', 1)).toEqual(['n1 node-ineligible', 'n2 node-ineligible']);
  bed.now = (bed.now + 1_000) as EpochMs;
  expect(await rejectionsOf('later', 1)).toEqual(['n2 node-ineligible']);
});

it.each([
  [undefined, 3600],
  [60, 60],
  ['never', undefined],
] as const)(
  'a pool registered with ineligibleForSeconds %s stores %s, and keeps that until it is removed',
  async (given, stored) => {
    const pool = `with-${given}`;
    expect(await register(pool, { ineligibleForSeconds: given })).toBe(stored);
    expect(await register(pool, { stopRelease: 'terminal' })).toBe(stored);
    await bed.berth.removePool(pool);
    expect(await register(pool)).toBe(3600);
  },
);

it('registering a pool without ineligibleForSeconds does not undo a concurrent registration that sets it', async () => {
  await Promise.all([register('raced'), register('raced', { ineligibleForSeconds: 'never' })]);
  expect((await bed.berth.pool('raced')).settings).not.toHaveProperty('ineligibleForSeconds');
  await Promise.all([register('raced'), register('raced', { ineligibleForSeconds: 60 })]);
  expect((await bed.berth.pool('raced')).settings.ineligibleForSeconds).toBe(60);
});

it('berth pool set defaults the ineligible time to an hour, and accepts "never" for a new or an existing pool', async () => {
  const set = async (line: string): Promise<string> => (await berthCommand(bed.env, `pool set ${line}`.split(' '))).out;
  expect(await set('one --create')).toMatch(/ineligible for +3600 s/);
  for (const line of ['one', 'two --create']) {
    expect(await set(`${line} --ineligible-for never`)).toMatch(/ineligible for +until an operator/);
  }
  await expect(register('one', { ineligibleForSeconds: 'always' as never })).rejects.toThrow(
    'settings.ineligibleForSeconds: expected a whole number of seconds, or "never", got "always"',
  );
});
