import { Logger } from '@aws-lambda-powertools/logger';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { TaskId } from '../lib/ids.ts';
import type { SlotKey } from '../lib/model/task.ts';
import { SlotNotStartedError, type SlotOutcome } from '../lib/task-reaper/reap-slots.ts';
import { keepOutput, type Output } from '../test/support/output.ts';
import { logSlot, publishReaperMetrics, redeliveryReasonsOf } from './slot-telemetry.ts';

let output: Output;
beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'berth');
  // As in the sweeper's function: the metrics of both functions have the same service name.
  vi.stubEnv('POWERTOOLS_SERVICE_NAME', 'task-sweeper');
  output = keepOutput();
});

const outcome = (more: Partial<SlotOutcome> = {}): SlotOutcome => ({
  slotKey: 'web#1' as SlotKey,
  deleted: [],
  marked: [],
  remaining: 1,
  conflicts: 0,
  malformed: [],
  unknown: false,
  error: undefined,
  ...more,
});
const deleted = (rule: 'history' | 'removable' | 'orphaned', count: number): SlotOutcome['deleted'] =>
  Array.from({ length: count }, (_, at) => ({ taskId: `${rule}-${at}` as TaskId, rule }));

/** The lines as CloudWatch reads them: their dimensions, and their metrics with values and units. */
function published() {
  return output.objects().map((line) => {
    const { _aws, ...properties } = line as Record<string, unknown> & {
      _aws: {
        CloudWatchMetrics: [{ Namespace: string; Dimensions: string[][]; Metrics: { Name: string; Unit: string }[] }];
      };
    };
    const [{ Namespace, Dimensions, Metrics }, ...more] = _aws.CloudWatchMetrics;
    expect([Namespace, more]).toEqual(['berth', []]);
    return {
      dimensions: Dimensions.map((names) => names.map((name) => `${name}=${properties[name]}`)),
      metrics: Object.fromEntries(Metrics.map(({ Name, Unit }) => [Name, [properties[Name], Unit]])),
    };
  });
}

const SERVICE = [['service=task-reaper']];

describe('publishReaperMetrics', () => {
  it('counts deletes by rule, and everything else without a dimension but the service, which never varies', () => {
    const outcomes = [
      outcome({ deleted: [...deleted('history', 2), ...deleted('removable', 1)], conflicts: 2 }),
      outcome({ deleted: deleted('history', 3), marked: ['t' as TaskId], malformed: [{ key: 'k', problem: 'p' }] }),
      outcome({ error: new Error('no') }),
      // This slot did not have to be read.
      outcome({ remaining: undefined }),
    ];
    publishReaperMetrics(outcomes, { lags: [3, 1.5], malformed: 2, found: 0 });
    expect(published()).toEqual([
      {
        dimensions: [['service=task-reaper', 'rule=history']],
        metrics: { 'reaper.tasks_deleted': [5, 'Count'] },
      },
      {
        dimensions: [['service=task-reaper', 'rule=removable']],
        metrics: { 'reaper.tasks_deleted': [1, 'Count'] },
      },
      {
        dimensions: SERVICE,
        metrics: {
          'reaper.lag_seconds': [[3, 1.5], 'Seconds'],
          'reaper.slots_examined': [3, 'Count'],
          'reaper.tasks_marked': [1, 'Count'],
          'reaper.conflicts': [2, 'Count'],
          'reaper.malformed': [3, 'Count'],
          'reaper.slots_failed': [1, 'Count'],
          // A sweep that finds nothing is counted too.
          'reaper.sweep_found': [0, 'Count'],
        },
      },
    ]);
  });

  it('leaves out counts of zero', () => {
    publishReaperMetrics([outcome()], {});
    expect(published()).toEqual([{ dimensions: SERVICE, metrics: { 'reaper.slots_examined': [1, 'Count'] } }]);
  });

  it.each([0, 1, 99, 100, 101, 200, 250])(
    'publishes all of %i lags, at most 100 in a line, and every other count once',
    (count) => {
      const lags = Array.from({ length: count }, (_, at) => at);
      publishReaperMetrics([outcome()], { lags });
      const lines = published();
      const values = lines.map(({ metrics }) => [metrics['reaper.lag_seconds']?.[0] ?? []].flat());
      expect(values.flat()).toEqual(lags);
      expect(Math.max(...values.map(({ length }) => length))).toBeLessThanOrEqual(100);
      expect(lines.filter(({ metrics }) => 'reaper.slots_examined' in metrics)).toHaveLength(1);
      expect(lines.every(({ dimensions }) => JSON.stringify(dimensions) === JSON.stringify(SERVICE))).toBe(true);
      // Every line of the log is JSON, without a warning that there is nothing to publish.
      expect(output.texts()).toEqual([]);
    },
  );
});

describe('logSlot', () => {
  it('names 25 deleted tasks and counts all of them', () => {
    const slot = outcome({ deleted: [...deleted('history', 30), ...deleted('orphaned', 2)], marked: ['m' as TaskId] });
    logSlot(new Logger({ serviceName: 'task-reaper' }), { ...slot, remaining: 4 });
    const [line, ...more] = output.objects();
    expect(more).toEqual([]);
    expect(line).toMatchObject({
      level: 'INFO',
      message: 'tasks deleted',
      slot: 'web#1',
      deleted: 32,
      marked: 1,
      remaining: 4,
      rules: { history: 30, orphaned: 2 },
      tasks: Array.from({ length: 25 }, (_, at) => `history-${at}`),
    });
  });

  it('writes no line for a slot without deleted tasks', () => {
    logSlot(new Logger(), outcome());
    expect(output.objects()).toEqual([]);
  });
});

describe('redeliveryReasonsOf', () => {
  const late = outcome({ error: new SlotNotStartedError('no time') });

  it('counts an unstarted slot as "continues" if another slot finished, and otherwise as "time"', () => {
    expect(redeliveryReasonsOf([late, late])).toEqual(['time', 'time']);
    expect(redeliveryReasonsOf([outcome(), late])).toEqual(['continues']);
  });
});
