import type { KubeObject } from '../kubernetes/kube-object.ts';
import { objectSelector } from '../kubernetes/selectors.ts';
import { isBeingDeleted, isCordoned, isReady, type Taint, type Toleration, taintsOf } from './cluster-objects.ts';

/** The choice of kube-scheduler for a pod as `podOf` writes it, and its words if there is none. */

/** The labels that a node needs to reach a volume. */
export type VolumeAffinity = Readonly<Record<string, string>>;

/** The filters that do not depend on the room of a node. */
type Filter = (node: KubeObject) => string | undefined;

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
  filter: Filter,
): string | undefined {
  const { allocatable } = node.status;
  const tainted = objectionByTaints(node, pod);
  if (tainted !== undefined) return tainted;
  if (!isSelected(node, pod)) return "node(s) didn't match Pod's node affinity/selector";
  if (residents.length >= Number(allocatable.pods)) return 'Too many pods';
  const lacking = Object.keys(pod.spec.containers[0].resources?.requests ?? {}).find(
    (resource) => requested([pod, ...residents], resource) > thousandthsOf(allocatable[resource]),
  );
  if (lacking !== undefined) return `Insufficient ${lacking}`;
  const collides = residents.some((one) => avoids(pod, one) || avoids(one, pod));
  return filter(node) ?? (collides ? "node(s) didn't match pod anti-affinity rules" : undefined);
}

function objectionByTaints(node: KubeObject, { spec }: KubeObject): string | undefined {
  const tolerations: readonly Toleration[] = spec.tolerations ?? [];
  const tolerates = ({ key, value = '', effect = 'NoSchedule' }: Taint): boolean =>
    effect === 'PreferNoSchedule' ||
    tolerations.some(
      (one) =>
        (one.key || key) === key &&
        (one.effect ?? effect) === effect &&
        (one.operator === 'Exists' || (one.value ?? '') === value),
    );
  if (isCordoned(node) && !tolerates({ key: 'node.kubernetes.io/unschedulable' })) return 'node(s) were unschedulable';
  const mayStart = isReady(node) || tolerates({ key: 'node.kubernetes.io/not-ready' });
  return mayStart && taintsOf(node).every(tolerates) ? undefined : 'node(s) had untolerated taint(s)';
}

/** True if the node meets the pod's nodeSelector and its required node affinity. */
function isSelected(node: KubeObject, { spec }: KubeObject): boolean {
  const [term] = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms ?? [];
  const expressions: readonly { readonly key: string; readonly values: readonly unknown[] }[] =
    term?.matchExpressions ?? [];
  const labels = node.metadata.labels ?? {};
  return hasLabels(node, spec.nodeSelector) && expressions.every(({ key, values }) => values.includes(labels[key]));
}

function hasLabels({ metadata }: KubeObject, labels: Readonly<Record<string, string>> = {}): boolean {
  return Object.entries(labels).every(([label, value]) => metadata.labels?.[label] === value);
}

function avoids({ spec }: KubeObject, other: KubeObject): boolean {
  const term = spec.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution[0];
  return term !== undefined && hasLabels(other, term.labelSelector.matchLabels);
}

/** Cordoned nodes count as places for a replica, unless the spread has `nodeTaintsPolicy: Honor`. */
function spreadTest(
  pod: KubeObject,
  nodes: readonly KubeObject[],
  pods: readonly KubeObject[],
): (node: KubeObject) => boolean {
  const [spread] = pod.spec.topologySpreadConstraints ?? [];
  if (spread === undefined) return () => true;
  const counted = nodes
    .filter((node) => isSelected(node, pod))
    .filter((node) => spread.nodeTaintsPolicy !== 'Honor' || objectionByTaints(node, pod) === undefined);
  const domainOf = ({ metadata }: KubeObject): string | undefined => metadata.labels?.[spread.topologyKey];
  const domains = new Map(counted.map((node) => [node.metadata.name, domainOf(node)]));
  const replicas = pods.filter((one) => hasLabels(one, spread.labelSelector.matchLabels) && !isBeingDeleted(one));
  const countBeside = (node: KubeObject): number =>
    replicas.filter(({ spec }) => domains.get(spec.nodeName) === domainOf(node)).length;
  const fewest = Math.min(...counted.map(countBeside));
  return (node) => countBeside(node) - fewest < spread.maxSkew;
}

function priorityOf({ spec }: KubeObject): number {
  return spec.priority ?? 0;
}

/** A node for a pod, and the pods that it preempts there. */
interface Choice {
  readonly node: KubeObject;
  readonly victims: readonly KubeObject[];
}

/** What the scheduler knows besides nodes and pods. */
interface Surroundings {
  readonly volume?: VolumeAffinity | undefined;
  readonly budgets?: readonly KubeObject[];
}

function startOf({ status }: KubeObject): number {
  return status?.startTime === undefined ? Number.MAX_SAFE_INTEGER : Date.parse(status.startTime);
}

/** The higher priority first, and then the pod that has run longer. */
function byImportance(a: KubeObject, b: KubeObject): number {
  return priorityOf(b) - priorityOf(a) || startOf(a) - startOf(b);
}

/** The pods whose deletion would break a disruption budget, if all were deleted in this order. */
function breakingBudgets(pods: readonly KubeObject[], budgets: readonly KubeObject[]): KubeObject[] {
  const breaking = budgets.flatMap(({ metadata, spec, status }) => {
    // The scheduler skips a budget whose selector is empty, although evictions honour it.
    const { matchLabels = {}, matchExpressions = [] } = spec?.selector ?? {};
    if (Object.keys(matchLabels).length + matchExpressions.length === 0) return [];
    const selects = objectSelector(spec?.selector);
    const covered = pods.filter(
      ({ metadata: { namespace, labels = {}, name } }) =>
        namespace === metadata.namespace && selects(labels) && !(name in (status?.disruptedPods ?? {})),
    );
    return covered.slice(status?.disruptionsAllowed ?? 0);
  });
  return pods.filter((pod) => breaking.includes(pod));
}

/**
 * Takes all pods of a lower priority off the node, and puts back as many as still fit: first those whose budget allows no
 * disruption, whatever their priority, and then the others. Undefined if the pod would not fit anyway.
 */
function preemptionOn(
  residents: readonly KubeObject[],
  priority: number,
  fitsBeside: (staying: readonly KubeObject[]) => boolean,
  budgets: readonly KubeObject[],
): { readonly victims: readonly KubeObject[]; readonly brokenBudgets: number } | undefined {
  const lower = residents.filter((one) => priorityOf(one) < priority).sort(byImportance);
  const staying = residents.filter((one) => !lower.includes(one));
  if (lower.length === 0 || !fitsBeside(staying)) return undefined;
  const breaking = breakingBudgets(lower, budgets);
  const victims: KubeObject[] = [];
  for (const one of new Set([...breaking, ...lower])) (fitsBeside([...staying, one]) ? staying : victims).push(one);
  return { victims: victims.sort(byImportance), brokenBudgets: victims.filter((one) => breaking.includes(one)).length };
}

/**
 * The emptiest node that can run the pod, else the one whose victims break the fewest budgets and matter least, else the message of its
 * condition PodScheduled.
 */
export function schedule(
  pod: KubeObject,
  nodes: readonly KubeObject[],
  pods: readonly KubeObject[],
  { volume, budgets = [] }: Surroundings = {},
): Choice | { readonly message: string } {
  if (nodes.length === 0) return { message: 'no nodes available to schedule pods' };
  const keepsSpread = spreadTest(pod, nodes, pods);
  const filter: Filter = (node) => {
    if (!hasLabels(node, volume)) return "node(s) didn't match PersistentVolume's node affinity";
    return keepsSpread(node) ? undefined : "node(s) didn't match pod topology spread constraints";
  };
  const judged = nodes.map((node) => {
    const residents = pods.filter((one) => one.spec.nodeName === node.metadata.name && !hasFinished(one));
    return { node, residents, objection: objectionTo(node, pod, residents, filter) };
  });
  const [best] = judged
    .filter(({ objection }) => objection === undefined)
    .sort(
      (a, b) =>
        requested(a.residents, 'cpu') - requested(b.residents, 'cpu') || a.residents.length - b.residents.length,
    );
  if (best !== undefined) return { node: best.node, victims: [] };
  const highest = ({ victims }: Choice): number => Math.max(...victims.map(priorityOf));
  const sum = ({ victims }: Choice): number => victims.reduce((total, one) => total + priorityOf(one) + 2 ** 31, 0);
  const start = ({ victims: [first] }: Choice): number => (first ? startOf(first) : 0);
  const [preemption] = judged
    .flatMap(({ node, residents }) => {
      const fitsBeside = (staying: readonly KubeObject[]) => objectionTo(node, pod, staying, filter) === undefined;
      const found = preemptionOn(residents, priorityOf(pod), fitsBeside, budgets);
      return found ? [{ node, ...found }] : [];
    })
    .sort(
      (a, b) => a.brokenBudgets - b.brokenBudgets || highest(a) - highest(b) || sum(a) - sum(b) || start(b) - start(a),
    );
  if (preemption !== undefined) return preemption;
  const objections = judged.map(({ objection }) => objection);
  const counted = [...new Set(objections)].map((one) => `${objections.filter((other) => other === one).length} ${one}`);
  return { message: `0/${nodes.length} nodes are available: ${counted.sort().join(', ')}.` };
}
