import { countedNoun } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import type { CronTimes } from '../gameservernode/cron-times.ts';
import { isShared } from '../gameservernode/shared-spec.ts';
import { clamp, maxReplicasAt, nextTransition, type Target, targetAt } from '../gameservernode/target.ts';
import { goingOf } from '../plan/drain.ts';
import { Relocation } from '../plan/relocation.ts';
import { planDown } from '../plan/scale-down.ts';
import { type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { ObservedPod, PoolState } from '../state/observation.ts';
import { isWork, namesOf } from '../state/sessions.ts';
import { findOwner, isAtZero, type KnownGroup } from '../state/sleeping-groups.ts';
import { identityOf } from '../state/steps.ts';
import type { Warning } from './warning.ts';

/** Names the pods that a coming shrink to a fixed size above zero would leave without a node. Only a dry tick does this. */

/** Enough for a night that comes in stages. */
const CHANGES_AHEAD = 4;

export function warnOfStrandedPods(
  state: PoolState,
  pool: GroupNodes,
  objects: readonly KnownGroup[],
  times: CronTimes,
): Warning[] {
  const { spec, group, karpenter } = state;
  if (karpenter || isShared(spec) || spec.buffer) return [];
  let at: EpochMs | undefined = state.now;
  for (let changes = 0; at !== undefined && changes <= CHANGES_AHEAD; changes++) {
    const moment: EpochMs = at;
    const [target, most] = [targetAt(spec, moment, times), maxReplicasAt(spec, moment, times)];
    const size = clamp(Math.max(target.replicas, most ?? 0), group).replicas;
    const shrinks = target.replicas > 0 && size < nodesOf(pool, 'active').length;
    const pods = shrinks
      ? findStranded(
          state,
          pool,
          size,
          objects.filter((one) => isAtZero(one, moment, times)),
        )
      : [];
    if (pods.length > 0) {
      const advice = most === undefined ? adviceForFixedSize(target) : 'raise maxReplicas';
      const message = `when the group shrinks to ${countedNoun(size, 'node')}, ${countedNoun(pods.length, 'pod')} of today will be evicted and find no node: ${namesOf(oneOfEachFirst(pods))}`;
      const fix = `Unless the load falls by then, ${advice} (docs/node-groups.md#a-group-that-only-shrinks)`;
      return [{ kind: 'stranded-pods', message, fix }];
    }
    at = nextTransition(spec, moment, times)?.at;
  }
  return [];
}

function adviceForFixedSize({ source }: Target): string {
  if (source === 'override') return 'raise the override';
  const where = source === 'schedule' ? 'both in that schedule and beside spec.replicas' : 'beside spec.replicas';
  return `set maxReplicas ${where}, so that the group shrinks only as far as its pods allow`;
}

/** Work ends by itself, and a pod with a negative priority gives its room to others. */
function findStranded(state: PoolState, pool: GroupNodes, size: number, asleep: readonly KnownGroup[]): ObservedPod[] {
  const awake = state.snapshot.nodes.filter((node) => findOwner(asleep, node) === undefined);
  const spec = { ...state.spec, maxNodesDownPerTick: undefined };
  const chosen = planDown({ ...state, spec }, pool, size).planned.flatMap((one) =>
    one.kind === 'cordon' ? one.node : [],
  );
  const names = new Set(chosen.map(({ node }) => node.name));
  const remaining = { ...state.snapshot, nodes: awake.filter(({ name }) => !names.has(name)) };
  const relocation = new Relocation(remaining, [], (pod) => isWork(pod) || (pod.priority ?? 0) < 0);
  return [...goingOf(pool), ...chosen].flatMap((one) => relocation.remove(one));
}

/** A message names only the first pods, and the replicas of one service must not hide a database. */
function oneOfEachFirst(pods: readonly ObservedPod[]): ObservedPod[] {
  const ofEach = new Map(pods.map((pod) => [identityOf(pod), pod])).values();
  return [...new Set([...pods.filter(({ hasClaim }) => hasClaim), ...ofEach, ...pods])];
}
