import type { NodeId, PoolName } from '../ids.ts';
import { type Definition, evalIdOf } from '../model/definition.ts';
import type { Pool } from '../model/pool.ts';
import { isLive } from '../model/task.ts';
import { scheduledPayload, type Template } from '../model/template.ts';
import { isOutranked, isPinning, PRIORITY_GAP } from './placement/demand.ts';
import { type Hold, holdsOf, isHolder } from './placement/holds.ts';
import { prospectsOf, type Rival, type Victim } from './placement/preemption.ts';
import type { SchedulerNode, SchedulerStore } from './ports.ts';
import type { Neighbours } from './reconcile/round.ts';
import type { Lack } from './state/needs.ts';
import type { Notice } from './state/record.ts';
import { keyOfNode } from './state/slot-keys.ts';

/** The most nodes whose tasks a round reads to find victims. */
const NODES_TO_PREEMPT = 8;

/** Those of the templates that exist. */
export async function readTemplates(
  store: SchedulerStore,
  pool: PoolName,
  hashes: readonly (string | undefined)[],
): Promise<Map<string, Template>> {
  const distinct = [...new Set(hashes)].filter((hash): hash is string => Boolean(hash));
  const read = await Promise.all(distinct.map(async (hash) => [hash, await store.readTemplate(pool, hash)] as const));
  return new Map(read.flatMap(([hash, template]) => (template ? [[hash, template]] : [])));
}

/** Those of the draining nodes whose room only global tasks still hold. */
export async function readDrained(
  store: SchedulerStore,
  pool: PoolName,
  draining: readonly NodeId[],
): Promise<Set<NodeId>> {
  const tasks = await Promise.all(draining.map((nodeId) => store.readTasksOfNode(pool, nodeId)));
  return new Set(draining.filter((_, at) => tasks[at]?.every((task) => task.released || task.toleratesDrain)));
}

/** The room that global and pinned slots need on their nodes. */
export async function readHolds(
  store: SchedulerStore,
  pool: PoolName,
  definitions: readonly Definition[],
  notices: readonly Notice[],
): Promise<Hold[]> {
  const holders = definitions.filter((definition) => isHolder(definition, notices));
  const hashes = holders.map(({ template }) => template);
  return holdsOf(holders, await readTemplates(store, pool, hashes), notices);
}

export async function readNeighbours(
  store: SchedulerStore,
  pool: PoolName,
  { heartbeatSeconds }: Pool['settings'],
): Promise<Neighbours> {
  const [definitions, notices, unheard] = await Promise.all([
    store.readDefinitions(pool),
    store.readNotices(pool),
    heartbeatSeconds === undefined ? [] : store.readUnheard(pool),
  ]);
  const holds = await readHolds(store, pool, definitions, notices);
  return { holds, suspects: notices.flatMap(({ suspects }) => suspects), unheard: new Set(unheard) };
}

/** The services that `definition` may preempt. */
export async function readRivals(
  store: SchedulerStore,
  definition: Definition,
  all: readonly Definition[],
): Promise<Rival[]> {
  const lower = all.filter((other) => isOutranked(other, definition));
  const hashes = lower.map(({ template }) => template);
  const templates = await readTemplates(store, definition.pool, hashes);
  return lower.map((other) => ({ definition: other, template: templates.get(other.template) }));
}

/** Tasks that the blocked slots may preempt, on the most promising nodes. */
export async function readVictims(
  store: SchedulerStore,
  definition: Definition,
  lacks: readonly Lack[],
  { nodes, templates }: { readonly nodes: readonly SchedulerNode[]; readonly templates: ReadonlyMap<string, Template> },
): Promise<Victim[]> {
  const { pool } = definition;
  if (lacks.length === 0 || definition.priority < PRIORITY_GAP) return [];
  const rivals = await readRivals(store, definition, await store.readDefinitions(pool));
  if (rivals.length === 0) return [];
  const homes = lacks.every(({ pinned }) => pinned) ? new Set(lacks.map(({ home }) => home)) : undefined;
  const possible = nodes.filter(({ nodeId }) => homes?.has(keyOfNode(nodeId)) ?? true);
  const prospects = [...new Set(lacks.map(({ template }) => templates.get(template)))].flatMap((template) =>
    template ? prospectsOf(possible, definition, template, rivals) : [],
  );
  const chosen = [...new Set(prospects)].slice(0, NODES_TO_PREEMPT);
  const tasks = (await Promise.all(chosen.map((nodeId) => store.readTasksOfNode(pool, nodeId)))).flat().filter(isLive);
  const hashes = tasks.map(({ payload }) => scheduledPayload(payload)?.template);
  const theirs = await readTemplates(store, pool, hashes);
  return tasks.flatMap((task, at) => {
    const owner = rivals.find((rival) => rival.definition.serviceId === task.serviceId)?.definition;
    if (!owner || task.evalId !== evalIdOf(owner) || isPinning(owner, theirs.get(hashes[at] ?? ''))) return [];
    return [{ task, priority: owner.priority }];
  });
}
