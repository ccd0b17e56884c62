import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { countPendingServers, serversPerNodeByRequests } from '../fit/places.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import type { GameServerNodeSpec } from '../gameservernode/spec.ts';
import { exactOverridesAt, mayShrinkAt, type Target, targetAt } from '../gameservernode/target.ts';
import type { Finding } from '../state/actions.ts';
import { hasLasted } from '../state/annotations.ts';
import type { BufferMemory } from '../state/memory.ts';
import { type GroupNodes, nodesOf, type PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { classifyServer } from '../state/sessions.ts';
import { recentPeaksAbove } from './hold-down.ts';

/** Sizes a node group so that it keeps spare room for game servers. docs/reference/node-groups.md has the formula. */

type BufferSpec = NonNullable<GameServerNodeSpec['buffer']>;

/** `status.buffer`. deploy/kubernetes/crd.yaml describes each field. */
export interface BufferStatus extends Demand {
  readonly placesPerNode: number | undefined;
  readonly placesFrom: 'spec' | 'requests' | 'remembered' | undefined;
  readonly free: number | undefined;
  readonly nodes: number;
  readonly sum: string;
  readonly heldAt: number | undefined;
  readonly heldUntil: EpochMs | undefined;
  readonly limitedBy: keyof typeof LIMIT_MESSAGES | 'shrinkWindow' | undefined;
}

interface Demand {
  readonly wanted: number;
  readonly sessions: number;
  readonly ready: number;
  readonly starting: number;
  readonly waiting: number;
  readonly unfit: number;
}

const LIMIT_MESSAGES = {
  paused: 'the node group is paused',
  override: 'an override sets the target: give it floor: true, or remove it',
  provider: 'the provider allows no more nodes: raise the maximum of the group',
  maxReplicas: 'buffer.maxReplicas allows no more nodes: raise it',
} as const;

export interface BufferPlan {
  /** The group's target, from the buffer together with `replicas`, schedules and overrides. */
  readonly target: Target;
  readonly status: BufferStatus;
  readonly memory: BufferMemory;
  readonly findings: readonly Finding[];
  /** Advice for the condition Valid. */
  readonly warnings: readonly string[];
}

export function planBuffer(buffer: BufferSpec, state: PoolState, pool: GroupNodes, times: CronTimes): BufferPlan {
  const { spec, now, capabilities, group } = state;
  const active = nodesOf(pool, 'active').length;
  const { placed, ...demand } = demandOf(buffer, state, pool);
  const places = serversPerNodeOf(buffer, state, pool);
  const { needed, sum } = calculateNodes(placed, demand, places.placesPerNode);
  const maxNodes = buffer.maxReplicas ?? SCALER.maxReplicas;
  const nodes = Math.min(needed, maxNodes);
  const peaks = recentPeaksAbove(
    { nodes, maxNodes, seconds: buffer.holdDownSeconds },
    state.memory?.buffer?.asked,
    state,
    pool,
  );
  const [peak] = peaks;
  const stabilizedNodes = peak?.nodes ?? nodes;
  const planned = targetAt(spec, now, times);
  const isOverridden = exactOverridesAt(spec, now).length > 0;
  const bufferSetsTarget = stabilizedNodes > planned.replicas && !isOverridden && capabilities.changesSize;
  const target: Target = bufferSetsTarget ? { replicas: stabilizedNodes, source: 'buffer' } : planned;
  const limits = [
    ['paused', spec.paused],
    ['override', isOverridden],
    ['provider', !capabilities.changesSize || stabilizedNodes > (group?.max ?? stabilizedNodes)],
    ['maxReplicas', needed > target.replicas],
    ['shrinkWindow', active > target.replicas && !mayShrinkAt(spec, now, times)],
  ] as const;
  const status: BufferStatus = {
    ...demand,
    ...places,
    free: places.placesPerNode && Math.max(0, places.placesPerNode * active - placed - demand.ready - demand.starting),
    nodes,
    sum,
    heldAt: peak?.nodes,
    heldUntil: peak && ((peak.at + buffer.holdDownSeconds * 1000) as EpochMs),
    limitedBy: limits.find(([, applies]) => applies)?.[0],
  };
  const memory = memoryOf(status, [...peaks, { nodes, at: now }], state);
  return {
    target,
    status,
    memory,
    findings: findingsOf(status, memory, state),
    warnings: adviceOf(status, memory, now),
  };
}

/**
 * Counts the game servers that need room. `placed` counts only the sessions on active nodes, because otherwise every
 * cordon would raise the target.
 */
function demandOf(
  { places = 1, percent = 0 }: BufferSpec,
  state: PoolState,
  pool: GroupNodes,
): Demand & { readonly placed: number } {
  const { sessions } = serversOn(pool.nodes, state);
  const { sessions: placed, ready, starting, ending } = serversOn(nodesOf(pool, 'active'), state);
  const { fit, unfit } = countPendingServers(state, pool);
  // The percentage is the buffer's share of sessions plus buffer, as in Agones's applyBufferPolicy.
  const wanted = Math.max(places, Math.ceil((100 * sessions) / (100 - percent)) - sessions);
  return { wanted, sessions, placed, ready, starting, waiting: Math.max(0, fit - ending), unfit };
}

/**
 * Counts the game servers on `nodes` by state. `ending` are those that are shutting down and about to free their room.
 */
function serversOn(nodes: readonly PoolNode[], { spec, now }: PoolState) {
  const counts = { sessions: 0, ready: 0, starting: 0, ending: 0 };
  const countEnding = (since = now) => {
    if (!hasLasted(since, SCALER.vacatingSeconds, now)) counts.ending += 1;
  };
  for (const { servers, sessionPods, idlePods } of nodes) {
    counts.sessions += sessionPods.length;
    for (const { deleting, deletedAt, phase } of idlePods) {
      if (deleting) countEnding(deletedAt);
      else counts[phase === 'Running' ? 'ready' : 'starting'] += 1;
    }
    for (const server of servers) {
      const use = classifyServer(server, spec);
      if (use === 'session' || use === 'evictable') counts.sessions += 1;
      else if (use === 'ending') countEnding(server.deletedAt);
      else if (use !== 'broken') counts[use] += 1;
    }
  }
  return counts;
}

function serversPerNodeOf(
  buffer: BufferSpec,
  state: PoolState,
  pool: GroupNodes,
): Pick<BufferStatus, 'placesPerNode' | 'placesFrom'> {
  if (buffer.placesPerNode !== undefined) return { placesPerNode: buffer.placesPerNode, placesFrom: 'spec' };
  const computed = serversPerNodeByRequests(state, pool);
  if (computed !== undefined) return { placesPerNode: computed, placesFrom: 'requests' };
  const known = state.memory?.buffer?.placesPerNode;
  return { placesPerNode: known, placesFrom: known === undefined ? undefined : 'remembered' };
}

/**
 * Calculates the number of nodes needed, and the formula as text. The fleets' unallocated servers count if they exceed
 * the buffer, or a drained node would be brought back for them.
 */
function calculateNodes(
  placed: number,
  { wanted, ready, starting, waiting }: Demand,
  placesPerNode: number | undefined,
) {
  const fleetServers = ready + starting + waiting;
  const places = placed + Math.max(wanted, fleetServers);
  const needed = placesPerNode === undefined ? 1 : Math.ceil(places / placesPerNode);
  const spare = fleetServers > wanted ? `${fleetServers} servers of the fleets` : wanted;
  return {
    needed,
    sum: `${placed} sessions + ${spare} = ${places} places, ${placesPerNode ?? 'an unknown number'} per node: ${needed}`,
  };
}

/** How many more game servers fit. While some are Pending, the calculated room is evidently unusable, so this is 0. */
function usablePlaces({ free, waiting }: BufferStatus): number | undefined {
  return free && (waiting > 0 ? 0 : free);
}

function memoryOf(status: BufferStatus, asked: BufferMemory['asked'], { memory, now }: PoolState): BufferMemory {
  const { placesPerNode, ready, starting, wanted } = status;
  const free = usablePlaces(status);
  const { shortSince = now, unfilledSince = now } = memory?.buffer ?? {};
  return {
    asked,
    placesPerNode,
    shortSince: free !== undefined && free + ready < wanted ? shortSince : undefined,
    unfilledSince: free && ready + starting < wanted ? unfilledSince : undefined,
  };
}

function findingsOf(
  status: BufferStatus,
  { shortSince }: BufferMemory,
  { spec, now, capabilities }: PoolState,
): Finding[] {
  const { free, ready, starting, waiting, wanted, limitedBy } = status;
  if (!capabilities.changesSize) return [];
  if (free === undefined) {
    const message =
      'the buffer has seen no game server on an active node yet, so it asks for one node: set buffer.placesPerNode';
    return [{ reason: 'BufferUnknown', message }];
  }
  if (shortSince === undefined || !hasLasted(shortSince, spec.joinSeconds, now)) return [];
  if (waiting > 0 && free >= waiting) {
    const message = `${waiting} servers cannot be scheduled, although the buffer counts ${free} free places: check the events of their pods, and set buffer.placesPerNode to the number that really fit`;
    return [{ reason: 'BufferShort', message }];
  }
  const defaultReason =
    free + ready + starting >= wanted
      ? `${starting} servers are still starting`
      : 'the nodes that it asks for are not active: see the condition AtTarget';
  const why = limitedBy === undefined || limitedBy === 'shrinkWindow' ? defaultReason : LIMIT_MESSAGES[limitedBy];
  return [
    {
      reason: 'BufferShort',
      message: `the buffer has ${(usablePlaces(status) ?? 0) + ready} of ${wanted} places, because ${why}`,
    },
  ];
}

function adviceOf({ ready, starting, wanted }: BufferStatus, { unfilledSince }: BufferMemory, now: EpochMs): string[] {
  if (unfilledSince === undefined || !hasLasted(unfilledSince, SCALER.unfilledSeconds, now)) return [];
  return [
    `the fleets keep ${ready + starting}, but the buffer has room for ${wanted}: raise bufferSize of their FleetAutoscaler`,
  ];
}
