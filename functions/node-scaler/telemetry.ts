import type { Logger } from '@aws-lambda-powertools/logger';
import { CallError, isStoreError } from '../../lib/errors.ts';
import type { OrphanOutcome } from '../../lib/node-scaler/context/registrations.ts';
import type { ClusterOutcome } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { textsOf } from '../../lib/node-scaler/report/events.ts';
import type { Action, TickError } from '../../lib/node-scaler/state/actions.ts';
import { keptProtectedText } from '../../lib/node-scaler/state/kept-protected.ts';
import { clip } from '../../lib/schema.ts';

/** The result of a tick for one cluster, and how long it took. `failure` is an error that was thrown instead. */
export interface ClusterReport {
  /** The id from `clusterIdOf`. */
  readonly cluster: string;
  readonly seconds: number;
  readonly outcome: ClusterOutcome | { readonly kind: 'failed'; readonly failure: unknown };
}

/** The maximum number of errors or other list entries in one log line. */
const MAX_LISTED = 10;

/** Longest text in a log line, in characters. CloudWatch splits a line at 256 KB, and neither half is valid JSON. */
const MAX_TEXT_LENGTH = 2_000;

type BoundedLogger = Readonly<
  Record<'error' | 'warn' | 'info', (message: string, fields: Readonly<Record<string, unknown>>) => void>
>;

/**
 * Shortens every text that `logger` writes. Names and messages come from outside, and a pool of thousands of nodes
 * can make megabytes of them.
 */
function truncatingLogger(logger: Logger): BoundedLogger {
  return {
    error: (message, fields) => logger.error(message, truncateStrings(fields)),
    warn: (message, fields) => logger.warn(message, truncateStrings(fields)),
    info: (message, fields) => logger.info(message, truncateStrings(fields)),
  };
}

function truncateStrings<T>(value: T): T {
  if (typeof value === 'string') return clip(value, MAX_TEXT_LENGTH) as T;
  if (Array.isArray(value)) return value.map(truncateStrings) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, truncateStrings(inner)])) as T;
}

/** Logs a line for each pool that has changed or has a problem, each deletion, and anything else that needs attention. */
export function logCluster(to: Logger, { cluster, outcome }: ClusterReport): void {
  const logger = truncatingLogger(to);
  switch (outcome.kind) {
    case 'failed':
      logger.error('tick of the cluster failed', { cluster, error: loggableError(outcome.failure) });
      return;
    case 'unobserved':
      logger.error('cluster could not be read; nothing was changed', { cluster, error: loggableError(outcome.error) });
      break;
    case 'done':
      for (const one of outcome.objects) logPool(logger, cluster, one);
      if (outcome.errors.length > 0) {
        logger.warn('some statuses or events could not be written', {
          cluster,
          errors: outcome.errors.slice(0, MAX_LISTED),
        });
      }
      for (const one of outcome.leaving) logDeletedObject(logger, cluster, one);
      for (const object of outcome.abandoned) {
        logger.warn(
          'object was deleted, and its unfinished orders and removals are abandoned; look for machines without a node',
          {
            cluster,
            object,
          },
        );
      }
      break;
    case 'no-kind':
      for (const one of outcome.leaving ?? []) logDeletedObject(logger, cluster, one);
      if (outcome.stranded !== undefined) {
        logger.warn('the GameServerNode CRD is missing, but nodes are still registered with Berth; apply it again', {
          cluster,
          objects: outcome.stranded.slice(0, MAX_LISTED),
        });
      }
      break;
    case 'held':
      logger.info('another run has the lease of the cluster', { cluster });
      return;
    default:
      break;
  }
  if ('unreleased' in outcome) {
    const error = loggableError(outcome.unreleased);
    logger.warn('the lease could not be released; it will expire', { cluster, error });
  }
}

function logPool(
  logger: BoundedLogger,
  cluster: string,
  { name, status, problems, report, providerError }: ObjectOutcome,
): void {
  const { actions, errors, outOfTime } = report;
  const degraded = status.conditions.find(({ type }) => type === 'Degraded');
  const isDegraded = degraded?.status === 'True';
  const hasProblems = problems.length > 0 || errors.length > 0 || outOfTime || isDegraded;
  if (!hasProblems && actions.length === 0) return;
  const { effectiveTarget: target, targetSource: source, nodes } = status;
  const fields = {
    cluster,
    object: name,
    target,
    source,
    ...nodes,
    actions: countByKind(actions),
    problems: problems.length > 0 ? problems.slice(0, MAX_LISTED) : undefined,
    providerError,
    degraded: isDegraded ? status.degraded : undefined,
    detail: isDegraded ? degraded.message : undefined,
    ...errorFields(errors),
    outOfTime: outOfTime || undefined,
  };
  if (hasProblems) logger.warn('node group has problems', fields);
  else logger.info('node group changed', fields);
  for (const action of report.reasons?.keys() ?? []) {
    for (const { reason, message } of textsOf(action, report))
      logger.info('deleted', { cluster, object: name, action: reason, detail: message });
  }
}

/** Logs the cleanup after a deleted GameServerNode, which has no status to report it in. */
function logDeletedObject(logger: BoundedLogger, cluster: string, { name, report }: OrphanOutcome): void {
  const { actions, errors, findings, outOfTime } = report;
  const hasProblems = errors.length > 0 || findings.length > 0 || outOfTime;
  if (!hasProblems && actions.length === 0) return;
  const kept = actions.flatMap((action) => (action.kind === 'kept-protected' ? keptProtectedText(action) : []));
  const detail = [...kept, ...findings.map(({ message }) => message)].slice(0, MAX_LISTED);
  const fields = {
    cluster,
    object: name,
    actions: countByKind(actions),
    detail: detail.length > 0 ? detail : undefined,
    ...errorFields(errors),
    outOfTime: outOfTime || undefined,
  };
  if (errors.some(({ operation }) => operation === 'protect')) {
    logger.warn('machines that an object has left could not be released from scale-in protection', fields);
  } else if (kept.length > 0) {
    logger.warn('machines that an object has left stay protected from scale-in', fields);
  } else if (actions.some(({ kind }) => kind === 'unprotected')) {
    logger.info('machines that an object has left were released from scale-in protection', fields);
  } else if (hasProblems)
    logger.warn('object was deleted, and some of its nodes are still registered with Berth', fields);
  else logger.info('object was deleted, and its nodes are being removed from Berth', fields);
}

function errorFields(errors: readonly TickError[]) {
  if (errors.length === 0) return {};
  return { failed: errors.length, errors: errors.slice(0, MAX_LISTED) };
}

function countByKind(actions: readonly Action[]): Partial<Record<Action['kind'], number>> {
  const counts: Partial<Record<Action['kind'], number>> = {};
  for (const action of actions)
    counts[action.kind] = (counts[action.kind] ?? 0) + (action.kind === 'increased' ? action.by : 1);
  return counts;
}

/** The part of an error that may be logged. An error may also carry its request, with a token in it. */
function loggableError(error: unknown): Record<string, unknown> {
  if (!(error instanceof Error)) return { message: String(error) };
  const { name, message, stack } = error;
  if (error instanceof CallError) return { name, kind: error.kind, code: error.code, message };
  return { name, message, ...(isStoreError(error) ? {} : { stack }) };
}
