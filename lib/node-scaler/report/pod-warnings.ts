import type { GroupNodes } from '../state/node-pool.ts';
import { POD_ANNOTATIONS, type PoolState } from '../state/observation.ts';
import { mayRunOn } from '../state/pod-fit.ts';
import { firstVictims, outranks } from '../state/preemption.ts';
import { uncordoned } from '../state/room.ts';
import { markOf, namesOf, neverEnds, podRoles } from '../state/sessions.ts';

/** What a later drain would run into with the pods that a pool has now. */
export function podWarnings(state: PoolState, pool: GroupNodes): string[] {
  return [...ownerlessWarnings(pool), ...endlessWarnings(pool), ...preemptionWarnings(state, pool)];
}

/** Warns about pods that a drain would evict, and that nothing would make again. */
function ownerlessWarnings({ nodes }: GroupNodes): string[] {
  const pods = nodes.flatMap(({ plainPods = [] }) => plainPods.filter((pod) => !pod.ownerKind && !pod.deleting));
  if (pods.length === 0) return [];
  return [
    `pods without an owner are evicted when their node is removed, and nothing recreates them: ${namesOf(pods)}. Run them in a Deployment or a Job, or keep their node with \`kubectl annotate pod POD ${POD_ANNOTATIONS.safeToEvict}=false\``,
  ];
}

/** Warns about pods that a drain would evict, and whose successors may preempt games if their room is taken meanwhile. */
function preemptionWarnings({ snapshot, spec }: PoolState, { nodes }: GroupNodes): string[] {
  const roleOf = podRoles(spec);
  const servers = snapshot.pods.filter((pod) => ['game', 'session', 'idle'].includes(roleOf(pod)));
  const victims = firstVictims(snapshot.nodes, servers);
  const shared = snapshot.nodes.flatMap((node) => {
    const victim = victims.get(node.name);
    return victim === undefined ? [] : [{ node: uncordoned(node), victim }];
  });
  const rivals = nodes
    .flatMap(({ plainPods = [] }) => plainPods)
    .filter((pod) => shared.some(({ node, victim }) => outranks(pod, victim) && mayRunOn(node, pod.constraints)));
  if (rivals.length === 0) return [];
  return [
    `pods that a drain may evict have a higher priority than the game servers whose nodes they can share: ${namesOf(rivals)}. Berth evicts them only if they have room, but if other pods take that room first, the scheduler may end a game for them. Give the games a tainted node group, and run these pods in another (docs/games.md#keep-games-and-add-ons-apart)`,
  ];
}

/** Warns about pods that must not be evicted, and that never end by themselves. */
function endlessWarnings({ nodes }: GroupNodes): string[] {
  const pods = nodes.flatMap(({ markedPods }) => markedPods).filter(neverEnds);
  if (pods.length === 0) return [];
  const marks = [...new Set(pods.map(markOf))].join(' and ');
  return [
    `pods that never end by themselves are marked against eviction, so their nodes are never removed: ${namesOf(pods)}. Unless that is meant, remove ${marks}`,
  ];
}
