import { randomUUID } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import type { AccessControl } from '../iam/access-control.ts';
import type { Account } from '../iam/service-request.ts';
import { type LoopbackServer, serveOnLoopback } from '../loopback-server.ts';
import { actUnder, CUT, type Faults, type SimulatedRequest } from './faults.ts';
import { ServiceError } from './service-error.ts';

/** A parsed request and the function that answers it. */
export interface AwsCall extends SimulatedRequest {
  readonly service: 'autoscaling' | 'eks';
  /** The fields of the request that permissions depend on. */
  readonly input: Readonly<Record<string, string>>;
  /** @throws ServiceError when the service rejects the request */
  answer(): unknown;
}

/** The wire format of a service. */
export interface AwsProtocol {
  readonly contentType: string;
  /** @throws ServiceError when the service has no such operation */
  read(request: { readonly method: string; readonly path: string; readonly body: string }): AwsCall;
  body(operation: string, requestId: string, answer: unknown): string;
  errorBody(error: ServiceError, requestId: string): string;
  /** The code of the error for a request that its sender may not send. */
  readonly deniedCode: string;
  /** Name of the header that repeats the error's code. Default: none. */
  readonly errorHeader?: string;
}

export interface AwsServerSettings {
  readonly faults: Faults;
  /** Default: everybody may do everything. */
  readonly access?: AccessControl;
  /** Finds the group whose tags a permission depends on. */
  readonly groupOf?: Account['groupOf'] | undefined;
  /** Is taken if it is free. */
  readonly preferredPort?: number | undefined;
  /** Runs everything that is due by the clock. Called before each request is read. */
  settle(): void;
  /** Called before each request takes effect. */
  prepare?(request: SimulatedRequest): Promise<void>;
}

/** Serves one AWS API on a free port of the loopback address and injects the faults that are set up. */
export function startAwsServer(protocol: AwsProtocol, settings: AwsServerSettings): Promise<LoopbackServer> {
  const server = createServer((request, response) => {
    serve(protocol, settings, request, response).catch((error: unknown) => response.destroy(error as Error));
  });
  return serveOnLoopback(server, settings.preferredPort);
}

async function serve(
  protocol: AwsProtocol,
  { faults, settle, prepare, access, groupOf }: AwsServerSettings,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const requestId = randomUUID();
  const send = (status: number, body: string, headers: Record<string, string> = {}) => {
    const all = { 'content-type': protocol.contentType, 'x-amzn-requestid': requestId, ...headers };
    response.writeHead(status, all).end(body);
  };
  try {
    const body = await text(request);
    settle();
    const call = protocol.read({ method: request.method ?? '', path: request.url ?? '', body });
    const denial = access?.denial({ authorization: request.headers.authorization, ...call }, { groupOf });
    if (denial !== undefined) throw new ServiceError(protocol.deniedCode, denial, 403);
    await prepare?.(call);
    const outcome = await actUnder(
      faults.strike(call),
      () => call.answer(),
      ({ code, message = code, status }) => new ServiceError(code, message, status),
    );
    if (outcome === CUT) response.destroy();
    else send(200, protocol.body(call.operation, requestId, outcome));
  } catch (error) {
    const known = error instanceof ServiceError ? error : new ServiceError('InternalFailure', String(error), 500);
    const header = protocol.errorHeader === undefined ? {} : { [protocol.errorHeader]: known.code };
    send(known.status, protocol.errorBody(known, requestId), header);
  }
}
