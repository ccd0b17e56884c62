import {
  type Attributes,
  plainValue,
  type RequestedAction,
  requestedActions,
  tableName,
} from '../dynamodb/requested-actions.ts';
import type { Permission } from './policy.ts';
import type { Account, ServiceRequest } from './service-request.ts';

/** Operations on a table as a whole. */
const OF_TABLE: ReadonlySet<string> = new Set([
  'CreateTable',
  'DescribeTable',
  'DescribeTimeToLive',
  'UpdateTimeToLive',
]);

/**
 * A transaction needs the permission of each of its actions, and a batch its own for each table. AWS does not say whether
 * the keys of one table are judged together. Here they are, which is the stricter reading.
 */
export function dynamodbPermissions({ operation, input }: ServiceRequest, place: Account): Permission[] {
  const actions = requestedActions(operation, input);
  if (actions !== undefined) {
    const isBatch = operation === 'BatchGetItem' || operation === 'BatchWriteItem';
    const ofTable = ({ table }: RequestedAction) => actions.filter((other) => other.table === table);
    const judged = isBatch ? actions.filter((one) => ofTable(one)[0] === one) : actions;
    const permissions = judged.map((one) => permissionOf(one, ofTable(one), place));
    if (operation !== 'UpdateItem') return permissions;
    return permissions.map((one) => ({ ...one, keys: { ...one.keys, ...keysOfUpdate(input) } }));
  }
  if (!OF_TABLE.has(operation)) {
    throw new Error(`the permissions of dynamodb:${operation} are not known; add them to sim/iam`);
  }
  return [{ action: `dynamodb:${operation}`, resource: arnOf(String(input.TableName), undefined, place), keys: {} }];
}

/** The attributes that an update names, and what it asks for. Only `UpdateItem` has these keys here. */
function keysOfUpdate(input: Attributes): Permission['keys'] {
  const names = (input.ExpressionAttributeNames ?? {}) as Attributes;
  const expressions = `${input.UpdateExpression ?? ''} ${input.ConditionExpression ?? ''}`;
  const words = expressions.match(/(?<![:.#\w])#?[a-z_]\w*\b(?!\()|#\w+/gi) ?? [];
  const named = words.filter((word) => !/^(SET|REMOVE|ADD|DELETE|AND|OR|NOT|BETWEEN|IN)$/i.test(word));
  const attributes = [...Object.keys(input.Key ?? {}), ...named.map((word) => String(names[word] ?? word))];
  return {
    'dynamodb:Attributes': [...new Set(attributes)],
    'dynamodb:ReturnValues': String(input.ReturnValues ?? 'NONE'),
  };
}

function permissionOf(
  { name, table, index }: RequestedAction,
  actions: readonly RequestedAction[],
  place: Account,
): Permission {
  const key = place.partitionKeyOf?.(tableName(table), index);
  const values = key === undefined ? [] : actions.flatMap(({ attributes }) => leadingKeyOf(attributes, key));
  const leadingKeys = values.length === 0 ? undefined : [...new Set(values)];
  return {
    action: `dynamodb:${name}`,
    resource: arnOf(table, index, place),
    keys: { 'dynamodb:LeadingKeys': leadingKeys },
  };
}

function leadingKeyOf(attributes: Attributes, key: string): string[] {
  return attributes[key] === undefined ? [] : [plainValue(attributes[key])];
}

function arnOf(table: string, index: string | undefined, { region, account }: Account): string {
  const arn = table.startsWith('arn:') ? table : `arn:aws:dynamodb:${region}:${account}:table/${table}`;
  return index === undefined ? arn : `${arn}/index/${index}`;
}
