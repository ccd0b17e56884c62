import { groupBy } from '../../group-by.ts';
import { listed } from '../../text.ts';
import { ownerKeyOf } from '../keep/workloads.ts';
import type { ObservedPod } from '../state/observation.ts';
import { workloadNameOf } from '../state/sessions.ts';

const MAX_WORKLOADS_IN_MESSAGE = 10;

/**
 * Lists the workloads of pods for a message of limited length. One of each namespace and owner kind is always named, so
 * that one add-on does not crowd out the others. The further pods of a StatefulSet come last.
 * @param first the pods to name before all others
 */
export function workloadNamesOf(pods: readonly ObservedPod[], first: readonly ObservedPod[] = []): string {
  const firstBy = (keyOf: (pod: ObservedPod) => string): ObservedPod[] =>
    [...groupBy(pods, keyOf).values()].flatMap((alike) => alike.slice(0, 1));
  const onePerKind = firstBy((pod) => `${pod.namespace}/${pod.ownerKind}`);
  const names = new Set([...first, ...onePerKind, ...firstBy(ownerKeyOf), ...pods].map(nameOf));
  return listed([...names], Math.max(onePerKind.length, MAX_WORKLOADS_IN_MESSAGE));
}

/** A Job keeps its whole name, because the advice may be to delete one run of a CronJob. */
function nameOf(pod: ObservedPod): string {
  return pod.ownerKind === 'Job' && pod.ownerName ? `${pod.namespace}/${pod.ownerName}` : workloadNameOf(pod);
}
