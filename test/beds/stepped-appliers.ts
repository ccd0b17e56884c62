import type { PlanInput } from '../../lib/model/plan.ts';
import type { Pool } from '../../lib/model/pool.ts';
import type { Commit, FoundItem } from '../../lib/plan-applier/items.ts';
import type { Delivery } from '../../lib/plan-applier/plan-message.ts';
import type { Run, StoreRequest, StoreResponse } from '../../lib/plan-applier/run.ts';
import { afterResponse, newRun, nextStep } from '../../lib/plan-applier/steps.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { OtherWrite } from '../models/pool-model.ts';
import { checkSame, violated } from '../models/pool-properties.ts';
import { deliveryOf, SENT_AT } from '../support/plans.ts';
import { afterCommit, afterWrite, type JudgedPool, judgedPool, type PoolSetup, resultIn } from './judged-pool.ts';

/**
 * The real steps of the applier, a queue and a judged pool, moved one request at a time. A world is a value, so a test can
 * go on from one moment in many ways. Every function throws if a property is broken.
 */

/** The functions that move a world. A test may replace them by mutated or memoized ones. */
export const MACHINE = { nextStep, afterResponse, afterCommit, afterWrite };
export type Machine = typeof MACHINE;

export interface Scenario extends PoolSetup {
  /** Plans that are applied before anything else happens. */
  readonly given?: readonly PlanInput[];
  /** The plans of the queue, in order. */
  readonly plans: readonly PlanInput[];
}

/** An invocation whose next request has not arrived yet. */
export interface Applier {
  readonly run: Run;
  readonly request: StoreRequest;
  /** The items of a read that were read before the others. */
  readonly early: readonly FoundItem[];
  /** The answers to those of its parts that have arrived, by their position. */
  readonly arrived?: Readonly<Record<number, StoreResponse>>;
}

export interface World {
  readonly machine: Machine;
  readonly allowance: number;
  readonly now: EpochMs;
  readonly pool: JudgedPool;
  readonly appliers: readonly Applier[];
  readonly queue: readonly Delivery[];
  readonly deadLetters: readonly Delivery[];
  /** The ids of the plans that were never a dead letter, in the order in which they must take effect. */
  readonly order: readonly string[];
}

/** No test needs as many requests in a row. */
export const MOST_STEPS = 1_000;

export function worldOf(scenario: Scenario): World {
  const [given = [], queue = []] = [scenario.given, scenario.plans].map((plans) =>
    plans?.map((plan) => deliveryOf(plan)),
  );
  const plans = [...given, ...queue].map(({ content }) => {
    if ('problems' in content) throw new Error(`the scenario has an invalid plan: ${JSON.stringify(content.problems)}`);
    return content.plan;
  });
  const world: World = {
    machine: MACHINE,
    allowance: scenario.allowance,
    now: SENT_AT,
    pool: judgedPool(scenario, plans),
    appliers: [],
    queue: given,
    deadLetters: [],
    order: plans.map(({ planId }) => planId),
  };
  return { ...settled(world), queue };
}

/** Starts an applier with the first `batch` messages; with none it is a resume message. `cached` may be out of date. */
export function started(world: World, batch = Infinity, cached?: Pool): World {
  const run = newRun(world.pool.state.pool.pool, world.queue.slice(0, batch), world.allowance);
  return continued(world, { ...run, pool: cached });
}

/** Starts an operator's attempt to abandon the open plan, if there is one. */
export function abandoning(world: World): World {
  const { pool, open } = world.pool.state.pool;
  return open ? continued(world, { ...newRun(pool, [], world.allowance), abandon: open.planId }) : world;
}

/** Starts an operator's discard of the first dead letter, which is to give it the result `abandoned`. */
export function discarding(world: World): World {
  const deliveries = world.deadLetters.slice(0, 1).map((delivery) => ({ ...delivery, abandoned: true }));
  return continued(world, newRun(world.pool.state.pool.pool, deliveries, world.allowance));
}

function continued(world: World, from: Run): World {
  const { run, request } = world.machine.nextStep(from, world.now);
  if (request) return { ...world, appliers: [...world.appliers, { run, request, early: [] }] };
  for (const { reason } of run.parked) violated('Nothing lost', `a plan is parked: ${reason}`);
  for (const { delivery, result } of run.decided) {
    checkSame('Nothing lost', `the answer to ${delivery.planId}`, result, resultIn(world.pool, delivery.planId));
  }
  // Lambda deletes the messages when the invocation has ended.
  const isLeft = ({ planId }: Delivery) => !run.decided.some(({ delivery }) => delivery.planId === planId);
  return { ...world, queue: world.queue.filter(isLeft), deadLetters: world.deadLetters.filter(isLeft) };
}

const UNANSWERED: StoreResponse = { type: 'unanswered', error: new Error('no answer') };

/** The positions of the parts that `applier` has sent side by side, and that have not arrived yet. */
export function partsUnderWay({ request, arrived = {} }: Applier): number[] {
  return request.type === 'parts' ? [...request.commits.keys()].filter((at) => !arrived[at]) : [];
}

/**
 * The request of `applier` arrives and is answered, unless one of the two is `lost`. Of several parts only one arrives: that
 * at the position `part`, by default the last, since lanes must not rely on their order.
 */
export function stepped(world: World, applier: Applier, lost?: 'request' | 'answer', part?: number): World {
  const { request } = applier;
  if (request.type === 'parts') {
    const at = part ?? (partsUnderWay(applier).at(-1) as number);
    const one = {
      ...applier,
      request: { type: 'commit', commit: request.commits[at] as Commit, outcomes: [] } as const,
    };
    const { pool, answer } = lost === 'request' ? { pool: world.pool, answer: UNANSWERED } : performed(world, one);
    const next = { ...applier, arrived: { ...applier.arrived, [at]: lost ? UNANSWERED : answer } };
    const others = { ...killed(world, applier), pool };
    if (partsUnderWay(next).length > 0) return { ...others, appliers: [...others.appliers, next] };
    const answers = Object.values(next.arrived);
    return continued(others, world.machine.afterResponse(applier.run, request, { type: 'each', answers }));
  }
  const { pool, answer } = lost === 'request' ? { pool: world.pool, answer: UNANSWERED } : performed(world, applier);
  if (pool.committed.size > world.pool.committed.size) checkCommits(world, pool, applier.run);
  const run = world.machine.afterResponse(applier.run, applier.request, lost ? UNANSWERED : answer);
  return continued({ ...killed(world, applier), pool }, run);
}

function performed({ pool, machine }: World, { request, early }: Applier): { pool: JudgedPool; answer: StoreResponse } {
  switch (request.type) {
    case 'read-pool':
      return { pool, answer: { type: 'pool', pool: pool.state.pool } };
    case 'read': {
      const found = request.refs.map(
        (ref) => early.find(({ kind, key }) => kind === ref.kind && key === ref.key) ?? pool.state.read(ref),
      );
      return { pool, answer: { type: 'found', found } };
    }
    case 'put-document': {
      const { key, value } = request.document;
      if (!pool.state.documents.has(key)) pool.state.documents.set(key, JSON.parse(JSON.stringify(value)));
      return { pool, answer: { type: 'written' } };
    }
    case 'commit':
      return machine.afterCommit(pool, request);
    case 'parts':
      throw new Error('parts arrive one by one');
  }
}

function checkCommits({ order, pool: before }: World, { committed }: JudgedPool, run: Run): void {
  const ids = [...committed.keys()].filter((planId) => order.includes(planId));
  checkSame('In order', 'the order of the commits', ids, order.slice(0, ids.length));
  const asked = run.abandon ?? run.pending.find(({ abandoned }) => abandoned)?.planId;
  const isTired = run.pool !== 'missing' && (run.pool?.open?.tries ?? 0) >= APPLIER.decideTries;
  for (const { planId, rejectedNodes } of [...committed.values()].slice(before.committed.size)) {
    const [first] = rejectedNodes;
    if (first?.code === 'abandoned' && planId !== asked && !isTired) violated('Nothing lost', first.message);
  }
}

/** `applier` has read `items` of its read, and gets the others later. */
export function partlyRead(world: World, applier: Applier, items: readonly FoundItem[]): World {
  const torn = { ...applier, early: [...applier.early, ...items] };
  return { ...world, appliers: world.appliers.map((other) => (other === applier ? torn : other)) };
}

/** Ends an applier without a trace. Default: all of them. */
export function killed(world: World, applier?: Applier): World {
  return { ...world, appliers: applier ? world.appliers.filter((other) => other !== applier) : [] };
}

/** The first message becomes a dead letter, even if an applier still works on it. */
export function deadLettered(world: World): World {
  const [first, ...queue] = world.queue;
  if (!first) return world;
  return {
    ...world,
    queue,
    deadLetters: [...world.deadLetters, first],
    order: world.order.filter((id) => id !== first.planId),
  };
}

export function redriven(world: World): World {
  return { ...world, queue: [...world.queue, ...world.deadLetters], deadLetters: [] };
}

/** The world after a write by somebody else; the same one if that cannot happen now. */
export function written(world: World, write: OtherWrite): World {
  const pool = world.machine.afterWrite(world.pool, write);
  if (!pool) return world;
  // An applier that starts later cannot see the pool as it was before.
  return { ...world, pool: world.appliers.length > 0 ? pool : { ...pool, views: [pool.views[0]] } };
}

/** True if a message waits, or a resume message is due. */
export function hasWork({ queue, pool }: World): boolean {
  return queue.length > 0 || pool.state.pool.open !== undefined;
}

/** The world before each further request of its appliers, which run one after the other, and after the last. */
export function momentsOf(start: World): World[] {
  const moments = [start];
  let world = start;
  for (let applier = world.appliers.at(-1); applier; applier = world.appliers.at(-1)) {
    world = stepped(world, applier);
    if (moments.push(world) > MOST_STEPS) violated('Ends', `an applier sends ${applier.request.type} for ever`);
  }
  return moments;
}

/** Lets the appliers run to their ends, the one that has moved last first. */
export function finished(world: World): World {
  return momentsOf(world).at(-1) ?? world;
}

/** Lets the appliers end. One more invocation without faults must then finish all the work. */
export function settled(start: World): World {
  const world = finished(started(finished(start)));
  if (hasWork(world)) violated('Ends', 'an undisturbed applier has left work');
  return world;
}
