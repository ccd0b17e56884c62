import { groupBy } from '../../group-by.ts';
import { amountOfQuantity } from '../../model/quantity.ts';
import { SCALER } from '../../settings/settings.ts';
import { hasLasted } from '../state/annotations.ts';
import type { PodDemandMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { Group, ObservedNode, PoolState, UnschedulableState } from '../state/observation.ts';
import { perSnapshot } from '../state/per-snapshot.ts';
import { isRunning } from '../state/sessions.ts';
import { ZONE_LABEL } from './pod-fit.ts';
import { volumeZonesIn } from './volume-zones.ts';

/** Builds node templates, which predict a group's next node from its present nodes, or from the last one that it had. */

/**
 * A node as it would be with nothing but its DaemonSets. A resource that it does not report is infinite.
 *
 * `Room` in room.ts is a second model, because the two must err in opposite directions. This one is a stored guess at a
 * future node, and in doubt a pod fits, or it would never get a machine. `Room` counts what is left on a real node, where
 * a device or disk that is not reported is absent, or a drain would evict a pod that has nowhere to go.
 */
export interface NodeTemplate extends Pick<ObservedNode, 'labels' | 'taints'> {
  readonly cpu: number;
  readonly memory: number;
  readonly pods: number;
  /** The names of its extended resources, such as `nvidia.com/gpu`. */
  readonly devices: readonly string[];
  /** How much it has of each, of `ephemeral-storage` and of huge pages. A stored template may lack these amounts. */
  readonly deviceCounts?: Readonly<Record<string, number>> | undefined;
}

const daemonsByNode = perSnapshot(({ pods }) =>
  groupBy(
    pods.filter((pod) => pod.ownerKind === 'DaemonSet' && isRunning(pod)),
    ({ nodeName }) => nodeName,
  ),
);

export function emptyNodesOf(
  { snapshot }: Pick<PoolState, 'snapshot'>,
  nodes: readonly ObservedNode[],
): NodeTemplate[] {
  const daemons = daemonsByNode(snapshot);
  return nodes.map((node) => {
    const daemonPods = daemons.get(node.name) ?? [];
    const allocatable = (resource: string) =>
      amountOfQuantity(node.allocatable[resource] ?? '', resource === 'cpu' ? 'thousandths' : 'ones') ??
      Number.POSITIVE_INFINITY;
    const left = (resource: 'cpu' | 'memory') =>
      daemonPods.reduce((rest, { requests }) => rest - (requests?.[resource] ?? 0), allocatable(resource));
    const resources = Object.keys(node.allocatable).filter((name) => isCounted(name) && allocatable(name) > 0);
    const counts = resources
      .map((name): [string, number] => [
        name,
        daemonPods.reduce((rest, pod) => rest - (pod.otherRequests?.[name] ?? 0), allocatable(name)),
      ])
      .filter(([, count]) => Number.isFinite(count));
    return {
      // A new node has another name, and none of the taints by which Kubernetes shows the state of this one.
      labels: { ...node.labels, 'kubernetes.io/hostname': '' },
      taints: node.taints.filter(
        ({ key, effect }) => effect !== 'PreferNoSchedule' && !key.startsWith('node.kubernetes.io/'),
      ),
      cpu: left('cpu'),
      memory: left('memory'),
      pods: allocatable('pods') - daemonPods.length,
      devices: resources.filter(isDevice),
      deviceCounts: counts.length > 0 ? Object.fromEntries(counts) : undefined,
    };
  });
}

export const emptyNodesIn = perSnapshot((snapshot) => emptyNodesOf({ snapshot }, snapshot.nodes));

export function isDevice(resource: string): boolean {
  return resource.includes('/');
}

function isCounted(resource: string): boolean {
  return isDevice(resource) || resource === 'ephemeral-storage' || resource.startsWith('hugepages-');
}

/** The zones of a group that rebalances, or else those in which it has had nodes. */
export function zonesOfPool(
  { group, memory }: Pick<PoolState, 'group' | 'memory'>,
  { nodes }: Pick<GroupNodes, 'nodes'>,
): string[] {
  const zones = group?.zones?.enabled ?? [
    ...(memory?.zones ?? []),
    ...nodes.flatMap(({ node }) => node.labels[ZONE_LABEL] ?? []),
  ];
  return [...new Set(zones)].slice(0, SCALER.zonesRemembered);
}

/** The ready, active nodes, which serve as templates for a new node. */
export function templateNodesOf(pool: GroupNodes): ObservedNode[] {
  return nodesOf(pool, 'active').flatMap(({ node }) => (node.ready ? [node] : []));
}

/** The stored template comes last, so it serves only the pods that no present node could run. */
export function newNodesOf(state: PoolState, pool: GroupNodes): NodeTemplate[] {
  const present = emptyNodesOf(state, templateNodesOf(pool));
  const inZones = (template?: NodeTemplate): NodeTemplate[] =>
    template ? inEachZone(template, zonesOfPool(state, pool)) : [];
  return [...inZones(present[0]), ...present, ...inZones(state.memory?.podDemand?.model?.node)];
}

export function inEachZone(template: NodeTemplate, zones: readonly string[]): NodeTemplate[] {
  return [template, ...zones.map((zone) => inZone(template, zone))];
}

export function inZone(template: NodeTemplate, zone: string): NodeTemplate {
  return { ...template, labels: { ...template.labels, [ZONE_LABEL]: zone } };
}

/** Moves a group's node templates to those of its zones that have a pod's volumes, if these are known. */
export function besideVolumes(
  waiting: UnschedulableState,
  nodes: NodeTemplate[],
  group: Group | undefined,
): NodeTemplate[] {
  return volumeZonesIn(group, waiting)?.flatMap((zone) => nodes.map((node) => inZone(node, zone))) ?? nodes;
}

/**
 * The template node to store, so that a group at zero can tell which pods would fit. It expires, because the instance
 * type may change. Until then it keeps the devices that a node has lost or not yet reported, and their labels.
 */
export function nodeTemplateOf(state: PoolState, pool: GroupNodes): PodDemandMemory['model'] {
  const [node] = emptyNodesOf(state, templateNodesOf(pool).slice(0, 1));
  const stored = state.memory?.podDemand?.model;
  const last = hasLasted(stored?.at, SCALER.modelNodeSeconds, state.now) ? undefined : stored;
  // A resource that the node does not report is Infinity, which JSON cannot store.
  if (node === undefined || !Number.isFinite(node.cpu + node.memory + node.pods)) return last;
  const missing = Object.entries(last?.node.deviceCounts ?? {}).filter(
    ([name, count]) => last?.node.devices.includes(name) && count > (node.deviceCounts?.[name] ?? 0),
  );
  if (last === undefined || missing.length === 0) return { node, at: state.now };
  const labels = { ...last.node.labels, ...node.labels };
  const devices = [...new Set([...last.node.devices, ...node.devices])];
  const deviceCounts = { ...node.deviceCounts, ...Object.fromEntries(missing) };
  return { node: { ...node, labels, devices, deviceCounts }, at: last.at };
}
