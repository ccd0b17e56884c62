import * as z from 'zod/mini';
import type { PoolName } from '../ids.ts';
import { restoreUnknownAttributes, withUnknownAttributes } from '../model/additions.ts';
import { type Definition, definitionSchema } from '../model/definition.ts';
import { type ServiceName, serviceNameSchema } from '../model/service-names.ts';
import type { ServiceRef } from '../model/task.ts';
import { type Template, templateSchema } from '../model/template.ts';
import {
  type Blocked,
  blockedSchema,
  type Notice,
  noticeSchema,
  recordSchema,
  type SchedulerRecord,
} from '../scheduler/record.ts';
import { type Trouble, troubleSchema } from '../scheduler/state/record.ts';
import type { Item } from './dynamo.ts';
import { fromItem } from './stored.ts';

/**
 * The items of the Scheduler table. Each kind has a partition for each pool, so that agents can be allowed the templates,
 * names and targets of their pool and nothing else.
 */

export const SCHEDULER_KINDS = [
  'definitions',
  'templates',
  'records',
  'blocked',
  'notices',
  'volumes',
  'names',
  'targets',
  'troubles',
  'stacks',
] as const;
export type SchedulerKind = (typeof SCHEDULER_KINDS)[number];

export interface SchedulerKey {
  readonly poolKind: string;
  /** The item's name within its kind, such as the id of a service or the hash of a template. */
  readonly name: string;
}

export function schedulerPartition(pool: PoolName, kind: SchedulerKind): string {
  return `${pool}#${kind}`;
}

export function schedulerKey(pool: PoolName, kind: SchedulerKind, name: string): SchedulerKey {
  return { poolKind: schedulerPartition(pool, kind), name };
}

export function troubleItem(pool: PoolName, trouble: Trouble): Item {
  return { ...trouble, ...schedulerKey(pool, 'troubles', trouble.serviceId) };
}

export function troubleFromItem(item: Item): Trouble {
  return fromItem(troubleSchema, item, `trouble of service ${String(item.name)}`);
}

export function definitionItem(definition: Definition): Item {
  return {
    ...restoreUnknownAttributes(definition),
    ...schedulerKey(definition.pool, 'definitions', definition.serviceId),
  };
}

/** Not strict, so that an item can be parsed with its key. */
const storedDefinitionSchema = z.object(definitionSchema.shape);

/** Throws PermanentError if the item is damaged, like the other readers here. */
export function definitionFromItem(item: Item): Definition {
  const definition = fromItem(storedDefinitionSchema, item, `definition of service ${String(item.name)}`);
  return withUnknownAttributes(definition, item, (name) => name === 'poolKind' || name === 'name');
}

/** Builds a template's item. It is stored as a JSON string, since users choose the names of variables and labels. */
export function templateItem(pool: PoolName, hash: string, template: Template): Item {
  return { ...schedulerKey(pool, 'templates', hash), json: JSON.stringify(template) };
}

export function templateFromItem({ name, json }: Item): Template {
  return fromItem(templateSchema, parsedOrInvalid(json), `template ${String(name)}`);
}

function parsedOrInvalid(json: unknown): Item {
  try {
    return JSON.parse(String(json));
  } catch {
    // An array fails the caller's schema check, whose error names the damaged template. A SyntaxError would not.
    return [];
  }
}

export function recordItem({ pool, serviceId }: ServiceRef, record: SchedulerRecord): Item {
  return { ...restoreUnknownAttributes(record), ...schedulerKey(pool, 'records', serviceId) };
}

export function recordFromItem({ poolKind: _partition, name, ...item }: Item): SchedulerRecord {
  return withUnknownAttributes(fromItem(recordSchema, item, `record of service ${String(name)}`), item);
}

export function blockedItem(pool: PoolName, blocked: Blocked): Item {
  return { ...blocked, ...schedulerKey(pool, 'blocked', blocked.serviceId) };
}

export function blockedFromItem(item: Item): Blocked {
  return fromItem(blockedSchema, item, `blocked slots of service ${String(item.name)}`);
}

export function noticeItem(pool: PoolName, notice: Notice): Item {
  return { ...notice, ...schedulerKey(pool, 'notices', notice.serviceId) };
}

export function noticeFromItem(item: Item): Notice {
  return fromItem(noticeSchema, item, `notice of service ${String(item.name)}`);
}

export function nameItem(pool: PoolName, name: ServiceName): Item {
  return { ...name, ...schedulerKey(pool, 'names', name.serviceId) };
}

export function nameFromItem(item: Item): ServiceName {
  return fromItem(serviceNameSchema, item, `name of service ${String(item.name)}`);
}

/**
 * The key of the item that agents poll to learn that a service name of the pool has changed. It is no valid service id.
 */
export function namesStampKey(pool: PoolName): SchedulerKey {
  return schedulerKey(pool, 'names', '#stamp');
}
