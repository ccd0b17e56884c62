import { type Duration, Token } from 'aws-cdk-lib';
import * as cloudwatch from 'aws-cdk-lib/aws-cloudwatch';
import type * as lambda from 'aws-cdk-lib/aws-lambda';
import { type ClusterSettings, clusterIdOf } from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import { type BerthAlarm, graph, MINUTE, math, sumOf } from './parts.ts';

/** The function of the node scaler, and its clusters. */
interface Scaler {
  readonly fn: lambda.IFunction;
  readonly clusters: readonly ClusterSettings[];
  /** True if the metric of a problem is written only while the problem lasts. */
  readonly isEssential?: boolean;
}

/**
 * The alarms for the function and for each cluster. They count ticks and not minutes, since ticks may be further apart.
 *
 * @param tick time between two ticks
 */
export function scalerAlarms(prefix: string, { fn, clusters, isEssential }: Scaler, tick: Duration): BerthAlarm[] {
  const sum = { period: tick, statistic: 'Sum' };
  // A problem may last for days, and ticks that are missing meanwhile do not end its alarm. Without zeros they must.
  const ofProblems = isEssential ? cloudwatch.TreatMissingData.NOT_BREACHING : cloudwatch.TreatMissingData.IGNORE;
  return [
    {
      id: 'NodeScalerErrors',
      alarmDescription:
        'The node scaler failed, timed out or was dropped by Lambda for three ticks in a row: check its logs.',
      // Lambda drops the event of a tick that it could not start within a minute.
      metric: sumOf('failed ticks', {
        errors: fn.metricErrors(sum),
        dropped: fn.metric('AsyncEventsDropped', sum),
      }),
      threshold: 1,
      evaluationPeriods: 3,
    },
    ...clusters.flatMap((cluster, at) => clusterAlarms(prefix, clusterIdOf(cluster), at, { tick, ofProblems })),
  ];
}

/** An alarm fires at the first tick if the scaler has waited already before it reports the problem. */
const PROBLEM_ALARMS: readonly (readonly [id: string, metric: string, ticks: number, text: string])[] = [
  [
    'DrainBlocked',
    'drain_blocked',
    1,
    'a drain is taking too long or a node group stays above its target, and Berth does not force it',
  ],
  ['InvalidObject', 'invalid', 1, 'a GameServerNode is invalid, so changes to it have no effect'],
  ['NodesNotJoining', 'nodes_not_joining', 1, 'machines have not joined within joinSeconds'],
  ['NodesNotReady', 'nodes_not_ready', 1, 'nodes have not been ready for joinSeconds'],
  ['ProviderFrozen', 'provider_frozen', 1, 'an update by the cloud provider is keeping a node group from its target'],
  ['WritesFailing', 'writes_failing', 1, "the node scaler's writes are failing repeatedly"],
  ['CapacityShortage', 'capacity_shortage', 5, 'a node group is not getting the machines that it needs'],
  ['TerminateRefused', 'terminate_refused', 5, 'a group is not terminating the machines of empty nodes'],
  ['PoolDegraded', 'degraded', 15, 'a node group has had a problem for 15 ticks that has no alarm of its own'],
];

interface AlarmTiming {
  readonly tick: Duration;
  /** What a missing value of a problem means. */
  readonly ofProblems: cloudwatch.TreatMissingData;
}

function clusterAlarms(prefix: string, cluster: string, at: number, { tick, ofProblems }: AlarmTiming): BerthAlarm[] {
  // The id of a construct may have neither a slash nor a token.
  const of = Token.isUnresolved(cluster) ? `Cluster${at + 1}` : cluster.replace('/', ' ');
  const metric = (name: string) => clusterMetric(prefix, cluster, name).with({ period: tick });
  return [
    {
      id: `ClusterUnobserved ${of}`,
      alarmDescription: `Cluster ${cluster}, or the provider of one of its node groups, could not be read for four ticks in a row, so those node groups were not scaled. berth scaler status shows whether the cause is the endpoint, a missing permission or the function.`,
      // A tick that is not started, or never ends, reports nothing and counts as unobserved. AWS does not document
      // whether FILL also fills a series without any value, so the alarm may fire before the first tick.
      metric: math('unobserved', 'FILL(unobserved, 1)', { unobserved: metric('scaler.cluster_unobserved') }),
      threshold: 1,
      evaluationPeriods: 4,
      // Once no value is left to look at, the alarm stays as it is.
      treatMissingData: cloudwatch.TreatMissingData.IGNORE,
    },
    {
      id: `AtProviderMaximum ${of}`,
      alarmDescription: `A node group of cluster ${cluster} has needed more nodes than its maximum in 12 of 15 ticks: raise the group's maximum, or lower the target.`,
      metric: metric('scaler.at_provider_maximum'),
      threshold: 1,
      // A tick may be missing now and then.
      datapointsToAlarm: 12,
      evaluationPeriods: 15,
    },
    ...PROBLEM_ALARMS.map(([id, name, ticks, text]) => ({
      id: `${id} ${of}`,
      alarmDescription: `Cluster ${cluster}: ${text}. berth scaler status shows the node group and the cause.`,
      metric: metric(`scaler.${name}`),
      threshold: 1,
      evaluationPeriods: ticks,
      treatMissingData: ofProblems,
    })),
  ];
}

/** Rows of the dashboard: the function, and the pools of each cluster. */
export function scalerRows(prefix: string, { fn, clusters }: Scaler): cloudwatch.IWidget[][] {
  const period = { period: MINUTE };
  const ids = clusters.map(clusterIdOf);
  const each = (name: string) => ids.map((id) => clusterMetric(prefix, id, name, id));
  return [
    [
      graph('Node scaler: invocations', [fn.metricInvocations(period), fn.metricErrors(period)]),
      graph('Node scaler: tick duration (s)', each('scaler.tick_seconds')),
      graph('Clusters unobserved', each('scaler.cluster_unobserved')),
    ],
    ...ids.map((id) => [
      graph(`${id}: targets and active nodes`, [poolMetrics(prefix, id, 'target'), poolMetrics(prefix, id, 'active')]),
      graph(`${id}: pending and draining`, [poolMetrics(prefix, id, 'pending'), poolMetrics(prefix, id, 'draining')]),
      graph(`${id}: allocated servers`, [poolMetrics(prefix, id, 'allocated')]),
    ]),
  ];
}

function clusterMetric(prefix: string, cluster: string, metricName: string, label?: string): cloudwatch.Metric {
  return new cloudwatch.Metric({
    namespace: prefix,
    metricName,
    dimensionsMap: { service: 'node-scaler', cluster },
    statistic: 'Maximum',
    period: MINUTE,
    ...(label === undefined ? {} : { label }),
  });
}

/** One metric for all pools of a cluster, found by a search, since only the cluster knows their names. */
function poolMetrics(prefix: string, cluster: string, what: string): cloudwatch.MathExpression {
  const search = `{"${prefix}",cluster,pool,service} MetricName="scaler.${what}" cluster="${cluster}"`;
  return math(what, `SEARCH('${search}', 'Maximum', 60)`, {});
}
