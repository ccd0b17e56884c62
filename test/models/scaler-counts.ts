import { instanceOf } from '../../lib/node-scaler/state/membership.ts';
import { lifecyclePhaseOf } from '../../lib/node-scaler/state/node-pool.ts';
import type { Group, Ledger, ObservedNode } from '../../lib/node-scaler/state/observation.ts';
import type { ScalerBed } from '../beds/scaler.ts';

/** The data that the counts of a pool are computed from. */
export interface Seen extends Pick<ScalerBed, 'replicas' | 'now' | 'extra'> {
  readonly nodes: readonly ObservedNode[];
  readonly group: Group | undefined;
  readonly ledger: Ledger;
}

export function seenIn({ world, replicas, now, extra }: ScalerBed): Seen {
  return { nodes: [...world.nodes.values()], group: world.group, ledger: world.ledger, replicas, now, extra };
}

/** Counts the nodes of a pool. Written independently of the scaler's code. */
export function countsOf({ nodes, group, ledger, replicas, now, extra }: Seen) {
  const joinMs = Number(extra.joinSeconds ?? 900) * 1000;
  const isLive = (instance = '') => group === undefined || lifecyclePhaseOf(group.instances.get(instance)) === 'live';
  const live = nodes.filter((node) => isLive(instanceOf(node)));
  const open = live.filter(({ unschedulable, announced }) => !unschedulable && announced === undefined);
  const joining = open.filter(
    ({ ready, taints, createdAt }) => (!ready || taints.length > 0) && now < createdAt + joinMs,
  );
  const active = open.filter((node) => !joining.includes(node) && (node.taints.length === 0 || !node.ready));
  const { maxAtOnce = 0 } = (extra.rotate ?? {}) as { readonly maxAtOnce?: number };
  const rotated = Math.min(maxAtOnce, active.filter(({ annotations }) => 'rotate' in annotations).length);
  const counts = {
    active: active.length,
    unusable: open.length - joining.length - active.length,
    replaceable: rotated + (extra.replaceNotReady ? active.filter(({ ready }) => !ready).length : 0),
    announced: nodes.filter(({ announced, unschedulable }) => announced !== undefined && !unschedulable).length,
  };
  if (group === undefined) {
    const order = ledger.pendingIncrease;
    const joined = nodes.filter(({ uid }) => !order?.baseline.includes(uid)).length;
    const ordered = order !== undefined && now < order.since + joinMs ? Math.max(0, order.count - joined) : 0;
    return { ...counts, pending: ordered + joining.length, target: replicas, held: 0 };
  }
  const orphans = ledger.pendingDeletions.filter(
    ({ uid, instance }) => !nodes.some((node) => node.uid === uid || instanceOf(node) === instance) && isLive(instance),
  );
  // The group comes to have its desired capacity without the machines that are ending.
  const ending = live.filter(({ announced }) => announced?.kind === 'ending').length;
  const machines = Math.max(group.desired + ending, [...group.instances.keys()].filter((id) => isLive(id)).length);
  return {
    ...counts,
    pending: Math.max(0, machines - live.length - orphans.length) + joining.length,
    target: Math.min(group.max, Math.max(group.min, replicas)),
    held: live.length - active.length,
  };
}
