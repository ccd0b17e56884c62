import { KARPENTER_POOL_LABEL } from '../gameservernode/karpenter-spec.ts';
import type { Constraints, KarpenterPool, Requirement } from '../state/observation.ts';
import { mayRunOn, meets } from './pod-fit.ts';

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
