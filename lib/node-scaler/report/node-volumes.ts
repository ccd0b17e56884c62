import { listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { askedSizes, asksForZero } from '../gameservernode/asked-sizes.ts';
import { nodegroupsOf } from '../gameservernode/config.ts';
import { isShared } from '../gameservernode/shared-spec.ts';
import type { Requirement } from '../state/observation.ts';
import { meets } from '../state/pod-fit.ts';
import type { ClaimedVolume } from '../state/ports.ts';
import { namesOf } from '../state/sessions.ts';
import { answerTo, type TickContext } from '../state/tick-context.ts';
import { NODEGROUP_LABEL } from '../state/waiting-pods.ts';

/** Names the claims whose data would end with a node. Only a dry tick does this. */

type Group = Pick<TickContext, 'object' | 'spec' | 'group' | 'pool' | 'karpenter' | 'cluster'>;

/** The drivers of Longhorn, OpenEBS and LINSTOR keep replicas on nodes' disks, and a volume does not say on which. */
const REPLICATING: ReadonlySet<string | undefined> = new Set([
  'driver.longhorn.io',
  'io.openebs.csi-mayastor',
  'jiva.csi.openebs.io',
  'linstor.csi.linbit.com',
]);
/** The keys by which drivers name a node, such as `kubernetes.io/hostname`, `topology.topolvm.io/node` and `openebs.io/nodeid`. */
const NODE_KEY = /^metadata\.name$|\/(hostname|node|nodename|nodeid)$/i;
const NAMED_CLAIMS = 20;
const REMEDY =
  'Move the data to EBS or EFS, or to a group that never shrinks (docs/node-groups.md#before-you-scale-to-zero)';

/** Returns the warnings by object. It reads nothing if no group shrinks. */
export async function warnOfNodeVolumes(
  groups: readonly Group[],
  now: EpochMs,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const shrinking = groups.filter((one) => losesNodes(one, now));
  const [first] = shrinking;
  if (first === undefined) return new Map();
  const read = await answerTo(async () => (await first.cluster.listClaimedVolumes?.()) ?? []);
  if (read.ok) return new Map(shrinking.map((one) => [one.object, warnOf(read.value, one)]));
  const why = read.error.code === '403' ? 'you may not list persistentvolumes' : read.error.message;
  const pods = shrinking.flatMap(({ pool }) => pool.nodes.flatMap(({ plainPods = [] }) => plainPods));
  const users = pods.filter(({ hasClaim }) => hasClaim);
  const advice = users.length > 0 ? `. Ask an administrator to check the claims of ${namesOf(users)}` : '';
  return new Map([
    [first.object, [`volumes whose data would end with a node were not checked, because ${why}${advice}`]],
  ]);
}

function losesNodes({ spec, group, pool, karpenter }: Group, now: EpochMs): boolean {
  if (karpenter) return asksForZero(spec, now);
  if (spec.rotate || isShared(spec)) return true;
  const asked = askedSizes(spec, now);
  const least = Math.min(...asked.flatMap(({ size, onlyRaises }) => (onlyRaises ? [] : [size])));
  return Math.max(least, group?.min ?? 0) < Math.max(pool.nodes.length, ...asked.map(({ size }) => size));
}

function warnOf(volumes: readonly ClaimedVolume[], group: Group): string[] {
  const hosts = labelsOfNodes(group);
  const isMet = (term: readonly Requirement[]): boolean =>
    hosts.some((labels) => term.every((one) => meets({ labels }, one)));
  const here = volumes.filter(({ affinity }) => affinity?.some(isMet) ?? true);
  const say = (those: readonly ClaimedVolume[], what: string): string[] => {
    const claims = those.map(({ claim }) => claim).sort();
    return claims.length === 0 ? [] : [`${what}: ${listed(claims, NAMED_CLAIMS)}. ${REMEDY}`];
  };
  return [
    ...say(
      here.filter((one) => !REPLICATING.has(one.driver) && (one.isLocal || isTiedToNode(one))),
      "these claims keep their data on a node's own disk, so it is deleted when this group removes that node",
    ),
    ...say(
      here.filter(({ driver }) => REPLICATING.has(driver)),
      "a replicated volume, such as Longhorn's, is deleted with this group's nodes if its replicas are here, which may apply to these claims",
    ),
  ];
}

function isTiedToNode({ affinity }: ClaimedVolume): boolean {
  return affinity?.every((term) => term.some(({ key, operator }) => operator === 'In' && NODE_KEY.test(key))) ?? false;
}

/** Only the name is known of a group that has no nodes now. */
function labelsOfNodes({ spec, pool }: Group): Readonly<Record<string, string>>[] {
  const ofNodes = pool.nodes.map(({ node }) => ({ ...node.labels, 'metadata.name': node.name }));
  return ofNodes.length > 0 ? ofNodes : nodegroupsOf(spec.config).map((name) => ({ [NODEGROUP_LABEL]: name }));
}
