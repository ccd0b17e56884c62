import { amountOf } from '../../model/resources.ts';
import type { Template } from '../../model/template.ts';
import type { GroupMember, ObservedPool } from '../group.ts';
import type { Replicas } from '../load.ts';

/**
 * The replicas of a node with the templates that they run. A task keeps its template when it moves, and after an update that
 * was paused or rolled back, that is not the one of its definition.
 */
export async function readRunningReplicas(
  { health }: ObservedPool,
  { agent, load }: GroupMember,
): Promise<readonly Replicas[]> {
  const tasks = load.services.length > 0 ? await health.liveTasksOn(agent.nodeId) : [];
  return Promise.all(
    load.services.map(async (replicas) => {
      const own = tasks.filter(({ serviceId }) => serviceId === replicas.definition.serviceId);
      const [first, ...others] = await health.templatesOf(own);
      return first ? { ...replicas, template: others.reduce(withLargerReservations, first) } : replicas;
    }),
  );
}

/**
 * Returns a node's replicas with their real reservations. It is cheap enough for every tick, because it reads the tasks only
 * if the node's totals differ from the services' definitions.
 */
export async function replicasWithActualSizes(pool: ObservedPool, member: GroupMember): Promise<readonly Replicas[]> {
  return member.load.hasOutdatedReservations ? readRunningReplicas(pool, member) : member.load.services;
}

/**
 * Returns a template with the larger of each reservation. A move does not plan which replica goes where, so each needs room
 * for the largest.
 */
function withLargerReservations(a: Template, b: Template): Template {
  const largerReservation = (name: string): [string, number] => [
    name,
    Math.max(amountOf(a.reservations, name), amountOf(b.reservations, name)),
  ];
  return {
    ...(b.ports.length > a.ports.length ? b : a),
    reservations: Object.fromEntries(Object.keys({ ...a.reservations, ...b.reservations }).map(largerReservation)),
  };
}
