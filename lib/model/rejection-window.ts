import type { NodeId } from '../ids.ts';
import { type EpochMs, type EpochSeconds, expiryAfter } from '../time.ts';
import { unknownAttributesOf } from './additions.ts';
import { madeIneligibleText } from './eligibility-events.ts';
import type { Marks, PoolSettings, TrackerSettings } from './pool.ts';
import type { NodeEvent } from './profile.ts';

/**
 * The node rejection tracker counts how often each node rejects plans, and makes a node ineligible at a threshold
 * (hashicorp/nomad#13017). A token bucket, whose tokens are called marks, limits how fast that happens, so that one
 * mistake cannot disable a whole pool.
 */

/** The stored details of a rejection, for `berth why`. */
export interface CountedRejection {
  readonly at: EpochMs;
  readonly code: string;
  readonly planId: string;
  readonly evalId?: string | undefined;
  /** The service of the first task that was to be placed on the node. */
  readonly serviceId?: string | undefined;
  /** The task that held what was asked for (`holderOf`). */
  readonly holder?: string | undefined;
}

/** The latest rejections by one node, as they are stored. Every list in it is bounded, so that a commit does not grow. */
export interface RejectionWindow {
  readonly nodeId: NodeId;
  /** When the newest `threshold` rejections were counted. Not sorted, because a clock may step back. */
  readonly times: readonly EpochMs[];
  /** How many rejections no longer fit in `times`, and the time of the oldest. They only raise the reported count. */
  readonly surplus?: { readonly count: number; readonly since: EpochMs } | undefined;
  /** Rejections by code since the window was last empty, for the codes that were seen last. */
  readonly codes: readonly { readonly code: string; readonly count: number }[];
  /** The last ten rejections, the oldest first. */
  readonly latest: readonly CountedRejection[];
  /** Incremented by every write. It starts at the current time, so that a recreated item never reuses a version. */
  readonly version: number;
  /** DynamoDB may delete the item after this, when all rejections are too old to count. Readers go by `times`. */
  readonly expiresAt: EpochSeconds;
}

/** The maximum length of `latest` and of `codes`. Codes are unbounded, because any resource name can be one. */
const MAX_DETAIL_ENTRIES = 10;

/** A tolerance for floating-point rates such as 1/360, so that a token is available exactly when it is due. */
const TOKEN_EPSILON = 1e-9;

/**
 * True if `time` is within the sliding window, inclusive. A future time counts too, as the clock may have stepped back.
 */
function isInWindow(time: EpochMs, now: EpochMs, { windowSeconds }: TrackerSettings): boolean {
  return time >= now - windowSeconds * 1000;
}

/** The times in `window` that count at `now`. */
export function timesInside(window: RejectionWindow | undefined, now: EpochMs, settings: TrackerSettings): EpochMs[] {
  return (window?.times ?? []).filter((time) => isInWindow(time, now, settings));
}

function overflowInWindow(window: RejectionWindow | undefined, now: EpochMs, settings: TrackerSettings) {
  return window?.surplus && isInWindow(window.surplus.since, now, settings) ? window.surplus : undefined;
}

/** The number of a node's rejections that count at `now`. Exact up to the threshold, and never too high above it. */
export function scoreOf(window: RejectionWindow | undefined, now: EpochMs, settings: TrackerSettings): number {
  return timesInside(window, now, settings).length + (overflowInWindow(window, now, settings)?.count ?? 0);
}

/** Returns the tokens in the pool's bucket at `now`, refilled up to the burst. An unused bucket is full. */
export function tokensAt(
  marks: Marks | undefined,
  now: EpochMs,
  { markRatePerSecond, markBurst }: TrackerSettings,
): number {
  if (!marks) return markBurst;
  const refilled = (Math.max(0, now - marks.at) / 1000) * markRatePerSecond;
  return Math.min(markBurst, marks.left + refilled);
}

/** Adds a rejection to a node's sliding window. */
export function withRejection(
  nodeId: NodeId,
  window: RejectionWindow | undefined,
  rejection: CountedRejection,
  settings: TrackerSettings,
): RejectionWindow {
  const { at, code } = rejection;
  const times = [...timesInside(window, at, settings), at];
  const dropped = times.slice(0, -settings.threshold);
  const earlier = overflowInWindow(window, at, settings);
  const since = earlier?.since ?? dropped[0];
  const codes = window && times.length > 1 ? window.codes : [];
  const count = (codes.find((entry) => entry.code === code)?.count ?? 0) + 1;
  return {
    ...unknownAttributesOf(window),
    nodeId,
    times: times.slice(dropped.length),
    surplus: since === undefined ? undefined : { count: (earlier?.count ?? 0) + dropped.length, since },
    codes: [...codes.filter((entry) => entry.code !== code), { code, count }].slice(-MAX_DETAIL_ENTRIES),
    latest: [...(window?.latest ?? []), rejection].slice(-MAX_DETAIL_ENTRIES),
    version: window ? window.version + 1 : at,
    expiresAt: expiryAfter(at, settings.windowSeconds + 1),
  };
}

/** Seconds for which `berth why` can still tell why a node was made ineligible. */
const DETAIL_RETENTION_SECONDS = 7 * 24 * 3600;

/** Resets the rejection count of a node that is made ineligible, and keeps the details longer for `berth why`. */
export function withCountReset(window: RejectionWindow): RejectionWindow {
  return {
    ...window,
    times: [],
    surplus: undefined,
    expiresAt: (window.expiresAt + DETAIL_RETENTION_SECONDS) as EpochSeconds,
  };
}

/** A node's recent rejections, and its pool's rate limit for making nodes ineligible. */
interface TrackerState {
  readonly nodeId: NodeId;
  readonly window: RejectionWindow | undefined;
  readonly marks: Marks | undefined;
}

export interface TrackerOutcome extends TrackerState {
  readonly window: RejectionWindow;
  /**
   * `marked`: the node must be made ineligible. `withheld`: it has reached the threshold, but the rate limit spares it.
   */
  readonly verdict: 'counted' | 'marked' | 'withheld';
  /** Rejections inside the window, including this one, before the window was emptied. */
  readonly score: number;
}

/**
 * Counts a rejection by a schedulable node. At the threshold, the node is made ineligible if the rate limit has a token
 * left, and otherwise its next rejection tries again. Nomad does the same (`plan_apply_node_tracker.go`), but does not
 * reset the count, and takes a token for each further rejection.
 */
export function countRejection(
  tracked: TrackerState,
  rejection: CountedRejection,
  settings: TrackerSettings,
): TrackerOutcome {
  const { nodeId, marks } = tracked;
  const { at } = rejection;
  const window = withRejection(nodeId, tracked.window, rejection, settings);
  const score = scoreOf(window, at, settings);
  if (score < settings.threshold) return { nodeId, window, marks, verdict: 'counted', score };
  const left = tokensAt(marks, at, settings);
  if (left < 1 - TOKEN_EPSILON) return { nodeId, window, marks, verdict: 'withheld', score };
  return {
    nodeId,
    window: withCountReset(window),
    marks: { left: Math.max(0, left - 1), at },
    verdict: 'marked',
    score,
  };
}

/** Returns until when a node with `score` rejections at `at` is ineligible, and the node event that reports it. */
export function ineligibilityOf(
  score: number,
  at: EpochMs,
  { tracker, ineligibleForSeconds }: PoolSettings,
): { readonly until: EpochMs | undefined; readonly event: NodeEvent } {
  return {
    until: ineligibleForSeconds === undefined ? undefined : ((at + ineligibleForSeconds * 1000) as EpochMs),
    event: { at, message: madeIneligibleText({ count: score, seconds: tracker.windowSeconds }) },
  };
}
