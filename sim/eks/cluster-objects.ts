import type { EpochMs } from '../clock.ts';
import type { KubeObject, ObjectInput } from '../kubernetes/kube-object.ts';

/** Creates and reads the Kubernetes objects of a cluster of game servers. */

export const NODEGROUP_LABEL = 'eks.amazonaws.com/nodegroup';
export const ZONE_LABEL = 'topology.kubernetes.io/zone';
const ROLE_LABEL = 'agones.dev/role';
export const FLEET_LABEL = 'agones.dev/fleet';
const DEV_ADDRESS = 'agones.dev/dev-address';
export const AGONES_FINALIZER = 'agones.dev/controller';

export interface Taint {
  readonly key: string;
  readonly value?: string;
  /** Default NoSchedule. */
  readonly effect?: string;
}

export interface Toleration {
  readonly key?: string;
  /** Default: Equal. */
  readonly operator?: 'Exists' | 'Equal';
  readonly value?: string;
  readonly effect?: string | undefined;
}

export interface NodeSettings {
  readonly name: string;
  /** For example `aws:///eu-central-1a/i-1`. Default: none. */
  readonly providerId?: string | undefined;
  readonly zone?: string | undefined;
  readonly nodegroup?: string | undefined;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly taints?: readonly Taint[];
  readonly unschedulable?: boolean;
  /** Default true. */
  readonly ready?: boolean;
  /** Quantities by resource, as Kubernetes writes them. */
  readonly allocatable?: Readonly<Record<string, string>>;
  /** Default: now. */
  readonly createdAt?: EpochMs;
  /** If set, the node has been marked as deleted since then, and a finalizer keeps it. */
  readonly deletedAt?: EpochMs;
}

const ALLOCATABLE = { cpu: '3920m', memory: '15Gi', pods: '58', 'ephemeral-storage': '18Gi' };

export function nodeInput(settings: NodeSettings): ObjectInput {
  const { name, providerId, zone, nodegroup, unschedulable = false, ready = true, taints = [] } = settings;
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name,
      labels: {
        'kubernetes.io/hostname': name,
        'kubernetes.io/os': 'linux',
        'kubernetes.io/arch': 'amd64',
        ...(zone === undefined ? {} : { [ZONE_LABEL]: zone }),
        ...(nodegroup === undefined ? {} : { [NODEGROUP_LABEL]: nodegroup }),
        ...settings.labels,
      },
      annotations: { ...settings.annotations },
      finalizers: settings.deletedAt === undefined ? undefined : ['example.com/hold'],
    },
    spec: {
      providerID: providerId,
      unschedulable: unschedulable || undefined,
      taints: taints.length === 0 ? undefined : taints.map((taint) => ({ effect: 'NoSchedule', ...taint })),
    },
    status: {
      allocatable: settings.allocatable ?? ALLOCATABLE,
      conditions: [readyCondition(ready ? 'True' : 'False')],
    },
  };
}

export type Readiness = 'True' | 'False' | 'Unknown';

export function readyCondition(status: Readiness, since?: EpochMs): object {
  const reason = { True: 'KubeletReady', False: 'KubeletNotReady', Unknown: 'NodeStatusUnknown' }[status];
  return {
    type: 'Ready',
    status,
    reason,
    lastTransitionTime: since && `${new Date(since).toISOString().slice(0, 19)}Z`,
  };
}

export function isReady(node: KubeObject): boolean {
  const conditions: readonly { type: string; status: string }[] = node.status?.conditions ?? [];
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

export function taintsOf(node: KubeObject): readonly Taint[] {
  return node.spec?.taints ?? [];
}

export function isCordoned(node: KubeObject): boolean {
  return node.spec?.unschedulable === true;
}

/** True if a node scaler has cordoned the node: it writes its annotations in the same patch (docs/reference/node-groups.md). */
export function isCordonedByScaler({ metadata }: KubeObject): boolean {
  return metadata.annotations?.['stable.agones.dev/cordoned-by'] !== undefined;
}

/** When a node scaler cordoned the node, in milliseconds since 1970; undefined: none did. */
export function cordonedAt({ metadata }: KubeObject): number | undefined {
  const at = metadata.annotations?.['stable.agones.dev/cordoned-at'];
  return at === undefined ? undefined : Date.parse(at);
}

export interface GameServerSettings {
  readonly name: string;
  /** Default `default`. */
  readonly namespace?: string;
  readonly fleet?: string;
  readonly state: string;
  /** Default: the server is not on a node yet. */
  readonly node?: string;
  /** If set, this is a development server, which runs outside of the cluster. */
  readonly devAddress?: string;
  /** Default: now. */
  readonly createdAt?: EpochMs;
}

export function gameServerInput(settings: GameServerSettings): ObjectInput {
  const { name, namespace = 'default', fleet, state, node, devAddress } = settings;
  return {
    apiVersion: 'agones.dev/v1',
    kind: 'GameServer',
    metadata: {
      name,
      namespace,
      finalizers: [AGONES_FINALIZER],
      labels: fleet === undefined ? {} : { [FLEET_LABEL]: fleet },
      annotations: devAddress === undefined ? {} : { [DEV_ADDRESS]: devAddress },
    },
    spec: { template: { spec: { containers: [{ name: 'game', image: 'example.com/game' }] } } },
    status: { state, nodeName: node },
  };
}

export interface PodSettings {
  readonly name: string;
  /** Default `default`. */
  readonly namespace?: string;
  /** Default: the pod is not on a node yet. */
  readonly node?: string | undefined;
  /** Default Running. */
  readonly phase?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** Quantities by resource. Default: it requests nothing. */
  readonly requests?: Readonly<Record<string, string>> | undefined;
  readonly owner?: { readonly apiVersion: string; readonly kind: string; readonly name: string; readonly uid: string };
}

export function podInput({
  name,
  namespace = 'default',
  node,
  phase = 'Running',
  labels,
  requests,
  owner,
}: PodSettings): ObjectInput {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name,
      namespace,
      labels: { ...labels },
      ownerReferences: owner && [{ ...owner, controller: true, blockOwnerDeletion: true }],
    },
    spec: {
      containers: [{ name: 'main', image: 'example.com/main', ...(requests && { resources: { requests } }) }],
      nodeName: node,
    },
    status: phase === 'Running' ? runningStatus() : { phase },
  };
}

/** The status of a running pod of `podInput`. kubectl counts the ready containers for its column READY. */
export function runningStatus(ready = true) {
  return { phase: 'Running', containerStatuses: [{ name: 'main', ready }] };
}

/** The settings of a game server's pod. It has the same name as the server. */
export function gamePodOf(server: KubeObject): PodSettings {
  const { apiVersion, kind, metadata, status } = server;
  const { name, namespace = 'default', uid } = metadata;
  return {
    name,
    namespace,
    labels: { [ROLE_LABEL]: 'gameserver', 'agones.dev/gameserver': name },
    owner: { apiVersion, kind, name, uid },
    node: status?.nodeName,
  };
}

/** True if the role label and the controlling owner are those of a game server, as in Agones (pkg/gameservers/gameservers.go). */
export function isGamePod({ metadata }: KubeObject): boolean {
  const owner = metadata.ownerReferences?.find(({ controller }) => controller === true);
  return metadata.labels?.[ROLE_LABEL] === 'gameserver' && owner?.kind === 'GameServer';
}

/** True if a pod belongs to a game server and has not finished. A terminating pod still runs. */
export function isRunningGame(pod: KubeObject): boolean {
  return isGamePod(pod) && !['Succeeded', 'Failed'].includes(pod.status?.phase);
}

export function stateOf(server: KubeObject): string {
  return server.status?.state ?? '';
}

/** True if players may be on a server. */
export function isInUse(server: KubeObject): boolean {
  return ['Allocated', 'Reserved'].includes(stateOf(server));
}

export function isBeingDeleted({ metadata }: KubeObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** The id of the EC2 instance in a Node's providerID, with a zone, without one, or bare. */
export function instanceOfNode(node: KubeObject): string | undefined {
  return /^(?:aws:\/\/.*\/|aws:\/\/)?(i-[0-9a-zA-Z]+)$/.exec(node.spec?.providerID ?? '')?.[1];
}
