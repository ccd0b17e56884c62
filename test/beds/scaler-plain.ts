import { cronTimes } from '../../lib/cron/croner.ts';
import type { WaitingPod } from '../../lib/node-scaler/fit/waiting-pods.ts';
import { readSpec } from '../../lib/node-scaler/gameservernode/spec.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { GroupNodes, PoolNode } from '../../lib/node-scaler/state/node-pool.ts';
import type {
  ClusterSnapshot,
  Group,
  ObservedGameServer,
  ObservedNode,
  ObservedPod,
  PoolState,
} from '../../lib/node-scaler/state/observation.ts';
import type { EpochMs } from '../../lib/time.ts';

/** Builders for the plain data that a tick decides from. Each makes one thing, and `fields` overrides its defaults. */

export const OBJECT = 'game';
export const NOW = Date.UTC(2026, 0, 15, 12) as EpochMs;

/** The time `minutes` before `NOW`. */
export function ago(minutes: number): EpochMs {
  return (NOW - minutes * 60_000) as EpochMs;
}

/** An active node. Its machine has the same number: n1 runs on i-1. */
export function aNode(name: string, fields: Partial<ObservedNode> = {}): ObservedNode {
  return {
    name,
    uid: `uid-${name}`,
    resourceVersion: '1',
    providerId: `aws:///eu-west-1a/${instanceOn(name)}`,
    labels: { 'eks.amazonaws.com/nodegroup': 'games' },
    annotations: {},
    taints: [],
    unschedulable: false,
    ready: true,
    createdAt: ago(600),
    deleting: false,
    ineligible: false,
    allocatable: {},
    ...fields,
  };
}

export function instanceOn(node: string): string {
  return `i-${node.replace(/\D/g, '')}`;
}

/** A node that this object cordoned `minutes` ago. */
export function aCordonedNode(name: string, minutes = 10, fields: Partial<ObservedNode> = {}): ObservedNode {
  const annotations = {
    [NODE_ANNOTATIONS.cordonedBy]: OBJECT,
    [NODE_ANNOTATIONS.cordonedAt]: new Date(ago(minutes)).toISOString(),
  };
  return aNode(name, { unschedulable: true, annotations, ...fields });
}

export function aServer(name: string, node: string, state = 'Ready'): ObservedGameServer {
  const [namespace, uid, resourceVersion] = ['default', `uid-${name}`, '1'];
  return { namespace, name, uid, resourceVersion, nodeName: node, state, deleting: false, development: false };
}

export function aGamePod(node: string, fields: Partial<ObservedPod> = {}): ObservedPod {
  const labels = { 'agones.dev/role': 'gameserver' };
  return {
    namespace: 'default',
    name: `pod-on-${node}`,
    nodeName: node,
    labels,
    ownerKind: 'GameServer',
    phase: 'Running',
    ...fields,
  };
}

/** A pod of one core that has found no node for a minute. */
export function aPendingPod(
  name: string,
  fields: Partial<ObservedPod> = {},
  waiting: Partial<WaitingPod['waiting']> = {},
): WaitingPod {
  const pod = {
    namespace: 'default',
    name,
    labels: {},
    phase: 'Pending',
    requests: { cpu: 1000, memory: 0 },
    ...fields,
  };
  return { ...pod, waiting: { nodeSelector: {}, tolerations: [], since: ago(1), ...waiting } };
}

/** Nodes of four cores, one for each letter of `zones`. They are numbered from `first`. */
export function nodesInZones(zones: string, first = 1): ObservedNode[] {
  return [...zones].map((zone, at) => {
    const node = aNode(`n${first + at}`, { allocatable: { cpu: '4' } });
    return { ...node, labels: { ...node.labels, 'topology.kubernetes.io/zone': zone } };
  });
}

/** A spec with one to ten nodes in office hours, and otherwise none. `NOW` is noon on a Thursday. */
export function anOfficeSpec(hours: object = {}, fields: object = {}): PoolState['spec'] {
  const day = {
    name: 'day',
    days: 'Mon-Fri',
    from: '08:00',
    to: '19:00',
    timezone: 'UTC',
    replicas: 1,
    maxReplicas: 10,
  };
  return aSpec({ replicas: 0, schedules: [{ ...day, ...hours }], ...fields });
}

/** An active node of the pool without games. */
export function aPoolNode(name: string, fields: Partial<PoolNode> = {}): PoolNode {
  return {
    node: aNode(name),
    class: 'active',
    instance: instanceOn(name),
    live: true,
    ours: false,
    gamePods: 0,
    servers: [],
    protectedServers: 0,
    sessionPods: [],
    idlePods: [],
    markedPods: [],
    ...fields,
  };
}

/** A node of the pool that the scaler cordoned `minutes` ago. */
export function aDrainingNode(name: string, minutes = 10, fields: Partial<PoolNode> = {}): PoolNode {
  const cordoned = { class: 'draining', ours: true, cordonedAt: ago(minutes) } as const;
  return aPoolNode(name, { node: aCordonedNode(name, minutes), ...cordoned, ...fields });
}

export function aPool(nodes: readonly PoolNode[], fields: Partial<GroupNodes> = {}): GroupNodes {
  return { nodes, pending: 0, surplus: 0, sharedTaints: [], strays: [], orphans: [], ...fields };
}

/** A group with the machines of `nodes`, all in service, and a maximum of 20. */
export function aGroup(nodes: readonly string[], fields: Partial<Group> = {}): Group {
  const instances = new Map(nodes.map((name): [string, string] => [instanceOn(name), 'InService']));
  return { steady: true, desired: nodes.length, min: 0, max: 20, instances, terminateSuspended: false, ...fields };
}

/** The spec of a pool on EKS, with `fields` over its defaults. */
export function aSpec(fields: object = {}): PoolState['spec'] {
  const read = readSpec({ replicas: 1, provider: 'eks', config: { nodegroup: 'games' }, ...fields }, cronTimes);
  if ('problems' in read) throw new Error(JSON.stringify(read.problems));
  return read.spec;
}

export function aSnapshot(fields: Partial<ClusterSnapshot> = {}): ClusterSnapshot {
  return { nodes: [], pods: [], gameServers: [], ...fields };
}

/** The state of a pool whose provider can be read and changed. Without `group` it has none. */
export function aPoolState(fields: Partial<PoolState> = {}): PoolState {
  return {
    object: OBJECT,
    spec: aSpec(),
    capabilities: { changesSize: true },
    snapshot: aSnapshot(),
    locations: new Map(),
    ledger: { version: 1, pendingDeletions: [] },
    replaceIneligible: false,
    now: NOW,
    ...fields,
  };
}
