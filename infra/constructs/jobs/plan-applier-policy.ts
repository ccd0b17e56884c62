import type * as iam from 'aws-cdk-lib/aws-iam';
import { allow, allowReceiving, type FunctionResources } from '../berth-function.ts';

/**
 * All permissions of the plan applier besides logs and traces. Each action of a transaction needs the permission of the
 * plain request (`PutItem`, `UpdateItem`). A test compares the list with what the function sends.
 */
export function planApplierStatements(
  { tableArn, queueArn }: Pick<FunctionResources, 'tableArn' | 'queueArn'>,
  eventBusArn: string,
): iam.PolicyStatement[] {
  return [
    // Volumes of a pool are items of this table too. The schedule scans it for open plans.
    allow('Pools', tableArn('pools'), [
      'dynamodb:BatchGetItem',
      'dynamodb:GetItem',
      'dynamodb:PutItem',
      'dynamodb:Scan',
      'dynamodb:UpdateItem',
    ]),
    // The query shows whether a pool that is marked as removed has a node after all.
    allow('Nodes', tableArn('nodes'), [
      'dynamodb:BatchGetItem',
      'dynamodb:PutItem',
      'dynamodb:Query',
      'dynamodb:UpdateItem',
    ]),
    // A slot is queried for a placement with `replaces`. The applier deletes no task.
    allow('Tasks', tableArn('tasks'), ['dynamodb:BatchGetItem', 'dynamodb:PutItem', 'dynamodb:Query']),
    // A result is put once, and never changed or deleted.
    allow('Plans', tableArn('plans'), ['dynamodb:BatchGetItem', 'dynamodb:GetItem', 'dynamodb:PutItem']),
    // Besides the windows, this table has the unsent events and the deliveries without progress.
    allow('Rejections', tableArn('rejections'), [
      'dynamodb:BatchGetItem',
      'dynamodb:DeleteItem',
      'dynamodb:PutItem',
      'dynamodb:Query',
      'dynamodb:UpdateItem',
    ]),
    allow('ResumePlans', queueArn('plans'), ['sqs:SendMessage']),
    allowReceiving('ReceivePlans', queueArn('plans')),
    // Plans that were not applied become visible again early.
    allow('ReturnPlans', queueArn('plans'), ['sqs:ChangeMessageVisibility']),
    allow('Quarantine', queueArn('quarantine'), ['sqs:SendMessage']),
    allow('Events', eventBusArn, ['events:PutEvents']),
  ];
}
