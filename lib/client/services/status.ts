import { BerthError, PermanentError } from '../../errors.ts';
import type { PoolName, ServiceId } from '../../ids.ts';
import { type Definition, SERVICE_MODES } from '../../model/definition.ts';
import type { ServiceStatus } from '../../model/service-status.ts';
import { type ServiceRef, slotNameOf } from '../../model/task.ts';
import type { Template } from '../../model/template.ts';
import { isGlobal } from '../../scheduler/placement/demand.ts';
import { readTemplates } from '../../scheduler/reads.ts';
import { replicasOf } from '../../scheduler/reconcile/replicas.ts';
import { runningTemplatesOf, type ServingOptions, type ServingTask, servingTasksOf } from '../../scheduler/serving.ts';
import { statusOf } from '../../scheduler/status.ts';
import { oneLine } from '../../schema.ts';
import { withOutlook } from '../agent-groups/outlook.ts';
import { type PoolGroups, poolGroupsOnce } from '../agent-groups/read.ts';
import { ownedGroupsOf, readDefinition, reading, releaseOf, ServiceNotFoundError } from '../stored/definitions.ts';
import { unheardNodes } from '../stored/unheard.ts';
import { systemTime } from '../system-time.ts';
import type { PoolSnapshot } from '../worker/snapshot.ts';
import type { Scheduled } from './apply.ts';
import { imageVolumeWarnings } from './image-volume-warnings.ts';
import { finished, Waiting } from './waiting.ts';

interface Seen {
  readonly definition: Definition;
  readonly status: ServiceStatus;
}

/** What all services of one poll share. */
interface PoolReads {
  readonly snapshot: PoolSnapshot;
  readonly groups: () => Promise<PoolGroups>;
}

/** `sound` has the templates that earlier polls have found. They are not read again. */
async function readStatus(
  { connection, worker }: Scheduled,
  ref: ServiceRef,
  { snapshot: pool, groups }: PoolReads,
  sound = new Map<string, Template>(),
): Promise<Seen | undefined> {
  // The tasks are read last, so that they are no older than what the record says of them.
  const { definition, record } = await reading(connection, (items) => items.readService(ref));
  if (!definition) return undefined;
  const { template } = definition;
  const found = sound.get(template) ?? (await reading(connection, (items) => items.readTemplate(ref.pool, template)));
  if (found) sound.set(template, found);
  const targets = record?.hasTargets ? await ownedGroupsOf(connection, ref) : undefined;
  const { tasks, damaged: unread = [] } = await worker.tasksByService(ref.pool, ref.serviceId);
  const damaged = new Map(unread.map(({ slotKey, taskId }) => [slotKey.slice(ref.pool.length + 1), taskId]));
  // After a rollout has turned back, the tasks run another release than that of the definition.
  const target = record?.rollout?.template === template ? record.rollout.target : template;
  const [unheard, release] = await Promise.all([
    unheardNodes(connection, pool),
    releaseOf(connection, ref.pool, target),
  ]);
  const scheduled = statusOf({
    definition,
    record,
    tasks,
    damaged,
    lacksTemplate: !found,
    template: found,
    targets,
    nodes: pool.nodes,
    unheard,
    now: systemTime(connection),
  });
  const status = await withOutlook(scheduled, record, groups);
  const { digest } = release;
  const running =
    target === template || !release.imageVolumes
      ? found
      : await reading(connection, (items) => items.readTemplate(ref.pool, target));
  const warnings = running ? imageVolumeWarnings(definition, release, running) : [];
  return { definition, status: { ...status, ...(digest && { digest }), ...(warnings.length > 0 && { warnings }) } };
}

export async function serviceStatus(client: Scheduled, ref: ServiceRef): Promise<ServiceStatus> {
  const snapshot = await client.worker.snapshot(ref.pool);
  const seen = await readStatus(client, ref, { snapshot, groups: poolGroupsOnce(client.connection, ref.pool) });
  if (!seen) throw new ServiceNotFoundError(ref);
  return seen.status;
}

export async function serviceStatuses(
  client: Scheduled,
  pool: PoolName,
  only?: readonly string[],
): Promise<ServiceStatus[]> {
  const snapshot = await client.worker.snapshot(pool);
  const groups = poolGroupsOnce(client.connection, pool);
  const statuses: ServiceStatus[] = [];
  for (const { name, mode } of await reading(client.connection, (items) => items.readDefinitionItems(pool))) {
    if (only && !only.includes(name)) continue;
    const ref = { pool, serviceId: name as ServiceId };
    try {
      const seen = await readStatus(client, ref, { snapshot, groups });
      if (seen) statuses.push(seen.status);
    } catch (error) {
      if (!(error instanceof PermanentError)) throw error;
      statuses.push(unreadable(ref, mode, error));
    }
  }
  return statuses;
}

/** Stands for a service whose definition or record is damaged, so that the list shows it and all the others. */
export function unreadable(ref: ServiceRef, mode: unknown, { message }: Error): ServiceStatus {
  const remedy = 'Restore that item of the Scheduler table, or delete it and run berth apply --force.';
  const cause = `The scheduler cannot manage it because ${oneLine(message, 300)}. ${remedy}`;
  return {
    ...ref,
    mode: SERVICE_MODES.find((known) => known === mode) ?? 'replicated',
    version: 0,
    template: '',
    condition: 'failing',
    summary: cause,
    cause,
    desired: 0,
    running: 0,
    updated: 0,
    slots: [],
  };
}

/** Thrown when services have not come to rest in time. The scheduler goes on with them. */
export class ServiceTimeoutError extends BerthError {
  static override readonly brand = 'ServiceTimeoutError';
  override readonly name = 'ServiceTimeoutError';
}

export interface ServiceWaitOptions {
  /** Milliseconds to wait. Default: no limit. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Services that end by themselves although they are no jobs, and for which `running` is not enough. */
  readonly untilComplete?: readonly string[];
  /** Called with the status of a service whenever its condition, its summary or one of its counts has changed. */
  readonly onProgress?: (status: ServiceStatus) => void;
}

export async function waitForServices(
  client: Scheduled,
  pool: PoolName,
  services: readonly ServiceId[],
  { timeoutMs = Number.POSITIVE_INFINITY, signal, onProgress, untilComplete = [] }: ServiceWaitOptions = {},
): Promise<ServiceStatus[]> {
  const began = client.connection.elapsed();
  const left = new Map(services.map((serviceId) => [serviceId, new Waiting(untilComplete.includes(serviceId))]));
  const latest = new Map<ServiceId, ServiceStatus>();
  const sound = new Map<string, Template>();
  const gist = (status: ServiceStatus | undefined) =>
    JSON.stringify({ ...status, slots: undefined, targets: undefined });
  for (let snapshot: PoolSnapshot | undefined; ; ) {
    snapshot = await client.worker.snapshot(pool, { since: snapshot });
    const groups = poolGroupsOnce(client.connection, pool);
    const results = [];
    for (const [serviceId, waiting] of left) {
      const seen = await readStatus(client, { pool, serviceId }, { snapshot, groups }, sound);
      if (!seen) {
        const removed = `service ${serviceId} was removed from pool ${pool} during the wait`;
        throw new ServiceNotFoundError({ pool, serviceId }, latest.has(serviceId) ? removed : undefined);
      }
      const { status, definition } = seen;
      if (gist(status) !== gist(latest.get(serviceId))) onProgress?.(status);
      latest.set(serviceId, status);
      const isOver = waiting.isOver(status, definition.update.monitorSeconds, systemTime(client.connection));
      results.push({ status, isOver });
    }
    for (const serviceId of finished(results)) left.delete(serviceId as ServiceId);
    if (left.size === 0) return services.flatMap((serviceId) => latest.get(serviceId) ?? []);
    const waited = client.connection.elapsed() - began;
    if (waited >= timeoutMs) {
      const states = [...left.keys()].map((serviceId) => `${serviceId}: ${latest.get(serviceId)?.summary}`);
      throw new ServiceTimeoutError(`timed out waiting, but the scheduler keeps working. ${states.join(' ')}`);
    }
    // Each poll reads every task, so a long wait polls less often.
    await client.connection.sleep(Math.min(250 + waited / 20, 5_000, timeoutMs - waited), signal);
  }
}

/** A published port of a task that runs. */
export interface Endpoint {
  readonly slot: string;
  readonly taskId: string;
  readonly nodeId: string;
  /** The port's `hostIp`, or the first address of the node, or else its host name. */
  readonly address: string;
  readonly port: number;
  /** The port in the container, which tells several ports of a task apart. */
  readonly target: number;
  readonly protocol: Template['ports'][number]['protocol'];
}

/**
 * If no task serves, it returns the stopped tasks that still run, as they do while their successors' images are pulled. It does not
 * ask for a successor, because the index by service may list that later than the stop.
 */
export async function serviceEndpoints({ connection, worker }: Scheduled, ref: ServiceRef): Promise<Endpoint[]> {
  const definition = await readDefinition(connection, ref);
  if (!definition) throw new ServiceNotFoundError(ref);
  const [{ tasks }, { nodes }] = await Promise.all([
    worker.tasksByService(ref.pool, ref.serviceId),
    worker.snapshot(ref.pool),
  ]);
  const readServing = async (options: ServingOptions): Promise<ServingTask[]> => {
    const hashes = runningTemplatesOf(tasks, options);
    const templates = await reading(connection, (items) => readTemplates(items, ref.pool, hashes));
    return servingTasksOf(tasks, nodes, templates, options);
  };
  const serving = await readServing({});
  const isWanted = !definition.removed && (isGlobal(definition.mode) || replicasOf(definition) > 0);
  return (serving.length === 0 && isWanted ? await readServing({ stopped: true }) : serving).flatMap(
    ({ task, ports }) =>
      ports.map(({ address, published: port, target, protocol }) => {
        const { taskId, nodeId } = task;
        return { slot: slotNameOf(task), taskId, nodeId, address, port, target, protocol };
      }),
  );
}
