import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { AccessControl } from '../iam/access-control.ts';
import { type LoopbackServer, serveOnLoopback } from '../loopback-server.ts';
import { answer } from './operations.ts';
import { queryAnswer, queryError, readQuery } from './query-protocol.ts';
import { QueueAttributeError } from './queue-settings.ts';
import type { Queues } from './queues.ts';
import { SqsError } from './sqs-error.ts';

/** A message of 1 MiB can grow sixfold in JSON (as `\u0001`), and the request adds some. */
const MAX_REQUEST_BYTES = 8 * 1024 * 1024;

export type SqsServer = LoopbackServer;

/**
 * Serves the SQS API (JSON protocol 1.0 and Query protocol) for `queues` on a free port of the loopback address.
 *
 * @param access who may do what. Default: everybody may do everything
 */
export async function startSqsServer(
  queues: Queues,
  access = new AccessControl(),
  preferredPort?: number,
): Promise<SqsServer> {
  let baseUrl = '';
  const server = createServer((request, response) => {
    serve({ queues, baseUrl, access }, request, response).catch((error: unknown) => response.destroy(error as Error));
  });
  const running = await serveOnLoopback(server, preferredPort);
  baseUrl = running.url;
  return running;
}

interface Served {
  readonly queues: Queues;
  readonly baseUrl: string;
  readonly access: AccessControl;
}

async function serve({ queues, baseUrl, access }: Served, request: IncomingMessage, response: ServerResponse) {
  const gone = new AbortController();
  response.on('close', () => gone.abort());
  try {
    const { operation, input } = await readRequest(request);
    const { authorization } = request.headers;
    const asked = { service: 'sqs', operation, input: (input ?? {}) as Record<string, unknown> } as const;
    const denial = access.denial({ authorization, ...asked });
    if (denial !== undefined) throw new SqsError('AccessDenied', denial);
    const traceHeader = request.headers['x-amzn-trace-id']?.toString();
    const senderId = access.userIdOf(authorization);
    const output = await answer(operation, input, { queues, baseUrl, traceHeader, senderId, signal: gone.signal });
    respond(response, 200, output, (requestId) => queryAnswer(operation, output, requestId));
  } catch (error) {
    respondError(response, error);
  }
}

function isQuery({ headers }: IncomingMessage): boolean {
  return headers['content-type']?.startsWith('application/x-www-form-urlencoded') === true;
}

async function readRequest(request: IncomingMessage): Promise<{ readonly operation: string; readonly input: unknown }> {
  if (isQuery(request)) return readQuery(await readBody(request));
  const [, operation] = /^AmazonSQS\.(\w+)$/.exec(String(request.headers['x-amz-target'])) ?? [];
  if (operation === undefined) {
    throw new SqsError('UnsupportedOperation', 'expected a POST of a form, or of JSON with the header X-Amz-Target');
  }
  return { operation, input: parseJson(await readBody(request)) };
}

async function readBody(request: IncomingMessage): Promise<string> {
  const bytes = Number(request.headers['content-length'] ?? 0);
  if (bytes <= MAX_REQUEST_BYTES) return await text(request);
  throw new SqsError('InvalidParameterValue', `the request has more than ${MAX_REQUEST_BYTES} bytes`);
}

function parseJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    // The check of the request rejects everything that is not an object.
    return undefined;
  }
}

function respondError(response: ServerResponse, error: unknown): void {
  const known = error instanceof QueueAttributeError ? new SqsError('InvalidAttributeValue', error.message) : error;
  const isSenders = known instanceof SqsError;
  const { code, queryCode, message } = isSenders
    ? known
    : new SqsError('InternalError', error instanceof Error ? error.message : String(error));
  const fault = { Type: isSenders ? 'Sender' : 'Receiver', Code: queryCode, Message: message };
  const status = code === 'AccessDenied' ? 403 : 400;
  response.setHeader('x-amzn-query-error', `${fault.Code};${fault.Type}`);
  respond(response, isSenders ? status : 500, { __type: `com.amazonaws.sqs#${code}`, message }, (id) =>
    queryError(fault, id),
  );
}

/** Answers in the protocol of the request. */
function respond(response: ServerResponse, status: number, json: unknown, xml: (requestId: string) => string): void {
  const requestId = randomUUID();
  const bytes = Buffer.from(isQuery(response.req) ? xml(requestId) : JSON.stringify(json));
  response.writeHead(status, {
    'content-type': isQuery(response.req) ? 'text/xml' : 'application/x-amz-json-1.0',
    'content-length': bytes.length,
    'x-amzn-requestid': requestId,
  });
  response.end(bytes);
}
