import { DeleteCommand, PutCommand } from '@aws-sdk/lib-dynamodb';
import { abortable } from '../aws/requests.ts';
import { type ServiceTargets, serviceTargetsSchema } from '../model/targets.ts';
import type { SchedulerStore } from '../scheduler/ports.ts';
import { batchReadTable } from './batch-read.ts';
import type { Item } from './dynamo.ts';
import { unlessDamaged } from './node-reads.ts';
import { queryPartition } from './pages.ts';
import { schedulerKey, schedulerPartition } from './scheduler-items.ts';
import { isWritten, type SchedulerTable } from './scheduler-table.ts';
import { fromItem } from './stored.ts';
import { versionCondition } from './writes.ts';

export type TargetItems = Pick<SchedulerStore, 'readTargets' | 'readPoolTargets' | 'writeTargets'>;

export function targetsFromItem(item: Item): ServiceTargets {
  return fromItem(serviceTargetsSchema, item, `targets of service ${String(item.name)}`);
}

/** The items of the Scheduler table that say which targets of load balancers Berth owns. */
export function targetItems(db: Omit<SchedulerTable, 'templates'>): TargetItems {
  const { dynamo, table: TableName, signal } = db;
  return {
    async readTargets({ pool, serviceId }) {
      const [item] = await batchReadTable(db, TableName, [schedulerKey(pool, 'targets', serviceId)]);
      return item && targetsFromItem(item);
    },
    async readPoolTargets(pool) {
      const items = await queryPartition(db, TableName, ['poolKind', schedulerPartition(pool, 'targets')]);
      return items.flatMap((item) => unlessDamaged(targetsFromItem, item) ?? []);
    },
    writeTargets({ pool, serviceId }, targets, before = 0) {
      const Key = schedulerKey(pool, 'targets', serviceId);
      const common = { TableName, ...versionCondition('name', before) };
      if (!targets) return isWritten(dynamo.send(new DeleteCommand({ ...common, Key }), abortable(signal)));
      return isWritten(dynamo.send(new PutCommand({ ...common, Item: { ...targets, ...Key } }), abortable(signal)));
    },
  };
}
