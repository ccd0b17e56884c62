import { poolAccepts } from '../state/karpenter.ts';
import type { ClusterSnapshot, Constraints, KarpenterPool } from '../state/observation.ts';
import { residentsIn } from '../state/room.ts';
import { namesOf } from '../state/sessions.ts';
import { answerTo, type TickContext } from '../state/tick-context.ts';

/** Names the NodePools that would launch machines for the pods of a group that sleeps. Only a dry tick does this. */

type Group = Pick<TickContext, 'object' | 'pool' | 'karpenter' | 'cluster'>;

/** Pods of these owners stay with their node. The snapshot does not hold the selectors of a game server. */
const UNJUDGED_OWNERS: readonly string[] = ['DaemonSet', 'Node', 'GameServer'];

/** Returns the warnings by object. The commands report NodePools that cannot be listed, once for the whole cluster. */
export async function warnOfUnscheduledPools(
  sleepers: readonly Group[],
  snapshot: ClusterSnapshot,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const listed = await answerTo(async () => sleepers[0]?.cluster.karpenter?.list());
  const unscheduled = (listed.ok ? (listed.value ?? []) : []).filter(
    ({ name, kind, isClosed }) =>
      kind !== 'static' && !isClosed && !sleepers.some((one) => one.karpenter?.name === name),
  );
  return new Map(sleepers.map((one) => [one.object, unscheduled.flatMap((pool) => warnOf(pool, one, snapshot))]));
}

function warnOf(pool: KarpenterPool, group: Group, snapshot: ClusterSnapshot): string[] {
  const pods = describeTakenPods(group, snapshot, (constraints) => poolAccepts(pool, constraints));
  if (pods === undefined) return [];
  const remedy =
    pool.kind === 'built-in' ? 'Replace it with a NodePool of your own and schedule that' : 'Schedule it too';
  return [
    `the NodePool ${pool.name} has no valid schedule, and would launch machines at night for ${pods}. ${remedy}, or give the pods a nodeSelector that it does not match (docs/karpenter.md)`,
  ];
}

/** Names the pods of a sleeping group that another one `accepts`. Undefined: there are none. */
export function describeTakenPods(
  group: Pick<Group, 'pool'>,
  snapshot: ClusterSnapshot,
  accepts: (constraints: Constraints | undefined) => boolean,
): string | undefined {
  const { nodes } = group.pool;
  // The pods of a group that sleeps now are not known.
  if (nodes.length === 0) return accepts(undefined) ? 'any pod without a nodeSelector' : undefined;
  const taken = nodes
    .flatMap(({ node }) => residentsIn(snapshot).get(node.name) ?? [])
    .filter(({ ownerKind }) => ownerKind !== undefined && !UNJUDGED_OWNERS.includes(ownerKind))
    .filter(({ constraints }) => accepts(constraints));
  return taken.length === 0 ? undefined : namesOf(taken);
}
