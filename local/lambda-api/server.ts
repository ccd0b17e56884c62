import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import * as z from 'zod/mini';
import type { AccessControl } from '../../sim/iam/access-control.ts';
import { type LoopbackServer, serveOnLoopback } from '../../sim/loopback-server.ts';
import type { EventSource } from '../event-sources/event-source.ts';

const PATH = /^\/2015-03-31\/event-source-mappings\/?([\w-]*)$/;

/** Lambda may answer fewer mappings than were asked for. Small pages show a client that reads only the first. */
const PAGE = 4;

const update = z.strictObject({ Enabled: z.boolean() });

interface Answer {
  readonly status: number;
  readonly body: object;
  readonly error?: string;
}

const failure = (status: number, error: string, message: string): Answer => ({ status, error, body: { message } });

function configurationOf([UUID, { mapping, isPaused }]: readonly [string, EventSource]): object {
  return {
    UUID,
    EventSourceArn: mapping?.sourceArn,
    FunctionArn: mapping?.functionArn,
    State: isPaused ? 'Disabled' : 'Enabled',
    ...(mapping?.onFailureArn && { DestinationConfig: { OnFailure: { Destination: mapping.onFailureArn } } }),
  };
}

/**
 * Serves `ListEventSourceMappings` of Lambda without its filters, and `UpdateEventSourceMapping` for `Enabled`. A source
 * that is paused is a disabled mapping.
 */
export function startLambdaApi(
  sources: readonly EventSource[],
  access: AccessControl,
  preferredPort?: number,
): Promise<LoopbackServer> {
  const mappings = new Map<string, EventSource>(sources.filter((one) => one.mapping).map((one) => [randomUUID(), one]));

  function list(query: URLSearchParams): Answer {
    const unknown = [...query.keys()].find((name) => name !== 'Marker' && name !== 'MaxItems');
    if (unknown) return failure(400, 'InvalidParameterValueException', `${unknown} is not simulated`);
    const from = Number(query.get('Marker'));
    const to = from + Math.min(PAGE, Number(query.get('MaxItems')) || PAGE);
    const EventSourceMappings = [...mappings].slice(from, to).map(configurationOf);
    return { status: 200, body: { EventSourceMappings, ...(to < mappings.size && { NextMarker: String(to) }) } };
  }

  async function change(uuid: string, request: IncomingMessage): Promise<Answer> {
    const source = mappings.get(uuid);
    if (!source) return failure(404, 'ResourceNotFoundException', 'The resource you requested does not exist.');
    const { data } = update.safeParse(await json(request).catch(() => undefined));
    if (!data) return failure(400, 'InvalidParameterValueException', 'only a change of Enabled is simulated');
    if (data.Enabled) source.resume();
    else await source.pause();
    return {
      status: 202,
      body: { ...configurationOf([uuid, source]), State: data.Enabled ? 'Enabling' : 'Disabling' },
    };
  }

  async function answer(request: IncomingMessage): Promise<Answer> {
    const [path = '', query] = (request.url ?? '').split('?');
    const UUID = PATH.exec(path)?.[1];
    if (UUID === undefined || request.method !== (UUID ? 'PUT' : 'GET')) {
      const message = 'only ListEventSourceMappings and UpdateEventSourceMapping are simulated';
      return failure(404, 'UnknownOperationException', message);
    }
    const operation = UUID ? 'UpdateEventSourceMapping' : 'ListEventSourceMappings';
    const { authorization } = request.headers;
    const denial = access.denial({ authorization, service: 'lambda', operation, input: { UUID } });
    if (denial !== undefined) return failure(403, 'AccessDeniedException', denial);
    return UUID ? change(UUID, request) : list(new URLSearchParams(query));
  }

  return serveOnLoopback(
    createServer(async (request, response) => {
      const { status, body, error } = await answer(request);
      const headers = { 'content-type': 'application/json', ...(error && { 'x-amzn-errortype': error }) };
      response.writeHead(status, headers).end(JSON.stringify(body));
    }),
    preferredPort,
  );
}
