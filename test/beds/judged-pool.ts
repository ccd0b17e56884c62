import type { NodeSpec } from '../../lib/model/node.ts';
import type { Plan } from '../../lib/model/plan.ts';
import type { Pool, StopRelease } from '../../lib/model/pool.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import type { Decision, StoredDecision } from '../../lib/plan-applier/decision.ts';
import type { CommitRequest, StoreResponse } from '../../lib/plan-applier/run.ts';
import { MemoryState } from '../doubles/memory-store.ts';
import { writeAsOther } from '../doubles/other-writers.ts';
import { checkMoves } from '../models/atomic-moves.ts';
import { afterOther, keyOf, type OtherWrite, type PoolModel } from '../models/pool-model.ts';
import {
  checkBooks,
  checkSame,
  checkSlots,
  checkWhole,
  judgeDecision,
  type Views,
  violated,
} from '../models/pool-properties.ts';
import { poolOf } from '../support/plans.ts';

/** A pool in memory beside its model. It is a value: each write answers a new one, or throws if it breaks a property. */
export interface JudgedPool {
  readonly state: MemoryState & { readonly pool: Pool };
  readonly views: Views;
  readonly allowance: number;
  /** Every plan that may be delivered, by id. */
  readonly plans: ReadonlyMap<string, Plan>;
  /** The results of the plans that are committed, in that order. An open plan is here from its commit point on. */
  readonly committed: ReadonlyMap<string, PlanResult>;
}

export interface PoolSetup {
  readonly nodes: readonly NodeSpec[];
  /** Most actions of one transaction. */
  readonly allowance: number;
  /** Default `plan`. */
  readonly stopRelease?: StopRelease;
  /** Rejections that make a node ineligible. Default 100. */
  readonly threshold?: number;
  /** Nodes that may be made ineligible. Default 1. */
  readonly marks?: number;
}

export function judgedPool(
  { nodes, allowance, stopRelease = 'plan', threshold = 100, marks = 1 }: PoolSetup,
  plans: readonly Plan[],
): JudgedPool {
  const settings = { stopRelease, tracker: { threshold, markBurst: marks } };
  const state = new MemoryState(poolOf(String(nodes[0]?.pool), { settings })) as JudgedPool['state'];
  let model: PoolModel = {
    nodes: new Map(),
    tasks: new Map(),
    fences: new Map(),
    removedServices: [],
    stopRelease,
    threshold,
    marks,
  };
  for (const spec of nodes) {
    writeAsOther(state, { do: 'register', spec });
    model = afterOther(model, { do: 'register', spec });
  }
  return {
    state,
    allowance,
    views: [model],
    plans: new Map(plans.map((plan) => [plan.planId, plan])),
    committed: new Map(),
  };
}

/** The stored result of a plan. */
export function resultIn({ state }: JudgedPool, planId: string): PlanResult | undefined {
  const item = state.plans.get(planId);
  return item && 'result' in item ? item.result : undefined;
}

/** All copies share the documents: those never change, and nobody reads one before the pool's item names it. */
function copyOf(state: JudgedPool['state']): JudgedPool['state'] {
  const copy = Object.assign(new MemoryState(state.pool), { pool: state.pool, documents: state.documents });
  for (const name of ['accounts', 'events', 'windows', 'tasks', 'volumes', 'fences', 'lanes', 'plans'] as const) {
    const items: Map<string, unknown> = copy[name];
    for (const [key, value] of state[name]) items.set(key, value);
  }
  return copy;
}

/** The pool after a transaction of an applier, and the answer to it. */
export function afterCommit(pool: JudgedPool, request: CommitRequest): { pool: JudgedPool; answer: StoreResponse } {
  const state = copyOf(pool.state);
  const outcome = state.commit(request.commit);
  if (outcome !== 'committed') return { pool, answer: { type: 'cancelled', ...outcome } };
  checkPart(pool, request);
  const committed = new Map(pool.committed);
  let { views } = pool;
  const decisions = decisionsOf(pool.state.pool, state, request);
  for (const decision of decisions) {
    const { planId, rejectedNodes, index } = decision.result;
    const plan = pool.plans.get(planId);
    if (!plan || committed.has(planId)) violated('Once', `${planId} is committed again`);
    const next = pool.state.pool.index + 1;
    checkSame('In order', `the index of ${planId} and of the pool`, [index, state.pool.index], [next, next]);
    if (rejectedNodes[0]?.code !== 'abandoned') views = judgeDecision(views, plan, decision);
    committed.set(planId, decision.result);
  }
  // Only a try lets other appliers go on with what they have read.
  const isTry = pool.state.pool.open !== undefined && state.pool.open?.phase === 'undecided';
  return {
    pool: checked({ ...pool, state, committed, views: isTry ? views : [views[0]] }),
    answer: { type: 'written' },
  };
}

/** Only the parts of an open plan can tear a move apart. Any other commit is checked to be whole. */
function checkPart({ state, plans, committed, views, allowance }: JudgedPool, { commit }: CommitRequest): void {
  const { open } = state.pool;
  if (open?.phase !== 'decided') return;
  const claims = [...plans.values()].flatMap(({ placements }) => placements.flatMap((one) => one.volumes));
  const volumes = new Set(claims.flatMap(({ scope, source }) => (scope === 'pool' ? source : []))).size;
  for (const [planId, plan] of plans) {
    if (committed.get(planId)?.index !== open.index) continue;
    const placed = plan.placements.map(keyOf).filter((key) => views[0].tasks.get(key)?.placedBy === planId);
    checkMoves(plan, new Set(placed), { commit, allowance, volumes });
  }
}

/** The decisions that a transaction has committed. */
function decisionsOf(
  before: Pool,
  { pool, documents }: JudgedPool['state'],
  { outcomes }: CommitRequest,
): readonly Decision[] {
  if (before.open?.phase === 'decided') return [];
  if (pool.open?.phase !== 'decided') return outcomes as Decision[];
  const stored = documents.get(pool.open.decision) as StoredDecision;
  return [stored, ...(stored.followers ?? []).map(({ decision }) => decision)];
}

/** The pool after a write by somebody else; undefined if that cannot happen now. */
export function afterWrite(pool: JudgedPool, write: OtherWrite): JudgedPool | undefined {
  const state = copyOf(pool.state);
  if (isAmbiguous(pool, write) || !writeAsOther(state, write)) return undefined;
  const [model, ...earlier] = pool.views;
  const isSeenByAll = state.pool.index > pool.state.pool.index || state.pool.open?.phase === 'decided';
  const others = isSeenByAll ? [] : [...earlier.map((view) => afterOther(view, write)), ...pool.views];
  return checked({ ...pool, state, views: [afterOther(model, write), ...others] });
}

/** True if a result would not show on which side of the write its plan was decided, although the effects differ. */
function isAmbiguous({ views, plans, committed }: JudgedPool, write: OtherWrite): boolean {
  if (write.do === 'eligible') return views.some(({ nodes }) => nodes.get(write.node)?.eligible);
  if (write.do !== 'reap' || views.every(({ tasks }) => tasks.get(write.task)?.ended)) return false;
  return [...plans.values()].some(
    ({ planId, placements }) => !committed.has(planId) && placements.some((task) => keyOf(task) === write.task),
  );
}

function checked(pool: JudgedPool): JudgedPool {
  const { state, views, plans, committed } = pool;
  const { open } = state.pool;
  const isOpen = (planId: string) => open?.phase === 'decided' && committed.get(planId)?.index === open.index;
  for (const planId of plans.keys()) {
    const [stored, expected] = [resultIn(pool, planId), isOpen(planId) ? undefined : committed.get(planId)];
    if (stored !== expected) checkSame('Once', `the result of ${planId}`, stored, expected);
  }
  checkBooks(state, views[0]);
  const batch = [...committed.keys()].filter(isOpen);
  for (const plan of plans.values()) {
    if (isOpen(plan.planId)) checkSlots(state, plan, batch.slice(batch.indexOf(plan.planId) + 1));
  }
  if (open?.phase !== 'decided') checkWhole(state, views[0]);
  return pool;
}
