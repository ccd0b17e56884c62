import { meets } from '../fit/pod-fit.ts';
import type { ObservedPod, Requirement } from '../state/observation.ts';
import type { PodWebhook } from '../state/webhooks.ts';

export const NAMESPACE_NAME = 'kubernetes.io/metadata.name';

/** What a webhook's selectors are matched against. `labels` is undefined if the pod's labels are not known. */
export type PodToMatch = Pick<ObservedPod, 'namespace'> & Partial<Pick<ObservedPod, 'labels'>>;
export type Match = 'yes' | 'maybe' | 'no';

/**
 * Whether a webhook would be called for a pod. Not every user may list Namespaces, so this uses only their name label.
 * It assumes that an unknown label may opt the pod out, but never in.
 */
export function matchPod(
  { matchesPods, namespaceSelector, objectSelector, hasConditions }: PodWebhook,
  { namespace, labels }: PodToMatch,
): Match {
  const ifUnknown = (requirement: Requirement): false | undefined =>
    meets({ labels: {} }, requirement) ? undefined : false;
  const results = [
    matchesPods,
    ...namespaceSelector.map((requirement) =>
      requirement.key === NAMESPACE_NAME
        ? meets({ labels: { [NAMESPACE_NAME]: namespace } }, requirement)
        : ifUnknown(requirement),
    ),
    ...objectSelector.map((one) => (labels ? meets({ labels }, one) : ifUnknown(one))),
  ];
  if (results.includes(false)) return 'no';
  return results.includes(undefined) || hasConditions ? 'maybe' : 'yes';
}

/**
 * False only if a webhook excludes the pod's namespace by name. An unknown label of the namespace may opt the pod in, as
 * Istio's does, and the pod's replacement lacks the labels that webhooks have added.
 */
export function mayMatchPod(webhook: PodWebhook, pod: PodToMatch): boolean {
  const namespaceSelector = webhook.namespaceSelector.filter(({ key }) => key === NAMESPACE_NAME);
  return matchPod({ ...webhook, namespaceSelector, objectSelector: [] }, pod) !== 'no';
}
