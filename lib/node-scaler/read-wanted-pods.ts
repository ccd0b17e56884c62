import { SCALER } from '../settings/settings.ts';
import { tryCall } from './context/tick-context.ts';
import { ownersLackingPods, ownerText } from './plan/moved-owners.ts';
import type { ClusterSnapshot, PodOwner, PoolState } from './state/observation.ts';
import type { Cluster } from './state/ports.ts';

/**
 * Asks the owners that have fewer pods since a shrink step how many they want. The permission is optional, so an owner
 * that may not be read counts as wanting none. After any other error, the steps wait for the next tick's answer.
 */
export async function readWantedPods(
  snapshot: ClusterSnapshot,
  groups: readonly Pick<PoolState, 'memory'>[],
  cluster: Pick<Cluster, 'readWantedPods'>,
): Promise<ClusterSnapshot> {
  const owners = groups.flatMap(({ memory }) => ownersLackingPods({ memory, snapshot }).slice(0, SCALER.ownersRead));
  if (owners.length === 0) return snapshot;
  const wantedPods = new Map<string, number>();
  let ownerErrorCode: string | undefined;
  const ask = async (owner: PodOwner): Promise<void> => {
    const read = await tryCall(async () => (await cluster.readWantedPods?.(owner, SCALER.ownerReadMs)) ?? 0);
    if (!read.ok) ownerErrorCode = read.error.code;
    if (read.ok || read.error.code === '403') wantedPods.set(ownerText(owner), read.ok ? read.value : 0);
  };
  await Promise.all(owners.map(ask));
  return { ...snapshot, wantedPods, ownerErrorCode };
}
