import type { StatusProblem, Unread } from '../../lib/client/answers/answers.ts';
import { Parts } from '../../lib/client/answers/deployment.ts';
import { nodeItems, readDescribedNodes } from '../../lib/client/answers/inventory/nodes.ts';
import { countsAt, countsOf, queueLabel, queueUrlsOf, readBacklog } from '../../lib/client/answers/status/backlog.ts';
import { readRecentMinutes, withCloudWatch } from '../../lib/client/answers/status/cloudwatch.ts';
import {
  hasNodeClosedByTracker,
  openPlanProblems,
  unschedulableProblems,
} from '../../lib/client/answers/status/pool-problems.ts';
import { queueProblems } from '../../lib/client/answers/status/problems.ts';
import { readEveryPool } from '../../lib/client/answers/status/status.ts';
import type { Connection } from '../../lib/client/connection.ts';
import { isOff, isUnableToRead, MAPPINGS, readMappings } from '../../lib/client/doctor/mappings.ts';
import { systemTime } from '../../lib/client/system-time.ts';
import { isExercisePool } from '../../lib/model/exercise-pool.ts';
import type { AlarmCause } from '../../lib/settings/alarm-metrics.ts';
import type { Watched } from '../../lib/settings/watched.ts';
import type { QueueName } from '../../lib/store/tables.ts';
import { metricChecksOf } from './aws-metrics.ts';

/** One run of the watcher: those checks of `berth status` and `berth doctor` that read no tasks, and AWS's own metrics. */

export interface WatchResult {
  /** What `berth status` finds by the same checks. */
  readonly problems: readonly StatusProblem[];
  readonly causes: readonly AlarmCause[];
  readonly unread: readonly Unread[];
}

export async function watch(connection: Connection, watched: Watched): Promise<WatchResult> {
  const reads = new Parts();
  const [ofPools = [], ofMappings = [], ofQueues] = await Promise.all([
    reads.read('pools', 'the pools', () => poolProblems(connection, reads)),
    reads.read('details', 'the event source mappings', () => mappingCauses(connection, watched)),
    checkQueues(connection, watched, reads),
  ]);
  const ofMetrics = await reads.read('details', 'the metrics', () => metricCauses(connection, watched, ofQueues.busy));
  return {
    problems: [...ofPools, ...ofQueues.problems],
    causes: [...ofMappings, ...ofQueues.causes, ...(ofMetrics ?? [])],
    unread: reads.unread,
  };
}

async function poolProblems(connection: Connection, reads: Parts): Promise<StatusProblem[]> {
  const all = await readEveryPool(connection, connection.tables.pools, reads);
  // Skip the test pool of `berth doctor`, which causes failures there on purpose.
  const pools = [...all.values()].flatMap((pool) => (pool && !isExercisePool(pool) ? pool : []));
  const problems = pools.flatMap((pool) => openPlanProblems(pool, systemTime(connection)));
  const poolsWithPastIneligibility = pools.filter(({ marks }) => marks !== undefined);
  if (poolsWithPastIneligibility.length === 0) return problems;
  const items = await nodeItems(connection);
  const seen = await Promise.all(poolsWithPastIneligibility.map((pool) => readDescribedNodes(connection, items, pool)));
  return [...problems, ...seen.filter(hasNodeClosedByTracker).flatMap(unschedulableProblems)];
}

async function mappingCauses({ env = {} }: Connection, { prefix, functions }: Watched): Promise<AlarmCause[]> {
  const all = await readMappings(env, prefix);
  return all
    .filter(({ name }) => functions.some(({ label }) => label === MAPPINGS[name].reader))
    .filter((mapping) => isOff(mapping) || isUnableToRead(mapping))
    .map(({ label }) => ({ code: 'mapping-off', subject: label }));
}

async function checkQueues(
  connection: Connection,
  { functions, deadEventsUrl }: Watched,
  reads: Parts,
): Promise<Omit<WatchResult, 'unread'> & { readonly busy: ReadonlySet<QueueName> }> {
  const queues = functions.flatMap(({ queue }) => queue ?? []);
  const { backlog } = await readBacklog(
    connection,
    reads,
    queues.some(({ name }) => name === 'evaluations'),
  );
  const messagesOf = (counts: Awaited<ReturnType<typeof countsOf>> | undefined): number =>
    Array.isArray(counts) ? counts[0] + counts[1] : 0;
  const busy = new Set<QueueName>();
  const causes: AlarmCause[] = [];
  for (const { name, mostMessages = Number.POSITIVE_INFINITY } of queues) {
    const label = queueLabel(name);
    const known = backlog.find(({ queue }) => queue === label);
    const count = known
      ? known.waiting + known.inFlight
      : messagesOf(await reads.read('queue', `queue ${label}`, () => countsOf(connection, name)));
    if (count > 0) busy.add(name);
    if (count >= mostMessages) causes.push({ code: 'queue-full', subject: label });
  }
  if (
    deadEventsUrl &&
    messagesOf(await reads.read('queue', 'the queue of dead events', () => countsAt(connection, deadEventsUrl)))
  ) {
    causes.push({ code: 'events-dead', subject: deadEventsUrl.slice(deadEventsUrl.lastIndexOf('/') + 1) });
  }
  return { problems: queueProblems(backlog, queueUrlsOf(connection)), causes, busy };
}

async function metricCauses(
  connection: Connection,
  watched: Watched,
  busy: ReadonlySet<QueueName>,
): Promise<AlarmCause[]> {
  const [checks, now] = [metricChecksOf(watched, busy), systemTime(connection)];
  const metrics = checks.map(({ metric }) => metric);
  const minutes = await withCloudWatch(connection, (client) => readRecentMinutes(client, metrics, now));
  return checks.flatMap((check, at) => check.causesIn(minutes[at] ?? [], now));
}
