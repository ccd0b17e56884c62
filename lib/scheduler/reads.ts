import type { NodeId, PoolName } from '../ids.ts';
import { type Definition, evalIdOf } from '../model/definition.ts';
import { isLive, isStopping, type Task } from '../model/task.ts';
import { scheduledPayload, type Template } from '../model/template.ts';
import { isOutranked, isPinnedByVolume, PRIORITY_GAP } from './placement/demand.ts';
import { findIncompleteGroups, reservationForMissing } from './placement/group-room.ts';
import { type CapacityReservation, capacityReservationsOf, reservesCapacity } from './placement/holds.ts';
import { type PreemptibleService, preemptionCandidates, type Victim } from './placement/preemption.ts';
import { nodesAt } from './placement/room.ts';
import type { SchedulerContext, SchedulerSnapshot, SchedulerStore } from './ports.ts';
import type { Neighbours } from './reconcile/round.ts';
import type { SharedReads } from './shared-reads.ts';
import type { UnschedulableReason } from './state/needs.ts';
import type { Notice } from './state/record.ts';
import { keyOfNode } from './state/slot-keys.ts';

/** The maximum number of nodes whose tasks a round reads to find preemption victims. */
const MAX_PREEMPTION_NODES = 8;

/** Reads templates by hash, and omits the missing ones. */
export async function readTemplates(
  store: Pick<SchedulerStore, 'readTemplate'>,
  pool: PoolName,
  hashes: readonly (string | undefined)[],
): Promise<Map<string, Template>> {
  const distinct = [...new Set(hashes)].filter((hash): hash is string => Boolean(hash));
  const read = await Promise.all(distinct.map(async (hash) => [hash, await store.readTemplate(pool, hash)] as const));
  return new Map(read.flatMap(([hash, template]) => (template ? [[hash, template]] : [])));
}

/**
 * Returns the draining nodes on which only global tasks still hold resources, each with its other tasks that are still
 * stopping. A node that is down has none, because nobody would report their ends.
 */
export async function readDrained(
  store: SchedulerStore,
  pool: PoolName,
  draining: SchedulerSnapshot['nodes'],
): Promise<Map<NodeId, Task[]>> {
  const read = await Promise.all(draining.map(({ nodeId }) => store.readTasksOfNode(pool, nodeId)));
  return new Map(
    draining.flatMap(({ nodeId, status }, at) => {
      const others = (read[at] ?? []).filter(({ toleratesDrain }) => !toleratesDrain);
      const stopping = status === 'down' ? [] : others.filter(isStopping);
      return others.every(({ released }) => released) ? [[nodeId, stopping] as const] : [];
    }),
  );
}

/** Returns the capacity reservations of global services, of slots that are pinned to a node, and of members that are still to come. */
export async function readCapacityReservations(
  store: Pick<SchedulerStore, 'readTemplate' | 'readVolumes'>,
  pool: PoolName,
  definitions: readonly Definition[],
  notices: readonly Notice[],
): Promise<CapacityReservation[]> {
  const homes = new Map(notices.map((notice) => [notice.serviceId, notice.homes]));
  const holders = definitions.filter((definition) => reservesCapacity(definition, homes));
  const incomplete = findIncompleteGroups(definitions);
  const names = incomplete.map(({ record }) => record);
  const records = names.length > 0 ? await store.readVolumes(pool, names) : [];
  const growing = incomplete.filter(({ record }) => records.some((one) => one.name === record && one.expectsMembers));
  const hashes = [...holders, ...growing.flatMap(({ defined }) => defined)].map(({ template }) => template);
  const templates = await readTemplates(store, pool, hashes);
  const ofGroups = growing.flatMap((group) => reservationForMissing(group, templates) ?? []);
  return [...capacityReservationsOf(holders, templates, homes), ...ofGroups];
}

/**
 * Reads what other services mean for placement: reservations, and failing or silent nodes. It may use the `shared`
 * cache.
 */
export async function readNeighbours(
  { store, clock, shared }: Pick<SchedulerContext, 'store' | 'clock'> & { readonly shared?: SharedReads | undefined },
  definition: Definition,
  { index, settings }: SchedulerSnapshot,
): Promise<Neighbours> {
  const { pool } = definition;
  const [definitions, notices, unheard] = await Promise.all([
    shared?.definitions({ store, clock }, definition, { index }) ?? store.readDefinitions(pool),
    shared?.notices({ store, clock }, pool) ?? store.readNotices(pool),
    settings.heartbeatSeconds === undefined ? [] : store.readUnheard(pool),
  ]);
  const holds = await readCapacityReservations(store, pool, definitions, notices);
  // Skip the service's own list of failing nodes, because its record has a newer one.
  const others = notices.filter(({ serviceId }) => serviceId !== definition.serviceId);
  return { holds, suspects: others.flatMap(({ suspects }) => suspects), unheard: new Set(unheard) };
}

/** The services that `definition` may preempt. */
export async function readPreemptibleServices(
  store: SchedulerStore,
  definition: Definition,
  all: readonly Definition[],
): Promise<PreemptibleService[]> {
  const lower = all.filter((other) => isOutranked(other, definition));
  const hashes = lower.map(({ template }) => template);
  const templates = await readTemplates(store, definition.pool, hashes);
  return lower.map((other) => ({ definition: other, template: templates.get(other.template) }));
}

/** Tasks that the blocked slots may preempt, on the most promising nodes. */
export async function readVictims(
  context: SchedulerContext,
  definition: Definition,
  reasons: readonly UnschedulableReason[],
  { snapshot, templates }: { readonly snapshot: SchedulerSnapshot; readonly templates: ReadonlyMap<string, Template> },
): Promise<Victim[]> {
  const { store, shared, clock } = context;
  const { pool } = definition;
  if (reasons.length === 0 || definition.priority < PRIORITY_GAP) return [];
  // The definitions must be as new as the snapshot, because no event would follow for a missed preemptible service.
  const { index } = snapshot;
  const all = await (shared?.definitions(context, definition, { index, since: index }) ?? store.readDefinitions(pool));
  const preemptible = await readPreemptibleServices(store, definition, all);
  if (preemptible.length === 0) return [];
  const homes = reasons.every(({ pinned }) => pinned) ? new Set(reasons.map(({ home }) => home)) : undefined;
  const nodes = [...nodesAt(snapshot.nodes, clock()).values()];
  const possible = nodes.filter(({ nodeId }) => homes?.has(keyOfNode(nodeId)) ?? true);
  const candidates = [...new Set(reasons.map(({ template }) => templates.get(template)))].flatMap((template) =>
    template ? preemptionCandidates(possible, definition, template, preemptible) : [],
  );
  const chosen = [...new Set(candidates)].slice(0, MAX_PREEMPTION_NODES);
  const tasks = (await Promise.all(chosen.map((nodeId) => store.readTasksOfNode(pool, nodeId)))).flat().filter(isLive);
  const hashes = tasks.map(({ payload }) => scheduledPayload(payload)?.template);
  const theirs = await readTemplates(store, pool, hashes);
  return tasks.flatMap((task, at) => {
    const owner = preemptible.find((service) => service.definition.serviceId === task.serviceId)?.definition;
    if (!owner || task.evalId !== evalIdOf(owner) || isPinnedByVolume(owner, theirs.get(hashes[at] ?? ''))) return [];
    return [{ task, priority: owner.priority }];
  });
}
