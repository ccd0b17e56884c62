import type { EpochMs } from '../../time.ts';
import { asksForZero } from '../gameservernode/asked-sizes.ts';
import { nodegroupsOf } from '../gameservernode/config.ts';
import { isShared } from '../gameservernode/shared-spec.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';
import { mayRunOn } from '../state/pod-fit.ts';
import type { GrowableGroup } from '../state/ports.ts';
import { isRunning } from '../state/sessions.ts';
import { answerTo, type TickContext } from '../state/tick-context.ts';
import { NODEGROUP_LABEL } from '../state/waiting-pods.ts';
import { describeTakenPods } from './unscheduled-pools.ts';

/** Says where Cluster Autoscaler would undo a schedule. Only a dry tick does this. */

type Group = Pick<TickContext, 'object' | 'spec' | 'group' | 'pool' | 'cluster'>;

const GUIDE = 'docs/cluster-autoscaler.md';
const NOT_SHARED = `Cluster Autoscaler runs in this cluster and can find this group by its tag, so it would replace the nodes that Berth removes, and overwrite Berth's orders. Set config.clusterAutoscaler to "true" (clusterAutoscaler: true in the CDK), so that the two take turns. This is harmless if its --nodes option excludes the group (${GUIDE})`;

/** Returns the warnings by object. */
export async function warnOfAutoscaler(
  groups: readonly Group[],
  snapshot: ClusterSnapshot,
  now: EpochMs,
): Promise<ReadonlyMap<string, readonly string[]>> {
  if (groups.length === 0 || !snapshot.pods.some(isAutoscaler)) return new Map();
  const sleepers = groups.filter(({ spec }) => asksForZero(spec, now));
  const listed = await answerTo(async () => (await sleepers[0]?.cluster.autoscaler?.listGrowable()) ?? []);
  const closing = sleepers.flatMap(({ spec }) => nodegroupsOf(spec.config));
  const ofOthers = (sleeper: Group): string[] => {
    if (!listed.ok) return [`the groups that Cluster Autoscaler could grow were not checked: ${listed.error.message}`];
    return listed.value.flatMap((other) =>
      closing.includes(other.name) ? [] : warnOfGrowth(other, sleeper, snapshot),
    );
  };
  return new Map(
    groups.map((one) => [one.object, [...warnIfNotShared(one), ...(sleepers.includes(one) ? ofOthers(one) : [])]]),
  );
}

/** The labels are those of its Helm chart and of its example manifests. */
function isAutoscaler(pod: ObservedPod): boolean {
  const names = [pod.labels['app.kubernetes.io/name'], pod.labels.app];
  return isRunning(pod) && names.some((name) => name === 'aws-cluster-autoscaler' || name === 'cluster-autoscaler');
}

function warnIfNotShared({ spec, group }: Group): string[] {
  const isFound = [group, ...(group?.parts?.values() ?? [])].some((one) => one?.discovery?.isOpen);
  return isFound && !isShared(spec) ? [NOT_SHARED] : [];
}

function warnOfGrowth({ name, labels, taints }: GrowableGroup, sleeper: Group, snapshot: ClusterSnapshot): string[] {
  const declared = { 'kubernetes.io/os': 'linux', ...labels, [NODEGROUP_LABEL]: name };
  const nodes = snapshot.nodes.filter((node) => node.labels[NODEGROUP_LABEL] === name);
  const labelSets = nodes.length > 0 ? nodes.map((node) => node.labels) : [declared];
  const pods = describeTakenPods(sleeper, snapshot, (constraints) =>
    labelSets.some((those) => mayRunOn({ labels: those, taints }, constraints)),
  );
  if (pods === undefined) return [];
  return [
    `Cluster Autoscaler would grow the node group ${name} at night for ${pods}. Give the pods a nodeSelector that it does not match, or share that group too, with a target of 0 at night (${GUIDE})`,
  ];
}
