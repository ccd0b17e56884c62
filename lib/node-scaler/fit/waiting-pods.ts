import { groupBy } from '../../group-by.ts';
import { SCALER } from '../../settings/settings.ts';
import { nodegroupsOf, taintsOf } from '../gameservernode/config.ts';
import { hasLasted } from '../state/annotations.ts';
import { isStartupTaint, taintText } from '../state/health.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { ObservedNode, ObservedPod, PoolState, Taint, UnschedulableState } from '../state/observation.ts';
import { perSnapshot } from '../state/per-snapshot.ts';
import { podRoles } from '../state/sessions.ts';
import { besideVolumes, emptyNodesIn, type NodeTemplate, newNodesOf } from './node-templates.ts';
import { countPlacesFor } from './places.ts';
import { mayRunOn } from './pod-fit.ts';
import { volumeZonesIn } from './volume-zones.ts';

/** Finds the Pending pods that a node group should run, and whether a new node would fit them. */

export const NODEGROUP_LABEL = 'eks.amazonaws.com/nodegroup';

export type WaitingPod = ObservedPod & { readonly waiting: UnschedulableState };

/** Pending pods with the same requests and scheduling constraints. */
export interface EquivalentPods {
  readonly pods: readonly WaitingPod[];
  /** A template of a new node that could run one of the pods. Undefined if none could, or the group has no template. */
  readonly node?: NodeTemplate | undefined;
  /** Why no new node would run them: they ask for more than it has, their claim is not ready, or their volume is elsewhere. */
  readonly unschedulableReason?: 'size' | 'claim' | 'zone' | undefined;
  /**
   * The GameServerNode, at zero or just scaling up, whose nodes would run the pods. This group neither grows for them
   * nor reports them as a problem.
   */
  readonly sleepsWith?: string | undefined;
}

/** What the scheduler says of a claim that is missing or unbound, before it has looked at any node. */
const UNREADY_CLAIM = /unbound immediate PersistentVolumeClaims|persistentvolumeclaim "/;

export function hasUnreadyClaim({ waiting }: WaitingPod): boolean {
  return UNREADY_CLAIM.test(waiting.message ?? '');
}

export const unschedulableIn = perSnapshot(({ pods }): EquivalentPods[] => {
  const waiting = pods.filter((pod): pod is WaitingPod => pod.waiting !== undefined && !pod.deleting);
  const alike = groupBy(waiting, (pod) =>
    JSON.stringify([{ ...pod.waiting, since: 0 }, pod.requests, pod.otherRequests, pod.exclusive]),
  );
  return [...alike.values()].map((those) => ({ pods: those }));
});

export function waitingPodsOf(state: PoolState, pool: GroupNodes): EquivalentPods[] {
  const { snapshot, spec, now } = state;
  const roleOf = podRoles(spec);
  const waiting = onlyPods(
    unschedulableIn(snapshot),
    (pod) => hasLasted(pod.waiting.since, SCALER.unschedulableSeconds, now) && roleOf(pod) !== 'ignored',
  );
  if (waiting.length === 0) return [];
  const templates = newNodesOf(state, pool);
  const members = new Set<ObservedNode | undefined>(pool.nodes.map(({ node }) => node));
  return waiting.flatMap(({ pods }): EquivalentPods[] => {
    const pod = pods[0] as WaitingPod;
    // A pod whose volume is in another zone is still reported, because no other group may have that zone either.
    const inAnyZone = { ...pod.waiting, volumeZones: undefined };
    if (templates.length === 0 ? !mayBelongTo(state, pod) : !templates.some((node) => mayRunOn(node, inAnyZone)))
      return [];
    const sleepsWith = findSleepingGroupFor(state, pod);
    if (sleepsWith !== undefined) return [{ pods, sleepsWith }];
    if (hasUnreadyClaim(pod)) return [{ pods, unschedulableReason: 'claim' }];
    if (volumeZonesIn(state.group, pod.waiting)?.length === 0) return [{ pods, unschedulableReason: 'zone' }];
    const node = findFittingNode(pod, besideVolumes(pod.waiting, templates, state.group));
    if (node === undefined && findFittingNode({ ...pod, waiting: inAnyZone }, templates))
      return [{ pods, unschedulableReason: 'zone' }];
    if (node !== undefined || templates.length === 0) return [{ pods, node }];
    const others = emptyNodesIn(snapshot).filter((_, at) => !members.has(snapshot.nodes[at]));
    return findFittingNode({ ...pod, waiting: inAnyZone }, others) === undefined
      ? [{ pods, unschedulableReason: 'size' }]
      : [];
  });
}

/**
 * Names another group at zero that would run a Pending pod. Groups that are scaling up together do not defer to each
 * other.
 */
export function findSleepingGroupFor({ object, sleeping = [] }: PoolState, pod: WaitingPod): string | undefined {
  const isWakingToo = sleeping.some((one) => one.object === object);
  const others = sleeping.filter((one) => one.object !== object && !one.ignoredBy.includes(object));
  return others.find((one) => !(one.isWaking && isWakingToo) && one.wouldRun(pod))?.object;
}

/** True for a pod whose priority is too low to deserve a node, by Cluster Autoscaler's default cutoff. */
export function isExpendable({ priority = 0 }: ObservedPod): boolean {
  return priority < -10;
}

/**
 * Finds a node template that fits a Pending pod. A node without a device, such as a GPU, is ruled out only if the
 * scheduler's message names that device, because nodes do not report all that a pod can request.
 */
export function findFittingNode(pod: WaitingPod, nodes: readonly NodeTemplate[]): NodeTemplate | undefined {
  const { waiting } = pod;
  const devices = waiting.message?.match(/(?<=Insufficient )[\w.-]+\/[\w.-]*\w/g) ?? [];
  return nodes.find(
    (node) =>
      countPlacesFor(pod, node) >= 1 && devices.every((one) => node.devices.includes(one)) && mayRunOn(node, waiting),
  );
}

/** True if a Pending pod might run in a group that has no node, judging only by the group's name and taints. */
export function mayBelongTo(
  { spec, group, ledger }: Pick<PoolState, 'spec' | 'group' | 'ledger'>,
  { waiting }: WaitingPod,
): boolean {
  const named = waiting.nodeSelector[NODEGROUP_LABEL];
  if (spec.provider === 'eks' && named !== undefined && !nodegroupsOf(spec.config).includes(named)) return false;
  const taints = permanentTaints((group?.taints?.map(taintText) ?? ledger.groupTaints)?.join(','));
  return mayRunOn({ labels: {}, taints }, { nodeSelector: {}, tolerations: waiting.tolerations });
}

/** The taints of a list like `config.taints` that a node keeps after it has started. */
export function permanentTaints(taints: string | undefined): Taint[] {
  return taintsOf(taints)
    .filter(({ key }) => !isStartupTaint(`${key}:`))
    .map(({ key, value, effect = 'NoSchedule' }) => ({ key, value, effect }));
}

export function podsThatNeedNodes(waiting: readonly EquivalentPods[]): EquivalentPods[] {
  return onlyPods(
    waiting.filter(
      ({ unschedulableReason, sleepsWith }) => unschedulableReason === undefined && sleepsWith === undefined,
    ),
    (pod) => !isExpendable(pod),
  );
}

export function podsIn(waiting: readonly EquivalentPods[]): WaitingPod[] {
  return waiting.flatMap(({ pods }) => pods);
}

export function onlyPods(waiting: readonly EquivalentPods[], isKept: (pod: WaitingPod) => boolean): EquivalentPods[] {
  return waiting.map((alike) => ({ ...alike, pods: alike.pods.filter(isKept) })).filter(({ pods }) => pods.length > 0);
}
