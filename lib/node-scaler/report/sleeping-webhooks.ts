import { groupBy } from '../../group-by.ts';
import { SCALER } from '../../settings/settings.ts';
import { listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { asksForZero } from '../gameservernode/asked-sizes.ts';
import { isNetworkPod } from '../plan/network-pods.ts';
import type { ClusterSnapshot, ObservedPod } from '../state/observation.ts';
import { mayRunOn, meets } from '../state/pod-fit.ts';
import { outranks } from '../state/preemption.ts';
import { residentsIn } from '../state/room.ts';
import { fullName, isRunning } from '../state/sessions.ts';
import type { TickContext } from '../state/tick-context.ts';
import { type PodWebhook, servesWebhook } from '../state/webhooks.ts';
import { hasRoomOn } from '../state/workloads.ts';

/** Names the webhooks for new pods that will sleep, and what follows from that. Only a dry tick does this. */

type Group = Pick<TickContext, 'object' | 'spec' | 'group' | 'pool'>;

const NAMESPACE_NAME = 'kubernetes.io/metadata.name';
const GUIDE = 'docs/node-groups.md#before-you-scale-to-zero';

/** Returns the warnings by object. It reads nothing if there are no `sleepers`. */
export async function warnOfSleepingWebhooks(
  sleepers: readonly Group[],
  snapshot: ClusterSnapshot,
  { readNeededPods }: Pick<TickContext, 'readNeededPods'>,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const [first] = sleepers;
  if (first === undefined) return new Map();
  const { read } = await readNeededPods();
  const warnings = new Map(sleepers.map(({ object }): [string, string[]] => [object, []]));
  if (!read.ok || read.value.denied.length > 0) {
    const why = read.ok
      ? `you may not ${read.value.denied.join(', ')}: run this as an administrator of the cluster`
      : read.error.message;
    warnings.get(first.object)?.push(`webhooks that will sleep may be missing here, because ${why}`);
  }
  const owners = new Map(sleepers.flatMap(({ object, pool }) => pool.nodes.map(({ node }) => [node.name, object])));
  const asleep = findSleepingServices(read.ok ? read.value.webhooks : [], snapshot, new Set(owners.keys()));
  for (const one of asleep) {
    const object = owners.get(one.pod?.nodeName ?? '') ?? first.object;
    warnings.get(object)?.push(describeSleep(one, asleep, networkPodIn(snapshot)));
  }
  return warnings;
}

/** True if the group ever has a target of 0. */
export function willSleep({ spec, group }: Group, now: EpochMs): boolean {
  return (group?.min ?? 0) === 0 && asksForZero(spec, now);
}

/** The webhooks of one Service, and one of its pods. It has none if its last replacement was refused. */
interface SleepingService {
  readonly webhooks: readonly PodWebhook[];
  readonly pod: ObservedPod | undefined;
  readonly own: Judged;
}

function findSleepingServices(
  all: readonly PodWebhook[],
  snapshot: ClusterSnapshot,
  sleepingNodes: ReadonlySet<string>,
): SleepingService[] {
  return [...groupBy(all, ({ service }) => fullName(service)).values()].flatMap((webhooks) => {
    const first = webhooks[0] as PodWebhook;
    const pods = snapshot.pods.filter((pod) => isRunning(pod) && servesWebhook(pod, first));
    if (pods.some((pod) => staysAwake(pod, snapshot, sleepingNodes))) return [];
    return [{ webhooks, pod: pods[0], own: pods[0] ?? { namespace: first.service.namespace } }];
  });
}

/** True if a pod runs on a node that stays, or one has room for it even after the pods that are evicted before it. */
function staysAwake(pod: ObservedPod, snapshot: ClusterSnapshot, sleepingNodes: ReadonlySet<string>): boolean {
  if (pod.nodeName === undefined) return false;
  if (!sleepingNodes.has(pod.nodeName)) return true;
  if (pod.ownerKind === 'DaemonSet') return false;
  const residents = residentsIn(snapshot);
  const rivals = [...sleepingNodes]
    .flatMap((name) => residents.get(name) ?? [])
    .filter((one) => one !== pod && one.ownerKind !== 'DaemonSet' && !outranks(pod, one));
  return snapshot.nodes.some((node) => {
    if (sleepingNodes.has(node.name)) return false;
    const before = rivals.filter(({ constraints }) => mayRunOn(node, constraints));
    return hasRoomOn(node, pod, [...(residents.get(node.name) ?? []), ...before]);
  });
}

function describeSleep(service: SleepingService, all: readonly SleepingService[], network: Judged): string {
  const { webhooks, pod } = service;
  const names = listed([...new Set(webhooks.map(({ name }) => name))], SCALER.namesInMessage);
  const skipped = webhooks.some(({ isMutating }) => isMutating) ? 'changes' : 'checks';
  const effect = webhooks.some(({ failsClosed }) => failsClosed)
    ? 'are refused until it is back, and can then come up to 17 minutes late'
    : `are created without its ${skipped}, and run like that`;
  return [
    `the webhook ${names} ${pod ? `sleeps with its pod ${fullName(pod)}` : 'has no pod'}`,
    `New pods that it matches, such as those of DaemonSets and of the night's Jobs, ${effect}`,
    describeDeadlock(service, all, network) ?? 'To avoid that, run it on a group that stays up',
  ].join('. ');
}

/** The cluster does not wake if a webhook refuses something that has to come before the webhook's own pod. */
function describeDeadlock(
  service: SleepingService,
  all: readonly SleepingService[],
  network: Judged,
): string | undefined {
  const closed = service.webhooks.filter(({ failsClosed }) => failsClosed);
  const exempt = (...pods: Judged[]): string =>
    `exempt ${[...new Set(pods.map(({ namespace }) => namespace))].join(' and ')} by name in its namespaceSelector`;
  const ofOwn = exempt(network, service.own);
  const causes = [
    {
      match: strongest(closed.filter(({ matchesNodes }) => matchesNodes).map(matchNode)),
      what: 'nodes, which then can neither be drained nor join',
      remedy: 'take nodes out of its rules',
    },
    { match: refuses(service, network), what: 'the network pod, without which no node gets ready', remedy: ofOwn },
    { match: refuses(service, service.own), what: 'its own pod', remedy: ofOwn },
    ...all.map((other) => ({
      match: weakest([refuses(service, other.own), refuses(other, service.own)]),
      what: `the pod of ${other.webhooks[0]?.name}, which refuses this one's in turn`,
      remedy: exempt(network, service.own, other.own),
    })),
  ];
  const cause = causes.find(({ match }) => match === 'yes') ?? causes.find(({ match }) => match === 'maybe');
  if (cause === undefined) return undefined;
  const [keep, match] = cause.match === 'yes' ? ['can keep', 'matches'] : ['may keep', 'may match'];
  return `It ${keep} the cluster from waking, because it fails closed and ${match} ${cause.what}. Run it on a group that stays up, or ${cause.remedy} (${GUIDE})`;
}

function refuses({ webhooks }: SleepingService, pod: Judged): Match {
  return strongest(webhooks.filter(({ failsClosed }) => failsClosed).map((one) => matchPod(one, pod)));
}

function strongest(matches: readonly Match[]): Match {
  return (['yes', 'maybe'] as const).find((one) => matches.includes(one)) ?? 'no';
}

function weakest(matches: readonly Match[]): Match {
  return (['no', 'maybe'] as const).find((one) => matches.includes(one)) ?? 'yes';
}

function matchNode({ objectSelector, hasConditions }: PodWebhook): Match {
  return objectSelector.length > 0 || hasConditions ? 'maybe' : 'yes';
}

/** A pod whose labels are undefined if they are not known. */
type Judged = Pick<ObservedPod, 'namespace'> & Partial<Pick<ObservedPod, 'labels'>>;
type Match = 'yes' | 'maybe' | 'no';

function networkPodIn({ pods }: ClusterSnapshot): Judged {
  return pods.find(isNetworkPod) ?? { namespace: 'kube-system' };
}

/** Berth does not read namespaces, so it knows no label of one but its name. */
function matchPod(
  { namespaceSelector, objectSelector, hasConditions }: PodWebhook,
  { namespace, labels }: Judged,
): Match {
  const results = [
    ...namespaceSelector.map((one) =>
      one.key === NAMESPACE_NAME ? meets({ labels: { [NAMESPACE_NAME]: namespace } }, one) : undefined,
    ),
    ...objectSelector.map((one) => labels && meets({ labels }, one)),
  ];
  if (results.includes(false)) return 'no';
  return results.includes(undefined) || hasConditions ? 'maybe' : 'yes';
}
