import { inZone, type NodeTemplate } from './node-templates.ts';
import { countPlacesFor } from './places.ts';
import { collides, mayRunOn, ZONE_LABEL } from './pod-fit.ts';
import type { EquivalentPods, WaitingPod } from './waiting-pods.ts';

/** A node that has not been launched yet, with the room that its pods will leave. */
interface PlannedNode extends NodeTemplate {
  readonly taken: readonly string[];
  /** True once a pod's volume has settled its zone. */
  readonly hasVolume?: boolean;
}

/** The number of new nodes that Pending pods need, packing the largest first. It is 1 if there is no node template. */
export function countNodesFor(waiting: readonly EquivalentPods[]): number {
  const placesFor = ({ node, pods: [pod] }: EquivalentPods): number => (node && pod ? countPlacesFor(pod, node) : 0);
  const bySize = [...waiting].sort((a, b) => placesFor(a) - placesFor(b));
  const zonal = bySize.filter(({ pods: [pod] }) => pod?.waiting.volumeZones);
  if (zonal.length === 0) return countInOrder(bySize);
  // Small pods with volumes would otherwise come last, and open a further node in each of their zones.
  return Math.min(countInOrder(bySize), countInOrder(new Set([...zonal, ...bySize])));
}

function countInOrder(waiting: Iterable<EquivalentPods>): number {
  const nodes: PlannedNode[] = [];
  for (const { pods, node: template } of waiting) {
    if (template === undefined) return 1;
    const pod = pods[0] as WaitingPod;
    for (let at = 0, left = pods.length; left > 0; at++) {
      const node = preparedFor(pod, nodes[at] ?? { ...template, taken: [] }, template);
      const count = Math.min(pod.exclusive?.length ? 1 : left, countPlacesFor(pod, node, template));
      if (count < 1 || collides(pod, node.taken) || !mayRunOn(node, pod.waiting)) continue;
      nodes[at] = withPods(node, pod, count);
      left -= count;
    }
  }
  return nodes.length;
}

/**
 * A planned node has the template of its first pod. It can still move to the zone of a later pod's volume, and it gets
 * the devices of that pod's template, because the first may be of a node whose device plugin has not started.
 */
function preparedFor({ waiting }: WaitingPod, planned: PlannedNode, template: NodeTemplate): PlannedNode {
  const node = { ...planned, deviceCounts: { ...template.deviceCounts, ...planned.deviceCounts } };
  if (waiting.volumeZones === undefined || node.hasVolume) return node;
  return { ...node, ...inZone(node, template.labels[ZONE_LABEL] ?? ''), hasVolume: true };
}

function withPods(node: PlannedNode, pod: WaitingPod, count: number): PlannedNode {
  const { requests = { cpu: 0, memory: 0 }, otherRequests = {}, exclusive = [] } = pod;
  const devices = Object.entries(node.deviceCounts ?? {}).map(([name, left]) => [
    name,
    left - count * (otherRequests[name] ?? 0),
  ]);
  return {
    ...node,
    cpu: node.cpu - count * requests.cpu,
    memory: node.memory - count * requests.memory,
    pods: node.pods - count,
    deviceCounts: Object.fromEntries(devices),
    taken: [...node.taken, ...exclusive],
  };
}
