import { ADMISSION_DENIED } from '../../errors.ts';
import { SCALER } from '../../settings/settings.ts';
import { isoTime } from '../../time.ts';
import { EXCLUDED_LABEL, hasLasted, isExcluded, NODE_ANNOTATIONS, sinceCordonOf } from '../state/annotations.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { ObservedNode } from '../state/observation.ts';
import type { NodePatch } from '../state/ports.ts';
import { mayBegin, patchNode, readNode, type TickContext } from '../state/tick-context.ts';
import { rejectDrain } from './validation.ts';

/** Takes a node out of its load balancers, and returns it as it is then. Undefined: the next tick has to try again. */
export async function exclude(context: TickContext, node: ObservedNode): Promise<ObservedNode | undefined> {
  if (!context.workloads.mayForward(node) || !node.ready || Object.hasOwn(node.labels, EXCLUDED_LABEL)) return node;
  // A tool that keeps removing the label must not start the wait again.
  if (sinceCordonOf(node, 'excludedSince', context.clock()) !== undefined) return node;
  if (!mayBegin(context, 'annotate')) return undefined;
  const annotations = { [NODE_ANNOTATIONS.excludedSince]: isoTime(context.clock()) };
  const answer = await patchNode(context, node, { annotations, labels: { [EXCLUDED_LABEL]: 'true' } });
  if (answer.ok) return answer.value;
  // A policy against changes of labels is reported, and does not keep the machine running.
  return answer.error.code === ADMISSION_DENIED ? node : undefined;
}

/** True while the load balancers may still have connections through a node that `exclude` has taken out. */
export function isDeregistering({ spec, clock }: TickContext, node: ObservedNode): boolean {
  const since = sinceCordonOf(node, 'excludedSince', clock());
  return since !== undefined && !hasLasted(since, spec.loadBalancerSeconds ?? SCALER.loadBalancerSeconds, clock());
}

/** Adds to a patch what undoes `exclude`. A label that somebody else has set stays. */
export function withRejoin(node: ObservedNode, patch: NodePatch): NodePatch {
  if (!isExcluded(node)) return patch;
  return {
    ...patch,
    annotations: { ...patch.annotations, [NODE_ANNOTATIONS.excludedSince]: null },
    labels: { [EXCLUDED_LABEL]: null },
  };
}

export async function rejoin(context: TickContext, planned: PoolNode): Promise<void> {
  if (!mayBegin(context, 'annotate')) return;
  const fresh = await readNode(context, planned);
  if (fresh === undefined || rejectDrain(fresh, planned, context.object) !== undefined) return;
  await patchNode(context, fresh, withRejoin(fresh, { annotations: {} }));
}
