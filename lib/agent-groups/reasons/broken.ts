import type { NodeId } from '../../ids.ts';
import { isJob } from '../../model/definition.ts';
import { volumeNamesOf } from '../../model/volume-copies.ts';
import type { Finding } from '../../node-scaler/state/actions.ts';
import { hasLasted } from '../../node-scaler/state/annotations.ts';
import type { DemandMemory } from '../../node-scaler/state/demand.ts';
import { isGlobal, taskCountOn } from '../../scheduler/placement/demand.ts';
import { isOnProbation } from '../../scheduler/reconcile/restart.ts';
import type { SlotTask } from '../../scheduler/reconcile/slot-view.ts';
import { isAvoided } from '../../scheduler/reconcile/suspects.ts';
import { SCALER } from '../../settings/settings.ts';
import { listed } from '../../text.ts';
import { isRetried, type ObservedAgentGroup, retryAdvice } from '../group.ts';
import { healthyReplicas, type ServiceHealth } from '../health.ts';
import { isSafeDestination, type PackedPool } from '../moves/proposal.ts';
import type { Bin } from '../packing.ts';

/**
 * Finds room elsewhere for replicas that keep failing on a node which the scheduler suspects of being broken. They go there
 * when they next restart. Healthy tasks stay, because the suspicion may be wrong, and the machine is removed once it is
 * idle.
 */

/** The stored state of an attempt to find a machine on which a failing service works. */
export type WorkingMachineSearch = NonNullable<DemandMemory['searches']>[number];

/** Once a service has failed on this many new machines, the machines are not the cause, and no more are launched for it. */
const MAX_FAILED_MACHINES = 2;
const SEARCH_EXPIRY_SECONDS = 6 * 3_600;
const MAX_SEARCHES = 50;
/** The maximum number of nodes whose tasks a tick reads for one service. */
const MAX_NODES_READ = 10;

export function openMachineSearches(groups: readonly ObservedAgentGroup[]): WorkingMachineSearch[] {
  const all = groups.flatMap(({ memory }) => memory?.demand?.searches ?? []);
  const open = all.filter(({ since }) => !groups.some((agentGroup) => isRetried(agentGroup, since)));
  return [...new Map(open.map((search) => [search.serviceId, search])).values()];
}

/** Nodes that are suspected of making tasks fail: `all` for any service, and `own` for the current release of one service. */
interface SuspectedNodes {
  readonly all: ReadonlySet<NodeId>;
  readonly own: ReadonlySet<NodeId>;
}

/**
 * Reserves room elsewhere for replicas that keep failing on a suspected node. Returns the searches for a working machine
 * that are still open.
 */
export async function packFailingReplicas(pool: PackedPool): Promise<WorkingMachineSearch[]> {
  const { work, groups, nodes, health, now } = pool;
  const earlier = openMachineSearches(groups).filter(({ since }) => !hasLasted(since, SEARCH_EXPIRY_SECONDS, now));
  const recent = work.notices.flatMap(({ serviceId, suspects }) =>
    suspects.flatMap((suspect) => (isAvoided(suspect, now) ? [{ ...suspect, serviceId }] : [])),
  );
  const all = new Set(recent.map(({ nodeId }) => nodeId));
  const suspected = nodes.filter(({ nodeId }) => all.has(nodeId));
  const searches: WorkingMachineSearch[] = [];
  for (const { serviceId, changedAt, mode } of work.definitions) {
    const before = earlier.find((search) => search.serviceId === serviceId && search.since >= changedAt);
    const isAffected = (before ? nodes : suspected).some((node) => taskCountOn(node, serviceId) > 0);
    if (isGlobal(mode) || !isAffected || searches.length >= MAX_SEARCHES) continue;
    const service = (await health.services()).get(serviceId);
    if (!service || (!isJob(mode) && service.progress.failing.size === 0)) continue;
    const own = new Set(
      recent.flatMap((suspect) => (suspect.serviceId === serviceId && suspect.at >= changedAt ? [suspect.nodeId] : [])),
    );
    const search = await packReplicas(pool, service, { all, own }, before);
    if (search) searches.push(search);
  }
  return searches;
}

async function packReplicas(
  pool: PackedPool,
  service: ServiceHealth,
  suspects: SuspectedNodes,
  before: WorkingMachineSearch | undefined,
): Promise<WorkingMachineSearch | undefined> {
  const { work, nodes, packing, now } = pool;
  const { definition, progress } = service;
  const { serviceId } = definition;
  const search = before ?? { serviceId, since: now, failedOn: [] };
  const template = work.templates.get(progress.rollout.target) ?? work.templates.get(definition.template);
  if (!template || search.failedOn.length >= MAX_FAILED_MACHINES) return before;
  const newNodes = nodes.flatMap(({ nodeId, registeredAt }) => (registeredAt > search.since ? [nodeId] : []));
  const hasData = ({ slot }: SlotTask): boolean =>
    !definition.movable &&
    volumeNamesOf(template, serviceId, slot).some((name) =>
      work.volumes.some((volume) => volume.name === name && volume.uses[0]),
    );
  const failing = (await readFailingTasks(pool, service, new Set([...suspects.all, ...newNodes]))).filter(
    (task) => !hasData(task),
  );
  const blamed = new Set(failing.flatMap(({ failedOn = [] }) => failedOn.map(({ nodeId }) => nodeId)));
  // A release that has never run may itself be broken. Blame the nodes only if all on which it failed are already suspected.
  const failedOnlyOnSuspectedNodes = blamed.size > 0 && [...blamed].every((nodeId) => suspects.all.has(nodeId));
  const hasRun = suspects.own.size > 0 || (before !== undefined && progress.rollout.proven);
  if (failing.length === 0 || !(hasRun || failedOnlyOnSuspectedNodes)) return before;
  const failedOn = [...new Set([...search.failedOn, ...newNodes.filter((nodeId) => blamed.has(nodeId))])].slice(
    0,
    MAX_FAILED_MACHINES,
  );
  const stranded = failing.filter(({ nodeId }) => suspects.all.has(nodeId) || blamed.has(nodeId));
  // If no replica is healthy, find room for just one, which shows whether another machine helps.
  const count = failedOn.length < MAX_FAILED_MACHINES ? Math.max(1, healthyReplicas(service)) : 0;
  const tried = pool.groups.filter(({ members }) => members.some(({ node }) => failedOn.includes(node.name)));
  const accepts = (bin: Bin): boolean => isSafeDestination(bin) && !blamed.has(bin.node.nodeId);
  const isUntried = (bin: Bin): boolean =>
    bin.kind === 'node' || !tried.some((agentGroup) => agentGroup === bin.agentGroup);
  for (const { resources } of stranded.slice(0, count)) {
    // Use the task's own reservations, because during an update it restarts with the release that it had.
    const replica = { definition, template: { ...template, reservations: resources }, count: 1 };
    if (packing.move(replica, (bin) => accepts(bin) && isUntried(bin)).length === 0) packing.move(replica, accepts);
  }
  return { ...search, failedOn };
}

/** Reads a service's tasks that were restarted after a failure and are not stable yet. The `suspectedNodes` nodes are read first. */
async function readFailingTasks(
  { nodes, health, now }: PackedPool,
  { definition: { serviceId } }: ServiceHealth,
  suspectedNodes: ReadonlySet<NodeId>,
): Promise<SlotTask[]> {
  const hosts = nodes.flatMap((node) => (taskCountOn(node, serviceId) > 0 ? [node.nodeId] : []));
  const first = hosts
    .sort((a, b) => Number(suspectedNodes.has(b)) - Number(suspectedNodes.has(a)))
    .slice(0, MAX_NODES_READ);
  const tasks = await Promise.all(first.map((nodeId) => health.liveTasksOn(nodeId)));
  return tasks.flat().filter((task) => task.serviceId === serviceId && isOnProbation(task, now));
}

export function failedSearchFindings(
  agentGroup: ObservedAgentGroup,
  searches: readonly WorkingMachineSearch[],
): Finding[] {
  const services = searches
    .filter(({ failedOn }) => failedOn.length >= MAX_FAILED_MACHINES)
    .map(({ serviceId }) => serviceId);
  if (services.length === 0) return [];
  const message = `tasks of ${listed(services, SCALER.namesInMessage)} fail on new machines too, so Berth orders no more for them for now. \`berth why SERVICE\` shows the error. Fix its cause, or ${retryAdvice(agentGroup)}`;
  return [{ reason: 'NewNodesBroken', message }];
}
