import { groupBy } from '../../group-by.ts';
import { SCALER } from '../../settings/settings.ts';
import { hasLasted } from '../state/annotations.ts';
import { classify, type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { ObservedPod, PoolState } from '../state/observation.ts';
import { podRoles } from '../state/sessions.ts';
import { emptyNodesOf, isDevice, type NodeTemplate } from './node-templates.ts';
import { mayRunOn } from './pod-fit.ts';

/** Calculates how many pods fit on a node template, and which Pending game servers a new node could run. */

function emptyActiveNodes(state: PoolState, pool: GroupNodes): NodeTemplate[] {
  return emptyNodesOf(
    state,
    nodesOf(pool, 'active').map(({ node }) => node),
  );
}

function serverPodsOf({ spec }: PoolState, pods: readonly ObservedPod[]): ObservedPod[] {
  const roleOf = podRoles(spec);
  return pods.filter((pod) => ['game', 'session', 'idle'].includes(roleOf(pod)));
}

/** The extended resources that a pod requests, each with its amount. */
export function devicesOf({ otherRequests = {} }: ObservedPod): [name: string, amount: number][] {
  return Object.entries(otherRequests).filter(([resource, amount]) => isDevice(resource) && amount > 0);
}

/**
 * How many pods like this one fit on a node. A resource sets no limit unless the node's amount is known. Nor do disk
 * and huge pages if even the `empty` node has too little, because a changed launch template may give the next one more.
 */
export function countPlacesFor(pod: ObservedPod, node: NodeTemplate, empty = node): number {
  const byOthers = Object.entries(pod.otherRequests ?? {})
    .filter(([name, amount]) => amount > 0 && (isDevice(name) || amount <= (empty.deviceCounts?.[name] ?? 0)))
    .map(([name, amount]) => (node.deviceCounts?.[name] ?? Number.POSITIVE_INFINITY) / amount);
  return Math.floor(Math.min(countPodsThatFit(node, pod.requests), ...byOthers));
}

function countPodsThatFit(node: NodeTemplate, requests: ObservedPod['requests']): number {
  const by = (resource: 'cpu' | 'memory') =>
    requests?.[resource] ? node[resource] / requests[resource] : Number.POSITIVE_INFINITY;
  return Math.floor(Math.min(by('cpu'), by('memory'), node.pods));
}

/**
 * How many of the group's largest game server pods fit on its smallest active node. Undefined without such a pod or
 * node.
 */
export function serversPerNodeByRequests(state: PoolState, pool: GroupNodes): number | undefined {
  const names = new Set(pool.nodes.map(({ node }) => node.name));
  const pods = serverPodsOf(
    state,
    state.snapshot.pods.filter(({ nodeName = '' }) => names.has(nodeName)),
  );
  if (pods.length === 0) return undefined;
  const largest = (resource: 'cpu' | 'memory') =>
    pods.reduce((most, { requests }) => Math.max(most, requests?.[resource] ?? 0), 0);
  const requests = { cpu: largest('cpu'), memory: largest('memory') };
  const places = Math.min(...emptyActiveNodes(state, pool).map((node) => countPodsThatFit(node, requests)));
  return Number.isFinite(places) ? Math.max(1, places) : undefined;
}

/**
 * Counts the game server pods that have been Pending for a while, by whether they would fit on an empty node of the
 * group. Pods that an older GameServerNode's buffer grows for are left out.
 */
export function countPendingServers(
  state: PoolState,
  pool: GroupNodes,
): { readonly fit: number; readonly unfit: number } {
  const { snapshot, now, olderBuffers = [] } = state;
  const stuck = snapshot.pods.filter(
    ({ waiting, deleting }) => waiting && !deleting && hasLasted(waiting.since, SCALER.unschedulableSeconds, now),
  );
  let pods = serverPodsOf(state, stuck);
  for (const older of olderBuffers) {
    if (pods.length === 0) break;
    const olderState = { ...state, ...older };
    const taken = new Set(podsThatFit(olderState, classify(olderState), serverPodsOf(olderState, pods)));
    pods = pods.filter((pod) => !taken.has(pod));
  }
  const fit = pods.length === 0 ? 0 : podsThatFit(state, pool, pods).length;
  return { fit, unfit: pods.length - fit };
}

function podsThatFit(state: PoolState, pool: GroupNodes, pods: readonly ObservedPod[]): ObservedPod[] {
  const nodes = emptyActiveNodes(state, pool);
  // The pods of a fleet are alike, and thousands of them must not each be tried on thousands of nodes.
  const kinds = groupBy(pods, ({ waiting, requests }) => JSON.stringify([{ ...waiting, since: 0 }, requests]));
  return [...kinds.values()].filter(([pod]) => pod !== undefined && nodes.some((node) => canRun(node, pod))).flat();
}

function canRun(node: NodeTemplate, { waiting, requests }: ObservedPod): boolean {
  return waiting !== undefined && countPodsThatFit(node, requests) >= 1 && mayRunOn(node, waiting);
}
