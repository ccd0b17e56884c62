import type { NodeId, PoolName, ServiceId } from '../ids.ts';
import type { Definition } from '../model/definition.ts';
import { isLive, type Task } from '../model/task.ts';
import type { Template } from '../model/template.ts';
import { onlyOnce } from '../node-scaler/context/tick-context.ts';
import { budgetOf } from '../scheduler/reconcile/budget.ts';
import { isUnderWay } from '../scheduler/reconcile/rollout.ts';
import { type SlotTask, slotTasksOf } from '../scheduler/reconcile/slot-view.ts';
import { type Progress, progressOf } from '../scheduler/state/progress.ts';
import type { AgentTables, PoolWork } from './ports.ts';

/** A service with what the scheduler has last seen of its slots. */
export interface ServiceHealth {
  readonly definition: Definition;
  readonly progress: Progress;
}

export type PoolHealth = ReadonlyMap<ServiceId, ServiceHealth>;

/** Reads that a tick makes only if a task is moving, could move or keeps failing. Each can throw a CallError. */
export interface HealthReads {
  services(): Promise<PoolHealth>;
  liveTasksOn(node: NodeId): Promise<SlotTask[]>;
  templatesOf(tasks: readonly SlotTask[]): Promise<Template[]>;
}

export function healthReads(tables: AgentTables, pool: PoolName, { definitions, templates }: PoolWork): HealthReads {
  const tasks = new Map<NodeId, Promise<readonly Task[]>>();
  return {
    services: onlyOnce(async () => {
      const records = await tables.readRecords(pool);
      return new Map(
        definitions.flatMap((definition) => {
          const { serviceId, removed, template } = definition;
          const record = records.get(serviceId);
          return record && !removed ? [[serviceId, { definition, progress: progressOf(record, template) }]] : [];
        }),
      );
    }),
    async liveTasksOn(node) {
      const read = tasks.get(node) ?? tables.readTasks(pool, node);
      tasks.set(node, read);
      return slotTasksOf((await read).filter(isLive));
    },
    async templatesOf(some) {
      const hashes = [...new Set(some.flatMap(({ template }) => template ?? []))].sort();
      const read = await Promise.all(hashes.map((hash) => templates.get(hash) ?? tables.readTemplate(pool, hash)));
      return read.flatMap((template) => template ?? []);
    },
  };
}

export function isHealthy({ progress: { down, failing, unknown } }: ServiceHealth, slot: number): boolean {
  return !down.has(slot) && !failing.has(slot) && !unknown.has(slot);
}

export function healthyReplicas({ definition, progress: { down, failing, unknown } }: ServiceHealth): number {
  return definition.replicas - new Set([...down, ...failing, ...unknown]).size;
}

export function onlyReplicaText(serviceId: ServiceId): string {
  return `${serviceId} has no other healthy replica, and would be down during a move; \`order: start-first\` in its update_config would allow the move`;
}

/**
 * Returns why a service's tasks should not be moved now: it is being updated, or unhealthy replicas use up its disruption
 * budget.
 */
export function whyServiceCannotMove(service: ServiceHealth): string | undefined {
  const { definition, progress } = service;
  const { serviceId } = definition;
  if (healthyReplicas(service) <= 0) return undefined;
  if (isUnderWay(progress.rollout) && progress.moves.size > 0) return `${serviceId} is being updated`;
  if (budgetOf(definition, progress).spentOn.size === 0) return undefined;
  const what = progress.rollout.state === 'paused' ? 'its update is paused' : 'others are unhealthy';
  return `no replica of ${serviceId} can move while ${what}`;
}
