import type { NodeId } from '../../ids.ts';
import { homeOfSlot, type VolumeCopies } from '../../model/volume-copies.ts';
import { hasTaskOn, taskCountOn } from '../placement/demand.ts';
import { claimedNodes, relatedVolumesOf, type VolumeLocation } from '../placement/homes.ts';
import { FAILURES_BEFORE_WIDER_SEARCH, isSearchingForVolume, lacksVolume, type Restart } from './restart.ts';
import { allowsOtherNode, type Round, type Slot, type SlotAction } from './round.ts';
import { hasExited, hasStarted, type SlotTask } from './slot-view.ts';

/**
 * A claim records that a service has placed a task which will create a volume on a node.
 * Until a volume has its first copy, the services that share it must try the same node, or each could start with a copy of its
 * own. A service that gives up on a node therefore waits for the others there, and the last one to fail chooses the next node.
 */

/** A new claim counts for this long even if its task is not on the node yet, because the plan may still be queued. */
const IN_FLIGHT_MS = 5_000;
/** A slot that looks for an `external` volume is reported as failing once it has waited this long for another service. */
export const LONGEST_SEARCH_PAUSE_MS = 60_000;
/**
 * How long a slot waits for another service's try, which a long restart delay can put off for a day. It must outlast the longest
 * back-off and a slow pull, or services that fail in turn would keep each other on a broken node.
 */
const LONGEST_WAIT_MS = 600_000;
const SHORTEST_POLL_MS = 2_000;
const LONGEST_POLL_MS = 60_000;
/** A waiting slot checks again after this fraction of the time that it has waited so far. */
const POLL_SHARE = 0.1;

type Claim = VolumeCopies['claims'][number];

const newestFirst = (a: Claim, b: Claim): number => b.at - a.at;

/** True if the task that was placed with a claim is still on its node, or on its way there. */
function isOpen({ nodes, now }: Round, { nodeId, serviceId, at, holder = '' }: Claim): boolean {
  const node = nodes.get(nodeId);
  return now < at + IN_FLIGHT_MS || (node !== undefined && hasTaskOn(node, serviceId, holder));
}

/** True if the slot keeps failing, and has failed on a claim's node since that claim was made. */
function isGivenUp({ failures, failedOn = [] }: Restart, claim: Claim): boolean {
  const hasFailedSince = failedOn.some(({ nodeId, at }) => nodeId === claim.nodeId && at > claim.at);
  return failures >= FAILURES_BEFORE_WIDER_SEARCH && hasFailedSince;
}

/** The nodes that the slot has failed on and wants to leave. It waits while another service has a task on one of them. */
function nodesToLeave(round: Round, last: SlotTask, { failures }: Restart): NodeId[] {
  const { definition, now } = round;
  if (lacksVolume(last)) {
    // A service that has joined later may try a node that this slot has tried. A second rejection there would count as a failure.
    const avoidsRepeat = isSearchingForVolume(last) && now < last.appliedAt + LONGEST_SEARCH_PAUSE_MS;
    return [last, ...(avoidsRepeat ? (last.failedOn ?? []) : [])].map(({ nodeId }) => nodeId);
  }
  if (definition.movable || failures < FAILURES_BEFORE_WIDER_SEARCH || now >= last.appliedAt + LONGEST_WAIT_MS)
    return [];
  return allowsOtherNode(round, last.nodeId) ? [last.nodeId] : [];
}

/** Splits the claims on a slot's volumes into those whose task is still on its node, and the rest. */
function claimsOf(round: Round, volumes: readonly VolumeCopies[]): { open: Claim[]; ended: Claim[] } {
  const all = volumes.flatMap((volume) => volume.claims);
  // A claim on a related volume only bridges the moment until its service has claimed its own volumes, so it comes last.
  const bridging = all.filter(({ isRelated, at }) => isRelated && round.now < at + IN_FLIGHT_MS);
  const claims = [...all.filter(({ isRelated }) => !isRelated), ...bridging];
  return { open: claims.filter((one) => isOpen(round, one)), ended: claims.filter((one) => !isOpen(round, one)) };
}

function nodesOf({ definition, nodes, now }: Round, claims: readonly Claim[]): NodeId[] {
  return claimedNodes(claims, definition.serviceId, nodes, now);
}

/** The node on which another service is about to make the first copy of one of the slot's volumes. */
export function nodeToJoin(round: Round, slot: Slot, volumes: VolumeCopies[], restart: Restart): NodeId | undefined {
  const { open, ended } = claimsOf(round, volumes);
  // In a search, the service of an older claim may be rejected next, and will then follow the newest one too.
  if (slot.tasks.slice(-1).some(lacksVolume)) return nodesOf(round, open.sort(newestFirst))[0];
  // The first one to claim a volume usually creates it. A service that no longer tries its node may have been rejected there.
  return nodesOf(round, [...open, ...ended.filter((claim) => !isGivenUp(restart, claim)).sort(newestFirst)])[0];
}

/**
 * The volumes that other services are about to create on other nodes than `pin`. A slot that started on `pin` now would get an
 * empty copy of each. Several replicas cannot all be there, so only the first one waits, and only if it has no data yet.
 */
export function volumesClaimedElsewhere(
  round: Round,
  slot: Slot,
  volumes: VolumeCopies[],
  pin: NodeId,
): VolumeLocation[] {
  const { definition, nodes } = round;
  const hasHome = volumes.some((volume) => homeOfSlot(volume, definition.serviceId, slot.key));
  const node = definition.replicas === 1 || (slot.key === 1 && !hasHome) ? nodes.get(pin) : undefined;
  if (!node) return [];
  return volumes.flatMap((volume) => {
    const others = claimsOf(round, [volume]).open.filter(({ serviceId }) => serviceId !== definition.serviceId);
    const isMet = others.some(({ nodeId, serviceId }) => nodeId === pin || taskCountOn(node, serviceId) > 0);
    const [nodeId] = isMet ? [] : nodesOf(round, others);
    return nodeId ? { volume: volume.name, nodeId } : [];
  });
}

/**
 * The nodes of the other replicas, for a slot that has failed while another service waits for the same new volume. If the replicas
 * spread out now, they would make several copies, and that service could share only one of them.
 */
export function nodesOfReplicas({ definition, nodes }: Round, slot: Slot, volumes: VolumeCopies[]): NodeId[] {
  const { serviceId, replicas, movable } = definition;
  const last = slot.tasks.at(-1);
  const isShared = volumes.some(({ claims }) => claims.some((claim) => claim.serviceId !== serviceId));
  if (!last || !hasFailedToStart(last) || !isShared || replicas === 1 || movable) return [];
  // The first replica must go where its related volumes are, and the others do not know them.
  if (relatedVolumesOf(definition, slot.key).length > 0) return [];
  const others = [...nodes.values()].filter((node) => node.nodeId !== last.nodeId && taskCountOn(node, serviceId) > 0);
  return others.map(({ nodeId }) => nodeId);
}

/** True if a task has ended without a start, for another reason than a missing `external` volume. */
function hasFailedToStart(task: SlotTask): boolean {
  return hasExited(task) && !hasStarted(task) && !lacksVolume(task);
}

/**
 * Waits while another service still tries a node that the slot has given up. It may start there, and the slot must then join it.
 * If both went straight back, neither would ever leave.
 */
export function waitForSharers(
  round: Round,
  slot: Slot,
  volumes: VolumeCopies[],
  restart: Restart,
): SlotAction | undefined {
  const last = slot.tasks.at(-1);
  // If one of the volumes has a copy, the slot goes back to that node anyway.
  if (!last || (!lacksVolume(last) && volumes.some(({ uses }) => uses.length > 0))) return undefined;
  const tried = nodesOf(round, claimsOf(round, volumes).open);
  if (!tried.some((node) => nodesToLeave(round, last, restart).includes(node))) return undefined;
  return { recheckAt: nextPollOf(round, last.appliedAt) };
}

/** When a slot that has waited for another service `since` then checks again. That service's tasks trigger no check of it. */
export function nextPollOf({ now }: Round, since: number): number {
  return now + Math.min(Math.max((now - since) * POLL_SHARE, SHORTEST_POLL_MS), LONGEST_POLL_MS);
}

/** True if a slot keeps failing ten minutes after its service was applied. Its node is then a likelier cause than a late image. */
export function hasFailedForLong({ definition, now }: Round, { failures }: Restart): boolean {
  return failures >= FAILURES_BEFORE_WIDER_SEARCH && now >= definition.changedAt + LONGEST_WAIT_MS;
}

/** The slot's back-off, less the time that it may have spent in `waitForSharers`. */
export function backOffLeft({ now }: Round, slot: Slot, volumes: VolumeCopies[], restart: Restart): number {
  const { failures, delaySeconds } = restart;
  const last = slot.tasks.at(-1);
  if (!last || !hasFailedToStart(last) || failures < FAILURES_BEFORE_WIDER_SEARCH || volumes.length === 0)
    return delaySeconds;
  return Math.max(0, delaySeconds - Math.floor(Math.max(0, now - last.appliedAt) / 1000));
}
