import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Pool } from '../../lib/model/pool.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import { taskKeyOf } from '../../lib/model/task.ts';
import { applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import type { ItemRef } from '../../lib/plan-applier/items.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { type BerthBed, startBerthBed } from '../beds/berth.ts';
import { type Scenario, settled, worldOf } from '../beds/stepped-appliers.ts';
import { type DatabaseFault, type FaultScript, faultAt, faultsInTurn, noFaults } from '../doubles/faults.ts';
import { faultyClient } from '../doubles/faulty-client.ts';
import { MemoryState } from '../doubles/memory-store.ts';
import { Dice, randomScenario } from '../models/plan-histories.ts';
import { checkBooks, checkWhole } from '../models/pool-properties.ts';
import { SEARCHES } from '../models/searches.ts';
import { readWorld } from '../support/dynamo-state.ts';
import { deliveryOf, invocationAt, SENT_AT } from '../support/plans.ts';
import { drawn, RUN_SEED, sized } from '../support/tries.ts';

let bed: BerthBed;
beforeAll(async () => {
  bed = await startBerthBed();
});
afterAll(() => bed.stop());

let pools = 0;
const newPool = () => `p${++pools}` as Pool['pool'];

/** Delivers all plans until one invocation gets through. Answers its number of requests. */
type Deliver = (script: FaultScript) => Promise<number>;

/** Makes the pool of `scenario`, lets `play` deliver its plans, and compares the tables with the model. */
async function inDatabase<T>(scenario: Scenario, play: (deliver: Deliver) => Promise<T>): Promise<T> {
  const { client, tables } = bed.database;
  const { state, views, committed } = settled(worldOf(scenario)).pool;
  const { pool, shards, settings } = state.pool;
  await bed.berth.registerPool({ pool, shards, settings });
  for (const node of scenario.nodes) await bed.berth.registerNode(node);
  const answers: PlanResult[] = [];
  const played = await play(async (script) => {
    const deliveries = scenario.plans.map((plan) => deliveryOf(plan));
    for (let sent = 0; ; ) {
      const faulty = faultyClient(client, ({ name }) => script({ name, number: ++sent }));
      const context = {
        ...invocationAt(SENT_AT),
        store: planStore(faulty.client, tables),
        allowance: scenario.allowance,
      };
      const applied = await Promise.race([applyPlans(deliveries, context), faulty.killed]);
      if (applied === 'killed') continue;
      expect([applied.error, applied.left, applied.parked]).toEqual([undefined, [], []]);
      answers.push(...applied.decided.map(({ result }) => result));
      return sent;
    }
  });

  const { accounts, tasks, windows, results } = await readWorld(bed.database, state.pool, [...committed.keys()]);
  const items = { ...new MemoryState(state.pool), accounts, windows };
  for (const task of tasks.values()) items.tasks.set(taskKeyOf(task), task);
  const refs = [
    ...[...state.volumes.keys()].map((key) => ({ kind: 'volume', key })),
    ...[...state.fences.keys()].map((key) => ({ kind: 'fence', key })),
  ];
  for (const { kind, key, value } of await planStore(client, tables).read(state.pool, refs as ItemRef[])) {
    if (kind === 'volume' && value) items.volumes.set(key, value);
    if (kind === 'fence' && value) items.fences.set(key, value);
  }
  checkBooks(items, views[0]);
  checkWhole(items, views[0]);
  expect([...results.values()].map(gistOf)).toEqual([...committed.values()].map(gistOf));
  for (const answer of answers) expect(answer).toEqual(results.get(answer.planId));
  return played;
}

/** Indexes depend on how the plans were batched, and a message may name any one of several holders. */
function gistOf(result: PlanResult) {
  return {
    ...result,
    index: 0,
    refreshIndex: 0,
    rejectedNodes: result.rejectedNodes.map(({ nodeId, code }) => [nodeId, code]),
  };
}

/** Two large plans and two ordinary ones on the same tasks, in a new pool. */
function example(): Scenario {
  const pool = newPool();
  const { nodes, allowance, given, plans } = SEARCHES.rivals;
  return {
    allowance,
    nodes: nodes.map((node) => ({ ...node, pool })),
    plans: [...given, ...plans].map((plan) => ({ ...plan, pool, planId: `${pool}-${plan.planId}` })),
  };
}

async function someRequests(): Promise<readonly number[]> {
  const length = await inDatabase(example(), (deliver) => deliver(noFaults));
  return drawn(
    Array.from({ length }, (_, at) => at + 1),
    4,
  );
}

const FAULTS: readonly DatabaseFault[] = [
  'conflict',
  'throttled',
  'partly-throttled',
  'nothing-processed',
  'server-error',
  'lost-before',
  'lost-after',
  'kill-before',
  'kill-after',
];

describe('plans in DynamoDB have the same outcome as in the reference model', () => {
  it('if the applier is killed after any request', async () => {
    for (const number of await someRequests())
      await inDatabase(example(), (deliver) => deliver(faultAt(number, 'kill-after')));
  });

  it('if another applier applies all of them between any two requests', async () => {
    for (const number of await someRequests()) {
      await inDatabase(example(), (deliver) => deliver(faultAt(number, { meanwhile: () => deliver(noFaults) })));
    }
  });

  it('in random histories with faults and two appliers at once', async () => {
    const dice = new Dice(RUN_SEED);
    // Together the appliers have fewer faults than a plan has tries.
    const fault = () => [...Array.from({ length: dice.random.integer(0, 9) }, () => undefined), dice.pick(FAULTS)];
    const script = () => faultsInTurn(Array.from({ length: 6 }, fault).flat());
    for (let left = sized(8, 50); left > 0; left--) {
      await inDatabase(randomScenario(dice, newPool()), (deliver) =>
        Promise.all([deliver(script()), deliver(script())]),
      );
    }
  });
});
