import type { Finding, PartialPlan, PlannedAction } from '../state/actions.ts';
import { hasLasted, isOnHold } from '../state/annotations.ts';
import {
  type GroupNodes,
  hasVolume,
  missingMachines,
  nodesOf,
  type PoolNode,
  usableAboveDesired,
} from '../state/node-pool.ts';
import type { Ledger, PoolState } from '../state/observation.ts';
import { hasOnlyEvictablePods, sessionsOn, wouldLoseWork } from '../state/sessions.ts';
import { machinesForVolumes } from './volume-orders.ts';

/** Decides which of a GameServerNode's several node groups get new machines, and which may lose nodes. */

function namedGroupsOf({ group }: PoolState) {
  return [...(group?.parts ?? [])].map(([name, part]) => ({ ...part, name }));
}

/** The name of the node group that has the machine of a node. */
export function nodegroupOf({ instance = '' }: PoolNode, { group }: PoolState): string | undefined {
  for (const [name, { instances }] of group?.parts ?? []) if (instances.has(instance)) return name;
  return undefined;
}

/**
 * The groups whose launches failed for lack of AWS capacity. An entry gets `metAt` only once the group has all its
 * machines, and is then kept for `joinSeconds`, until the late nodes have joined.
 */
export function unmetOrdersOf(state: PoolState): NonNullable<Ledger['unmetOrders']> {
  const { ledger, spec, now } = state;
  return namedGroupsOf(state).flatMap((part) => {
    const known = ledger.unmetOrders?.find(({ group }) => group === part.name);
    if (known !== undefined && known.metAt === undefined)
      return missingMachines(part) > 0 ? known : { ...known, metAt: now };
    if (part.outOfCapacity) return { group: part.name, since: now };
    return known === undefined || hasLasted(known.metAt, spec.joinSeconds, now) ? [] : known;
  });
}

/** The node groups that can launch machines now, in order of preference. The one in `rotate.awayFrom` comes last. */
function growableGroups(state: PoolState) {
  const outOfCapacity = unmetOrdersOf(state).flatMap(({ group, metAt }) => (metAt === undefined ? [group] : []));
  return namedGroupsOf(state)
    .map((part) => ({ ...part, room: part.max - part.desired, isLeft: part.name === state.spec.rotate?.awayFrom }))
    .filter(({ name, room, steady, updating }) => room > 0 && (steady || updating) && !outOfCapacity.includes(name))
    .filter(({ replacementSuspended }) => !replacementSuspended?.includes('Launch'))
    .sort((a, b) => Number(a.isLeft) - Number(b.isLeft));
}

/** The number of machines that the node groups can still launch, not counting the one in `rotate.awayFrom`. */
export function roomInGroups(state: PoolState): number {
  return growableGroups(state).reduce((sum, { room, isLeft }) => (isLeft ? sum : sum + room), 0);
}

/**
 * Distributes `wanted` new machines over the node groups. The one in `rotate.awayFrom` gets none of the `replacements`.
 */
export function planIncreases(state: PoolState, wanted: number, replacements: number, pool: GroupNodes): PartialPlan {
  const planned: PlannedAction[] = [];
  let left = wanted;
  const parts = growableGroups(state);
  const forVolumes = machinesForVolumes(
    parts.filter(({ isLeft }) => !isLeft),
    state,
    pool,
  );
  for (const part of parts) {
    const { name, room, desired, instances, isLeft } = part;
    const aboveDesired = usableAboveDesired(part, pool);
    const own = forVolumes.shift() ?? 0;
    const unreserved = forVolumes.reduce((rest, machines) => rest - machines, left);
    const by = Math.min(room - aboveDesired, isLeft ? left - replacements : left, Math.max(own, unreserved));
    if (by <= 0) continue;
    planned.push({ kind: 'increase', order: { by: by + aboveDesired, from: desired, part: name, instances } });
    left -= by;
  }
  if (left === 0) return { planned, findings: [] };
  const staying = namedGroupsOf(state).filter(({ name }) => name !== state.spec.rotate?.awayFrom);
  const isFull = staying.every(
    (part) => part.desired >= part.max || growableGroups(state).some(({ name }) => name === part.name),
  );
  const limits = staying.map(({ name, max }) => `${name}: ${max}`).join(', ');
  const message = `no node group can supply ${left} more of the nodes that are needed: raise a maximum (${limits}), or add a group to config.nodegroups`;
  return { planned, findings: [{ reason: isFull ? 'AtProviderMaximum' : 'CapacityShortage', message }] };
}

/**
 * Returns a stateful predicate that accepts only as many nodes of each group as it can lose without going below its
 * minimum.
 * @param pool its draining nodes count as removed already
 * @param isReplaced true if each node gets a replacement first, so that the group which launches those has no limit
 */
export function minimumGuard(
  state: PoolState,
  pool: Pick<GroupNodes, 'nodes'>,
  isReplaced = false,
): (poolNode: PoolNode) => boolean {
  const room = new Map(
    namedGroupsOf(state).map((part) => [part.name, part.terminateSuspended ? 0 : part.desired - part.min]),
  );
  const [next] = growableGroups(state);
  if (isReplaced && next !== undefined && !next.isLeft && !next.terminateSuspended) room.delete(next.name);
  const admits = (poolNode: PoolNode) => {
    const name = nodegroupOf(poolNode, state) ?? '';
    const left = room.get(name) ?? Number.POSITIVE_INFINITY;
    room.set(name, left - 1);
    return left > 0;
  };
  for (const poolNode of pool.nodes) if (poolNode.ours && poolNode.live && !isOnHold(poolNode.node)) admits(poolNode);
  return admits;
}

/**
 * Returns a test for the late nodes, which a list removes first. A volume may have waited for the zone of such a node, so
 * those with volumes are spared if as many others have no volume, no work and no session, and can go instead.
 * @param strandsPod true for a node with a pod that fits on no other
 */
export function lateNodesIn(
  state: PoolState,
  pool: GroupNodes,
  strandsPod: (poolNode: PoolNode) => boolean,
): (poolNode: PoolNode) => boolean {
  const active = nodesOf(pool, 'active');
  const awaited = active.filter((one) => hasVolume(one) && hasJoinedLate(one, state));
  const spare = (awaited.length > 0 ? active : [])
    .filter((one) => !hasVolume(one) && hasOnlyEvictablePods(one) && !one.plainPods?.some(wouldLoseWork))
    .filter((one) => !strandsPod(one))
    .filter(minimumGuard(state, pool));
  return (poolNode) => hasJoinedLate(poolNode, state) && !awaited.slice(0, spare.length).includes(poolNode);
}

/** True for a node without a session that joined after Berth had stopped waiting for its group to get capacity. */
function hasJoinedLate(poolNode: PoolNode, state: PoolState): boolean {
  const order = state.ledger.unmetOrders?.find(({ group }) => group === nodegroupOf(poolNode, state));
  return sessionsOn(poolNode) === 0 && hasLasted(order?.since, state.spec.joinSeconds, poolNode.node.createdAt);
}

/** Reports each group that has to lose a node and cannot. */
export function groupFindings(state: PoolState, { nodes }: GroupNodes): Finding[] {
  return namedGroupsOf(state).flatMap(({ name, desired, min, terminateSuspended }): Finding[] => {
    const own = nodes.filter((one) => one.live && nodegroupOf(one, state) === name);
    if (!own.some(({ ours }) => ours || name === state.spec.rotate?.awayFrom)) return [];
    if (terminateSuspended) {
      return [
        {
          reason: 'TerminateSuspended',
          message: `the Terminate process of node group ${name} is suspended: resume it`,
        },
      ];
    }
    const message = `nodes of node group ${name} are kept because it is at its minimum of ${min}: lower the minimum`;
    return desired > min ? [] : [{ reason: 'BelowProviderMinimum', message }];
  });
}
