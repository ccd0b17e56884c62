import * as z from 'zod/mini';
import { poolName, serviceId } from '../ids.ts';
import { integer, objectOf, oneOf, quantity } from '../schema.ts';
import { HISTORY } from '../settings/settings.ts';
import type { EpochMs, EpochSeconds } from '../time.ts';
import { SERVICE_MODES } from './service-kinds.ts';

export { isJob, SERVICE_MODES, type ServiceMode } from './service-kinds.ts';

const ATTEMPTS_EXPECTED = 'a whole number of 0 or more';

/** SwarmKit's numbers have 64 bits, so a number past the safe integers stands for the largest possible one. */
const attempts = z.pipe(
  z.number({ error: ATTEMPTS_EXPECTED }).check(
    z.gte(0, { error: ATTEMPTS_EXPECTED }),
    z.refine((value) => Number.isInteger(value), { error: ATTEMPTS_EXPECTED }),
  ),
  z.transform((value) => Math.min(value, Number.MAX_SAFE_INTEGER)),
) as unknown as z.ZodMiniType<number, number>;

/** Old tasks that a slot keeps: 0 for none, below 0 for all. */
export const historyLimit = integer(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);

/** The settings of a service that the reaper uses. */
export const serviceSpecSchema = objectOf({
  pool: poolName,
  serviceId,
  mode: oneOf(SERVICE_MODES),
  /**
   * The maximum number of restarts of a slot; 0, the default, is no limit. The slot keeps at least one old task more.
   */
  restartMaxAttempts: z._default(attempts, 0),
  /** Old tasks that each slot keeps; below 0 for all. Default: the limit of the cluster. */
  historyLimit: z.optional(historyLimit),
  /**
   * Old tasks that each slot keeps of one kind, in place of `historyLimit`: `succeeded` for complete tasks, `failed` for
   * failed, rejected and orphaned ones. All other old tasks share `historyLimit`.
   */
  historyLimits: z.optional(objectOf({ succeeded: z.optional(historyLimit), failed: z.optional(historyLimit) })),
  /**
   * Seconds after its end from which a sweep deletes a task, whatever the limits are, and even if it is the last trace of
   * its slot. Up to ten years. Default: age does not matter.
   */
  ttlSecondsAfterFinished: z.optional(integer(0, 315_360_000, 'seconds')),
  /** The job's current run: its complete tasks are the job's progress, those of other runs are history. Default 0. */
  jobIteration: z._default(quantity, 0),
});
export type ServiceSpecInput = z.input<typeof serviceSpecSchema>;
export type ServiceSpec = z.output<typeof serviceSpecSchema>;

/** A service as it is stored. */
export interface Service extends ServiceSpec {
  /** When it was removed. Its tasks are being deleted. A service that is set again under this id exists again. */
  readonly removedAt?: EpochMs | undefined;
  /** The sweep that carries out the latest removal. */
  readonly removalId?: string | undefined;
  /**
   * When the removal's sweep finished. Tasks placed later belong to a new service of this name, without stored
   * settings.
   */
  readonly clearedAt?: EpochMs | undefined;
  /** When the record of a removed service may be deleted; its tasks are gone long before. */
  readonly expiresAt?: EpochSeconds | undefined;
}

/**
 * Returns how many old tasks a slot keeps, or `Infinity` for all. The service's limit overrides the deployment's. It is
 * at least `restartMaxAttempts` + 1, because SwarmKit counts restarts from the earlier tasks (`taskinit/init.go`).
 */
export function effectiveLimit(
  { historyLimit: own, restartMaxAttempts }: Pick<ServiceSpec, 'historyLimit' | 'restartMaxAttempts'>,
  clusterLimit: number | undefined,
): number {
  const limit = own ?? clusterLimit ?? HISTORY.limit;
  if (limit < 0) return Number.POSITIVE_INFINITY;
  return restartMaxAttempts > 0 ? Math.max(limit, restartMaxAttempts + 1) : limit;
}

/** The settings by which the history of a slot is kept. */
export type Retention = Omit<ServiceSpec, 'pool' | 'serviceId'>;

/**
 * The retention of a service without stored settings: the deployment's default limit. The service may be a job, so
 * complete tasks of every iteration above 0 are kept as its progress.
 */
export const DEFAULT_RETENTION: Retention = { mode: 'replicated-job', restartMaxAttempts: 0, jobIteration: 1 };

/** How many old tasks of each kind a slot keeps. A kind without its own limit counts among the `others`. */
export interface HistoryLimits {
  readonly succeeded: number | undefined;
  readonly failed: number | undefined;
  readonly others: number;
}

/** Returns a service's history limits, each raised if `restartMaxAttempts` needs more. */
export function limitsOf(service: Retention, clusterLimit: number | undefined): HistoryLimits {
  const raised = (own: number | undefined) =>
    own === undefined ? undefined : effectiveLimit({ ...service, historyLimit: own }, clusterLimit);
  return {
    succeeded: raised(service.historyLimits?.succeeded),
    failed: raised(service.historyLimits?.failed),
    others: effectiveLimit(service, clusterLimit),
  };
}
