import { ScanCommand } from '@aws-sdk/lib-dynamodb';
import { isId, type PoolName } from '../../../ids.ts';
import { isExercisePool } from '../../../model/exercise-pool.ts';
import type { Pool } from '../../../model/pool.ts';
import { checkFormatOf, FORMAT_KEY, FormatError } from '../../../store/format.ts';
import { allPages } from '../../../store/pages.ts';
import { poolFromItem } from '../../../store/records.ts';
import { isRemovedPool } from '../../../store/removed-pool.ts';
import type { Connection } from '../../connection.ts';
import { readServices } from '../../retention/services.ts';
import { PoolNotFoundError } from '../../stored/pools.ts';
import { unheardNodes } from '../../stored/unheard.ts';
import { systemTime } from '../../system-time.ts';
import type { BerthStatus, ServiceSummary, StatusProblem, Unread } from '../answers.ts';
import { readStopLimits } from '../checks/late-tasks.ts';
import { readUnfinishedReleases, unfinishedReleaseProblem } from '../checks/stack-checks.ts';
import { byName, ifDeployed, noDeploymentError, Parts, type UnreadKind } from '../deployment.ts';
import { readGroups } from '../groups/groups.ts';
import { avoidancesOf } from '../inventory/avoided-nodes.ts';
import { type PoolNodes, poolSummaryOf } from '../inventory/node-summary.ts';
import { nodeItems, readPoolNodes } from '../inventory/nodes.ts';
import { CUT_TASKS, readDefinitions, summariesOf, suspectsIn } from '../inventory/services.ts';
import { scannedTasks } from '../inventory/task-items.ts';
import { unplacedSlots } from '../inventory/unplaced.ts';
import { readAlarms } from './alarms.ts';
import { queueUrlsOf, readBacklog } from './backlog.ts';
import { withCauses } from './causes.ts';
import { withMissingPermissions } from './missing-permissions.ts';
import { damageProblems, nodeProblems, serviceProblems, stalledProblems } from './pool-problems.ts';
import { clusterProblems, queueProblems, upgradeProblem, worstFirst } from './problems.ts';
import { readScalerPresence, type ScalerPresence, unknownScaler } from './scaler-presence.ts';

export interface StatusOptions {
  /** Leaves out the nodes, tasks and services of other pools. */
  readonly pool?: string | undefined;
}

/** Reads the parts of a deployment's status, and keeps what it has found so far. */
class StatusReader extends Parts {
  readonly problems: StatusProblem[] = [];
  readonly notDeployed = new Set<string>();

  override failed(kind: UnreadKind, what: string, error: unknown): void {
    const isKnown = this.problems.some(({ code }) => code === 'upgrade-unfinished');
    if (error instanceof FormatError && !isKnown) this.problems.push(upgradeProblem(error));
    super.failed(kind, what, error);
  }
}

/** Pools by name. One whose item cannot be read is undefined. */
type Pools = ReadonlyMap<string, Pool | undefined>;

/** A pool whose item is damaged does not hide the others. */
export async function readEveryPool({ dynamo, tables }: Connection, TableName: string, reader: Parts): Promise<Pools> {
  const items = await allPages((ExclusiveStartKey) =>
    dynamo.send(new ScanCommand({ TableName, ConsistentRead: true, ExclusiveStartKey })),
  );
  checkFormatOf(items.find(({ pool }) => pool === FORMAT_KEY) ?? {});
  const pools = new Map<string, Pool | undefined>();
  for (const item of items.filter(({ pool }) => isId(pool)).sort((a, b) => byName(a.pool, b.pool))) {
    if (await reader.read('pool', `pool ${item.pool}`, () => isRemovedPool({ dynamo, tables }, item))) continue;
    pools.set(item.pool, await reader.read('pool', `pool ${item.pool}`, async () => poolFromItem(item)));
  }
  return pools;
}

/** Reads the nodes, tasks and services of all pools, or of one. Tables that all pools share are read once. */
async function readPoolStatus(connection: Connection, reader: StatusReader, all: Pools, only: PoolName | undefined) {
  const pools = [...all].flatMap(([name, pool]) => (pool && name === (only ?? name) ? [pool] : []));
  const seen: PoolNodes[] = [];
  const services: ServiceSummary[] = [];
  if (pools.length === 0) {
    // No pool has this name. The answer tells whether the table exists.
    const asked = await reader.read('details', 'the scheduler', async () => [
      await readDefinitions(connection, '#none' as PoolName),
    ]);
    if (asked && !asked[0]) reader.notDeployed.add('scheduler');
    return { seen, services };
  }
  const onMalformed = ({ key, problem }: { readonly key: string; readonly problem: string }): void => {
    if (only === undefined || key.includes(` ${only}#`)) reader.failed('services', `the settings of ${key}`, problem);
  };
  const [items, settings = []] = await Promise.all([
    reader.read('pool', 'the nodes', () => nodeItems(connection)),
    reader.read('services', 'the settings of services', () => readServices(connection, { onMalformed })),
  ]);
  const readings = await Promise.all(
    pools.map(async (pool) => {
      const name = pool.pool;
      const [nodes, defined, unplaced = []] = await Promise.all([
        items && reader.read('pool', `the nodes of pool ${name}`, () => readPoolNodes(connection, items, pool)),
        reader.read('services', `the scheduler's services of pool ${name}`, async () => [
          await readDefinitions(connection, name),
        ]),
        reader.read('services', `the rejected placements of pool ${name}`, () => unplacedSlots(connection, name)),
      ]);
      if (defined && !defined[0]) reader.notDeployed.add('scheduler');
      if (defined?.[0]?.size) {
        const unfinished = await reader.read('details', `the releases of pool ${name}`, () =>
          readUnfinishedReleases(connection, name),
        );
        reader.problems.push(...(unfinished ?? []).map((release) => unfinishedReleaseProblem(name, release)));
      }
      return { name, nodes, definitions: defined?.[0], unplaced };
    }),
  );
  const scan = await reader.read('services', 'the tasks and services', () => scannedTasks(connection, { pool: only }));
  if (scan?.cut) reader.add(CUT_TASKS);
  const now = systemTime(connection);
  for (const { name, nodes, definitions, unplaced } of readings) {
    if (!nodes) continue;
    seen.push(nodes);
    // The exercise of the doctor causes trouble in its pool on purpose.
    const problems = isExercisePool(nodes.pool) ? [] : reader.problems;
    const avoidances = avoidancesOf(suspectsIn(definitions), now);
    const stopLimits = await reader.read('details', `the templates of pool ${name}`, () =>
      readStopLimits(connection, name, scan?.tasks ?? []),
    );
    problems.push(...nodeProblems(nodes, now, scan?.tasks, { avoidances, stopLimits }));
    if (!scan) continue;
    const read = async () => {
      const unheard = definitions?.size ? await unheardNodes(connection, nodes.pool) : [];
      const reading = { pool: name, nodes: nodes.nodes, unheard, definitions, settings, unplaced };
      return summariesOf(connection, reading, scan, (unread) => reader.add(unread));
    };
    const own = (await reader.read('services', `the services of pool ${name}`, read)) ?? [];
    for (const service of own) services.push(service);
    problems.push(
      ...damageProblems(name, scan.damaged),
      ...serviceProblems(name, own, now),
      ...stalledProblems(name, own, now),
    );
  }
  return { seen, services };
}

/** The part of the status that belongs to the plan applier and the jobs that need it. */
async function readPlacementStatus(
  connection: Connection,
  reader: StatusReader,
  only: PoolName | undefined,
): Promise<Pick<BerthStatus, 'pools' | 'backlog' | 'services'>> {
  const read = await reader.read('pools', 'the pools', async () => [
    await ifDeployed(connection, 'pools', (table) => readEveryPool(connection, table, reader)),
  ]);
  const all = read?.[0];
  if (read && only !== undefined && !all?.has(only)) throw new PoolNotFoundError(only);
  if (read && !all) {
    for (const job of ['plan applier', 'task reaper', 'task reporter', 'scheduler']) reader.notDeployed.add(job);
    return { pools: [], backlog: [], services: [] };
  }
  const { seen, services } = await readPoolStatus(connection, reader, all ?? new Map(), only);
  const { backlog, absent } = await readBacklog(connection, reader, !reader.notDeployed.has('scheduler'));
  for (const job of absent) reader.notDeployed.add(job);
  reader.problems.push(...queueProblems(backlog, queueUrlsOf(connection)));
  return { pools: seen.map(poolSummaryOf), backlog, services };
}

async function judgeMissingTicks(connection: Connection, reader: StatusReader): Promise<void> {
  const isOnlyJob = reader.notDeployed.has('plan applier');
  const presence: ScalerPresence = isOnlyJob ? { kind: 'deployed' } : await readScalerPresence(connection);
  if (presence.kind === 'unknown') reader.add(unknownScaler(presence.reason));
  else if (presence.kind === 'absent') reader.notDeployed.add('node scaler');
  else {
    reader.problems.push({
      code: 'scaler-stopped',
      subject: { kind: 'deployment' },
      message: 'The node scaler is deployed, but no tick has run. It should run every minute.',
      next: 'berth doctor',
    });
  }
}

export async function readStatus(connection: Connection, only: PoolName | undefined): Promise<BerthStatus> {
  const reader = new StatusReader();
  const [placement, { deployed, groups, clusters, unread, hasNoTicks }, alarms = []] = await Promise.all([
    readPlacementStatus(connection, reader, only),
    readGroups(connection, 0),
    reader.read('details', 'the alarms', () => readAlarms(connection, reader)),
  ]);
  for (const one of unread) reader.add(one);
  if (hasNoTicks) await judgeMissingTicks(connection, reader);
  else if (!deployed) {
    if (reader.notDeployed.has('plan applier')) throw noDeploymentError(connection);
    if (!reader.unread.some(({ kind }) => kind === 'pools')) reader.notDeployed.add('node scaler');
  }
  return {
    at: systemTime(connection),
    problems: withCauses(worstFirst([...reader.problems, ...alarms, ...clusters.flatMap(clusterProblems)])).map(
      withMissingPermissions,
    ),
    ...placement,
    groups,
    notDeployed: [...reader.notDeployed].sort(),
    unread: reader.unread,
  };
}

/** The services of all pools, or of one, by one scan of the tasks. What cannot be read is named, a wrong pool too. */
export async function readEveryService(
  connection: Connection,
  only: string | undefined,
): Promise<{ readonly summaries: ServiceSummary[]; readonly unread: Unread[] }> {
  const reader = new StatusReader();
  const summaries = await reader.read('services', 'the tasks of services', async () => {
    const all = await readEveryPool(connection, connection.tables.pools, reader);
    if (only !== undefined && !all.has(only)) throw new PoolNotFoundError(only);
    return (await readPoolStatus(connection, reader, all, only as PoolName | undefined)).services;
  });
  return { summaries: summaries ?? [], unread: reader.unread };
}
