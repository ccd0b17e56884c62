import { Duration } from 'aws-cdk-lib';
import * as lambda from 'aws-cdk-lib/aws-lambda';
import { SqsDlq } from 'aws-cdk-lib/aws-lambda-event-sources';
import { Construct } from 'constructs';
import { BerthFunction, type VpcSettings } from '../berth-function.ts';
import type { Settings } from '../settings.ts';
import { STREAM_FILTERS } from './stream-filters.ts';
import { taskReaperStatements } from './task-reaper-policy.ts';

interface TaskReaperProps {
  readonly prefix: string;
  readonly settings: Settings;
  readonly vpc: VpcSettings | undefined;
  readonly streamArn: string;
}

/** The task reaper: its function, and the filtered stream of the tasks as its source. */
export class TaskReaper extends Construct {
  readonly fn: lambda.Function;
  readonly source: lambda.EventSourceMapping;

  constructor(scope: Construct, id: string, { prefix, settings: { reaper }, vpc, streamArn }: TaskReaperProps) {
    super(scope, id);
    const made = new BerthFunction(this, 'Reaper', {
      prefix,
      name: 'task-reaper',
      description: 'Berth: deletes old tasks from slots that have changed',
      memoryMiB: reaper.memoryMiB,
      timeoutSeconds: reaper.timeoutSeconds,
      tables: ['tasks', 'services', 'nodes', 'pools', 'history'],
      queues: [],
      vpc,
      statements: (resources) => taskReaperStatements(resources, streamArn),
    });
    this.fn = made.fn;
    this.source = this.fn.addEventSourceMapping('Tasks', {
      eventSourceArn: streamArn,
      // Changes during the creation of the mapping must not be missed. Older records only cost a read.
      startingPosition: lambda.StartingPosition.TRIM_HORIZON,
      batchSize: reaper.batchSize,
      maxBatchingWindow: Duration.seconds(reaper.batchingWindowSeconds),
      parallelizationFactor: reaper.parallelizationFactor,
      retryAttempts: reaper.maxRetries,
      maxRecordAge: Duration.seconds(reaper.maxRecordAgeSeconds),
      bisectBatchOnError: true,
      reportBatchItemFailures: true,
      onFailure: new SqsDlq(made.queue('reaperFailures')),
      filters: STREAM_FILTERS.map((pattern) => ({ pattern: JSON.stringify(pattern) })),
      metricsConfig: { metrics: [lambda.MetricType.EVENT_COUNT] },
    });
  }
}
