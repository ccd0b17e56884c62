import { SCALER } from '../../settings/settings.ts';
import { hasLasted, sinceCordonOf } from '../state/annotations.ts';
import { workThatMayUse } from '../state/closing-work.ts';
import type { ObservedPod } from '../state/observation.ts';
import { fullName } from '../state/sessions.ts';
import type { TickContext, Wait } from '../state/tick-context.ts';
import { isCritical } from '../state/workloads.ts';
import type { Drain } from './drain-state.ts';
import { evict } from './evictions.ts';

/** The steps that keep a node's pods for the work of closing groups. */

/**
 * The node of Karpenter's controller stays open until the critical pods have moved to it. If they waited for the work too, new
 * work would start there meanwhile. A refusal is reported once the wait is over.
 */
export async function moveCriticalPods(context: TickContext, drain: Drain): Promise<undefined> {
  if (findAwaitedWork(context, drain) === undefined) return;
  const movable = drain.pods.filter((pod) => isCritical(pod) && !pod.deleting && context.workloads.hasNodeFor(pod));
  await evict(context, drain, movable);
}

export function awaitWork(context: TickContext, drain: Drain): Wait | undefined {
  const work = findAwaitedWork(context, drain);
  if (work === undefined) return undefined;
  const what = `its pods stay until ${fullName(work)} on node ${work.nodeName} has finished, for at most drainJobsSeconds`;
  return { what, cause: 'job' };
}

/** A node waits for the work that was running at its cordon, for its own `drainJobsSeconds` at most. */
function findAwaitedWork(
  { spec, clock, closingWork }: TickContext,
  { planned, node, pods, isToZero }: Drain,
): ObservedPod | undefined {
  const now = clock();
  const { cordonedAt = now, trouble } = planned;
  // Its pods can move to a sound node.
  if (!isToZero && trouble !== undefined) return undefined;
  if (!node.ready || sinceCordonOf(node, 'evictingSince', now) !== undefined) return undefined;
  if (hasLasted(cordonedAt, spec.drainJobsSeconds ?? 0, now)) return undefined;
  return workThatMayUse(pods, closingWork).find(
    ({ startedAt = now }) => !hasLasted(cordonedAt, SCALER.settleSeconds, startedAt),
  );
}
