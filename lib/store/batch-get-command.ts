import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { BatchGetCommand, type BatchGetCommandInput } from '@aws-sdk/lib-dynamodb';
import type { DeserializeMiddleware } from '@smithy/types';
import type { Item } from './dynamo.ts';

/** A DynamoDB attribute value in its JSON wire format. */
interface WireValue {
  readonly S?: string;
  readonly N?: string;
  readonly B?: string;
  readonly BOOL?: boolean;
  readonly M?: Item;
  readonly L?: readonly WireValue[];
  readonly SS?: readonly string[];
  readonly NS?: readonly string[];
  readonly BS?: readonly string[];
}

/**
 * A BatchGetCommand that decodes the items of its response itself, in one pass. The SDK copies them twice, which takes a
 * tenth of the applier's CPU time under load (`npm run bench -- scale`). It still reads the rest, and all errors.
 */
export function batchGetCommand(input: BatchGetCommandInput): BatchGetCommand {
  const command = new BatchGetCommand(input);
  let items: Record<string, Item[]> | undefined;
  const takeItems: DeserializeMiddleware<object, object> = (next) => async (args) => {
    const result = await next(args);
    const response = result.response as { readonly statusCode: number; body: unknown };
    if (response.statusCode !== 200 || !(response.body instanceof Readable)) return result;
    const { Responses, ...rest } = (await json(response.body)) as { Responses: typeof items };
    items = Responses;
    response.body = Buffer.from(JSON.stringify(rest));
    return result;
  };
  const place = { relation: 'after', toMiddleware: 'deserializerMiddleware' } as const;
  command.middlewareStack.addRelativeTo(takeItems as never, { ...place, name: 'takeItems', override: true });
  command.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args);
      for (const item of Object.values(items ?? {}).flat()) decodeInPlace(item);
      if (items) result.output.Responses = items;
      return result;
    },
    { step: 'build', name: 'returnItems', override: true },
  );
  return command;
}

function decodeInPlace(item: Item): Item {
  for (const name in item) item[name] = plainValue(item[name]);
  return item;
}

function plainValue(value: WireValue): unknown {
  if (value.S !== undefined) return value.S;
  if (value.N !== undefined) return Number(value.N);
  if (value.M) return decodeInPlace(value.M);
  if (value.L) return value.L.map(plainValue);
  if (value.B !== undefined) return bytesOf(value.B);
  const members = value.SS ?? value.NS?.map(Number) ?? value.BS?.map(bytesOf);
  return members ? new Set<unknown>(members) : (value.BOOL ?? null);
}

function bytesOf(base64: string): Uint8Array {
  return new Uint8Array(Buffer.from(base64, 'base64'));
}
