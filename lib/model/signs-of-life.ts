import type { EpochMs } from '../time.ts';
import type { Account } from './account.ts';
import type { Pool } from './pool.ts';
import type { Profile } from './profile.ts';
import { reportsUptime } from './template-keys.ts';

/** In a pool without heartbeats, Berth's own agent sends one every 30 seconds, and is silent when it has missed five. */
const OWN_AGENT_SECONDS = 150;

type Labelled = Pick<Profile, 'labels'>;

/** The last time at which a node was heard, as it is stored. */
export interface SignOfLife {
  readonly heardAt: EpochMs;
  /** Set if the node has sent no heartbeat yet. `heardAt` is then when the check for silence first saw it. */
  readonly assumed?: true | undefined;
  /** Set if the pool had no heartbeats then, so that the time was stored only because Berth's own agent sent it. */
  readonly unasked?: true | undefined;
}

/**
 * The seconds after which a node counts as silent, or undefined if no heartbeats are expected of it. Only Berth's own
 * agent is sure to send them to a pool that does not ask for them.
 */
function silentAfterSeconds({ settings }: Pick<Pool, 'settings'>, node: Labelled | undefined): number | undefined {
  return settings.heartbeatSeconds ?? (reportsUptime(node?.labels) ? OWN_AGENT_SECONDS : undefined);
}

export function expectsHeartbeats(pool: Pick<Pool, 'settings'>, node: Labelled | undefined): boolean {
  return silentAfterSeconds(pool, node) !== undefined;
}

interface Hearing {
  readonly pool: Pick<Pool, 'settings'>;
  readonly node: Labelled & Pick<Account, 'status'>;
  /** The node's last sign of life, or else when the wait for the first one began. */
  readonly quietSince: EpochMs | undefined;
  readonly now: EpochMs;
}

/** True if a node's heartbeat is overdue, and its status does not say so. */
export function isSilent({ pool, node, now, quietSince = now }: Hearing): boolean {
  const seconds = silentAfterSeconds(pool, node) ?? Number.POSITIVE_INFINITY;
  return node.status !== 'down' && node.status !== 'disconnected' && now - quietSince > seconds * 1000;
}

/** True if the stored heartbeat came from Berth's agent, but the node has since been registered without that agent. */
export function isOfFormerAgent({ unasked }: SignOfLife, node: Labelled | undefined): boolean {
  return unasked === true && !reportsUptime(node?.labels);
}
