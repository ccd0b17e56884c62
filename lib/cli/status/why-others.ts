import { explanationOf, type Finding } from '../../client/answers/why/finding.ts';
import { nodeGroupFindings, pastDrainFindings } from '../../client/answers/why/why-node-group.ts';
import { explainTask, planFindings, poolFindings, volumeFindings } from '../../client/answers/why/why-others.ts';
import { stackFindings } from '../../client/answers/why/why-stack.ts';
import { NoSchedulerError } from '../../client/connection.ts';
import type { Explanation } from '../../client/index.ts';
import { isId, type PlanId, type PoolName } from '../../ids.ts';
import type { CommandRun } from '../frame/context.ts';
import { poolsWith, severalPoolsError } from '../frame/pool-search.ts';

/** Finds what a name stands for if no node and no service has it. */

type Run = Pick<CommandRun, 'berth' | 'connection'>;
type Explainer = (run: Run, pools: readonly string[], name: string) => Promise<readonly Finding[] | undefined>;

/** Undefined if nothing has the name. Tasks and past drains come last, because those searches read much. */
export async function explainOther(run: Run, pools: readonly string[], name: string): Promise<Explanation | undefined> {
  for (const explain of [ofPool, ofNodeGroup, ofStack, ofVolume, ofPlan]) {
    const findings = await explain(run, pools, name);
    if (findings) return explanationOf(findings, []);
  }
  const ofATask = await ofTask(run, pools, name);
  const drained = ofATask ? undefined : await pastDrainFindings(run.connection, name);
  return drained ? explanationOf(drained, []) : ofATask;
}

const ofPool: Explainer = async ({ connection }, pools, name) =>
  pools.includes(name) ? poolFindings(connection, name as PoolName) : undefined;

const ofNodeGroup: Explainer = ({ connection }, _pools, name) => nodeGroupFindings(connection, name);

function unlessNoScheduler(error: unknown): undefined {
  if (!(error instanceof NoSchedulerError)) throw error;
}

const ofStack: Explainer = async (run, pools, name) => {
  const pool = await onlyPoolWith(run, pools, { kind: 'stack', name }).catch(unlessNoScheduler);
  const client = { connection: run.connection, worker: run.berth };
  return pool === undefined ? undefined : stackFindings(client, pool as PoolName, name);
};

const ofVolume: Explainer = async (run, pools, name) => {
  const pool = await onlyPoolWith(run, pools, { kind: 'volume', name }).catch(unlessNoScheduler);
  return pool === undefined ? undefined : volumeFindings(run.berth, pool, name);
};

const ofPlan: Explainer = async ({ connection }, _pools, name) =>
  isId(name) ? planFindings(connection, name as PlanId) : undefined;

async function ofTask(run: Run, pools: readonly string[], name: string): Promise<Explanation | undefined> {
  const pool = await onlyPoolWith(run, pools, { kind: 'task', name });
  if (pool === undefined) return undefined;
  return explainTask({ connection: run.connection, worker: run.berth }, await run.berth.findTask(pool, name));
}

async function onlyPoolWith(...[run, pools, subject]: Parameters<typeof poolsWith>): Promise<string | undefined> {
  const found = await poolsWith(run, pools, subject);
  if (found.length > 1) throw severalPoolsError(found, subject.name);
  return found[0];
}
