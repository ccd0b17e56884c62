import { beforeEach, describe, expect, it, vi } from 'vitest';
import type { NodeId } from '../../lib/ids.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import type { ApplyResult } from '../../lib/plan-applier/apply-plans.ts';
import type { DecidedDelivery } from '../../lib/plan-applier/run.ts';
import { keepOutput, type Output } from '../../test/support/output.ts';
import { deliveryOf, poolOf } from '../../test/support/plans.ts';
import { PoolMetrics } from './measure.ts';

let output: Output;
beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
  output = keepOutput();
});

let plans = 0;
function decided(status: PlanResult['status'], more: Partial<PlanResult> = {}, stored = false): DecidedDelivery {
  const planId = `p${plans++}` as PlanResult['planId'];
  const result: PlanResult = {
    planId,
    pool: 'prod',
    status,
    index: 7,
    refreshIndex: 0,
    receivedAt: '',
    appliedAt: '',
    committed: { placements: 0, stops: 0, preemptions: 0 },
    rejectedNodes: [],
    ineligibleNodes: [],
    alreadyGone: [],
    problems: [],
    ...more,
  };
  return { delivery: deliveryOf({ planId, pool: 'prod' }), result, stored, differs: false, marked: [], withheld: [] };
}

const rejected = (...nodes: string[]) =>
  nodes.map((nodeId) => ({ nodeId: nodeId as NodeId, code: 'cpu', message: 'short of cpu' }));
const scored = (...nodes: string[]) => nodes.map((nodeId) => ({ nodeId: nodeId as NodeId, score: 3 }));
const batch = (...all: DecidedDelivery[]): ApplyResult => ({
  decided: all,
  parked: [],
  left: [],
  resumed: [],
  pool: undefined,
});

/** The one line as CloudWatch reads it: its metrics with their units, their values by name, and its dimensions. */
function published() {
  const [line, ...more] = output.objects();
  if (!line || more.length > 0) throw new Error(`one line is expected, not ${JSON.stringify(output.objects())}`);
  const { _aws, ...properties } = line as Record<string, unknown> & {
    _aws: {
      CloudWatchMetrics: {
        Namespace: string;
        Dimensions: string[][];
        Metrics: { Name: string; Unit: string }[];
      }[];
    };
  };
  const [directive, ...others] = _aws.CloudWatchMetrics;
  if (!directive || others.length > 0) throw new Error('one set of metrics is expected');
  const { Namespace, Dimensions, Metrics } = directive;
  return {
    namespace: Namespace,
    dimensions: Dimensions.map((names) => names.map((name) => `${name}=${properties[name]}`)),
    metrics: Object.fromEntries(Metrics.map(({ Name, Unit }) => [Name, [properties[Name], Unit]])),
    properties,
  };
}

describe('the metrics of a pool', () => {
  it('are one line of embedded metric format, with a count for each metric', () => {
    const measure = new PoolMetrics('prod');
    measure.applied({
      ...batch(decided('applied'), decided('applied'), decided('expired'), decided('invalid'), {
        ...decided('partial', { rejectedNodes: rejected('n1', 'n2') }),
        marked: scored('n1'),
        withheld: scored('n2', 'n3'),
      }),
      resumed: [{ ...decided('rejected', { rejectedNodes: rejected('n4') }), marked: scored('n4') }],
    });
    for (const score of [4, 1]) measure.score(score);
    measure.publish();
    const count = (value: number) => [value, 'Count'];
    expect(published()).toMatchObject({
      namespace: 'Berth',
      metrics: {
        'plan.applied': count(2),
        'plan.partial': count(1),
        'plan.rejected': count(1),
        'plan.expired': count(1),
        'plan.invalid': count(1),
        'plan.node_rejected': count(3),
        'plan.node_marked_ineligible': count(2),
        'plan.node_mark_withheld': count(2),
        'plan.node_score': count(4),
      },
    });
  });

  it('have no dimension but the pool, and the service, which is always the same', () => {
    const measure = new PoolMetrics('prod');
    measure.applied(batch(decided('rejected', { rejectedNodes: rejected('n1', 'n2') })));
    measure.publish();
    expect(published().dimensions).toEqual([['service=plan-applier', 'pool=prod']]);
  });

  it('list at most a hundred rejections as properties, and count all of them', () => {
    const measure = new PoolMetrics('prod');
    const names = Array.from({ length: 130 }, (_, at) => `n${at}`);
    measure.applied(batch(decided('partial', { rejectedNodes: rejected(...names.slice(0, 70)) })));
    measure.applied(batch(decided('partial', { rejectedNodes: rejected(...names.slice(70)) })));
    measure.publish();
    const { metrics, properties } = published();
    expect(metrics['plan.node_rejected']).toEqual([130, 'Count']);
    expect(JSON.parse(String(properties.rejections))).toEqual(
      names.slice(0, 100).map((node) => ({ node, code: 'cpu' })),
    );
  });

  it('count a plan once, however often it is delivered', () => {
    const measure = new PoolMetrics('prod');
    measure.applied(batch(decided('applied')));
    measure.applied(batch(decided('rejected', { rejectedNodes: rejected('n1') }, true)));
    measure.publish();
    expect(published().metrics).toEqual({ 'plan.applied': [1, 'Count'] });
  });

  it('leave out counts of zero', () => {
    const measure = new PoolMetrics('prod');
    measure.applied(batch(decided('applied')));
    measure.publish();
    expect(published().metrics).toEqual({ 'plan.applied': [1, 'Count'] });
  });
});

describe('a message group id that is not a pool', () => {
  const none = [['service=plan-applier', 'pool=none']];

  it('is counted under the pool none, with its name as a property', () => {
    const measure = new PoolMetrics('invented');
    measure.applied(batch(decided('invalid', { index: 0 })));
    measure.publish();
    expect(published()).toMatchObject({
      dimensions: none,
      metrics: { 'plan.invalid': [1, 'Count'] },
      properties: { group: 'invented' },
    });
  });

  it('is counted under the pool none if its message is quarantined', () => {
    const measure = new PoolMetrics('invented');
    measure.quarantined();
    measure.publish();
    expect(published()).toMatchObject({ dimensions: none, metrics: { 'plan.quarantined': [1, 'Count'] } });
  });

  it('is distinguished from a pool with an invalid plan, whose result has an index', () => {
    const measure = new PoolMetrics('prod');
    measure.applied(batch(decided('invalid', { index: 7 })));
    measure.publish();
    const { dimensions, properties } = published();
    expect(dimensions).toEqual([['service=plan-applier', 'pool=prod']]);
    expect(properties).not.toHaveProperty('group');
  });

  it('is distinguished from a real pool whose only plan is quarantined', () => {
    const measure = new PoolMetrics('prod');
    measure.applied({ ...batch(), pool: poolOf('prod') });
    measure.quarantined();
    measure.publish();
    expect(published().dimensions).toEqual([['service=plan-applier', 'pool=prod']]);
  });

  it('is distinguished from a real pool that gets both a plan and an unusable message', () => {
    const measure = new PoolMetrics('prod');
    measure.quarantined();
    measure.applied(batch(decided('applied')));
    measure.publish();
    const { dimensions, metrics } = published();
    expect(dimensions).toEqual([['service=plan-applier', 'pool=prod']]);
    expect(metrics).toEqual({ 'plan.applied': [1, 'Count'], 'plan.quarantined': [1, 'Count'] });
  });
});

it('writes no metrics for a plan that was only delivered again', () => {
  const measure = new PoolMetrics('prod');
  measure.applied(batch(decided('applied', {}, true)));
  measure.publish();
  expect([...output.objects(), ...output.texts()]).toEqual([]);
});
