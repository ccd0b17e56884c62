import type { ClusterView } from '../../client/answers/groups/over-clusters.ts';
import type { PoolTimetable } from '../../client/answers/groups/timetable.ts';
import { cronTimes } from '../../cron/croner.ts';
import { findNextShrink, type Shrink } from '../../node-scaler/gameservernode/next-shrink.ts';
import { withKarpenterTargets } from '../../node-scaler/gameservernode/pool-targets.ts';
import { readSpec } from '../../node-scaler/gameservernode/spec.ts';
import { SCALER } from '../../settings/settings.ts';
import { countedNoun, listed } from '../../text.ts';
import { localTime } from '../../time.ts';
import { wrapped } from '../frame/wrap.ts';
import { checksText, type PoolCheck } from './check.ts';
import { clustersText } from './over-clusters.ts';
import { lineOf } from './view.ts';

/** The output of the check for each cluster. It ends with a sentence for each group about its next shrink. */
export function checkedClustersText(views: readonly ClusterView<PoolCheck>[], columns: number | undefined): string {
  const textOf = (view: ClusterView<PoolCheck>): string =>
    [clustersText([view], (pools) => checksText(pools, columns)), ...summariesOf(view, columns)].join('\n');
  return views.map(textOf).join('\n\n');
}

/** The sentence about the next shrink of a group whose cluster was not read. An invalid object has none. */
export function offlineSummary(
  { object, course, warnings = [] }: PoolTimetable,
  spec: unknown,
  columns: number | undefined,
): string[] {
  const read = readSpec(spec, cronTimes, true);
  if (course === undefined || 'problems' in read) return [];
  const shrink = findNextShrink({ spec: withKarpenterTargets(read.spec) }, course.from, cronTimes);
  const summary = `${shrinkText(shrink)}; this estimate found ${findingsText(0, warnings.length)} in the file, but has not read the cluster`;
  return [sentenceOf(object, summary, columns)];
}

function sentenceOf(object: string, summary: string, columns: number | undefined): string {
  return wrapped(`${lineOf(object)}: `, lineOf(`${summary}.`), columns);
}

function summariesOf(
  { pools = [], notes = [], leftCordoned = [] }: ClusterView<PoolCheck>,
  columns: number | undefined,
): string[] {
  const ofCluster = notes.length + leftCordoned.length;
  // A list that could not be read is reported for one group only, but limits the check of all.
  const isPartial = pools.some(({ warnings }) => warnings?.some(({ kind }) => kind === 'unchecked'));
  return pools
    .filter(({ would }) => would !== undefined)
    .map((pool) => sentenceOf(pool.object, summaryOf(pool, ofCluster, isPartial), columns));
}

function summaryOf(
  { status, state, well, problems = [], warnings = [], nextShrink }: PoolCheck,
  problemsOfCluster: number,
  isPartial: boolean,
): string {
  if (status?.nodes === undefined || problems.length > 0)
    return `there is no estimate of the next shrink, because the state is ${state}`;
  const warningCount = warnings.filter(({ kind }) => kind !== 'unchecked').length;
  const findings = findingsText(Number(!well) + problemsOfCluster, warningCount);
  const pendingPods = status.nodes.active ? nextShrink?.pendingPods : undefined;
  const gaps = [
    ...(isPartial ? ['could not read everything'] : []),
    ...(status.nodes.active ? [] : ['needs active nodes to examine what runs on them']),
    ...(pendingPods ? [`has not counted ${countedNoun(pendingPods, 'Pending pod')}`] : []),
  ];
  const limits = gaps.length > 0 ? `, but ${gaps.join(' and ')}` : '';
  return `${shrinkText(nextShrink)}; this estimate found ${findings}${limits}`;
}

/** Counts warnings apart from problems, as `berth doctor` does. */
function findingsText(problems: number, warnings: number): string {
  const counts = [
    ...(problems > 0 ? [countedNoun(problems, 'problem')] : []),
    ...(warnings > 0 ? [countedNoun(warnings, 'warning')] : []),
  ];
  return counts.length > 0 ? counts.join(' and ') : 'no problems';
}

const NO_STEPS =
  '. Nodes above that range are drained. Within it, only empty nodes go, because moving pods needs a spec.maxReplicas above its lower end';
const WAITS = { resume: ' if you resume the group', 'shrink-window': ' but waits for a shrink window' } as const;

function shrinkText(shrink: Shrink | undefined): string {
  if (shrink === undefined) return 'no shrink is expected';
  const { at, timezone, method, waitsFor, mayComeSooner } = shrink;
  const unscheduled = method === 'exact' ? 'is due now' : 'can come at any time';
  const when = at === undefined ? unscheduled : `is due on ${localTime(Date.parse(at), timezone)}`;
  const sooner = mayComeSooner && !waitsFor ? ', and nodes can go sooner if the load falls' : '';
  return `the next shrink ${when}${waitsFor ? WAITS[waitsFor] : ''}, to ${sizeText(shrink)}${keptText(shrink)}${method === 'empty-nodes' ? NO_STEPS : ''}${sooner}`;
}

function keptText({ keptNodes }: Shrink): string {
  const named = keptNodes?.map(({ node, reason }) => `${node} (${reason})`);
  return named ? `, and keeps ${listed(named, SCALER.namesInMessage)}` : '';
}

function sizeText({ method, replicas, maxReplicas, fewestNodes }: Shrink): string {
  if (method === 'demand') return `${countedNoun(replicas, 'node')} or as many as demand needs`;
  if (replicas === maxReplicas) return countedNoun(replicas, 'node');
  const fewest = fewestNodes === undefined ? '' : ` (at least ${fewestNodes} with today's requests)`;
  return `between ${replicas} and ${maxReplicas} nodes${fewest}`;
}
