import type { Plan } from '../../lib/model/plan.ts';
import type { Commit } from '../../lib/plan-applier/items.ts';
import { keyOf, slotOf } from './pool-model.ts';
import { violated } from './pool-properties.ts';

type Order = Plan['stops' | 'preemptions' | 'placements'][number];

interface Written {
  readonly commit: Commit;
  readonly allowance: number;
  /** The number of volumes of the pool that any plan claims. */
  readonly volumes: number;
}

function isSuccessor(placement: Order, stop: Order): boolean {
  const named = [(stop as Plan['stops'][number]).replacedBy, (stop as Plan['preemptions'][number]).preemptedBy];
  return slotOf(placement) === slotOf(stop) || named.includes(placement.taskId);
}

/** A stop with its successors, and everything whose room those may need. */
function closureOf(stop: Order, { stops, preemptions, placements }: Plan): Order[] {
  const ends = [...stops, ...preemptions];
  const found = new Set([stop]);
  for (const order of found) {
    if (!('volumes' in order)) {
      for (const other of placements) if (isSuccessor(other, order)) found.add(other);
      continue;
    }
    const needsVolume = order.volumes.some(({ scope }) => scope === 'pool');
    for (const other of [...ends, ...placements]) {
      if (needsVolume || other.nodeId === order.nodeId || isSuccessor(order, other)) found.add(other);
    }
  }
  return [...found];
}

/**
 * Holds for each transaction that writes tasks of `plan`. It has the new successors of its stops, and all new tasks of a
 * plan that is all at once, if those fit beside the pool's item and a cursor. `placed` are the keys of the plan's new tasks.
 */
export function checkMoves(plan: Plan, placed: ReadonlySet<string>, { commit, allowance, volumes }: Written): void {
  const tasks = commit.writes.flatMap((write) => (write.kind === 'task' ? [write] : []));
  const writeOf = (order: Order) => tasks.find(({ key }) => key === keyOf(order));
  const fits = (orders: readonly Order[]) =>
    orders.length + new Set(orders.map(({ nodeId }) => nodeId)).size + volumes + 2 <= allowance;
  const ends = [...plan.stops, ...plan.preemptions];
  const fresh = plan.placements.filter((order) => placed.has(keyOf(order)));
  const missing = fresh.filter((order) => !writeOf(order));
  if (missing.length === 0) return;
  const isSmall = fits([...ends, ...plan.placements]);
  for (const stop of ends.filter(writeOf)) {
    const successor = missing.find((order) => isSmall || isSuccessor(order, stop));
    if (successor && fits(closureOf(stop, plan))) {
      violated('Atomic moves', `${keyOf(stop)} is stopped without ${keyOf(successor)}`);
    }
  }
  if (plan.allAtOnce && isSmall && fresh.some((order) => writeOf(order) && !writeOf(order)?.before)) {
    violated('Atomic moves', `${plan.planId} is all at once, and is written without ${missing.map(keyOf)}`);
  }
}
