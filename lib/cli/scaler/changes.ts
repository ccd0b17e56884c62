import * as z from 'zod/mini';
import { telling } from '../../client/changes/tell.ts';
import { cronTimes } from '../../cron/croner.ts';
import { CallError } from '../../errors.ts';
import { readSpec } from '../../node-scaler/gameservernode/spec.ts';
import { exactOverridesAt, targetAt } from '../../node-scaler/gameservernode/target.ts';
import { NODE_ANNOTATIONS } from '../../node-scaler/state/annotations.ts';
import { clusterIdOf } from '../../node-scaler/state/cluster-settings.ts';
import type { InspectableCluster } from '../../providers/reach-cluster.ts';
import { SCALER } from '../../settings/settings.ts';
import { countedNoun, listed } from '../../text.ts';
import { type EpochMs, isoTime } from '../../time.ts';
import type { CommandRun } from '../frame/context.ts';
import { BadInputError, EXIT, type ExitStatus } from '../frame/io.ts';
import type { OverOptions } from './over-clusters.ts';
import { lineOf } from './view.ts';
import { type ClusterWords, wordsOf } from './words.ts';

export interface ChangeOptions extends OverOptions {
  readonly all?: true;
}

/** The result for one object or node. `no`: the change is written, but does not have the effect that was asked for. */
interface Changed {
  readonly outcome: 'done' | 'no' | 'failed';
  readonly message: string;
}

/** A spec as the cluster has it. It may be invalid. */
type RawSpec = { readonly overrides?: readonly { readonly name?: string }[] };

/** Returns the fields to merge into a spec, and what they mean for the pool. */
type SpecChange = (spec: RawSpec, status: unknown, words: ClusterWords) => Changed & { readonly patch: object };

export function withPause(paused: boolean): SpecChange {
  const message = paused
    ? 'paused from the next tick, even if AWS announces a termination'
    : 'resumes with the next tick';
  return () => ({ patch: { paused }, outcome: 'done', message });
}

export function withoutOverride(name: string): SpecChange {
  return ({ overrides = [] }) => {
    const others = overrides.filter((one) => one.name !== name);
    if (others.length === overrides.length) return { patch: {}, outcome: 'done', message: `has no override ${name}` };
    return { patch: { overrides: others }, outcome: 'done', message: `override ${name} is removed` };
  };
}

interface Override {
  readonly name: string;
  readonly replicas: number;
  readonly floor: true | undefined;
  readonly start: EpochMs;
  readonly end: EpochMs;
}

export function withOverride(override: Override): SpecChange {
  const { name, replicas, floor, start, end } = override;
  return (spec, status, words) => {
    const others = (spec.overrides ?? []).filter((one) => one.name !== name);
    const patch = { overrides: [...others, { ...override, start: isoTime(start), end: isoTime(end) }] };
    const message = `override ${name} asks for ${floor ? 'at least ' : ''}${countedNoun(replicas, 'node')} until ${isoTime(end)}`;
    const obstacle = obstacleTo(override, { ...spec, ...patch });
    if (obstacle !== undefined) return { patch, outcome: 'no', message: `${message}, but ${obstacle}` };
    const warning = others.length > 0 ? words.ifOthersOverride : '';
    return { patch, outcome: 'done', message: `${message}${limitText(replicas, status)}${warning}` };
  };
}

const statusWithMaximum = z.object({ provider: z.object({ max: z.number() }) });

/** The maximum is the one that the last tick saw. It may have been raised since, so exceeding it is only mentioned. */
function limitText(replicas: number, status: unknown): string {
  const max = statusWithMaximum.safeParse(status).data?.provider.max;
  return max !== undefined && replicas > max ? `, but the group cannot grow beyond its maximum of ${max}` : '';
}

function obstacleTo({ replicas, floor, start }: Override, spec: RawSpec): string | undefined {
  const read = readSpec(spec, cronTimes, true);
  if ('problems' in read) {
    const problems = read.problems.map(({ path, message }) => `${path}: ${message}`);
    return `it has no effect until the object is valid: ${problems.join('; ')}`;
  }
  if (read.spec.paused) return 'the node group is paused: run berth scaler resume';
  const target = targetAt(read.spec, start, cronTimes).replicas;
  if (floor ? target >= replicas : target === replicas) return undefined;
  const other = exactOverridesAt(read.spec, start).find((one) => one.replicas === target)?.name;
  return `another active override sets the target to ${target}: ${floor ? 'leave out --floor, or ' : ''}remove it with --remove --name ${other}`;
}

/** Changes the named objects, or all of the cluster. Throws BadInputError before any change if a name is unknown. */
export function changeObjects(
  run: CommandRun,
  names: readonly string[],
  options: ChangeOptions,
  change: SpecChange,
): Promise<ExitStatus> {
  if (names.length > 0 === (options.all === true)) throw new BadInputError('expected names of node groups, or --all');
  return inCluster(run, options, async ({ objects, patchSpec }, words, cluster) => {
    const known = ((await objects.list()) ?? []).map(({ name }) => name);
    const unknown = names.find((name) => !known.includes(name));
    if (unknown !== undefined) {
      throw new BadInputError(
        `there is no ${words.group} ${unknown}; the cluster has: ${listed(known, SCALER.namesInMessage) || 'none'}`,
      );
    }
    return changeEach(options.all ? known : names, words, async (name) => {
      const object = (await objects.list())?.find((one) => one.name === name);
      if (object === undefined) return { outcome: 'failed', message: 'was deleted in the meantime' };
      const { patch, ...changed } = change((object.spec ?? {}) as RawSpec, object.status, words);
      const did = `changed node group ${name}: ${changed.message}`;
      const told = {
        kind: 'group-changed',
        cluster,
        group: name,
        code: 'paused' in patch ? 'pause' : 'override',
        did,
      } as const;
      await telling(
        run.connection,
        () => patchSpec(object, patch),
        () => Object.keys(patch).length > 0 && told,
      );
      return changed;
    });
  });
}

/** Puts the annotation of a hold on nodes, or removes it if `reason` is null. */
export function holdNodes(
  run: CommandRun,
  names: readonly string[],
  options: OverOptions,
  reason: string | null,
): Promise<ExitStatus> {
  return inCluster(run, options, ({ cluster }, words, clusterId) =>
    changeEach(names, words, async (name) => {
      const node = await cluster.readNode(name);
      if (node === undefined)
        return { outcome: 'failed', message: `there is no such node: ${words.listNodes} lists them` };
      const did = reason === null ? `released the hold on node ${name}` : `held node ${name}`;
      await telling(
        run.connection,
        () => cluster.patchNode(node, { annotations: { [NODE_ANNOTATIONS.hold]: reason } }),
        () => ({ kind: 'node-changed', cluster: clusterId, nodeId: name, code: 'hold', did }),
      );
      if (reason === null) return { outcome: 'done', message: 'the hold is released' };
      if (node.annotations[NODE_ANNOTATIONS.pendingDelete] !== undefined) {
        return {
          outcome: 'no',
          message: 'held, but its removal had already started: its machine may have been terminated',
        };
      }
      const cordon = node.unschedulable ? 'it stays cordoned' : words.stillOpen(name);
      return { outcome: 'done', message: `held until berth scaler hold ${name} --release; ${cordon}` };
    }),
  );
}

type Named = Changed & { readonly name: string };

/** Tries of one change. Ticks and kubelets write statuses, and each write makes the version that was read an old one. */
const TRIES = 5;

/** A failure does not keep the others from being changed. */
async function changeEach(
  names: readonly string[],
  words: ClusterWords,
  change: (name: string) => Promise<Changed>,
): Promise<Named[]> {
  const attempt = (name: string, tries: number): Promise<Changed> =>
    change(name).catch((error: unknown) => {
      const isConflict = error instanceof CallError && error.kind === 'conflict';
      return isConflict && tries < TRIES ? attempt(name, tries + 1) : failureOf(error, words);
    });
  const results: Named[] = [];
  for (const name of names) results.push({ name, ...(await attempt(name, 1)) });
  return results;
}

function failureOf(error: unknown, words: ClusterWords): Changed {
  if (!(error instanceof CallError)) throw error;
  const remedy = error.kind === 'denied' ? words.ifDenied : '';
  return { outcome: 'failed', message: `failed: ${error.code}: ${error.message}${remedy}` };
}

async function inCluster(
  run: CommandRun,
  options: OverOptions,
  work: (reached: InspectableCluster, words: ClusterWords, cluster: string) => Promise<Named[]>,
): Promise<ExitStatus> {
  // Imported only now: the clients for clusters are larger than the rest of the command.
  const { clustersOf, reach } = await import('../../client/answers/groups/clusters.ts');
  const clusters = await clustersOf(run, options);
  const [settings] = clusters;
  if (settings === undefined || clusters.length > 1) {
    throw new BadInputError(
      `this command changes one cluster: select one of ${clusters.map(clusterIdOf).join(', ')} with --cluster`,
    );
  }
  const cluster = clusterIdOf(settings);
  const words = wordsOf(cluster);
  const changes = await reach(run, settings, { ...options, toChange: true })
    .then((reached) => work(reached, words, cluster).finally(() => reached.close()))
    .catch((error: unknown) => [{ name: cluster, ...failureOf(error, words) }]);
  const lines = changes.map(({ name, message }) => lineOf(`${name}: ${message}`));
  if (options.context !== undefined) lines.push(lineOf(`in cluster ${cluster}, using context ${options.context}`));
  run.print({ cluster, changes }, () => lines.join('\n') || `no ${words.group}`);
  const worst = (['failed', 'no'] as const).find((outcome) => changes.some((one) => one.outcome === outcome));
  return EXIT[worst ?? 'done'];
}
