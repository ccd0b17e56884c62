import { readFileSync } from 'node:fs';
import { clustersOf, knownClusters } from '../../client/answers/groups/clusters.ts';
import { tickedClusters } from '../../client/answers/groups/ticked-clusters.ts';
import { readScalerPresence, unknownScalerText } from '../../client/answers/status/scaler-presence.ts';
import { fromPackageRoot } from '../../installation/root.ts';
import type { ClusterSettings } from '../../node-scaler/clusters/cluster-settings.ts';
import { CLUSTERS_ENV, QUEUE_ENV, TABLES } from '../../store/tables.ts';
import type { CommandRun } from '../frame/context.ts';
import { BadInputError, EXIT, type ExitStatus } from '../frame/io.ts';
import { wrapped } from '../frame/wrap.ts';
import type { OverOptions } from '../scaler/over-clusters.ts';
import { lineOf, wholeLineOf } from '../scaler/view.ts';
import { agentFindings } from './agents.ts';
import { clusterFindings } from './cluster.ts';
import { deploymentFindings } from './deployment.ts';
import { exerciseDeployment } from './exercise.ts';
import {
  type Finding,
  findingsOf,
  IN_AWS,
  problem,
  reading,
  skipped,
  unlessMissing,
  type Verdict,
  warning,
} from './finding.ts';
import { scalerLogAdvice } from './log-groups.ts';
import { mappingFindings } from './mappings.ts';
import { shardFindings } from './shards.ts';
import { alarmEmailFindings } from './subscriptions.ts';
import { missingTicksAdvice } from './verdicts.ts';

export interface DoctorOptions extends OverOptions {
  readonly exercise?: true;
  /** Seconds that each wait of the exercise may take. */
  readonly timeout: number;
}

/** Runs all checks and prints their findings. Without --json each part is printed when it is known. */
export async function examine(run: CommandRun, options: DoctorOptions): Promise<ExitStatus> {
  const { env } = run;
  const prefix = (env[TABLES.scaler.env] ?? env[TABLES.pools.env])?.replace(/-[^-]+$/, '');
  if (!prefix) throw new BadInputError('specify a deployment, as in --prefix Berth, or set the BERTH_* variables');
  const isNamed = [options.cluster, options.kubeconfig, options.context].some((one) => one !== undefined);
  const named = isNamed ? await clustersOf(run, { ...options, withGroups: true }) : knownClusters(env);
  const findings: Finding[] = [];
  const { version } = JSON.parse(readFileSync(fromPackageRoot('package.json'), 'utf8')) as { version: string };
  let title = `Berth ${version}, Node.js ${process.versions.node}\n\n`;
  const add = (more: readonly Finding[]) => {
    if (!options.json) run.io.out(title + partText(more, findings.at(-1)?.subject, run.io.screen?.columns));
    title = '';
    findings.push(...more);
  };
  const isExercised = options.exercise && (await exerciseDeployment(run, prefix, options.timeout, add));
  // The checks of clusters need more permissions than the exercise does.
  if (!isExercised || isNamed) {
    add([...(await deploymentFindings(env, prefix)), ...(await alarmEmailFindings(run.connection, prefix))]);
    if (!options.exercise) add(await mappingFindings(run, prefix));
    const ofShards = options.exercise ? [] : await shardFindings(run, prefix);
    if (ofShards.length > 0) add(ofShards);
    await examineClusters(run, options, { prefix, named }, add);
  }
  const count = (wanted: Finding['outcome']) => findings.filter(({ outcome }) => outcome === wanted).length;
  const stopped = count('stopped') > 0 ? '. The exercise was interrupted.' : '';
  run.print(
    { version, findings },
    () => `\nproblems: ${count('problem')}, warnings: ${count('warning')}, not read: ${count('unread')}${stopped}`,
  );
  if (count('problem') > 0) return EXIT.no;
  return count('unread') + count('stopped') > 0 ? EXIT.failed : EXIT.done;
}

async function examineClusters(
  run: CommandRun,
  options: OverOptions,
  { prefix, named }: { readonly prefix: string; readonly named: readonly ClusterSettings[] },
  add: (more: readonly Finding[]) => void,
): Promise<void> {
  const clusters = await reading(async () =>
    named.length > 0 ? named : ((await tickedClusters(run).catch(unlessMissing)) ?? []),
  );
  if ('unread' in clusters || clusters.value.length === 0) {
    const verdict = 'unread' in clusters ? [] : await noTicksVerdict(run);
    add(findingsOf({ check: 'ticks', subject: prefix }, clusters, IN_AWS, () => verdict));
  } else {
    const region = await run.connection.dynamo.config.region();
    const role = `${prefix}-node-scaler-${region}`;
    for (const settings of clusters.value) {
      add(
        await (settings.agents ? agentFindings(run, settings) : clusterFindings(run, settings, { ...options, role })),
      );
    }
  }
}

async function noTicksVerdict({ env, connection }: CommandRun): Promise<Verdict> {
  const none = 'no tick has run for any cluster';
  const wait = 'wait a minute after deploying, or specify a cluster with --cluster REGION/NAME';
  // Without a plan queue, the node scaler is the only job that the deployment can have.
  if (env[QUEUE_ENV.plans]) {
    if (env[CLUSTERS_ENV] !== undefined) return skipped(`${none}, and ${CLUSTERS_ENV} lists none`);
    const presence = await readScalerPresence(connection);
    if (presence.kind === 'absent') return skipped('the node scaler is not deployed');
    if (presence.kind === 'unknown')
      return warning(unknownScalerText(presence.reason), `if you have a cluster, ${wait}`);
  }
  return problem(none, `${wait}. If no tick follows, ${missingTicksAdvice(await scalerLogAdvice(env, connection))}`);
}

/** The lines of `findings`, which follow those about the subject `before`. */
function partText(findings: readonly Finding[], before: string | undefined, columns: number | undefined): string {
  const lines = findings.flatMap(({ outcome, check, subject, message, mend, durationMs }, at) => {
    // Other findings quote errors of any length, and commands of many tools.
    const isOfCheck = check === 'pools' && outcome === 'warning';
    const shown = (head: string, text: string): string =>
      isOfCheck ? wrapped(head, wholeLineOf(text), columns) : head + lineOf(text);
    return [
      ...heading(subject, findings[at - 1]?.subject ?? before),
      shown(`  ${outcome.padEnd(9)}${check.padEnd(15)}`, message) + timeText(durationMs),
      ...(mend === undefined ? [] : [shown('fix: '.padStart(26), mend)]),
    ];
  });
  return `${lines.join('\n')}\n`;
}

function heading(subject: string, before: string | undefined): string[] {
  if (subject === before) return [];
  return before === undefined ? [lineOf(subject)] : ['', lineOf(subject)];
}

function timeText(ms: number | undefined): string {
  return ms === undefined ? '' : ` (${(ms / 1000).toFixed(1)} s)`;
}
