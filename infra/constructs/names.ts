import { Stack } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type QueueName, queuePhysicalName, type TableName, tablePhysicalName } from '../../lib/store/tables.ts';

export {
  QUEUE_IDS,
  type QueueName,
  queuePhysicalName,
  tablePhysicalName,
} from '../../lib/store/tables.ts';

/** The ARNs of a deployment's tables and queues. */
export interface StateArns {
  tableArn(table: TableName): string;
  queueArn(queue: QueueName): string;
}

/** ARNs in the account and region of `scope`. They are composed from names, so using one ties no stack to another. */
export function stateArns(scope: Construct, prefix: string): StateArns {
  const stack = Stack.of(scope);
  return {
    tableArn: (table) =>
      stack.formatArn({ service: 'dynamodb', resource: 'table', resourceName: tablePhysicalName(prefix, table) }),
    queueArn: (queue) => stack.formatArn({ service: 'sqs', resource: queuePhysicalName(prefix, queue) }),
  };
}

/** Logical id of the event bus. Never change it: the bus would be replaced, and its rules would be lost. */
export const EVENT_BUS_ID = 'EventBus';

/** Physical name of the event bus: the prefix itself. */
export function eventBusPhysicalName(prefix: string): string {
  return prefix;
}

export function eventBusArnOf(scope: Construct, prefix: string): string {
  return Stack.of(scope).formatArn({
    service: 'events',
    resource: 'event-bus',
    resourceName: eventBusPhysicalName(prefix),
  });
}

/** Name of the queue for events that the bus cannot encrypt or decrypt. */
export function deadEventsPhysicalName(prefix: string): string {
  return `${prefix}-events-dead`;
}

/**
 * Name of the node scaler's role. It names the region, because names of roles are unique in an account: the same prefix can
 * be used in two regions. IAM allows 64 characters, and the longest prefix and region take 59.
 */
export function nodeScalerRoleName(prefix: string, region: string): string {
  return `${prefix}-node-scaler-${region}`;
}

/**
 * Name of the dashboard. It names the region for the same reason: the dashboards of an account are one list for all regions,
 * and a deployment to a second region would overwrite that of the first.
 */
export function dashboardName(prefix: string, region: string): string {
  return `${prefix}-${region}`;
}

/** Name under which the state stack exports the ARN of a table's stream, the only thing that no name leads to. */
export function streamExport(prefix: string, table: TableName): string {
  return `${tablePhysicalName(prefix, table)}StreamArn`;
}

/** Description of each state stack, by which `npm run diff` finds all Berths of an account and region. */
export const STATE_DESCRIPTION = 'Berth: tables and queues. Kept when the stack is deleted.';
