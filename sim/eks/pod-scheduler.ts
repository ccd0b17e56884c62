import type { KubeObject } from '../kubernetes/kube-object.ts';
import { isCordoned, isReady, taintsOf, ZONE_LABEL } from './cluster-objects.ts';

/** The choice of kube-scheduler for an ordinary pod without tolerations, and its words if there is none. */

const UNITS: Readonly<Record<string, number>> = {
  m: 1,
  '': 1000,
  Ki: 1000 * 2 ** 10,
  Mi: 1000 * 2 ** 20,
  Gi: 1000 * 2 ** 30,
};

function thousandthsOf(quantity = '0'): number {
  const unit = UNITS[quantity.replace(/^[\d.]+/, '')];
  if (unit === undefined) throw new Error(`the simulated scheduler cannot read the quantity ${quantity}`);
  return Number.parseFloat(quantity) * unit;
}

function requested(pods: readonly KubeObject[], resource: string): number {
  const containers = pods.flatMap(({ spec }) => spec.containers);
  return containers.reduce((sum, { resources }) => sum + thousandthsOf(resources?.requests?.[resource]), 0);
}

export function hasFinished({ status }: KubeObject): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/** The first filter that rejects the node, in the scheduler's order. A terminating pod still takes its room. */
function objectionTo(
  node: KubeObject,
  pod: KubeObject,
  residents: readonly KubeObject[],
  zone?: string,
): string | undefined {
  const { labels = {} } = node.metadata;
  const { allocatable } = node.status;
  if (isCordoned(node)) return 'node(s) were unschedulable';
  if (!isReady(node) || taintsOf(node).some(({ effect }) => effect !== 'PreferNoSchedule')) {
    return 'node(s) had untolerated taint(s)';
  }
  if (Object.entries(pod.spec.nodeSelector ?? {}).some(([label, value]) => labels[label] !== value)) {
    return "node(s) didn't match Pod's node affinity/selector";
  }
  if (residents.length >= Number(allocatable.pods)) return 'Too many pods';
  const lacking = Object.keys(pod.spec.containers[0].resources?.requests ?? {}).find(
    (resource) => requested([pod, ...residents], resource) > thousandthsOf(allocatable[resource]),
  );
  if (lacking !== undefined) return `Insufficient ${lacking}`;
  return zone === undefined || labels[ZONE_LABEL] === zone
    ? undefined
    : "node(s) didn't match PersistentVolume's node affinity";
}

function priorityOf({ spec }: KubeObject): number {
  return spec.priority ?? 0;
}

/** A node for a pod, and the pods that it preempts there. */
interface Choice {
  readonly node: KubeObject;
  readonly victims: readonly KubeObject[];
}

/** Takes all pods of a lower priority off the node, and puts back as many as still fit, the highest first. */
function preemptionOn(node: KubeObject, pod: KubeObject, residents: readonly KubeObject[], zone?: string): Choice[] {
  const lower = residents.filter((one) => priorityOf(one) < priorityOf(pod));
  const staying = residents.filter((one) => !lower.includes(one));
  if (lower.length === 0 || objectionTo(node, pod, staying, zone) !== undefined) return [];
  const victims: KubeObject[] = [];
  for (const one of lower.sort((a, b) => priorityOf(b) - priorityOf(a))) {
    (objectionTo(node, pod, [...staying, one], zone) === undefined ? staying : victims).push(one);
  }
  return [{ node, victims }];
}

/**
 * The emptiest node that can run the pod, else the one with the least important victims, else the message of its
 * condition PodScheduled. `zone` is that of its volume.
 */
export function schedule(
  pod: KubeObject,
  nodes: readonly KubeObject[],
  pods: readonly KubeObject[],
  zone: string | undefined,
): Choice | { readonly message: string } {
  if (nodes.length === 0) return { message: 'no nodes available to schedule pods' };
  const judged = nodes.map((node) => {
    const residents = pods.filter((one) => one.spec.nodeName === node.metadata.name && !hasFinished(one));
    return { node, residents, objection: objectionTo(node, pod, residents, zone) };
  });
  const [best] = judged
    .filter(({ objection }) => objection === undefined)
    .sort(
      (a, b) =>
        requested(a.residents, 'cpu') - requested(b.residents, 'cpu') || a.residents.length - b.residents.length,
    );
  if (best !== undefined) return { node: best.node, victims: [] };
  const highest = ({ victims }: Choice): number => Math.max(...victims.map(priorityOf));
  const [preemption] = judged
    .flatMap(({ node, residents }) => preemptionOn(node, pod, residents, zone))
    .sort((a, b) => highest(a) - highest(b) || a.victims.length - b.victims.length);
  if (preemption !== undefined) return preemption;
  const objections = judged.map(({ objection }) => objection);
  const counted = [...new Set(objections)].map((one) => `${objections.filter((other) => other === one).length} ${one}`);
  return { message: `0/${nodes.length} nodes are available: ${counted.sort().join(', ')}.` };
}
