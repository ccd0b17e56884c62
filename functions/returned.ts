import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import { BugError, ConflictError, RetryError } from '../lib/errors.ts';
import { storeError } from '../lib/store/errors.ts';
import { causeInThisFunction, publishAlarmMetric } from './alarm.ts';

/**
 * Why a function returns something to its queue or stream:
 * - `continues`: the invocation got something done, and the next one goes on with the rest. This is no failure.
 * - `throttled`: AWS rejected requests because there were too many.
 * - `conflict`: others changed the same items each time.
 * - `denied`: the role of the function lacks a right.
 * - `store`: the database or a queue did not answer, or answered with an error of its own.
 * - `time`: the invocation had no time left before it got anything done.
 * - `bug`: anything else, such as a missing table or a damaged item.
 *
 * There are few classes, because each value of a dimension is a metric of its own.
 */
export type RedeliveryReason = 'continues' | 'throttled' | 'conflict' | 'denied' | 'store' | 'time' | 'bug';

/** The class of an error of the database or of a queue. */
export function redeliveryReasonOf(error: unknown): RedeliveryReason {
  const known = storeError(error);
  if (known instanceof RetryError) return known.throttled ? 'throttled' : 'store';
  if (known instanceof ConflictError) return 'conflict';
  return known instanceof BugError && known.denied ? 'denied' : 'bug';
}

const METRICS = {
  'plan-applier': 'plan.returned',
  'task-reaper': 'reaper.returned',
  'task-reporter': 'report.returned',
  scheduler: 'scheduler.returned',
} as const;

/**
 * Publishes how many items an invocation returns for redelivery: a count for each class of reason, and the total of
 * failures, for alarms. `returned` has the class of each plan, slot or page.
 */
export function publishRedeliveryMetrics(service: keyof typeof METRICS, returned: readonly RedeliveryReason[]): void {
  const publish = (count: number, reason?: RedeliveryReason) => {
    const metrics = new Metrics({ serviceName: service });
    if (reason !== undefined) metrics.addDimension('class', reason);
    metrics.addMetric(METRICS[service], MetricUnit.Count, count);
    metrics.publishStoredMetrics();
  };
  for (const one of new Set(returned)) publish(returned.filter((other) => other === one).length, one);
  const failures = returned.filter((one) => one !== 'continues').length;
  if (failures === 0) return;
  publish(failures);
  publishAlarmMetric('Failing', 1, [causeInThisFunction('function-failing', service.replace('-', ' '))]);
}
