import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import { type CallErrorKind, isStoreError } from '../../lib/errors.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { isUnobserved } from '../../lib/node-scaler/report/status-json.ts';
import type { DegradedReason, TickError } from '../../lib/node-scaler/state/actions.ts';
import { isFailedOpening } from '../../lib/node-scaler/state/actions.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import { MONITORING_ENV } from '../../lib/store/tables.ts';
import { isMinimalMonitoring, publishAlarmMetric } from '../alarm.ts';
import type { ClusterReport } from './telemetry.ts';

/** Classes of errors. There are few, because each value of a dimension is a metric of its own. */
type ErrorClass = CallErrorKind | 'unobserved' | 'store' | 'bug';

/** Maps each Degraded reason to the metric that counts such node groups. Every metric has an alarm. */
const METRIC_BY_REASON: Readonly<Record<DegradedReason, string | undefined>> = {
  AtProviderMaximum: 'at_provider_maximum',
  DrainBlocked: 'drain_blocked',
  AboveTarget: 'drain_blocked',
  NodesNotJoining: 'nodes_not_joining',
  CapacityShortage: 'capacity_shortage',
  ReplacementSuspended: 'capacity_shortage',
  BudgetSpent: 'capacity_shortage',
  NewNodesBroken: 'capacity_shortage',
  BufferShort: 'capacity_shortage',
  TerminateRefused: 'terminate_refused',
  TerminateSuspended: 'terminate_refused',
  // A scale-up request whose response is lost twice also raises WritesFailing.
  Unknown: 'terminate_refused',
  ProviderFrozen: 'provider_frozen',
  NodesNotReady: 'nodes_not_ready',
  AccessDenied: 'writes_failing',
  AdmissionDenied: 'writes_failing',
  WritesFailing: 'writes_failing',
  BelowProviderMinimum: 'degraded',
  NodeNotInGroup: 'degraded',
  NodesShareMachine: 'degraded',
  NodesUnusable: 'degraded',
  VolumeLost: 'degraded',
  VolumeAtRisk: 'degraded',
  PodsPending: 'degraded',
  BufferUnknown: 'degraded',
  LeftCordoned: 'degraded',
  ChangedByOthers: 'degraded',
  RegistrationFailed: 'degraded',
  // Counted in `cluster_unobserved`.
  ObservationFailed: undefined,
  // No metric: machines that AWS is terminating block nothing, and need no action.
  MachinesEnding: undefined,
};

const PROBLEM_METRICS = new Set([...Object.values(METRIC_BY_REASON).flatMap((name) => name ?? []), 'invalid']);

/** The problems with which a node group still works. They have a separate alarm, as they may last for days. */
const NON_URGENT_PROBLEMS: readonly string[] = ['degraded', 'at_provider_maximum'];

/**
 * Returns the names of a node group's problem metrics.
 * @param unwritten failed writes of Kubernetes statuses and events, which the status itself cannot report
 */
function problemsOf(
  { name, status, providerError, memory }: ObjectOutcome,
  unwritten: readonly TickError[],
): Set<string> {
  const problems = new Set(status.degraded?.flatMap((reason) => METRIC_BY_REASON[reason] ?? []));
  const valid = status.conditions.find(({ type }) => type === 'Valid');
  if (valid?.status === 'False' && providerError === undefined) problems.add('invalid');
  const hasFailedBefore = memory?.unpublished !== undefined;
  if (hasFailedBefore && unwritten.some(({ subject }) => subject === name)) problems.add('writes_failing');
  return problems;
}

/**
 * Writes the metrics of one cluster's tick in embedded metric format. The dimensions are the cluster, the class of an
 * error and, with full monitoring, the pool (for the first `SCALER.meteredPools` objects by name). A tick that did not
 * run writes none.
 */
export function publishScalerMetrics(report: ClusterReport): void {
  const { cluster, seconds, outcome } = report;
  if (outcome.kind === 'held' || outcome.kind === 'past') return;
  const objects = outcome.kind === 'done' ? outcome.objects : [];
  const byName = [...objects].sort((a, b) => (a.name < b.name ? -1 : 1));
  const pools = byName.map((one) => ({
    one,
    problems: problemsOf(one, outcome.kind === 'done' ? outcome.errors : []),
  }));
  const deleted = 'leaving' in outcome ? (outcome.leaving ?? []) : [];
  // Count deleted GameServerNodes whose node group could not be handed back to its autoscaler. They have no status.
  const notHandedBack = deleted.filter(({ report }) => report.errors.some(isFailedOpening));
  const allProblems = [
    ...pools.map(({ problems }) => problems),
    ...notHandedBack.map(() => new Set(['writes_failing'])),
  ];
  const hasReadNoGroup = isClusterUnobserved(report) && objects.every(({ status }) => status.nodes === undefined);
  // Each metric that has values all month costs as much as three alarms.
  const isFullMonitoring = process.env[MONITORING_ENV] !== 'essential' && !isMinimalMonitoring();
  for (const { one, problems } of pools.slice(0, isFullMonitoring ? SCALER.meteredPools : 0))
    publishPool(cluster, one, problems);
  for (const [errorClass, count] of errorsOf(report)) {
    const metrics = metricsOf({ cluster, class: errorClass });
    metrics.addMetric('scaler.errors', MetricUnit.Count, count);
    metrics.publishStoredMetrics();
  }
  const metrics = metricsOf({ cluster });
  if (isFullMonitoring) metrics.addMetric('scaler.tick_seconds', MetricUnit.Seconds, seconds);
  const unobserved = Number(isClusterUnobserved(report));
  if (unobserved > 0 || !isMinimalMonitoring())
    metrics.addMetric('scaler.cluster_unobserved', MetricUnit.Count, unobserved);
  for (const name of PROBLEM_METRICS) {
    const count = allProblems.filter((problems) => problems.has(name)).length;
    // Write no zero if no node group could be read, because that would clear the alarm.
    if (count > 0 || (isFullMonitoring && !hasReadNoGroup))
      metrics.addMetric(`scaler.${name}`, MetricUnit.Count, count);
  }
  if (metrics.hasStoredMetrics()) metrics.publishStoredMetrics();
  const found = allProblems.flatMap((problems) => [...problems]);
  if (unobserved > 0 || found.some((name) => !NON_URGENT_PROBLEMS.includes(name)))
    publishAlarmMetric('NodeGroupsFailing', 1);
  if (found.some((name) => NON_URGENT_PROBLEMS.includes(name))) publishAlarmMetric('NeedsAttention', 1);
}

/** True if the cluster, or any of its pools, could not be read completely. */
function isClusterUnobserved({ outcome }: ClusterReport): boolean {
  if (outcome.kind === 'failed' || outcome.kind === 'unobserved') return true;
  return (
    outcome.kind === 'done' &&
    outcome.objects.some(({ status, providerError }) => providerError !== undefined || isUnobserved(status.degraded))
  );
}

/**
 * Publishes a node group's metrics. Problems are written only while they last, as CloudWatch bills the hours with
 * values.
 */
function publishPool(cluster: string, { name, status }: ObjectOutcome, problems: ReadonlySet<string>): void {
  const { nodes, effectiveTarget, protectedServers, buffer } = status;
  if (nodes === undefined && problems.size === 0) return;
  const { active, pending, draining, held } = nodes ?? {};
  const metrics = metricsOf({ cluster, pool: name });
  const values = { target: effectiveTarget, active, pending, draining, held, allocated: protectedServers };
  const bufferValues = { buffer_wanted: buffer?.wanted, buffer_free: buffer?.free, sessions: buffer?.sessions };
  for (const [what, value] of Object.entries({ ...values, ...bufferValues })) {
    if (value !== undefined) metrics.addMetric(`scaler.${what}`, MetricUnit.Count, value);
  }
  for (const problem of problems) metrics.addMetric(`scaler.${problem}`, MetricUnit.Count, 1);
  metrics.publishStoredMetrics();
}

function metricsOf(dimensions: Readonly<Record<string, string>>): Metrics {
  const metrics = new Metrics({ serviceName: 'node-scaler' });
  for (const [name, value] of Object.entries(dimensions)) metrics.addDimension(name, value);
  return metrics;
}

function errorsOf({ outcome }: ClusterReport): Map<ErrorClass, number> {
  const counts = new Map<ErrorClass, number>();
  const count = (errorClass: ErrorClass) => counts.set(errorClass, (counts.get(errorClass) ?? 0) + 1);
  if (outcome.kind === 'failed') count(isStoreError(outcome.failure) ? 'store' : 'bug');
  if (outcome.kind === 'unobserved') count(outcome.error.kind);
  if (outcome.kind === 'done') {
    for (const { providerError } of outcome.objects) if (providerError !== undefined) count(providerError);
    for (const error of [
      ...[...outcome.objects, ...outcome.leaving].flatMap(({ report }) => report.errors),
      ...outcome.errors,
    ]) {
      count(classOf(error));
    }
  }
  return counts;
}

function classOf({ kind }: TickError): ErrorClass {
  return kind ?? 'unobserved';
}
