import { beforeEach, expect, it, vi } from 'vitest';
import { BugError, ConflictError, RetryError } from '../lib/errors.ts';
import { keepOutput } from '../test/support/output.ts';
import { publishRedeliveryMetrics, type RedeliveryReason, redeliveryReasonOf } from './returned.ts';

beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'berth');
});

const named = (name: string) => Object.assign(new Error('no'), { name });

it.each<[error: Error, is: RedeliveryReason]>([
  [named('ProvisionedThroughputExceededException'), 'throttled'],
  [named('RequestThrottled'), 'throttled'],
  [new RetryError('busy', { throttled: true }), 'throttled'],
  [named('InternalServerError'), 'store'],
  [Object.assign(new Error('no'), { code: 'ECONNREFUSED' }), 'store'],
  [new ConflictError('changed'), 'conflict'],
  [named('AccessDeniedException'), 'denied'],
  [named('AccessDenied'), 'denied'],
  [named('ResourceNotFoundException'), 'bug'],
  [new BugError('damaged'), 'bug'],
  [new TypeError('x is undefined'), 'bug'],
])('the error %s has the redelivery reason %s', (error, is) => {
  expect(redeliveryReasonOf(error)).toBe(is);
});

it('messages returned for redelivery are counted by reason, and failures also in a total', () => {
  const output = keepOutput();
  publishRedeliveryMetrics('plan-applier', ['denied', 'continues', 'denied', 'time']);
  expect(output.objects().map((line) => [line.service, line.class, line['plan.returned']])).toEqual([
    ['plan-applier', 'denied', 2],
    ['plan-applier', 'continues', 1],
    ['plan-applier', 'time', 1],
    ['plan-applier', undefined, 3],
  ]);
});

it('no metric is written if no message is returned for redelivery', () => {
  const output = keepOutput();
  publishRedeliveryMetrics('task-reaper', []);
  expect([...output.objects(), ...output.texts()]).toEqual([]);
});
