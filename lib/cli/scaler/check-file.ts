import { clustersOf } from '../../client/answers/groups/clusters.ts';
import { cordonsIn, readClusterNodes } from '../../client/answers/groups/cordons.ts';
import { type ClusterView, overClusters } from '../../client/answers/groups/over-clusters.ts';
import { type PoolTimetable, timetableJson, timetablesOf } from '../../client/answers/groups/timetable.ts';
import { withApplied } from '../../node-scaler/dry-run.ts';
import type { TickObject } from '../../node-scaler/report/accept.ts';
import { type EpochMs, systemClock } from '../../time.ts';
import type { Cli, CommandRun } from '../frame/context.ts';
import { failureOf } from '../frame/failure.ts';
import { EXIT, type ExitStatus } from '../frame/io.ts';
import { countedNoun, table } from '../frame/table.ts';
import { wrapped } from '../frame/wrap.ts';
import { checkPools, type PoolCheck, withDefinitionWarning } from './check.ts';
import { checkedClustersText, offlineSummary } from './check-summary.ts';
import { checkClosedPools } from './closed-pools.ts';
import { type IgnoredObject, type ObjectFile, readObjectFile } from './file.ts';
import { type WithKept, withKeptFields } from './kept-fields.ts';
import { clustersJson, exitOf, type OverOptions } from './over-clusters.ts';
import { problemText, timetablesText } from './timetable-view.ts';
import { lineOf, poolJson } from './view.ts';

/** Days that the timetables of `check` cover. */
const DAYS = 7;

/** Only a cluster can answer these: without one, `Accepted` is about the spec alone. */
const NOT_CHECKED =
  'not checked without a cluster: the group, the nodes, which provider auto selects, and Agones (without it a node group needs sessions: none); to check them, add --cluster NAME';

interface CheckedFile extends ObjectFile {
  readonly objects: readonly WithKept<ObjectFile['objects'][number]>[];
}

export interface CheckFileOptions extends OverOptions {
  readonly file: readonly string[];
}

/** Reports whether each GameServerNode of a file is valid, and how its target changes. Sends no request. */
export function checkFileOffline(cli: Cli, options: CheckFileOptions): Promise<void> {
  return cli.runOffline(options, async ({ print, io }) => {
    const file = await readObjectFile(options.file, io);
    const pools = await poolsOf(file, []);
    print({ file: fileJson(file, pools) }, () => offlineText(file, pools, io.screen?.columns));
    return pools.every(({ well }) => well) ? EXIT.done : EXIT.no;
  });
}

function offlineText(file: ObjectFile, pools: readonly PoolTimetable[], columns: number | undefined): string {
  const specs = new Map(file.objects.map(({ name, spec }) => [name, spec]));
  const summaries = pools.flatMap((pool) => offlineSummary(pool, specs.get(pool.object), columns));
  return [fileText(file, pools), '', wrapped('', NOT_CHECKED, columns), ...summaries].join('\n');
}

/** True if the deployment of `--prefix` has exactly one Kubernetes cluster. Otherwise it warns, and says why not. */
export async function hasOneCluster(cli: Cli, options: CheckFileOptions): Promise<boolean> {
  try {
    await cli.run(options, async (run) => void (await clustersOf(run, options)));
    return true;
  } catch (error) {
    cli.io.err(
      `warning: only the file is checked, because --prefix does not lead to one cluster: ${lineOf(failureOf(error).message)}\n`,
    );
    return false;
  }
}

/** Reports the same, and what the next tick would do if the file were applied to the cluster. Changes nothing. */
export async function checkFileInCluster(run: CommandRun, options: CheckFileOptions): Promise<ExitStatus> {
  let file: CheckedFile = await readObjectFile(options.file, run.io);
  let existing: readonly TickObject[] = [];
  const views = await overClusters<PoolCheck>(run, { ...options, withGroups: true }, async (reached, records) => {
    const [objects, nodes] = await Promise.all([reached.objects.list(), readClusterNodes(reached)]);
    if (objects === undefined) return undefined;
    existing = objects;
    if (reached.api) file = { ...file, objects: await withKeptFields(reached.api, file.objects, records.now) };
    const applied = withApplied(objects, file.objects, records.now);
    const checked = await checkPools(applied, reached, records, run.connection);
    return {
      pools: await withDefinitionWarning(checked, file.objects, reached),
      ...(await checkClosedPools(reached.cluster, applied)),
      ...cordonsIn(nodes, applied, records.ledgers),
    };
  });
  const pools = withClusterProblems(await poolsOf(file, existing), views);
  print(run, file, pools, views);
  const status = exitOf(views);
  if (status !== EXIT.done) return status;
  const known = views.every(({ pools: checked }) => checked !== undefined);
  return known && pools.every(({ well }) => well) ? EXIT.done : EXIT.no;
}

/** Adds the problems that only the cluster and its providers know, such as a nodegroup that does not exist. */
function withClusterProblems(
  pools: readonly PoolTimetable[],
  views: readonly ClusterView<PoolCheck>[],
): readonly PoolTimetable[] {
  const checks = new Map(views.flatMap(({ pools: checked = [] }) => checked).map((check) => [check.object, check]));
  return pools.map((pool) => {
    const { state, problems = [] } = checks.get(pool.object) ?? pool;
    return pool.well && problems.length > 0 ? { object: pool.object, state, problems, well: false } : pool;
  });
}

function print(
  run: CommandRun,
  file: CheckedFile,
  pools: readonly PoolTimetable[],
  views: readonly ClusterView<PoolCheck>[],
): void {
  run.print({ file: fileJson(file, pools), clusters: clustersJson(views, poolJson) }, () =>
    [fileText(file, pools), checkedClustersText(views, run.io.screen?.columns)].join('\n\n'),
  );
}

/** The timetables of the file's objects, as if they were applied to a cluster that has the objects `existing`. */
function poolsOf({ objects }: ObjectFile, existing: readonly TickObject[]): Promise<PoolTimetable[]> {
  const now: EpochMs = systemClock();
  const names = new Set(objects.map(({ name }) => name));
  return timetablesOf(withApplied(existing, objects, now), {
    now,
    days: DAYS,
    shown: (name) => names.has(name),
    isFile: true,
  });
}

function fileJson({ file, objects, passedOver }: ObjectFile, pools: readonly PoolTimetable[]): object {
  const positions = new Map(objects.map(({ name, where }) => [name, where]));
  const timetables = pools.map((pool) => ({ where: positions.get(pool.object), ...timetableJson(pool) }));
  return { file, pools: timetables, passedOver };
}

function fileText({ file, objects, passedOver }: CheckedFile, pools: readonly PoolTimetable[]): string {
  const positions = new Map(objects.map(({ name, where }) => [name, where]));
  const rows = pools.map(({ object, state }) => [object, positions.get(object) ?? '-', state]);
  const parts = [
    `${file}, ${countedNoun(pools.length, 'GameServerNode')}`,
    table(['object', 'where', 'state'], rows, ''),
    ...pools.flatMap(({ object, problems }) => problems.map((problem) => lineOf(`${object}: ${problemText(problem)}`))),
    ...objects.flatMap(({ name, kept = [] }) =>
      kept.map((field) => lineOf(`${name}: spec.${field} of the object in the cluster is kept, as with kubectl apply`)),
    ),
    ...objects.flatMap(({ name, removedOverrides = [] }) =>
      removedOverrides.map((one) => lineOf(`${name}: warning: applying this file removes the override ${one}`)),
    ),
    ...passedOver.map(ignoredText),
  ];
  const valid = pools.filter(({ well }) => well);
  if (valid.length > 0) parts.push(`\n${timetablesText(valid)}`);
  return parts.join('\n');
}

function ignoredText({ where, kind, name }: IgnoredObject): string {
  return lineOf(`ignored: ${kind} ${name} (${where})`);
}
