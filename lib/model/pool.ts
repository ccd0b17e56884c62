import * as z from 'zod/mini';
import { type NodeId, type PlanId, poolName, type ServiceId } from '../ids.ts';
import { flag, integer, listOf, objectOf, oneOf } from '../schema.ts';
import { BOUNDS, POOL_DEFAULTS, TRACKER_DEFAULTS } from '../settings/settings.ts';
import type { EpochMs } from '../time.ts';

/**
 * When a stopped task releases its resources. `plan`: with the plan that stops it, as in Nomad. `terminal`: when its
 * agent reports its end, so that a new task never finds a port still in use (hashicorp/nomad#24904).
 */
export const STOP_RELEASES = ['plan', 'terminal'] as const;
export type StopRelease = (typeof STOP_RELEASES)[number];

const RATE_EXPECTED = 'a number above 0, at most 1000';

/**
 * Settings of the node rejection tracker, which makes a node ineligible whose plans are rejected again and again
 * (hashicorp/nomad#13017).
 */
const trackerSchema = objectOf({
  /** Default true. */
  enabled: z._default(flag, TRACKER_DEFAULTS.enabled),
  /** Rejections inside the window that make a node ineligible. Default 100. */
  threshold: z._default(integer(1, 10_000), TRACKER_DEFAULTS.threshold),
  /** Seconds that a rejection counts, both edges included. Default 300. */
  windowSeconds: z._default(integer(1, 86_400, 'seconds'), TRACKER_DEFAULTS.windowSeconds),
  /** Nodes that may be made ineligible per second in the long run. Default: 5 in 30 minutes. */
  markRatePerSecond: z._default(
    z.number({ error: RATE_EXPECTED }).check(z.gt(0, { error: RATE_EXPECTED }), z.lte(1000, { error: RATE_EXPECTED })),
    TRACKER_DEFAULTS.markRatePerSecond,
  ),
  /** Nodes that may be made ineligible at once after a quiet time. Default 10. */
  markBurst: z._default(integer(1, 10_000), TRACKER_DEFAULTS.markBurst),
  /** True if each task that an agent reports as `rejected` counts for its node too. Default false. */
  countAgentRejections: z.optional(flag),
});
export type TrackerSettings = z.output<typeof trackerSchema>;

const ROLE_ID_EXPECTED =
  'the id of a role, which begins with AROA (aws iam get-role --role-name NAME --query Role.RoleId)';
const roleId = z
  .string({ error: ROLE_ID_EXPECTED })
  .check(z.regex(/^AROA[A-Z0-9]{12,124}$/, { error: ROLE_ID_EXPECTED }));

const ineligibleSeconds = integer(1, 31_536_000, 'seconds');

/** Settings of a pool. They take effect with the next batch of plans. */
export const poolSettingsSchema = objectOf({
  stopRelease: z._default(oneOf(STOP_RELEASES), POOL_DEFAULTS.stopRelease),
  tracker: z._default(trackerSchema, () => trackerSchema.parse({})),
  /**
   * Seconds after which a node that was made ineligible by rejections is eligible again. Without it, only an operator can
   * make the node eligible.
   */
  ineligibleForSeconds: z.optional(ineligibleSeconds),
  /**
   * `verified`: a report counts only if it comes from the sender that its node is registered with. Default `trusted`:
   * everybody who may send to the reports queue can report on every node.
   */
  agents: z.optional(oneOf(['trusted', 'verified'])),
  /** Ids of the IAM roles whose sessions may register the node that has the session's name. Default: none. */
  agentRoles: z.optional(listOf(roleId, 8)),
  /** Seconds without any report after which a node is `disconnected`. Default: never. */
  heartbeatSeconds: z.optional(integer(1, 86_400, 'seconds')),
  /** Seconds that a silent node is `disconnected` before it is `down`. Default 300. */
  downAfterSeconds: z.optional(integer(0, 31_536_000, 'seconds')),
  /** Seconds that a silent node is `down` before its tasks are orphaned. Default: only an operator orphans them. */
  orphanAfterSeconds: z.optional(integer(0, 31_536_000, 'seconds')),
  /** If a larger share of the nodes that are not down is silent, none is marked, and an event is sent. Default 40. */
  maxLostPercent: z.optional(integer(1, 100)),
});
export type PoolSettings = z.output<typeof poolSettingsSchema>;
export type PoolSettingsInput = z.input<typeof poolSettingsSchema>;

/** The token bucket that limits how fast rejections make nodes ineligible. Each such node takes one token (a mark). */
export interface Marks {
  readonly left: number;
  /** The time for which `left` was computed. */
  readonly at: EpochMs;
}

/** The input value for "no `ineligibleForSeconds`". It is never stored, because older versions could not parse it. */
export const NEVER = 'never';

/** Settings of a pool. They take effect with the next batch of plans. */
const givenSettingsSchema = objectOf({
  ...poolSettingsSchema.shape,
  /**
   * Seconds after which a node that was made ineligible by rejections is eligible again. With `never`, only an operator can
   * make it eligible. Default: 3,600 for a new pool; an existing pool keeps what it has.
   */
  ineligibleForSeconds: z.optional(
    z.union([ineligibleSeconds, z.literal(NEVER)], { error: 'a whole number of seconds, or "never"' }),
  ),
});

/** The input that creates a pool. */
export const poolSpecSchema = objectOf({
  pool: poolName,
  /** Partitions that the nodes of the pool are spread over. Fixed once the pool is created. Default 8. */
  shards: z._default(integer(1, BOUNDS.shardsMax), POOL_DEFAULTS.shards),
  settings: z._default(givenSettingsSchema, () => givenSettingsSchema.parse({})),
  /**
   * True if the tracker also counts the rejections of workers that have lost a race. Default: the stored value, or
   * false.
   */
  countRaces: z.optional(flag),
});
export type PoolSpec = z.output<typeof poolSpecSchema>;
export type PoolSpecInput = z.input<typeof poolSpecSchema>;
export type GivenSettings = z.input<typeof givenSettingsSchema>;

/** A pool as it is stored. */
export interface Pool {
  readonly pool: z.infer<typeof poolName>;
  /**
   * Increased by every commit of plans and every change of the settings. Every commit is conditional on it, so two
   * appliers cannot both commit on the same state.
   */
  readonly index: number;
  readonly shards: number;
  readonly settings: PoolSettings;
  /**
   * True if rejections caused by a competing plan also count against a node. It is outside `settings`, where older
   * versions reject unknown keys.
   */
  readonly countRaces?: boolean | undefined;
  /** The rate limit for making nodes ineligible. Undefined until rejections first make a node ineligible. */
  readonly marks?: Marks | undefined;
  /** The plan that is being applied in several transactions. While it is open, no other plan is committed. */
  readonly open?: OpenPlan | undefined;
  /** The newest commits of plans, the oldest first. The commit of an open plan has a record of its own instead. */
  readonly recent?: readonly Changes[] | undefined;
  /** Points to the older commits that no longer fit in `recent`. Undefined before the first commit. */
  readonly log?: ChangeLog | undefined;
  /** Services whose removal is under way. Placements for them are rejected. */
  readonly removedServices?: readonly ServiceId[] | undefined;
  /** The applier reads accounts before it writes them while the index is below this, because nodes were full lately. */
  readonly crowdedUntil?: number | undefined;
  /**
   * The index range of recent multi-transaction plans that were slow. Snapshots may have lacked them until `endedAt`.
   */
  readonly delayed?: { readonly from: number; readonly to: number; readonly endedAt: EpochMs } | undefined;
}

export function hasHeartbeats({ settings }: Pick<Pool, 'settings'>): boolean {
  return settings.heartbeatSeconds !== undefined;
}

/** The changes of one commit. */
export interface Changes {
  readonly index: number;
  /** Nodes whose accounts the commit has written. */
  readonly nodes: readonly NodeId[];
  /** Plans of the commit that have preempted tasks. Their results name the tasks. */
  readonly preempting?: readonly PlanId[] | undefined;
}

/** The head of a pool's change log. Its running totals let a reader estimate the cost of an incremental refresh. */
export interface ChangeLog {
  /** The plan whose item holds the newest page, and the last commit in that page. */
  readonly page?: { readonly planId: PlanId; readonly index: number } | undefined;
  /** The total number of commits ever logged. */
  readonly commits: number;
  /** The total cost of reading the log: one for each changed node of each commit, plus the read units of each page. */
  readonly reads: number;
}

interface OpenPlanBase {
  readonly planId: PlanId;
  readonly fingerprint: string;
  /** The hash under which the plan is stored. */
  readonly content: string;
  readonly receivedAt: EpochMs;
  readonly openedAt: EpochMs;
  /** Invocations that have tried to decide the plan. */
  readonly tries: number;
}

/** A multi-transaction plan before its commit point. It has changed nothing, and can be abandoned. */
export interface UndecidedPlan extends OpenPlanBase {
  readonly phase: 'undecided';
}

/** A multi-transaction plan after its commit point. It can no longer be rejected, and must be written out. */
export interface DecidedPlan extends OpenPlanBase {
  readonly phase: 'decided';
  /** The hash under which the decision is stored. */
  readonly decision: string;
  /** The pool's index at the commit point. */
  readonly index: number;
  /** How many of the plan's `total` operations are written. */
  readonly done: number;
  readonly total: number;
}

export type OpenPlan = UndecidedPlan | DecidedPlan;

/** Returns the highest index up to which every commit is fully written. A snapshot may report this index. */
export function completeIndex({ index, open }: Pool): number {
  return open?.phase === 'decided' ? open.index - 1 : index;
}
