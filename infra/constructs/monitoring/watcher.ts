import { Duration, Stack } from 'aws-cdk-lib';
import type * as iam from 'aws-cdk-lib/aws-iam';
import type * as lambda from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import { WATCH_MINUTES } from '../../../lib/settings/alarm-metrics.ts';
import { SERVICE_CHECK_MINUTES } from '../../../lib/settings/scheduler.ts';
import { WATCHED_ENV, type Watched, type WatchedFunction } from '../../../lib/settings/watched.ts';
import { allow, BerthFunction, type FunctionResources } from '../berth-function.ts';
import { deadEventsPhysicalName } from '../names.ts';
import { countedQueues } from '../viewer-rights.ts';
import type { Monitored } from './alarms.ts';
import { lateSecondsOf, PLAN_BACKLOG } from './limits.ts';

/** Adds the function that checks the deployment for minimal monitoring. It can only read, and runs outside of any VPC. */
export function addWatcher(parent: Construct, props: Monitored): lambda.Function {
  const scope = new Construct(parent, 'Watcher');
  const stack = Stack.of(scope);
  const { prefix, hasKey, schedules } = props;
  const deadEvents = hasKey ? deadEventsPhysicalName(prefix) : undefined;
  const watched: Watched = {
    prefix,
    functions: functionsOf(props),
    ...(deadEvents && {
      deadEventsUrl: `https://sqs.${stack.region}.${stack.urlSuffix}/${stack.account}/${deadEvents}`,
    }),
  };
  const deadEventsArns = deadEvents ? [stack.formatArn({ service: 'sqs', resource: deadEvents })] : [];
  const { fn } = new BerthFunction(scope, 'Checks', {
    prefix,
    name: 'watcher',
    description: 'Berth: checks the deployment for the alarms of minimal monitoring',
    memoryMiB: 256,
    timeoutSeconds: 120,
    tables: ['nodes', 'tasks', 'plans', 'pools'],
    queues: ['plans'],
    environment: { [WATCHED_ENV]: stack.toJsonString(watched) },
    statements: (resources) => statementsOf(resources, watched, deadEventsArns),
  });
  // The next run is the retry.
  const period = Duration.minutes(WATCH_MINUTES);
  fn.configureAsyncInvoke({ retryAttempts: 0, maxEventAge: period });
  schedules.add(scope, 'Watches', {
    description: 'Berth: checks the deployment',
    expression: `rate(${WATCH_MINUTES} minutes)`,
    targetArn: fn.functionArn,
    permission: allow('Watch', fn.functionArn, ['lambda:InvokeFunction']),
    input: { apiVersion: 'berth/v1', kind: 'Watch' },
    retryPolicy: { maximumRetryAttempts: 2, maximumEventAgeInSeconds: period.toSeconds() },
  });
  return fn;
}

function statementsOf(
  { tableArn, queueArn }: FunctionResources,
  { functions }: Watched,
  more: readonly string[],
): iam.PolicyStatement[] {
  const read = functions.flatMap(({ queue }) => queue?.name ?? []);
  const queues = new Set([...countedQueues(read.includes('evaluations')), ...read]);
  return [
    allow('Pools', tableArn('pools'), ['dynamodb:Scan']),
    allow('Nodes', tableArn('nodes'), ['dynamodb:Query', 'dynamodb:Scan']),
    allow('Backlog', [...[...queues].map(queueArn), ...more], ['sqs:GetQueueAttributes']),
    // These actions support no resources.
    allow('Signs', '*', ['cloudwatch:GetMetricData', 'lambda:ListEventSourceMappings']),
  ];
}

/** The labels are those by which the client knows the readers of mappings. */
function functionsOf({ settings, planApplier, history, reporter, scheduler, scaler }: Monitored): WatchedFunction[] {
  const late = lateSecondsOf(settings);
  const queue = (name: keyof typeof late): NonNullable<WatchedFunction['queue']> => ({ name, lateSeconds: late[name] });
  const of = (label: string, fn: lambda.IFunction | undefined, work: Partial<WatchedFunction>): WatchedFunction[] =>
    fn
      ? [{ label, functionName: fn.functionName, logGroup: (fn as lambda.Function).logGroup.logGroupName, ...work }]
      : [];
  return [
    ...of('plan applier', planApplier?.fn, {
      everyMinutes: settings.applier.upkeepMinutes,
      queue: { ...queue('plans'), mostMessages: PLAN_BACKLOG },
    }),
    ...of('task reaper', history?.reaper.fn, { readsStream: true }),
    ...of('task sweeper', history?.sweeper.fn, { queue: queue('sweep') }),
    ...of('task reporter', reporter?.fn, { everyMinutes: 1, queue: queue('reports') }),
    ...of('scheduler', scheduler?.fn, { everyMinutes: SERVICE_CHECK_MINUTES, queue: queue('evaluations') }),
    ...of('forwarder', scheduler?.forwarder, { readsStream: true, queue: queue('schedulerTimers') }),
    ...of('node scaler', scaler?.fn, { everyMinutes: settings.scaler.tickSeconds / 60 }),
  ];
}
