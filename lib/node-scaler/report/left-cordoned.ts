import { SCALER } from '../../settings/settings.ts';
import { ageText, listed } from '../../text.ts';
import type { Finding } from '../state/actions.ts';
import { cordonerOf, hasLasted, isInFuture, isOnHold } from '../state/annotations.ts';
import { isAgentGroup } from '../state/demand.ts';
import { hasRemovalTaint, isStopped } from '../state/health.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { GroupNodes, PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

/**
 * Reports nodes that somebody else has left cordoned or tainted for removal for `drainWarningSeconds`. The scaler never
 * touches them, so their machines would run forever. If there are many, only the oldest are tracked.
 */
export function leftCordoned(
  { object, spec, group, memory, snapshot, now }: PoolState,
  pool: GroupNodes,
): { readonly findings: readonly Finding[]; readonly memory: PoolMemory['foreignCordons'] } {
  const known = new Map(memory?.foreignCordons?.map(({ uid, since }) => [uid, isInFuture(since, now) ? now : since]));
  const tracked = pool.nodes
    .filter((one) => isCordonedByOthers(one, object) && !isStopped(one.node, { spec, group }))
    .map(({ node: { name, uid } }) => ({ name, uid, since: known.get(uid) ?? now }))
    .sort((a, b) => a.since - b.since || (a.name < b.name ? -1 : 1))
    .slice(0, SCALER.undoneCordonsRemembered);
  // An agent group's own drains may wait for jobs indefinitely, so a manual drain uses the default warning time.
  const seconds = isAgentGroup({ snapshot }) ? SCALER.drainWarningSeconds : spec.drainWarningSeconds;
  const late = tracked.filter(({ since }) => hasLasted(since, seconds, now)).map(({ name }) => name);
  const message = snapshot.demand
    ? `nodes have been manually drained for ${ageText(seconds * 1000)} or more, and their machines keep running: ${listed(late, SCALER.namesInMessage)}. To let Berth use or remove one, run \`berth node drain ${late[0]} off --pool ${snapshot.demand.status.pool}\`. To keep it, run \`berth scaler hold ${late[0]}\``
    : `somebody else has cordoned or claimed nodes and left them for ${ageText(spec.drainWarningSeconds * 1000)} or more, as a failed upgrade does: ${listed(late, SCALER.namesInMessage)}. Their machines keep running: uncordon them (\`kubectl uncordon ${late[0]}\`) or remove the other tool's taint. To keep one, run \`berth scaler hold ${late[0]}\``;
  return {
    findings: late.length === 0 ? [] : [{ reason: 'LeftCordoned', message }],
    memory: tracked.length === 0 ? undefined : tracked.map(({ uid, since }) => ({ uid, since })),
  };
}

/**
 * True if a person or another tool has cordoned or tainted the node. Cordons of other GameServerNodes are reported
 * elsewhere.
 */
function isCordonedByOthers({ node, live, ours }: PoolNode, object: string): boolean {
  if (!live || node.deleting || isOnHold(node)) return false;
  return hasRemovalTaint(node) || (node.unschedulable && !ours && (cordonerOf(node) ?? object) === object);
}
