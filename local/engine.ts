import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CLUSTERS_ENV, TABLES, type TableName, type TableNames, tableNamesFromEnv } from '../lib/store/tables.ts';
import { type Clock, systemClock } from '../lib/time.ts';
import { AccessControl } from '../sim/iam/access-control.ts';
import { agentEnvironment, agentKey } from './agent-keys.ts';
import { Cleanup } from './cleanup.ts';
import type { CreatedQueue } from './create-queues.ts';
import { type DataDirectory, openDataDirectory } from './data-directory.ts';
import type { Meter } from './dynamodb/meter.ts';
import type { PartitionLimits } from './dynamodb/partition-throughput.ts';
import { createTables, startDynamoDb, startMeter } from './dynamodb/start-dynamodb.ts';
import { type BusEvent, startEventBus } from './event-bus/server.ts';
import type { EventSourceContext } from './event-sources/event-source.ts';
import { EventSources } from './event-sources/event-sources.ts';
import { mappedSources, ruleSources, scheduledSources } from './event-sources/start.ts';
import { CheckpointStore } from './event-sources/stream-progress.ts';
import { ENGINE_ENV, engineMark, type ForeignEndpoints, foreignEndpoints } from './foreign-endpoint.ts';
import { readFormerPorts, storePorts } from './former-ports.ts';
import { ACCOUNT_CONCURRENCY } from './functions/concurrency.ts';
import type { FunctionRunner } from './functions/function-runner.ts';
import type { MovableClock } from './functions/movable-clock.ts';
import { startFunctions } from './functions/start-functions.ts';
import { startLambdaApi } from './lambda-api/server.ts';
import { clientEnvironment, type EksEndpoints, type Endpoints } from './local-environment.ts';
import { LogFile, type LogLine } from './log.ts';
import { migrateAtStart } from './migrate-data.ts';
import { sqsOnDemand } from './start-sqs.ts';
import { synthesize } from './synthesize.ts';
import { readCloudAssembly } from './template/cloud-assembly.ts';
import { defineEventBuses } from './template/event-buses.ts';
import { checkEventSources } from './template/execution-roles.ts';
import { checkTypes } from './template/known-types.ts';
import { defineRoles } from './template/roles.ts';
import { Resources } from './template/scope.ts';

export const REGION = 'us-east-1';
export const ACCOUNT = '000000000000';
/** Limit of concurrent invocations of a function: more than a developer's machine has cores. */
const MAX_CONCURRENCY = 8;
const GRACE_MS = 10_000;

export interface EngineOptions {
  /** Directory that keeps tables and queues over a restart. Default: they are in memory and end with the engine. */
  readonly dataDir?: string | undefined;
  /** Directory of a cloud assembly, as `synthesize` writes it. Default: that of the build. */
  readonly assembly?: string | undefined;
  /** True to run the build's assembly with `"scheduler": true`. Default false. */
  readonly scheduler?: boolean | undefined;
  /** True to run the build's assembly whose node scaler has the agent groups and no cluster. It has the scheduler. Default false. */
  readonly machines?: boolean | undefined;
  /** Functions whose event sources wait for `eventSources.resume`. Default: none. */
  readonly paused?: 'all' | readonly string[] | undefined;
  /** Milliseconds for which `stop` waits for running invocations before it ends them. Default 10,000. */
  readonly graceMs?: number | undefined;
  /** Called before each step of the start. */
  readonly onProgress?: ((step: string) => void) | undefined;
  readonly onLog?: ((line: LogLine) => void) | undefined;
  /**
   * Clock for visibility time-outs, batching windows and the ages of stream records. A test can move it instead of waiting.
   * Default: the system's.
   */
  readonly clock?: Clock | undefined;
  /** Clock for schedules and for the code of functions. Default: the system's. */
  readonly functionClock?: MovableClock | undefined;
  /**
   * Endpoints of `startSimulatedEks`. Default: none. Then the node scaler finds no cluster, and its schedule does not run.
   */
  readonly eks?: EksEndpoints | undefined;
  /**
   * Lambda's quota for concurrent invocations of all functions together. More are throttled. Default 1,000, as for most
   * accounts; new ones may have only 10.
   */
  readonly accountConcurrency?: number | undefined;
  /**
   * True to load every function at the start, so that an invalid bundle fails then and the first event does not wait.
   * Default: true with an `assembly`. Otherwise a function is loaded for its first event, as on Lambda.
   */
  readonly warm?: boolean | undefined;
  /** For tests of another runtime: the path of a bundled script that takes the place of `environment-worker.ts`. */
  readonly workerScript?: string | undefined;
  /** Processes that one function may have on this machine. Further invocations wait. Default 8. */
  readonly maxConcurrency?: number | undefined;
  /**
   * Milliseconds after which eventually consistent reads of DynamoDB see a write. Default 0. On AWS it is usually less than a
   * second, and has no bound.
   */
  readonly readLagMs?: number | undefined;
  /** Capacity units that a partition key of DynamoDB carries in a second. Default: those of AWS. */
  readonly partitionLimits?: PartitionLimits | undefined;
  /** True to run the schedules of the template. Default false, so that tests get no sweeps that they did not ask for. */
  readonly schedules?: boolean | undefined;
  /** Sends the events of AWS for the rules of the template: the `machines` of a simulated cluster. Default: none come. */
  readonly awsEvents?: { onEvent(listener: (event: unknown) => void): void } | undefined;
  /** Called with every event that a function sends to the event bus. */
  readonly onEvent?: ((event: BusEvent) => void) | undefined;
}

export interface Engine {
  /** URLs for clients. Requests to `dynamodb` are metered as those of `client`. */
  readonly endpoints: Endpoints;
  /** Services that the engine uses but has not started. Their data survive it. */
  readonly foreign: ForeignEndpoints;
  readonly region: string;
  readonly dataDir: string | undefined;
  /** True if programs that have the variables of the data directory's last engine need the new ones. */
  readonly hasMoved: boolean;
  /** Environment variables for clients: endpoints, credentials, names of tables and queues, and clusters. */
  readonly env: Readonly<Record<string, string>>;
  /** `env` for a session of the role `BERTH_AGENT_ROLE`, which may do what docs/policies/agent.json allows. */
  agentEnv(session: string): Readonly<Record<string, string>>;
  /** Who may do what. A session that is added here has only the permissions of its policies. */
  readonly access: AccessControl;
  readonly tables: TableNames;
  readonly queues: ReadonlyMap<string, CreatedQueue>;
  readonly meter: Meter;
  /** The functions by short name: `PlanApplier`. */
  readonly functions: ReadonlyMap<string, FunctionRunner>;
  readonly eventSources: EventSources;
  /**
   * Deletes the items that have expired by `functionClock`, as TTL does: the stream marks the deletes as the service's own.
   * Returns their number. Items expire only when this is called.
   */
  expire(): Promise<number>;
  /** Settles with the reason when the engine cannot go on. */
  readonly failed: Promise<Error>;
  /** Waits for running invocations, at most `graceMs`, and ends all processes and servers. Removes temporary files. */
  stop(): Promise<void>;
}

/**
 * Starts the whole system on this machine as the template says: DynamoDB, SQS, the functions and their event sources. All
 * ports are free ones of the loopback address, so several engines can run at a time. With a data directory, it prefers
 * the ports that it had before. If this process ends without `stop`,
 * even by `kill -9`, only the data directory remains.
 *
 * @throws Error when the data directory is in use or cannot be migrated, there is no DynamoDB for this platform, or the engine does not support a
 * part of the template. Nothing remains then
 */
export async function startEngine(options: EngineOptions = {}): Promise<Engine> {
  const cleanup = new Cleanup();
  try {
    return await start(options, cleanup);
  } catch (error) {
    await cleanup.run();
    throw error;
  }
}

async function start(options: EngineOptions, cleanup: Cleanup): Promise<Engine> {
  const progress = options.onProgress ?? (() => undefined);
  const data = options.dataDir === undefined ? undefined : openData(options.dataDir, cleanup);
  const log = startLog(options, data, cleanup);
  const foreign = foreignServices(progress);
  const former = data && readFormerPorts(data.portsFile, progress);

  progress('starting DynamoDB');
  const temporary = mkdtempSync(join(tmpdir(), 'berth-engine-'));
  cleanup.add(() => rmSync(temporary, { recursive: true, force: true }));
  const database = { endpoint: foreign.dynamodb, temporary, file: data?.databaseFile };
  const dynamodb = await startDynamoDb(database, cleanup);

  const assembly = options.assembly ?? (await synthesized(temporary, options, progress));
  const resources = new Resources(readCloudAssembly(assembly), { region: REGION, account: ACCOUNT });
  checkTypes(resources.stacks);

  progress('creating tables and queues');
  const access = options.eks?.access ?? new AccessControl(ACCOUNT);
  const queues = { endpoint: foreign.sqs, journalFile: data?.queuesFile, clock: options.clock ?? systemClock, access };
  const startQueues = sqsOnDemand(resources, { ...queues, preferredPort: former?.sqs }, cleanup);
  await migrateAtStart({ data, resources, url: dynamodb.url, sqs: startQueues }, progress);
  const streams = await createTables(resources, dynamodb.url, cleanup);
  const meter = await startMeter(resources, { ...options, url: dynamodb.url, streams, access }, cleanup);
  const sqs = await startQueues();

  defineEventBuses(resources);
  defineRoles(resources);

  progress('starting functions');
  const bus = await startEventBus((event) => {
    log('event-bus', 'stdout', JSON.stringify(event));
    options.onEvent?.(event);
  }, access);
  cleanup.add(() => bus.close());
  const { eks, functionClock: clock, accountConcurrency = ACCOUNT_CONCURRENCY } = options;
  const functions = await startFunctions(
    resources,
    {
      temporary,
      meter,
      access,
      sqs,
      eventBus: bus.url,
      eks,
      clock,
      maxConcurrency: options.maxConcurrency ?? MAX_CONCURRENCY,
      accountConcurrency,
      warm: options.warm ?? options.assembly !== undefined,
      workerScript: options.workerScript,
      onOutput: log,
    },
    cleanup,
  );
  checkEventSources(resources);
  const checkpoints = new CheckpointStore(data?.checkpointsFile);
  const services = { resources, sqs, streams, checkpoints, functions: [...functions.values()] };
  const eventSources = startEventSources(options, services, log, cleanup);
  const lambda = await startLambdaApi(eventSources.all, access, former?.lambda);
  cleanup.add(() => lambda.close());

  const endpoints = { dynamodb: await meter.endpointFor('client', former?.dynamodb), sqs: sqs.url };
  const hasMoved =
    data !== undefined && storePorts(data.portsFile, { ...endpoints, ...eks, lambda: lambda.url }, former);
  const env = {
    ...clientEnvironment({ ...endpoints, eks }, REGION),
    AWS_ENDPOINT_URL_LAMBDA: lambda.url,
    [ENGINE_ENV]: engineMark(Object.values(endpoints)),
    ...resources.environmentOutputs(),
    ...agentEnvironment(access),
    // The configured cluster exists only if EKS is simulated.
    ...(eks === undefined ? { [CLUSTERS_ENV]: '' } : {}),
  };
  return {
    endpoints,
    foreign,
    region: REGION,
    dataDir: data?.path,
    hasMoved,
    env,
    agentEnv: (session) => ({ ...env, AWS_ACCESS_KEY_ID: agentKey(access, session) }),
    access,
    get tables() {
      return tableNamesFromEnv(
        env,
        (Object.keys(TABLES) as TableName[]).filter((name) => name !== 'scheduler' || TABLES[name].env in env),
      );
    },
    queues: new Map(sqs.queues.map((queue) => [queue.name, queue])),
    meter,
    functions,
    eventSources,
    expire: () => streams.expire(clock?.now() ?? systemClock()),
    failed: Promise.race([dynamodb.failed, sqs.failed]),
    stop: () => cleanup.run(),
  };
}

type Log = (source: string, stream: LogLine['stream'], line: string, requestId?: string | undefined) => void;

function openData(path: string, cleanup: Cleanup): DataDirectory {
  const data = openDataDirectory(path);
  cleanup.add(() => data.release());
  return data;
}

function foreignServices(progress: (step: string) => void): ForeignEndpoints {
  const { dynamodb, sqs, notUsed } = foreignEndpoints(process.env);
  if (notUsed.length > 0) {
    const [names, are] = [notUsed.join(' and '), notUsed.length > 1 ? 'are' : 'is'];
    progress(`${names} of berth.env ${are} not used, because that file belongs to another engine`);
  }
  return { dynamodb, sqs };
}

function startLog(options: EngineOptions, data: DataDirectory | undefined, cleanup: Cleanup): Log {
  const file = data && new LogFile(data.logFile);
  cleanup.add(() => file?.close());
  return (source, stream, line, requestId) => {
    const entry: LogLine = { at: systemClock(), source, stream, requestId, line };
    file?.write(entry);
    options.onLog?.(entry);
  };
}

async function synthesized(
  temporary: string,
  { scheduler = false, machines = false }: EngineOptions,
  progress: (step: string) => void,
): Promise<string> {
  progress('reading the templates and the functions');
  const directory = join(temporary, 'assembly');
  await synthesize(directory, { scheduler, machines });
  return directory;
}

function startEventSources(
  options: EngineOptions,
  services: Pick<EventSourceContext, 'resources' | 'sqs' | 'streams' | 'checkpoints' | 'functions'>,
  log: Log,
  cleanup: Cleanup,
): EventSources {
  const { paused, graceMs = GRACE_MS, clock = systemClock, functionClock, schedules } = options;
  const context: EventSourceContext = {
    ...services,
    clock,
    scheduleClock: () => functionClock?.now() ?? systemClock(),
    onProblem: (functionName, problem) => log(functionName, 'platform', problem),
  };
  const needingEks = services.functions
    .filter(({ definition }) => definition.environment[CLUSTERS_ENV] !== undefined)
    .map(({ definition }) => definition.name);
  const canRun = (functionName: string) => options.eks !== undefined || !needingEks.includes(functionName);
  const rules = ruleSources(context).filter(({ functionName }) => options.awsEvents && canRun(functionName));
  for (const rule of rules) options.awsEvents?.onEvent((event) => rule.put(event));
  const eventSources = new EventSources([
    ...mappedSources(context),
    ...rules,
    ...scheduledSources(context).filter(({ functionName }) => schedules && canRun(functionName)),
  ]);
  cleanup.add(() => eventSources.stop(graceMs));
  for (const source of eventSources.all) {
    if (paused !== 'all' && !paused?.includes(source.functionName)) source.resume();
  }
  return eventSources;
}
