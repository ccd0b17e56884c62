import { SCALER } from '../../settings/settings.ts';
import { hasLasted, sinceCordonOf } from '../state/annotations.ts';
import { workThatMayUse } from '../state/closing-work.ts';
import type { ObservedPod } from '../state/observation.ts';
import { fullName } from '../state/sessions.ts';
import type { TickContext, Wait } from '../state/tick-context.ts';
import { isCritical, isNewcomer } from '../state/workloads.ts';
import type { Drain } from './drain-state.ts';
import { evict } from './evictions.ts';

/** The steps that keep a node's pods for the work of closing groups. */

/**
 * The node of Karpenter's controller stays open until the critical pods have moved to it. If they waited for the work too, new
 * work would start there meanwhile. One that has no room stays, because it could preempt the work or its database. A refusal is
 * reported once the wait is over.
 */
export async function moveCriticalPods(context: TickContext, drain: Drain): Promise<undefined> {
  if (findAwaitedWork(context, drain) === undefined) return;
  const { cordonedAt = drain.since } = drain.planned;
  const critical = drain.pods.filter((pod) => isCritical(pod) && !pod.deleting && !isNewcomer(pod, cordonedAt));
  const movable = critical.filter((pod) => context.needs.reserveRoom(pod, drain.node));
  await evict(context, drain, movable);
}

export function awaitWork(context: TickContext, drain: Drain): Wait | undefined {
  const work = findAwaitedWork(context, drain);
  if (work === undefined) return undefined;
  const what = `its pods stay until ${fullName(work)} on node ${work.nodeName} has finished, for at most drainJobsSeconds`;
  return { what, cause: 'job' };
}

/**
 * A node waits for the work that was running at its cordon, for its own `drainJobsSeconds` at most. That is the work which may
 * use its pods, or all work if one of them could move only by preempting another.
 */
function findAwaitedWork(
  { spec, clock, closingWork, workloads }: TickContext,
  { planned, node, pods, isToZero }: Drain,
): ObservedPod | undefined {
  const now = clock();
  const { cordonedAt = now, trouble } = planned;
  // Its pods can move to a sound node.
  if (!isToZero && trouble !== undefined) return undefined;
  if (!node.ready || sinceCordonOf(node, 'evictingSince', now) !== undefined) return undefined;
  if (hasLasted(cordonedAt, spec.drainJobsSeconds ?? 0, now)) return undefined;
  const { byNamespace } = closingWork;
  const mayPreempt = byNamespace.size > 0 && pods.some((pod) => workloads.needsPreemption(pod));
  return [...workThatMayUse(pods, closingWork), ...(mayPreempt ? byNamespace.values() : [])].find(
    ({ startedAt = now }) => !hasLasted(cordonedAt, SCALER.settleSeconds, startedAt),
  );
}
