import { type DrainWait, mayBegin, type TickContext } from '../context/tick-context.ts';
import { letsPodsGoFirst } from '../keep/going-first.ts';
import type { NeededPods } from '../keep/needed-pods.ts';
import { stageStartOf } from '../state/annotations.ts';
import type { ObservedPod } from '../state/observation.ts';
import { fullName, namesOf } from '../state/sessions.ts';
import { type Drain, type StopReason, setTimer } from './drain-state.ts';
import { stillDrainingCheck, tryEviction } from './eviction-requests.ts';

/** The first drain of a group evicts for all its nodes, and the others of that tick share the result. */
const waitsOfGroups = new WeakMap<TickContext, Promise<DrainWait | undefined>>();

/**
 * Keeps a node's pods until the critical pods whose room they could take have left all draining nodes. Evicts those of the
 * whole group, because a node with sessions or work has no drain yet that would. A pod that this tick evicts is still awaited,
 * because its replacement may not be scheduled yet.
 */
export async function evictFirstPods(context: TickContext, drain: Drain): Promise<StopReason | undefined> {
  const { needed, node, ignoresBudgets } = drain;
  const now = context.clock();
  if (needed === undefined) return undefined;
  const keepsOrder = letsPodsGoFirst(node, context.spec, now);
  if (keepsOrder && !waitsOfGroups.has(context))
    waitsOfGroups.set(context, evictFromGroup(context, needed, ignoresBudgets));
  const wait = keepsOrder ? await waitsOfGroups.get(context) : undefined;
  const yieldingSince = stageStartOf(node, 'yieldingSince', now);
  if (wait !== undefined) {
    if (yieldingSince === undefined) await setTimer(context, drain, 'yieldingSince', drain.since);
    return wait;
  }
  if (yieldingSince === undefined || drain.since > yieldingSince) return undefined;
  // The pods that have waited get their whole `evictionSeconds`, or `ignoreBudgetsAtZero` could cut a rolling move short.
  if (!(await setTimer(context, drain, 'evictingSince', now))) return 'retry';
  drain.since = now;
  return undefined;
}

async function evictFromGroup(
  context: TickContext,
  needed: NeededPods,
  ignoresBudgets: boolean,
): Promise<DrainWait | undefined> {
  const { object, pool, workloads, sessionNeeds, clock } = context;
  const first = needed.goingFirst(object, clock());
  if (first.length === 0) return undefined;
  const ownNodes = new Map(pool.nodes.map((one) => [one.node.name, one]));
  const isStillDraining = stillDrainingCheck(context);
  const isEvicted = (pod: ObservedPod): boolean => pod.deleting || workloads.evicted.has(fullName(pod));
  for (const pod of first) {
    const from = ownNodes.get(pod.nodeName ?? '');
    if (from === undefined || isEvicted(pod) || workloads.evictionRequests.has(pod)) continue;
    if (!mayBegin(context, 'evictPod') || !(await isStillDraining(from))) continue;
    if (workloads.isLastReady(pod) || !sessionNeeds.reserveRoom(pod, from.node)) continue;
    await tryEviction(context, pod, ignoresBudgets);
    if (!isEvicted(pod)) sessionNeeds.cancelEviction(pod);
  }
  return {
    what: `its pods stay until critical pods (${namesOf(first)}) have moved, for at most half of evictionSeconds`,
  };
}
