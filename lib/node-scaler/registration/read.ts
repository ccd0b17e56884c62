import { attempt, type CallResult, type TickContext, tryCall } from '../context/tick-context.ts';
import type { GameServerNodeSpec } from '../gameservernode/spec.ts';
import { membershipOf, unknownInstances } from '../state/membership.ts';
import type { ClusterSnapshot, Group, InstanceLocation, RegisteredNode } from '../state/observation.ts';
import type { NodeRegistry } from '../state/ports.ts';
import { isAllowed } from './allowed-pools.ts';
import { isMachineOf } from './node-spec.ts';

/** The registrations of all pools that the objects of a cluster name, read once a tick. */
export interface RegistryView {
  readonly registry: NodeRegistry;
  readonly answer: CallResult<ReadonlyMap<string, ReadonlyMap<string, RegisteredNode>>>;
  /** Names of the nodes that were asked for, by pool. */
  readonly asked: ReadonlyMap<string, ReadonlySet<string>>;
}

interface PoolObject {
  readonly spec: GameServerNodeSpec;
  readonly group?: Group | undefined;
}

/**
 * Reads the registrations for all GameServerNodes in one request. Pools that the cluster may not use are skipped,
 * because IAM would deny the whole request. Returns undefined if there is nothing to read.
 */
export async function readRegistry(
  registry: NodeRegistry | undefined,
  objects: readonly PoolObject[],
  snapshot: ClusterSnapshot,
): Promise<RegistryView | undefined> {
  if (registry === undefined) return undefined;
  const asked = new Map<string, Set<string>>();
  for (const { spec, group } of objects) {
    const { pool } = spec.config;
    if (pool === undefined || !isAllowed(registry, pool)) continue;
    const names = asked.get(pool) ?? new Set();
    for (const name of candidatesOf(snapshot, spec, group)) names.add(name);
    asked.set(pool, names);
  }
  if (asked.size === 0) return undefined;
  const nodes = new Map([...asked].map(([pool, names]) => [pool, [...names]]));
  return { registry, asked, answer: await tryCall(() => registry.read(nodes)) };
}

/**
 * Nodes that may belong to the pool. Machines outside of the group count as well, because their locations are not
 * known yet.
 */
function candidatesOf(snapshot: ClusterSnapshot, spec: GameServerNodeSpec, group: Group | undefined): string[] {
  const unknown = group === undefined ? [] : unknownInstances(snapshot.nodes, spec, group);
  const locations = new Map(unknown.map((instance): [string, InstanceLocation] => [instance, 'gone']));
  const selection = { spec, locations, group };
  return snapshot.nodes.filter((node) => membershipOf(node, selection).kind === 'member').map(({ name }) => name);
}

/** Adds to `snapshot` which nodes Berth has made ineligible, and their tasks, as far as that is known. */
export function withEligibility(
  snapshot: ClusterSnapshot,
  spec: GameServerNodeSpec,
  view: RegistryView | undefined,
): ClusterSnapshot {
  if (view?.answer.ok === false && spec.config.pool !== undefined) return { ...snapshot, tasksUnknown: true };
  const known = view?.answer.ok ? view.answer.value.get(spec.config.pool ?? '') : undefined;
  if (view === undefined || known === undefined) return snapshot;
  const nodes = snapshot.nodes.map((node) => {
    const registered = known.get(node.name);
    // The registration may belong to an earlier machine of the same name.
    if (registered === undefined || !isMachineOf(registered, node)) return node;
    return { ...node, ineligible: registered.ineligible, tasks: registered.tasks || undefined };
  });
  return { ...snapshot, nodes };
}

/**
 * Why Berth's tasks forbid terminating a node's machine, if they do. It also checks the pool that the spec named
 * before.
 */
export async function reasonToKeepMachine(
  context: TickContext,
  node: string,
  registry: NodeRegistry | undefined,
): Promise<string | undefined> {
  const last = context.ledger.registration?.pool;
  for (const pool of new Set([last, context.spec.config.pool])) {
    if (pool === undefined) continue;
    const unknown = `its tasks in Berth pool ${pool} cannot be read`;
    if (registry === undefined || !isAllowed(registry, pool)) {
      if (pool === last) return unknown;
      continue;
    }
    const result = await attempt(context, 'readRegistry', pool, () => registry.tasksOn(pool, node));
    if (!result.ok) return unknown;
    const { tasks, drain, openPlan } = result.value ?? { tasks: 0, drain: true };
    if (tasks > 0) return `${tasks} ${tasks === 1 ? 'task has' : 'tasks have'} not ended in Berth`;
    if (!drain) return `it is not drained in Berth pool ${pool} yet`;
    if (openPlan !== undefined) return `plan ${openPlan} is open in Berth pool ${pool}, and may have tasks for it`;
  }
  return undefined;
}
