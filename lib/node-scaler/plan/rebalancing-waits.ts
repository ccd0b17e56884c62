import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import { zoneOf } from '../fit/room.ts';
import { hasLasted } from '../state/annotations.ts';
import { isWithinJoinTime } from '../state/health.ts';
import type { Rebalancing } from '../state/memory.ts';
import { type GroupNodes, nodesOf } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';

/**
 * Limits how often Auto Scaling may rebalance a group for a volume (`stranded-volumes.ts`). Without a limit, it and Berth
 * would undo each other's work for as long as the new machines of a zone are at risk or broken.
 */

/** How often Berth has lately tried to get a machine into a volume's zone. A try counts once a machine has been replaced. */
export type Tries = Omit<Rebalancing, 'released'>;

export function noTries(now: EpochMs): Tries {
  return { count: 0, at: now, awaitedAt: now };
}

export function withOneMoreTry({ count }: Tries, now: EpochMs): Tries {
  return { count: count + 1, at: now, awaitedAt: now };
}

/**
 * True if nothing has been tried yet, but a new node already has a rebalance recommendation or scheduled maintenance. It may
 * be the successor of a replaced node (`replaced-zones.ts`), and a rebalancing would only launch another like it.
 */
export function hasFirstTryFailed({ count }: Tries, pool: GroupNodes, state: PoolState): boolean {
  return (
    count === 0 && pool.nodes.some(({ node, trouble }) => trouble?.kind === 'at-risk' && isWithinJoinTime(node, state))
  );
}

/** Forgets the tries once no pod has waited for an hour. Until then they count, because the new machine may still fail. */
export function unlessExpired(tries: Tries, now: EpochMs): Tries | undefined {
  return tries.count === 0 || hasLasted(tries.awaitedAt, SCALER.rebalancingsRememberedSeconds, now) ? undefined : tries;
}

/**
 * The second try waits for six hours, and each further one twice as long. A zone that needs several machines gets the next
 * at once, as long as the last one works.
 */
export function mayTryIn(zone: string, { count, at }: Tries, pool: GroupNodes, { spec, now }: PoolState): boolean {
  if (count === 0 || hasLasted(at, SCALER.rebalancingWaitSeconds * 2 ** (count - 1), now)) return true;
  return nodesOf(pool, 'active').some(({ node }) => zoneOf(node) === zone && isWithinJoinTime(node, { spec, now: at }));
}
