import { TransactWriteCommand, type TransactWriteItem } from '@aws-sdk/lib-dynamodb';
import { marshall } from './dynamo.ts';

/** The fields of an action that hold attribute values. */
const ATTRIBUTES: ReadonlySet<string> = new Set(['Item', 'Key', 'ExpressionAttributeValues']);
const UTF8 = new TextDecoder();

/**
 * A TransactWriteCommand that writes the JSON of its actions itself, in one pass. The SDK copies them three times, which was
 * the largest part of the applier's CPU time (`npm run bench -- deciding`). It still does everything else: the idempotency token,
 * signing, retries and errors.
 */
export function transactionCommand(actions: TransactWriteItem[]): TransactWriteCommand {
  const command = new TransactWriteCommand({ TransactItems: actions });
  command.middlewareStack.add((next) => (args) => next({ ...args, input: { TransactItems: [] } }), {
    step: 'initialize',
    name: 'withoutActions',
    override: true,
  });
  command.middlewareStack.add(
    (next) => (args) => {
      const request = args.request as { body: string | Uint8Array };
      const rest = JSON.parse(typeof request.body === 'string' ? request.body : UTF8.decode(request.body));
      request.body = Buffer.from(JSON.stringify({ ...rest, TransactItems: actions.map(wireAction) }));
      return next(args);
    },
    // Run with high priority, because the SDK computes Content-Length later in the same step.
    { step: 'build', priority: 'high', name: 'withActions', override: true },
  );
  return command;
}

function wireAction(action: TransactWriteItem): object {
  const [verb = '', fields] = Object.entries(action).find(([, one]) => one !== undefined) ?? [];
  const wire: Record<string, unknown> = { ...fields };
  for (const name of ATTRIBUTES) if (wire[name] !== undefined) wire[name] = wireMap(wire[name] as object);
  return { [verb]: wire };
}

function wireMap(values: object): object {
  const wire: Record<string, unknown> = { ...values };
  for (const name in wire) if (wire[name] !== undefined) wire[name] = wireValue(wire[name]);
  return wire;
}

/** Marshalls a value to DynamoDB's JSON wire format. Rare types, and their errors, are left to the SDK. */
function wireValue(value: unknown): unknown {
  if (typeof value === 'string') return { S: value };
  if (Number.isSafeInteger(value)) return { N: String(value) };
  if (typeof value === 'boolean') return { BOOL: value };
  if (Array.isArray(value)) return { L: value.filter((entry) => entry !== undefined).map(wireValue) };
  if (value instanceof Uint8Array) return { B: Buffer.from(value).toString('base64') };
  if (value instanceof Map) return { M: wireMap(Object.fromEntries(value)) };
  if (typeof value === 'object' && value !== null && !(value instanceof Set)) return { M: wireMap(value) };
  return marshall({ value }).value;
}
