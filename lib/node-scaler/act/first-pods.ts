import { type DrainWait, mayBegin, type TickContext } from '../context/tick-context.ts';
import { letsPodsGoFirst } from '../keep/going-first.ts';
import type { NeededPods } from '../keep/needed-pods.ts';
import type { ObservedPod } from '../state/observation.ts';
import { fullName, namesOf } from '../state/sessions.ts';
import type { Drain } from './drain-state.ts';
import { stillDrainingCheck, tryEviction } from './eviction-requests.ts';

/** The first drain of a group evicts for all its nodes, and the others of that tick share the result. */
const waitsOfGroups = new WeakMap<TickContext, Promise<DrainWait | undefined>>();

/**
 * Keeps a node's pods until the critical pods whose room they could take have left all draining nodes. Evicts those of the
 * whole group, because a node with sessions or work has no drain yet that would. A pod that this tick evicts is still awaited,
 * because its replacement may not be scheduled yet.
 */
export async function evictFirstPods(context: TickContext, drain: Drain): Promise<DrainWait | undefined> {
  const { needed, node, ignoresBudgets } = drain;
  if (needed === undefined || !letsPodsGoFirst(node, context.spec, context.clock())) return undefined;
  const wait = waitsOfGroups.get(context) ?? evictFromGroup(context, needed, ignoresBudgets);
  waitsOfGroups.set(context, wait);
  return wait;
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
