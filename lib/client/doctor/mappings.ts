import type { EventSourceMappingConfiguration } from '@aws-sdk/client-lambda';
import { limitedClient } from '../../aws/requests.ts';
import { type QueueName, queuePhysicalName, type TableName, tablePhysicalName } from '../../store/tables.ts';
import { configOf, type Env } from '../connection.ts';

/** Finds the event source mappings of a deployment. */

/** The jobs that have event source mappings. */
export type MappedJob = 'plan applier' | 'task reporter' | 'task reaper' | 'scheduler';

/**
 * CloudFormation makes up the names of the functions, so a mapping is known by its source. A stream can have several
 * readers, which differ in the queue that gets their failures.
 */
type Source = { readonly queue: QueueName } | { readonly table: TableName; readonly failures: QueueName };

interface Wanted {
  readonly job: MappedJob;
  /** The function that it invokes. */
  readonly reader: string;
  readonly source: Source;
}

const forwarded = (source: Source): Wanted => ({ job: 'scheduler', reader: 'forwarder', source });

export const MAPPINGS = {
  plans: { job: 'plan applier', reader: 'plan applier', source: { queue: 'plans' } },
  reports: { job: 'task reporter', reader: 'task reporter', source: { queue: 'reports' } },
  oldTasks: { job: 'task reaper', reader: 'task reaper', source: { table: 'tasks', failures: 'reaperFailures' } },
  sweeps: { job: 'task reaper', reader: 'task sweeper', source: { queue: 'sweep' } },
  definitions: forwarded({ table: 'scheduler', failures: 'schedulerFailures' }),
  evaluations: { job: 'scheduler', reader: 'scheduler', source: { queue: 'evaluations' } },
  nodes: forwarded({ table: 'nodes', failures: 'schedulerFailures' }),
  tasks: forwarded({ table: 'tasks', failures: 'schedulerFailures' }),
  timers: forwarded({ queue: 'schedulerTimers' }),
} as const satisfies Record<string, Wanted>;

export type MappingName = keyof typeof MAPPINGS;

export interface Mapping {
  readonly name: MappingName;
  readonly job: MappedJob;
  /** `queue Berth-plans.fifo to the plan applier`. */
  readonly label: string;
  /** Undefined if Lambda has no such mapping. */
  readonly found?: FoundMapping | undefined;
}

interface FoundMapping {
  readonly uuid: string;
  /** `Enabled`, `Disabled`, or one of the states between them. */
  readonly state: string;
  readonly functionName: string;
  /** What Lambda says about its last poll of a stream, such as `PROBLEM: Function call failed`. */
  readonly lastResult?: string | undefined;
}

/** States from which a mapping becomes `Enabled` by itself. */
export function isStarting({ found }: Mapping): boolean {
  return ['Creating', 'Enabling', 'Updating'].includes(found?.state ?? '');
}

export function isEnabled({ found }: Mapping): boolean {
  return found?.state === 'Enabled';
}

/** True if the mapping is disabled or gone, and will not become `Enabled` by itself. */
export function isOff(mapping: Mapping): boolean {
  return !isEnabled(mapping) && !isStarting(mapping);
}

/** True if Lambda reports that it cannot poll the stream. A failure of the function is not meant: that report outlasts it. */
export function isUnableToRead(mapping: Mapping): boolean {
  return isEnabled(mapping) && /^PROBLEM(?!: Function call failed)/.test(mapping.found?.lastResult ?? '');
}

/** Every mapping that a deployment can have, with the one of `listed` that it is. */
export function mappingsIn(listed: readonly EventSourceMappingConfiguration[], prefix: string): Mapping[] {
  const isQueue = (arn: string | undefined, queue: QueueName): boolean =>
    arn?.split(':')[2] === 'sqs' && arn.endsWith(`:${queuePhysicalName(prefix, queue)}`);
  const reads = (source: Source, { EventSourceArn: arn, DestinationConfig }: EventSourceMappingConfiguration) =>
    'queue' in source
      ? isQueue(arn, source.queue)
      : arn?.includes(`:table/${tablePhysicalName(prefix, source.table)}/stream/`) &&
        isQueue(DestinationConfig?.OnFailure?.Destination, source.failures);
  return (Object.entries(MAPPINGS) as [MappingName, Wanted][]).map(([name, { job, reader, source }]) => {
    const from =
      'queue' in source
        ? `queue ${queuePhysicalName(prefix, source.queue)}`
        : `the stream of ${tablePhysicalName(prefix, source.table)}`;
    const all = listed.filter((one) => reads(source, one));
    // While a deployment replaces a mapping, both are listed.
    const one = all.find(({ State }) => State === 'Enabled') ?? all[0];
    const found = one && {
      uuid: one.UUID ?? '',
      state: one.State ?? 'unknown',
      functionName: one.FunctionArn?.split(':')[6] ?? '',
      lastResult: one.LastProcessingResult,
    };
    return { name, job, label: `${from} to the ${reader}`, found };
  });
}

/** Lists the mappings of the region, a hundred with each request. */
export async function readMappings(env: Env, prefix: string): Promise<Mapping[]> {
  const { LambdaClient, paginateListEventSourceMappings } = await import('@aws-sdk/client-lambda');
  const client = limitedClient(LambdaClient, configOf(env, env.AWS_ENDPOINT_URL_LAMBDA));
  try {
    const listed: EventSourceMappingConfiguration[] = [];
    for await (const page of paginateListEventSourceMappings({ client }, {})) {
      listed.push(...(page.EventSourceMappings ?? []));
    }
    return mappingsIn(listed, prefix);
  } finally {
    client.destroy();
  }
}
