import { KARPENTER_POOL_LABEL } from '../gameservernode/karpenter-spec.ts';
import type { Constraints, KarpenterPool, ObservedNode, ObservedPod, Requirement } from './observation.ts';
import { mayRunOn, meets } from './pod-fit.ts';

/** Karpenter removes its finalizer from a Node once the machine has been terminated. */
export function hasKarpenterFinalizer({ finalizers = [] }: ObservedNode): boolean {
  return finalizers.includes('karpenter.sh/termination');
}

/** The label that Karpenter's Helm chart gives the pods of its controller. */
const KARPENTER_CONTROLLER = { label: 'app.kubernetes.io/name', value: 'karpenter' } as const;

export function isKarpenterController({ labels }: ObservedPod): boolean {
  return labels[KARPENTER_CONTROLLER.label] === KARPENTER_CONTROLLER.value;
}

/**
 * True if Karpenter's controller has pods and none is ready. EKS Auto Mode runs it outside the cluster, without pods.
 */
export function isControllerDown(pods: readonly ObservedPod[]): boolean {
  const controllers = pods.filter(isKarpenterController);
  return controllers.length > 0 && !controllers.some(({ ready, deleting }) => ready && !deleting);
}

/** The kubectl command that lets a NodePool launch machines again. */
export function openPoolCommand(name: string): string {
  return `kubectl patch nodepool ${name} --type=merge -p '{"spec":{"limits":{"pods":null}}}'`;
}

/** The labels that Karpenter chooses for each machine, such as its zone and its instance type. */
const CHOSEN_LABEL = /^(([\w.-]+\.)?kubernetes\.io\/(?!hostname$)|karpenter\.sh\/|(karpenter|topology)\.k8s\.aws\/)/;

/** True if Karpenter could launch a node of the pool for a pod, by the labels, requirements and taints of its template. */
export function poolAccepts({ name, template }: KarpenterPool, constraints: Constraints | undefined): boolean {
  const { nodeSelector = {}, affinity = [[]], tolerations = [] } = constraints ?? {};
  const labels = { ...template.labels, [KARPENTER_POOL_LABEL]: name };
  const canMeet = (wanted: Requirement): boolean => {
    const { key } = wanted;
    const offered = template.requirements.filter((one) => one.key === key);
    if (Object.hasOwn(labels, key) || (offered.length === 0 && !CHOSEN_LABEL.test(key)))
      return meets({ labels }, wanted);
    const all = [wanted, ...offered];
    const candidates = all.find(({ operator }) => operator === 'In')?.values;
    return candidates?.some((value) => all.every((one) => meets({ labels: { [key]: value } }, one))) ?? true;
  };
  return (
    mayRunOn({ labels, taints: template.taints }, { nodeSelector: {}, tolerations }) &&
    Object.entries(nodeSelector).every(([key, value]) => canMeet({ key, operator: 'In', values: [value] })) &&
    affinity.some((term) => term.every(canMeet))
  );
}
