import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import type { Connection } from '../../lib/client/connection.ts';
import { exercise } from '../../lib/client/doctor/exercise.ts';
import { LEASE_MS } from '../../lib/client/doctor/lease.ts';
import { mappingsIn } from '../../lib/client/doctor/mappings.ts';
import { EXERCISE_POOL } from '../../lib/model/exercise-pool.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';
import { drawn, sized } from '../support/tries.ts';

/** Runs of `berth doctor --exercise` that do not reach their end. `test/engine/exercise.test.ts` has the command. */

/** Lambda calls them all enabled, whatever they do. */
const MAPPINGS = mappingsIn([], 'Berth').map((one) => ({
  ...one,
  found: { uuid: one.name, state: 'Enabled', functionName: one.job },
}));
const PATIENCE = { timeoutMs: 30_000 };

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
  await bed.berth.registerPool({ pool: 'prod' });
});
afterEach(() => bed.disabled.clear());
afterAll(() => bed?.stop());

/** Once all messages are worked off, only the user's pool is there, unchanged, and nothing is parked. */
async function expectClean(): Promise<void> {
  await bed.settle();
  const { pools, services, problems, backlog } = await bed.berth.status();
  expect({ pools: pools.map(({ pool }) => pool), services, problems }).toEqual({
    pools: ['prod'],
    services: [],
    problems: [],
  });
  expect(backlog.filter(({ waiting, inFlight }) => waiting + inFlight > 0)).toEqual([]);
  expect(await bed.berth.services()).toEqual([]);
  expect((await bed.berth.pool('prod')).index).toBe(1);
}

/** Each mapping, the step that is the first to need it, and the step before that. */
const FIRST_NEEDS = [
  ['plans', 'plan', 'prepare'],
  ['reports', 'report', 'rejection'],
  ['oldTasks', 'reaper', 'report'],
  ['sweeps', 'sweep', 'reaper'],
  ['definitions', 'service', 'sweep'],
  ['evaluations', 'service', 'sweep'],
  ['nodes', 'placement', 'service'],
  ['tasks', 'replacement', 'placement'],
  ['timers', 'timer', 'replacement'],
] as const;

it.each(drawn(FIRST_NEEDS, 3))(
  'an exercise whose mapping %s is enabled but does nothing fails the step %s, and late messages do no harm',
  async (name, step, before) => {
    const results = [];
    for await (const result of exercise(bed.connection, MAPPINGS, PATIENCE)) {
      results.push(result);
      // The clean-up needs the sweeps.
      if (result.step === 'sweep') bed.disabled.delete('sweeps');
      if (result.step !== before) continue;
      // Otherwise a late message of an earlier step could do the work of this one.
      await bed.settle();
      bed.disabled.add(name);
    }
    expect(results.filter(({ outcome }) => outcome !== 'passed' && outcome !== 'not-run')).toMatchObject([
      { step, kind: 'late', mappings: expect.arrayContaining([expect.objectContaining({ name })]) },
    ]);
    bed.disabled.clear();
    await expectClean();
  },
);

/** A connection that dies right after its `writes`th write. Its clock is slow, so its lease has ended by then. */
function dyingAfter(writes: number): Connection & { isDead(): boolean } {
  const { connection } = bed;
  let left = writes;
  const mortal = <C extends { send: unknown }>(client: C): C =>
    Object.assign(Object.create(client), {
      send(command: { input: { Item?: { runId?: string } } }, options: object) {
        if (left <= 0) return Promise.reject(new Error('killed'));
        if (/Put|Update|Write|Send/.test(command.constructor.name) && !command.input.Item?.runId) left--;
        return (client.send as (...all: object[]) => unknown)(command, options);
      },
    });
  const systemClock = () => (bed.now - LEASE_MS) as EpochMs;
  return {
    ...connection,
    dynamo: mortal(connection.dynamo),
    sqs: mortal(connection.sqs),
    systemClock,
    isDead: () => left <= 0,
  };
}

it('an exercise cleans up after runs that were killed, whose pool is no problem meanwhile', async () => {
  // After every thirtieth write, or after every seventh in `npm run test:long`.
  for (let writes = 1, isKilled = true; isKilled; writes += sized(30, 7)) {
    const connection = dyingAfter(writes);
    for await (const _ of exercise(connection, MAPPINGS, PATIENCE));
    isKilled = connection.isDead();
    expect((await bed.berth.status()).problems).toEqual([]);
    expect(await bed.command('node list')).toMatchObject({ status: 0 });
    const next = new AbortController();
    const passed: string[] = [];
    const patience = { ...PATIENCE, signal: next.signal };
    for await (const { step, outcome } of exercise(bed.connection, MAPPINGS, patience)) {
      if (outcome === 'passed') passed.push(step);
      // The preparation itself removes what the killed run has left, so only the new node is there.
      if (step === 'prepare') expect((await bed.berth.snapshot(EXERCISE_POOL)).nodes).toHaveLength(1);
      next.abort();
    }
    expect(passed, `killed after ${writes} writes`).toEqual(['prepare', 'clean up']);
    await expectClean();
  }
});
