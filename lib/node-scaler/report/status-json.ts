import { oneLine } from '../../schema.ts';
import { type EpochMs, isoTime } from '../../time.ts';
import type { GameServerNodeObject } from '../state/observation.ts';
import type { Condition, PoolStatus } from './status.ts';

/**
 * Longest message, in characters. A node group with hundreds of blocked drains would name each of them, and etcd limits
 * an object to 1.5 MB.
 */
const MESSAGE_LENGTH = 4_096;

/** Replaces times in epoch milliseconds by texts as in RFC 3339, which people can read in the cluster. */
type WithIsoTimes<T> = T extends EpochMs
  ? string
  : T extends readonly (infer Item)[]
    ? readonly WithIsoTimes<Item>[]
    : T extends object
      ? { readonly [K in keyof T]: WithIsoTimes<T[K]> }
      : T;

/** A condition as it is stored in the cluster. Source: Kubernetes API conventions, "Typical status properties". */
interface StoredCondition extends Condition {
  /** When `status` last changed, as in RFC 3339. */
  readonly lastTransitionTime: string;
  readonly observedGeneration: number;
}

/**
 * The status of a GameServerNode as in `deploy/kubernetes/crd.yaml`. The cluster drops fields that the CRD does not
 * list.
 */
export interface StatusJson extends WithIsoTimes<Omit<PoolStatus, 'degraded' | 'conditions'>> {
  /** The generation of the spec that this status belongs to. Left out until a tick has read the node group. */
  readonly observedGeneration?: number;
  /**
   * When the counts were last read. Set only while the group is unreadable, or every tick would have to write the
   * status.
   */
  readonly lastObservedAt?: string | undefined;
  readonly conditions: readonly StoredCondition[];
}

/**
 * The status to write to the cluster, given the one that is there. A condition keeps its time while its status does not
 * change. If the node group could not be read, the last numbers stay, and so does every known condition that would only
 * become Unknown. `seenAt` is when the node group was last read.
 */
export function statusJson(
  { degraded, conditions, ...shown }: PoolStatus,
  object: Pick<GameServerNodeObject, 'generation' | 'status'>,
  at: EpochMs,
  seenAt?: EpochMs,
): StatusJson {
  const before = conditionsIn(object.status);
  const stored = conditions.map(({ type, status, reason, message }): StoredCondition => {
    const old = before.get(type);
    const kept = old?.status === status && typeof old.lastTransitionTime === 'string';
    const lastTransitionTime = kept ? (old.lastTransitionTime as string) : isoTime(at);
    const text = oneLine(message, MESSAGE_LENGTH);
    return { type, status, reason, message: text, lastTransitionTime, observedGeneration: object.generation };
  });
  const texts = withIsoTimes(shown);
  const isUnreachable = shown.nodes === undefined && stored.some(({ reason }) => reason === 'ProviderUnreachable');
  if (!isUnobserved(degraded) && !isUnreachable)
    return { ...texts, observedGeneration: object.generation, conditions: stored };
  const last = (isRecord(object.status) ? object.status : {}) as Partial<StatusJson>;
  const lastObservedAt = last.nodes === undefined || seenAt === undefined ? undefined : isoTime(seenAt);
  if (isUnreachable) return { ...last, lastObservedAt, conditions: stored };
  const found = stored.filter(({ type, status }) => status !== 'Unknown' || !isKnown(before.get(type)));
  const types = new Set(found.map(({ type }) => type));
  const others = [...before.values()].filter(({ type }) => !types.has(type as Condition['type']));
  return {
    ...last,
    lastObservedAt,
    conditions: [...found, ...(others as unknown as StoredCondition[])],
  };
}

function withIsoTimes(shown: Omit<PoolStatus, 'degraded' | 'conditions'>): WithIsoTimes<typeof shown> {
  const { nextTransition: next, buffer, drains, pendingDeletions, pendingIncrease, ...rest } = shown;
  return {
    ...rest,
    buffer: buffer && { ...buffer, heldUntil: buffer.heldUntil === undefined ? undefined : isoTime(buffer.heldUntil) },
    ...(next && { nextTransition: { ...next, at: isoTime(next.at) } }),
    ...(drains && { drains: drains.map(withTime) }),
    ...(pendingDeletions && { pendingDeletions: pendingDeletions.map(withTime) }),
    ...(pendingIncrease && { pendingIncrease: withTime(pendingIncrease) }),
  };
}

function withTime<T extends { readonly since?: EpochMs }>({ since, ...rest }: T): Omit<T, 'since'> & { since: string } {
  // Omit `since` if it is not known.
  return (since === undefined ? rest : { ...rest, since: isoTime(since) }) as Omit<T, 'since'> & { since: string };
}

function isKnown(condition: RawCondition | undefined): boolean {
  return condition?.status === 'True' || condition?.status === 'False';
}

/** True if the node group could not be read completely. */
export function isUnobserved(degraded: PoolStatus['degraded']): boolean {
  return degraded?.[0] === 'ObservationFailed';
}

/** An unvalidated condition from the cluster, which anybody with the permission may have written. */
export interface RawCondition {
  readonly type: string;
  readonly status?: unknown;
  readonly reason?: unknown;
  readonly message?: unknown;
  readonly lastTransitionTime?: unknown;
}

/** The conditions of an unvalidated status, by type. */
export function conditionsIn(status: unknown): ReadonlyMap<string, RawCondition> {
  const list = isRecord(status) && Array.isArray(status.conditions) ? (status.conditions as unknown[]) : [];
  return new Map(
    list.flatMap((one): [string, RawCondition][] => {
      if (!isRecord(one) || typeof one.type !== 'string') return [];
      return [[one.type, { ...one, type: one.type }]];
    }),
  );
}

/** True if both values are the same JSON. The order of names does not count, because the API server sorts them. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) || Array.isArray(b)) {
    if (!Array.isArray(a) || !Array.isArray(b) || a.length !== b.length) return false;
    return a.every((value, at) => isSameJson(value, b[at]));
  }
  if (!isRecord(a) || !isRecord(b)) return false;
  const names = Object.keys(a).filter((name) => a[name] !== undefined);
  const others = Object.keys(b).filter((name) => b[name] !== undefined);
  return (
    names.length === others.length && names.every((name) => Object.hasOwn(b, name) && isSameJson(a[name], b[name]))
  );
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
