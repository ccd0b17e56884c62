import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PlanInput } from '../../lib/model/plan.ts';
import { type ApplyResult, applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import type { PlanStore } from '../../lib/plan-applier/items.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import type { EpochMs } from '../../lib/time.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { fail, placement, stepOf, taskRef } from '../beds/pool-in-memory.ts';
import { type DatabaseFault, type FaultScript, faultAt, noFaults } from '../doubles/faults.ts';
import { faultyClient } from '../doubles/faulty-client.ts';
import { deliveryOf, invocationAt } from '../support/plans.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

const ports = [{ ip: '10.0.0.1', value: 80 }];
const volumes = [{ source: 'v', mode: 'single-writer', scope: 'pool' } as const];

/** An open plan between two ordinary ones. It moves a volume, passes on a port, and makes a node ineligible. */
const PLANS: readonly Partial<PlanInput>[] = [
  { placements: [placement('old', 10, { nodeId: 'n2', ports, volumes })] },
  {
    fence: 1,
    stops: [taskRef('old', 'n2')],
    placements: [
      placement('a', 3, { volumes, replaces: 'old' }),
      placement('b', 4, { nodeId: 'n2', slot: 2, ports }),
      placement('c', 11, { nodeId: 'n3', slot: 3 }),
    ],
  },
  { placements: [placement('d', 6, { nodeId: 'n2', slot: 4 })] },
];

let pools = 0;
async function newPool(): Promise<string> {
  const pool = `faults-${++pools}`;
  await bed.berth.registerPool({ pool, shards: 1, settings: { tracker: { threshold: 1 } } });
  await bed.berth.registerNodes(['n1', 'n2', 'n3'].map((nodeId) => ({ pool, nodeId, capacity: { cpu: 10 } })));
  return pool;
}

/** One invocation with all plans. Only its pauses move the clock. */
function invoke(pool: string, script: FaultScript = noFaults): Promise<ApplyResult | 'killed'> {
  const { client, killed } = faultyClient(bed.database.client, script);
  const deliveries = PLANS.map((plan, at) => deliveryOf({ ...plan, pool, planId: `${pool}-${at}`, evalId: pool }));
  const sleep = async (ms: number) => {
    bed.now = (bed.now + Math.ceil(ms)) as EpochMs;
  };
  const store = planStore(client, bed.database.tables);
  return Promise.race([
    killed,
    applyPlans(deliveries, { ...invocationAt(bed.now), store, clock: () => bed.now, sleep, allowance: 5 }),
  ]);
}

async function expectEnded(pool: string, applied: ApplyResult | 'killed'): Promise<void> {
  const decided = ['applied', 'partial', 'applied'].map((status) => ({ result: { status } }));
  // The last plan is committed with the open one, unless that was left undecided.
  expect(applied).toMatchObject({
    decided,
    error: undefined,
    pool: { index: expect.toBeOneOf([3, 4]), marks: { left: 9 } },
  });
  const { nodes } = await bed.berth.snapshot(pool);
  expect(nodes.map(({ free, eligibility }) => `${free.cpu} ${eligibility}`)).toEqual([
    '7 eligible',
    '0 eligible',
    '10 ineligible',
  ]);
  expect(await bed.berth.audit(pool)).toMatchObject({ tasks: 3, drifts: [], volumes: [], openPlan: undefined });
}

describe('plans in DynamoDB take effect once and in order', () => {
  it('if the applier is killed after any request', async () => {
    let number = 1;
    for (let isKilled = true; isKilled; number++) {
      const pool = await newPool();
      isKilled = (await invoke(pool, faultAt(number, 'kill-after'))) === 'killed';
      await expectEnded(pool, await invoke(pool));
    }
    expect(number).toBeGreaterThan(15);
  });

  it.each(['lost-after', 'conflict', 'partly-throttled', 'server-error'] as const)(
    'if every other request is %s',
    async (fault) => {
      const pool = await newPool();
      await expectEnded(pool, await invoke(pool, ({ number }) => (number % 2 === 0 ? fault : undefined)));
    },
  );

  it('with two appliers at once', async () => {
    const pool = await newPool();
    await Promise.all([invoke(pool), invoke(pool)]);
    await expectEnded(pool, await invoke(pool));
  });

  it.each([1, 6, 13])(
    'if the database throttles for 30 seconds from request %i on; the invocation ends in time',
    async (from) => {
      const pool = await newPool();
      const start = bed.now;
      const kinds: DatabaseFault[] = ['throttled', 'partly-throttled', 'nothing-processed'];
      let requests = 0;
      const script = () =>
        ++requests >= from && bed.now < start + 30_000 ? kinds[requests % kinds.length] : undefined;
      expect(await invoke(pool, script)).toMatchObject({ parked: [], error: { name: 'OutOfTimeError' } });
      expect(bed.now).toBe(start + 25_000);
      await expectEnded(pool, await invoke(pool, script));
    },
  );
});

it("and a batch that is still being written is shown as open, and is not covered by a snapshot's index", async () => {
  const pool = await newPool();
  const real = planStore(bed.database.client, bed.database.tables);
  const store: PlanStore = { ...real, commit: (commit) => (stepOf(commit) === 'end' ? fail() : real.commit(commit)) };
  const deliveries = PLANS.map((plan, at) => deliveryOf({ ...plan, pool, planId: `${pool}-${at}`, evalId: pool }));
  await applyPlans(deliveries, { ...invocationAt(bed.now), store, allowance: 5 });
  const follower = `${pool}-2`;
  expect(await bed.berth.planRecord(follower)).toMatchObject({ kind: 'open', open: { planId: follower, index: 3 } });
  expect(await bed.berth.abandonPlan(pool)).toMatchObject({ kind: 'open', open: { phase: 'decided' } });
  expect([await bed.berth.result(follower), (await bed.berth.snapshot(pool)).index]).toEqual([undefined, 2]);
  await expectEnded(pool, await invoke(pool));
});
