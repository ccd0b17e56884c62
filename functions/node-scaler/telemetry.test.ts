import { Logger } from '@aws-lambda-powertools/logger';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { CallError, RetryError } from '../../lib/errors.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { invalidStatus, type PoolStatus, unobservedStatus } from '../../lib/node-scaler/report/status.ts';
import type { Report } from '../../lib/node-scaler/state/actions.ts';
import { keepOutput, type Output } from '../../test/support/output.ts';
import { publishScalerMetrics } from './metrics.ts';
import { type ClusterReport, logCluster } from './telemetry.ts';

let output: Output;
beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'berth');
  output = keepOutput();
});

const IDLE: Report = { actions: [], errors: [], findings: [], outOfTime: false };
const STATUS: PoolStatus = {
  effectiveTarget: 3,
  targetSource: 'base',
  protectedServers: 7,
  drains: [],
  nodes: { active: 2, pending: 1, draining: 4, held: 5, notReady: 6 },
  conditions: [{ type: 'Degraded', status: 'False', reason: 'AsExpected', message: '' }],
};
const DEGRADED: PoolStatus = {
  ...STATUS,
  conditions: [{ type: 'Degraded', status: 'True', reason: 'AtProviderMaximum', message: 'raise it' }],
  degraded: ['AtProviderMaximum', 'DrainBlocked'],
};

const object = (name: string, status: PoolStatus = STATUS, report: Partial<Report> = {}): ObjectOutcome => {
  return { name, status, problems: [], report: { ...IDLE, ...report } };
};
const done = (objects: readonly ObjectOutcome[], more: object = {}): ClusterReport => ({
  cluster: 'eu-central-1/game',
  seconds: 1.5,
  outcome: { kind: 'done', objects, errors: [], abandoned: [], leaving: [], ...more },
});
const other = (outcome: ClusterReport['outcome']): ClusterReport => ({ ...done([]), outcome });

/** The metrics that CloudWatch extracts from the log lines, as `metric dimensions: value`. */
function published(): string[] {
  return output.objects().flatMap((line) => {
    const { _aws, ...properties } = line as Record<string, unknown> & {
      _aws: { CloudWatchMetrics: [{ Dimensions: string[][]; Metrics: { Name: string }[] }] };
    };
    const [{ Dimensions, Metrics }] = _aws.CloudWatchMetrics;
    const dimensions = Dimensions.flat().map((name) => `${name}=${properties[name]}`);
    return Metrics.map(({ Name }) => `${Name} ${dimensions.toSorted().join(' ')}: ${properties[Name]}`);
  });
}
const SERVICE = 'service=node-scaler';
const CLUSTER = 'cluster=eu-central-1/game';
const unobserved = () => published().filter((line) => line.startsWith('scaler.cluster_unobserved'));

it('logs errors of thousands of nodes in lines that CloudWatch does not split', () => {
  const long = 'ß'.repeat(400_000);
  const errors = Array.from(
    { length: 500 },
    () => ({ operation: 'cordon', subject: long, code: '409', message: long }) as const,
  );
  const status = {
    ...DEGRADED,
    conditions: [{ type: 'Degraded', status: 'True', reason: 'DrainBlocked', message: long }] as const,
  };
  const logger = new Logger({ serviceName: 'node-scaler' });
  logCluster(logger, done([object('pool', status, { errors })], { errors, abandoned: [long] }));
  logCluster(logger, other({ kind: 'failed', failure: new Error(long) }));
  const lines = output.objects().map((line) => JSON.stringify(line));
  expect(output.texts()).toEqual([]);
  expect(lines.length).toBeGreaterThan(3);
  for (const line of lines) expect(Buffer.byteLength(line)).toBeLessThan(256 * 1024);
});

describe('the metrics of a tick', () => {
  it('cover each pool, the cluster, and errors by class', () => {
    const call = { operation: 'cordon', subject: 'n', code: '409', message: '' } as const;
    const errors = [{ ...call, kind: 'conflict' }, { ...call, kind: 'conflict' }, call] as const;
    publishScalerMetrics(done([object('pool', DEGRADED, { errors })], { errors: [{ ...call, kind: 'denied' }] }));
    expect(published()).toEqual([
      ...[
        'target: 3',
        'active: 2',
        'pending: 1',
        'draining: 4',
        'held: 5',
        'allocated: 7',
        'at_provider_maximum: 1',
        'drain_blocked: 1',
      ].map((of) => {
        const [name, value] = of.split(': ');
        return `scaler.${name} ${CLUSTER} pool=pool ${SERVICE}: ${value}`;
      }),
      `scaler.errors class=conflict ${CLUSTER} ${SERVICE}: 2`,
      `scaler.errors class=unobserved ${CLUSTER} ${SERVICE}: 1`,
      `scaler.errors class=denied ${CLUSTER} ${SERVICE}: 1`,
      `scaler.tick_seconds ${CLUSTER} ${SERVICE}: 1.5`,
      `scaler.cluster_unobserved ${CLUSTER} ${SERVICE}: 0`,
      `scaler.at_provider_maximum ${CLUSTER} ${SERVICE}: 1`,
      `scaler.drain_blocked ${CLUSTER} ${SERVICE}: 1`,
      ...'nodes_not_joining capacity_shortage terminate_refused provider_frozen nodes_not_ready writes_failing degraded invalid'
        .split(' ')
        .map((name) => `scaler.${name} ${CLUSTER} ${SERVICE}: 0`),
    ]);
    expect(output.texts()).toEqual([]);
  });

  it('cover the first fifty pools by name, and none that could not be read', () => {
    const many = Array.from({ length: 60 }, (_, at) => object(`pool-${String(60 - at).padStart(2, '0')}`));
    publishScalerMetrics(done([...many, object('a-wrong-one', invalidStatus('InvalidSpec', 'x'))]));
    const targets = published().filter((line) => line.startsWith('scaler.target'));
    expect(targets).toHaveLength(49);
    expect(targets.at(-1)).toContain('pool=pool-49');
  });

  it.each<[what: string, report: ClusterReport, value: number]>([
    ['could not be reached', other({ kind: 'unobserved', error: new CallError('unknown', 'X', 'x') }), 1],
    ['ended in a bug', other({ kind: 'failed', failure: new Error('x') }), 1],
    ['could not be listed', done([object('p', unobservedStatus('x'))]), 1],
    ['does not know the kind', other({ kind: 'no-kind' }), 0],
    ['has an invalid object', done([object('p', invalidStatus('InvalidSpec', 'x'))]), 0],
  ])('set cluster_unobserved to 1 only after a failed read or tick (the cluster %s)', (_, report, value) => {
    publishScalerMetrics(report);
    expect(unobserved()).toEqual([`scaler.cluster_unobserved ${CLUSTER} ${SERVICE}: ${value}`]);
  });

  it('are not written for a tick that did not run, because it would count as healthy', () => {
    publishScalerMetrics(other({ kind: 'held' }));
    publishScalerMetrics(other({ kind: 'past' }));
    expect(output.objects()).toEqual([]);
  });

  it('count a denied provider call, and write no zeros that would clear other alarms', () => {
    publishScalerMetrics(
      done([{ ...object('p', invalidStatus('ProviderUnreachable', 'x')), providerError: 'denied' }]),
    );
    expect(published()).toEqual([
      `scaler.errors class=denied ${CLUSTER} ${SERVICE}: 1`,
      `scaler.tick_seconds ${CLUSTER} ${SERVICE}: 1.5`,
      `scaler.cluster_unobserved ${CLUSTER} ${SERVICE}: 1`,
    ]);
  });

  it('count a pool whose status cannot be written for the second time', () => {
    const again = { ...object('q'), memory: { unpublished: { ticks: 1, message: '' } } };
    const errors = ['p', 'q'].map((subject) => ({ operation: 'status', subject, code: '422' }));
    publishScalerMetrics(done([object('p'), again], { errors }));
    expect(published()).toContain(`scaler.writes_failing ${CLUSTER} ${SERVICE}: 1`);
  });

  it('count a busy database as class store, not as a bug', () => {
    publishScalerMetrics(other({ kind: 'failed', failure: new RetryError('busy') }));
    expect(published()).toContain(`scaler.errors class=store ${CLUSTER} ${SERVICE}: 1`);
  });
});

describe('the log of a tick', () => {
  const logged = (report: ClusterReport) => {
    logCluster(new Logger({ serviceName: 'node-scaler' }), report);
    return output.objects();
  };

  it('is empty if nothing changed and nothing is wrong', () => {
    expect(logged(done([object('pool')]))).toEqual([]);
    expect(logged(other({ kind: 'past' }))).toEqual([]);
    expect(logged(other({ kind: 'no-kind' }))).toEqual([]);
  });

  it('has one line for a changed pool, with the number of actions by kind', () => {
    const actions = [
      { kind: 'cordoned', node: 'a' },
      { kind: 'cordoned', node: 'b' },
      { kind: 'increased', by: 5 },
    ] as const;
    const [line, ...more] = logged(done([object('pool', STATUS, { actions })]));
    expect(more).toEqual([]);
    expect(line).toMatchObject({
      level: 'INFO',
      message: 'node group changed',
      cluster: 'eu-central-1/game',
      object: 'pool',
      target: 3,
      source: 'base',
      active: 2,
      pending: 1,
      actions: { cordoned: 2, increased: 5 },
    });
  });

  it('has one line for a pool with problems, with its first ten errors and their number', () => {
    const error = { operation: 'read', subject: 'n', code: '500', message: 'no' } as const;
    const wrong = object('pool', DEGRADED, { errors: Array(12).fill(error), outOfTime: true });
    const [line, ...more] = logged(done([{ ...wrong, problems: [{ path: 'spec', message: 'bad' }] }]));
    expect(more).toEqual([]);
    expect(line).toMatchObject({
      level: 'WARN',
      message: 'node group has problems',
      detail: 'raise it',
      failed: 12,
      outOfTime: true,
      errors: Array(10).fill(error),
      problems: [{ path: 'spec', message: 'bad' }],
      degraded: DEGRADED.degraded,
    });
  });

  it('shows the message of an error, but no data attached to it', () => {
    const cause = Object.assign(new Error('x'), { authorization: 'Bearer secret' });
    logged(other({ kind: 'unobserved', error: new CallError('denied', '403', 'no right', { cause }) }));
    logged(other({ kind: 'no-kind', unreleased: new RetryError('busy', { cause }) }));
    logged(other({ kind: 'failed', failure: Object.assign(new Error('bug'), { token: 'secret' }) }));
    const lines = output.objects();
    expect(lines.map(({ level }) => level)).toEqual(['ERROR', 'WARN', 'ERROR']);
    expect(lines[0]?.error).toEqual({ name: 'CallError', kind: 'denied', code: '403', message: 'no right' });
    expect(JSON.stringify(lines)).not.toContain('secret');
  });

  it('reports deleted objects while their nodes are being removed from Berth', () => {
    const idle: Report = { actions: [], errors: [], findings: [], outOfTime: false };
    const unregistered = { kind: 'unregistered', node: 'n', pool: 'eu', orphaned: 0 } as const;
    const findings = [{ reason: 'RegistrationFailed', message: 'held' } as const];
    const error = { operation: 'unregister', subject: 'n', code: '500', message: 'no', kind: 'rejected' } as const;
    const report = done([], {
      leaving: [
        { name: 'nothing', report: idle },
        { name: 'leaves', report: { ...idle, actions: [unregistered] } },
        { name: 'stays', report: { ...idle, findings, errors: [error] } },
      ],
    });
    expect(logged(report)).toMatchObject([
      { level: 'INFO', object: 'leaves', actions: { unregistered: 1 } },
      { level: 'WARN', object: 'stays', detail: ['held'], failed: 1, errors: [error] },
    ]);
    output = keepOutput();
    publishScalerMetrics(report);
    expect(published()).toContain(`scaler.errors class=rejected ${CLUSTER} ${SERVICE}: 1`);
  });

  it('names the GameServerNodes whose nodes are still registered when the CRD is missing', () => {
    expect(logged(other({ kind: 'no-kind', stranded: ['pool'] }))).toMatchObject([
      { level: 'WARN', objects: ['pool'] },
    ]);
  });

  it('names deleted objects with abandoned removals, and statuses that could not be written', () => {
    const error = { operation: 'status', subject: 'pool', code: '409', message: 'no', kind: 'conflict' } as const;
    expect(logged(done([], { abandoned: ['gone'], errors: [error] }))).toMatchObject([
      { level: 'WARN', errors: [error] },
      { level: 'WARN', object: 'gone' },
    ]);
  });
});
