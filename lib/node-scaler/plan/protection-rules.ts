import { hasLocalClaims } from '../state/local-data.ts';
import { type GroupNodes, hasInterruptionNotice, liveMachines, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { Group, PoolState } from '../state/observation.ts';
import { neverEnds, sessionsOn } from '../state/sessions.ts';
import { machinesInOverfullZones, mayRebalance, scalingGroupsOf, surplusOf } from '../state/zones.ts';

/** Decides which machines Auto Scaling must not terminate by itself. Each reason for scale-in protection is one rule. */

export interface Protection {
  /** The machines that get protection if they lack it. */
  readonly wanted: ReadonlySet<string>;
  /** The machines that do not lose it. They include the wanted ones. */
  readonly kept: ReadonlySet<string>;
}

interface Situation extends PoolState {
  readonly group: Group;
  readonly pool: GroupNodes;
  readonly target: number;
  /** The machine that Auto Scaling may terminate to rebalance the zones, unless it has a session. */
  readonly released: string | undefined;
  /** The Auto Scaling groups whose zones Berth's own removals have left uneven. */
  readonly uneven: readonly Group[];
}

type Rule = (situation: Situation) => readonly string[];

const REASONS_TO_PROTECT: readonly Rule[] = [inUnevenZones, withSessionsToRebalance, withGamesOnSpot, withLocalVolumes];
const REASONS_TO_KEEP: readonly Rule[] = [withSessionsInChange, notFullyRead, neededAboveCapacity, possiblyWithData];

export function decideProtection(situation: Situation): Protection {
  const wanted = REASONS_TO_PROTECT.flatMap((rule) => rule(situation));
  const kept = REASONS_TO_KEEP.flatMap((rule) => rule(situation));
  return { wanted: new Set(wanted), kept: new Set([...wanted, ...kept]) };
}

/**
 * All machines of a group that Berth has left uneven, since a session may begin on any of them. One is released while a pod
 * needs the rebalancing (`stranded-volumes.ts`).
 */
function inUnevenZones({ uneven, pool, target, released }: Situation): string[] {
  const withSessions = machinesWithSessions(pool);
  return uneven
    .filter(({ steady }) => steady)
    .flatMap((one) => machinesToProtect(one, withSessions, pool, target))
    .filter((instance) => instance !== released || withSessions.has(instance));
}

/** The machines with sessions in the other groups, if those may rebalance their zones or have `protectFromScaleIn: true`. */
function withSessionsToRebalance({ spec, group, uneven, pool }: Situation): string[] {
  const withSessions = machinesWithSessions(pool);
  return scalingGroupsOf(group)
    .filter((one) => !(one.steady && uneven.includes(one)) && (spec.protectFromScaleIn ?? mayRebalance(one)))
    .flatMap((one) => liveMachines(one))
    .filter((instance) => withSessions.has(instance));
}

/**
 * The machines that Capacity Rebalancing must not replace. One at risk counts with an idle server too, on which a game
 * may begin before Berth has drained it. A marked pod that never ends does not count: only AWS's drain can move it.
 */
function withGamesOnSpot({ group, pool }: Situation): string[] {
  return scalingGroupsOf(group).flatMap(({ rebalanced, steady }) => {
    const isBusy = (one: PoolNode): boolean =>
      sessionsOn(one) > one.markedPods.filter(neverEnds).length ||
      (steady && one.gamePods > 0 && one.node.announced?.isRecommendation === true);
    return machinesOf(pool.nodes.filter(isBusy)).filter((instance) => rebalanced?.has(instance));
  });
}

/** An update ends by lowering the size, which needs unprotected machines. So none gets this protection during one. */
function withLocalVolumes(situation: Situation): string[] {
  return situation.group.steady ? machinesOf(nodesWithData(situation).filter(({ node }) => hasLocalClaims(node))) : [];
}

/** A deletion waits for protected machines, and an update may, so the idle ones lose their protection then. */
function withSessionsInChange({ group, deleting, pool }: Situation): string[] {
  return isChanging(group) || deleting ? [...machinesWithSessions(pool)] : [];
}

/** All machines, if the tick could not read Berth's tasks, or is an event's tick, which does not list the volumes. */
function notFullyRead({ snapshot, onlyEnding, group }: Situation): string[] {
  return snapshot.tasksUnknown || onlyEnding ? [...group.instances.keys()] : [];
}

/** A group above its desired capacity terminates a machine as soon as it is unprotected, even if a session has just begun. */
function neededAboveCapacity({ group, pool, target }: Situation): string[] {
  const shrinking = isChanging(group) ? [] : scalingGroupsOf(group).filter((one) => surplusOf(one) > 0);
  return shrinking.flatMap((one) => machinesToProtect(one, machinesWithSessions(pool), pool, target));
}

/** Neither a failed list of the volumes nor an update lifts the protection of a machine with data. */
function possiblyWithData(situation: Situation): string[] {
  return machinesOf(nodesWithData(situation));
}

/**
 * The nodes that have a local volume, or may have one, in Auto Scaling groups that are not being deleted. A deletion sets the
 * maximum to 0. Outside an update, a host of replicas does not count: if Auto Scaling could not terminate it after a
 * recommendation, each replacement would be one more node that has to stay.
 */
function nodesWithData({ spec, group, deleting, pool }: Situation): PoolNode[] {
  if (deleting || (spec.provider !== 'eks' && spec.provider !== 'asg')) return [];
  const lasting = scalingGroupsOf(group).filter(({ max, steady, updating }) => max > 0 && (steady || updating));
  return pool.nodes
    .filter(({ node: { localData } }) => localData && (localData.kind !== 'replicas' || group.updating))
    .filter(({ instance = '' }) => lasting.some((one) => one.instances.has(instance)));
}

function isChanging(group: Group): boolean {
  return scalingGroupsOf(group).some(({ steady }) => !steady);
}

function machinesWithSessions({ nodes }: GroupNodes): Set<string> {
  return new Set(machinesOf(nodes.filter((one) => sessionsOn(one) > 0)));
}

function machinesOf(nodes: readonly PoolNode[]): string[] {
  return nodes.flatMap(({ instance }) => instance ?? []);
}

/**
 * The machines to protect from scale-in. In a group above its desired capacity, the excess is left out so that Auto
 * Scaling can terminate it, but never a machine that has a session or a local volume, or is needed for `target`.
 */
export function machinesToProtect(
  group: Group,
  withSessions: ReadonlySet<string>,
  pool: GroupNodes,
  target: number,
): string[] {
  const { nodes } = pool;
  const left = machinesLeftToAutoScaling(group, pool);
  const live = liveMachines(group).filter((instance) => !left.has(instance));
  const surplus = Math.max(0, live.length - group.desired);
  if (surplus === 0) return live;
  const active = new Set(nodes.flatMap((one) => (one.class === 'active' && one.instance) || []));
  const keepPriority = (instance: string) =>
    2 * Number(group.protectedInstances?.has(instance) === true) + Number(active.has(instance));
  const withData = new Set(machinesOf(nodes.filter(({ node }) => node.localData && group.max > 0)));
  const idle = live
    .filter((instance) => !withSessions.has(instance) && !withData.has(instance))
    .sort((a, b) => keepPriority(a) - keepPriority(b));
  const announced = new Set(nodes.filter(hasInterruptionNotice).map(({ instance }) => instance));
  const excess = nodesOf(pool, 'active').length - target;
  const unneeded = new Set(idle.filter((instance) => active.has(instance)).slice(0, Math.max(0, excess)));
  // Below the target, a joining or draining node may soon be needed, so it stays protected.
  const mayTerminate = (one: string) => (active.has(one) ? unneeded.has(one) : excess >= 0 || announced.has(one));
  const leftUnprotected = new Set(idle.filter(mayTerminate).slice(0, surplus));
  return live.filter((instance) => !leftUnprotected.has(instance));
}

/**
 * The machines that lose Berth's protection: those with an ignored rebalance recommendation, because Auto Scaling
 * replaces no protected machine. Two kinds keep it until a replacement has been launched. A machine that Berth is
 * draining needs no replacement. One in an overfull zone must not be lost to a rebalancing of the zones if it
 * `needsProtection`, or if one of its pods has a volume, which could not follow to another zone. A machine with a local
 * volume keeps it in any case. Once a replacement runs, Auto Scaling may be waiting for any drained machine with a
 * recommendation, so all of those lose it too.
 */
function machinesLeftToAutoScaling(group: Group, { nodes }: GroupNodes): ReadonlySet<string | undefined> {
  const isDrained = (one: PoolNode) => one.ours && one.node.announced?.isRecommendation && sessionsOn(one) === 0;
  const recommended = nodes.filter((one) => (one.ignoredRecommendation || isDrained(one)) && !one.node.localData);
  if (recommended.length === 0 || surplusOf(group) > 0) return new Set(recommended.map(({ instance }) => instance));
  const crowded = new Set(machinesInOverfullZones(group));
  const isException = ({ ours, ignoredRecommendation, plainPods = [], instance = '' }: PoolNode): boolean =>
    ours ||
    (crowded.has(instance) && (ignoredRecommendation?.needsProtection || plainPods.some(({ hasClaim }) => hasClaim)));
  return new Set(recommended.filter((one) => !isException(one)).map(({ instance }) => instance));
}
