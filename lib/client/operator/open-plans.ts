import type { PlanId, PoolName } from '../../ids.ts';
import type { OpenPlan } from '../../model/pool.ts';
import type { PlanResult } from '../../model/result.ts';
import { type ApplyContext, abandonPlan } from '../../plan-applier/apply-plans.ts';
import { eventsOf } from '../../plan-applier/events.ts';
import { storeUnsentEvents } from '../../store/applier-upkeep.ts';
import type { PlanDatabase } from '../../store/plan-items.ts';
import { planStore, readResults } from '../../store/plan-store.ts';
import { sendResume } from '../../store/queue.ts';
import type { EpochMs } from '../../time.ts';
import type { Connection } from '../connection.ts';
import { readPool } from '../stored/pools.ts';
import { retrying } from '../stored/retrying.ts';

/** The state of a pool's open plan after a call about it. */
export type OpenPlanState =
  | { readonly kind: 'none' }
  | { readonly kind: 'open'; readonly open: OpenPlan }
  | { readonly kind: 'ended'; readonly result: PlanResult };

export interface ResumeOptions {
  /** Milliseconds to wait for the plan's end. Default 60,000. */
  readonly timeoutMs?: number;
  /** Called with the plan each time that it is found still open. */
  readonly onProgress?: (open: OpenPlan) => void;
}

const POLL_MS = 250;
/** Milliseconds for which a busy database is asked again. Less than a dead letter stays hidden. */
const WORK_MS = 30_000;

/** Has the applier carry the open plan of a pool to its end, and waits for that. Throws PoolNotFoundError. */
export async function resumeOpenPlan(
  connection: Connection,
  pool: PoolName,
  { timeoutMs = 60_000, onProgress }: ResumeOptions = {},
): Promise<OpenPlanState> {
  const { open } = await readPool(connection, pool);
  if (!open) return { kind: 'none' };
  await retrying(() => sendResume(connection.sqs, connection.planQueueUrl, pool));
  for (let waited = 0; ; waited += POLL_MS) {
    const state = await stateOf(connection, pool, open.planId);
    if (state.kind !== 'open' || waited >= timeoutMs) return state;
    onProgress?.(state.open);
    await connection.sleep(POLL_MS);
  }
}

/** Rejects the open plan of a pool, unless it has passed its commit point. Throws PoolNotFoundError. */
export async function abandonOpenPlan(connection: Connection, pool: PoolName): Promise<OpenPlanState> {
  const { open } = await readPool(connection, pool);
  if (!open) return { kind: 'none' };
  const { resumed, error } = await abandonPlan(pool, open.planId, applierContext(connection));
  if (error) throw error;
  await leaveEvents(connection, resumed);
  return stateOf(connection, pool, open.planId);
}

async function stateOf(connection: Connection, pool: PoolName, planId: PlanId): Promise<OpenPlanState> {
  const { open } = await readPool(connection, pool);
  if (open?.planId === planId) return { kind: 'open', open };
  const [result] = await storedResults(connection, [planId]);
  return result ? { kind: 'ended', result } : { kind: 'none' };
}

/** The results that `plans` have. Damaged ones are left out. */
export function storedResults(connection: Connection, plans: readonly PlanId[]): Promise<PlanResult[]> {
  return retrying(() => readResults(databaseOf(connection), plans));
}

/** Leaves the events of results to the applier's schedule, so that an operator needs no right on the event bus. */
export async function leaveEvents(
  connection: Connection,
  ended: readonly { readonly result: PlanResult }[],
): Promise<void> {
  const plans = ended.filter(({ result }) => eventsOf(result).length > 0).map(({ result }) => result.planId);
  if (plans.length > 0) await retrying(() => storeUnsentEvents(databaseOf(connection), plans, connection.clock()));
}

/** Lets the applier's own steps run with the operator's credentials. */
export function applierContext(connection: Connection): ApplyContext {
  const { dynamo, tables } = databaseOf(connection);
  const { clock } = connection;
  const deadline = (clock() + WORK_MS) as EpochMs;
  return {
    store: planStore(dynamo, tables),
    clock,
    deadline,
    sleep: connection.sleep,
    random: Math.random,
    pools: new Map(),
  };
}

function databaseOf({ dynamo, tables, rejectionsTable }: Connection): PlanDatabase {
  return { dynamo, tables: { ...tables, rejections: rejectionsTable() } };
}
