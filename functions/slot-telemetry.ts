import type { Logger } from '@aws-lambda-powertools/logger';
import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import { type Malformed, SlotNotStartedError, type SlotOutcome } from '../lib/task-reaper/reap-slots.ts';
import type { ReapRule } from '../lib/task-reaper/retention.ts';
import { isMinimalMonitoring } from './alarm.ts';
import { type RedeliveryReason, redeliveryReasonOf } from './returned.ts';

/** The maximum number of task ids in one log line. */
const MAX_LOGGED_TASK_IDS = 25;

/** Logs a slot's deleted tasks in one line, and each of its problems in another. */
export function logSlot(logger: Logger, { slotKey, deleted, marked, remaining, malformed, error }: SlotOutcome): void {
  if (deleted.length > 0 || marked.length > 0) {
    const tasks = deleted.slice(0, MAX_LOGGED_TASK_IDS).map(({ taskId }) => taskId);
    logger.info('tasks deleted', {
      slot: slotKey,
      deleted: deleted.length,
      rules: byRule(deleted),
      tasks,
      remaining,
      marked: marked.length > 0 ? marked.length : undefined,
    });
  }
  logMalformed(logger, malformed);
  if (error) logger.error('slot failed; it will be tried again', { slot: slotKey, error });
}

export function logMalformed(logger: Logger, malformed: readonly Malformed[]): void {
  for (const { key, problem } of malformed) logger.warn('task malformed; it is kept', { key, problem });
}

function byRule(deleted: SlotOutcome['deleted']): Partial<Record<ReapRule, number>> {
  const counts: Partial<Record<ReapRule, number>> = {};
  for (const { rule } of deleted) counts[rule] = (counts[rule] ?? 0) + 1;
  return counts;
}

/** Counts of an invocation besides those of its slots. */
export interface ReaperCounts {
  /** For each slot with deleted tasks, the seconds from its stream record to the deletion. */
  readonly lags?: readonly number[] | undefined;
  /** Tasks that a sweep found and that the stream had missed. */
  readonly found?: number | undefined;
  /** The number of slots whose service has no stored settings. Set at the end of a sweep of the whole table. */
  readonly neverSet?: number | undefined;
  /** Malformed items besides those of the slots. */
  readonly malformed?: number | undefined;
}

/** Writes the metrics of one invocation in embedded metric format. Slots and services are never dimensions. */
export function publishReaperMetrics(outcomes: readonly SlotOutcome[], counts: ReaperCounts): void {
  for (const [rule, count] of Object.entries(byRule(outcomes.flatMap(({ deleted }) => deleted)))) {
    const metrics = new Metrics({ serviceName: 'task-reaper' });
    metrics.addDimension('rule', rule);
    metrics.addMetric('reaper.tasks_deleted', MetricUnit.Count, count);
    metrics.publishStoredMetrics();
  }
  const sum = (of: (outcome: SlotOutcome) => number) => outcomes.reduce((total, outcome) => total + of(outcome), 0);
  const metrics = new Metrics({ serviceName: 'task-reaper' });
  // Add the lags first, because Powertools flushes the line whenever a metric reaches 100 values.
  for (const lag of counts.lags ?? []) metrics.addMetric('reaper.lag_seconds', MetricUnit.Seconds, lag);
  const examined = outcomes.filter(({ remaining }) => remaining !== undefined).length;
  const addCount = (name: string, count: number | undefined): void => {
    if (count !== undefined && (count > 0 || !isMinimalMonitoring())) metrics.addMetric(name, MetricUnit.Count, count);
  };
  addCount('reaper.slots_examined', examined);
  const values = {
    'reaper.tasks_marked': sum(({ marked }) => marked.length),
    'reaper.conflicts': sum(({ conflicts }) => conflicts),
    'reaper.malformed': sum(({ malformed }) => malformed.length) + (counts.malformed ?? 0),
    'reaper.slots_failed': sum(({ error }) => (error ? 1 : 0)),
  };
  for (const [name, value] of Object.entries(values)) if (value > 0) metrics.addMetric(name, MetricUnit.Count, value);
  addCount('reaper.sweep_found', counts.found);
  addCount('reaper.slots_never_set', counts.neverSet);
  if (metrics.hasStoredMetrics()) metrics.publishStoredMetrics();
}

/** Why slots must be examined again: one class for each slot that failed. */
export function redeliveryReasonsOf(outcomes: readonly SlotOutcome[]): RedeliveryReason[] {
  const progressed = outcomes.some(({ error }) => error === undefined);
  return outcomes.flatMap(({ error }) => {
    if (error === undefined) return [];
    if (error instanceof SlotNotStartedError) return [progressed ? 'continues' : 'time'];
    return [redeliveryReasonOf(error)];
  });
}
