import type { ObservedNode, ObservedPod } from './observation.ts';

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
