import type * as z from 'zod/mini';
import { CallError, type CallErrorKind } from '../../errors.ts';
import type { BearerToken } from '../../kubernetes/api.ts';
import { agentOf, type Endpoint, ExchangeError, exchange, type HttpResponse } from '../../kubernetes/exchange.ts';
import { oneLine, pathText } from '../../schema.ts';
import { KUBERNETES } from '../../settings/settings.ts';
import type { Clock } from '../../time.ts';
import { errorLine, errorWithCode, isLackOfRoom } from './error-text.ts';

/** Requests to Google, Microsoft and STS. Their hosts are constants of the code: no object and no answer names one. */

export interface CloudRequest {
  readonly host: string;
  readonly method: 'GET' | 'POST' | 'PUT';
  /** Encoded, with its query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: object;
  readonly form?: URLSearchParams;
  readonly token?: BearerToken;
  /** Texts of the request that no error may quote. */
  readonly secrets?: readonly (string | undefined)[];
  /** True if it changes machines, so that a lost answer leaves the result unknown. */
  readonly isChange?: boolean;
}

export interface CloudAnswer {
  readonly text: string;
  readonly headers: NonNullable<HttpResponse['headers']>;
  /** The JSON of the answer. Throws a CallError if it does not have that shape. */
  as<S extends z.ZodMiniType>(schema: S): z.output<S>;
}

/** Sends a request once, or twice if its token was rejected. Throws a CallError unless the status is 2xx. */
export type CloudCall = (request: CloudRequest) => Promise<CloudAnswer>;

export interface CloudLine {
  readonly clock: Clock;
  readonly signal?: AbortSignal | undefined;
  /** Gets all requests in place of the clouds. */
  readonly simulator?: Endpoint | undefined;
  readonly onRequest?: (() => void) | undefined;
  /** Until when the cloud has asked not to repeat a request, by method and path. It may outlive a tick. */
  readonly pauses?: Map<string, number>;
}

/** A list of a thousand machines takes less than a megabyte. */
const BOUNDS = { connectMs: KUBERNETES.connectMs, requestMs: KUBERNETES.requestMs, answerBytes: 8 * 1024 * 1024 };
const LONGEST_PAUSE_MS = 10 * 60_000;
/** With these statuses a front end stops waiting for a request, which may still be carried out. */
const GIVEN_UP = [408, 499];
/** A list that has more pages than this does not end. */
const MOST_PAGES = 50;

/** Opens connections as requests need them. `close` ends them. */
export function connectToCloud(line: CloudLine): { readonly call: CloudCall; close(): void } {
  const { clock, signal, simulator, pauses = new Map<string, number>() } = line;
  const agent = agentOf(simulator ?? {});

  function send(request: CloudRequest, bearer: string | undefined): Promise<HttpResponse> {
    const { host, method, path, json, form } = request;
    const body = form?.toString() ?? (json && JSON.stringify(json));
    const headers = {
      accept: 'application/json',
      'user-agent': 'berth-node-scaler',
      ...(method !== 'GET' && { 'content-length': String(Buffer.byteLength(body ?? '')) }),
      ...(body !== undefined && { 'content-type': form ? 'application/x-www-form-urlencoded' : 'application/json' }),
      ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
      ...(simulator && { 'x-forwarded-host': host }),
      ...request.headers,
    };
    line.onRequest?.();
    const outgoing = { method, path, headers, body, signals: signal ? [signal] : [] };
    return exchange(new URL(simulator?.server ?? `https://${host}`), agent, outgoing, BOUNDS);
  }

  async function call(request: CloudRequest): Promise<CloudAnswer> {
    const { host, method, path, token, isChange } = request;
    const what = `${method} ${host}${path.replace(/\?.*/, '')}`;
    const secrets = [...(request.secrets ?? [])];
    const uncertain = isChange ? 'unknown' : 'rejected';
    const failure = (kind: CallErrorKind, code: string, message: string) => {
      const hidden = (text: string) =>
        secrets.reduce<string>((rest, one) => (one ? rest.replaceAll(one, '…') : rest), text);
      const text = `${errorLine(hidden(message))} (${what})`;
      return new CallError(kind, oneLine(hidden(code), 64), text);
    };
    const sendWith = (bearer: string | undefined) => {
      secrets.push(bearer);
      return send(request, bearer).catch((error: unknown) => {
        if (!(error instanceof ExchangeError)) throw error;
        throw failure(error.sent ? uncertain : 'rejected', error.code, error.message);
      });
    };
    const left = (pauses.get(what) ?? 0) - clock();
    if (left > 0)
      throw failure('throttled', 'Throttled', `the cloud provider asks to wait another ${Math.ceil(left / 1000)} s`);
    pauses.delete(what);
    const bearer = await token?.get();
    let answer = await sendWith(bearer);
    const other = answer.status === 401 && bearer !== undefined ? await token?.renew(bearer) : undefined;
    if (other !== undefined) answer = await sendWith(other);
    const { status, body, headers = {}, retryAfterMs } = answer;
    if (status < 200 || status > 299) {
      const { code = String(status), message } = errorIn(body);
      if (status === 429 && retryAfterMs) pauses.set(what, clock() + Math.min(retryAfterMs, LONGEST_PAUSE_MS));
      const kind = status >= 500 || GIVEN_UP.includes(status) ? uncertain : kindOf(status, code, message);
      // The 404 of a token exchange is about the identity, not about what the caller wants to read.
      const missing = token === undefined ? 'IdentityNotFound' : NOT_FOUND;
      const reason = kind === 'denied' && code !== String(status) ? errorWithCode(code, message) : message;
      throw failure(kind, status === 404 ? missing : code, `${status} ${reason}`);
    }
    return {
      text: body,
      headers,
      as(schema) {
        const read = schema.safeParse(jsonIn(body));
        if (read.success) return read.data;
        // The value is not shown: it may be a token.
        const where = pathText(read.error.issues[0]?.path ?? []);
        throw failure(uncertain, 'EUNREADABLE', `the response cannot be read${where && ` at ${where}`}`);
      },
    };
  }

  return { call, close: () => agent.destroy() };
}

const NOT_FOUND = 'NotFound';

/** For `catch`: undefined if the thing does not exist. */
export function unlessNotFound(error: unknown): undefined {
  if (error instanceof CallError && error.code === NOT_FOUND) return undefined;
  throw error;
}

/** Reads all pages of a list. `page` gets the `next` of the page before. */
export async function allPages<T>(
  page: (next: string | undefined) => Promise<{ readonly items: readonly T[]; readonly next: string | undefined }>,
): Promise<T[]> {
  const all: T[] = [];
  let next: string | undefined;
  for (let count = 0; count < MOST_PAGES; count++) {
    const read = await page(next);
    all.push(...read.items);
    next = read.next;
    if (!next) return all;
  }
  throw new CallError('rejected', 'ETOOLARGE', `the list of machines has more than ${MOST_PAGES} pages`);
}

/** Compute Engine answers 403 for rates and quotas too, and Azure 409 for quotas. OAuth denies with 400. */
function kindOf(status: number, code: string, message: string): CallErrorKind {
  if (status === 429 || /rateLimitExceeded|^Throttl/i.test(code)) return 'throttled';
  if (/quota/i.test(code) || (status === 409 && (isLackOfRoom(code) || /quota/i.test(message)))) return 'rejected';
  if (status === 401 || status === 403 || /^(invalid_(grant|client)|unauthorized_client)$/.test(code)) return 'denied';
  return status === 409 || status === 412 || code === 'resourceNotReady' ? 'conflict' : 'rejected';
}

function jsonIn(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}

interface Failure {
  readonly code?: unknown;
  readonly status?: unknown;
  readonly message?: unknown;
  readonly errors?: readonly { readonly reason?: unknown }[];
}

/** Reads the errors of Google, Azure, OAuth and STS. The page of a proxy is not quoted: it may echo the request. */
function errorIn(body: string): { readonly code: string | undefined; readonly message: string } {
  const json = (jsonIn(body) ?? {}) as Failure & { readonly error?: Failure | string; error_description?: unknown };
  const inner = (typeof json.error === 'object' && json.error) || json;
  const inXml = (name: string) => new RegExp(`<${name}>([^<]{1,2000})</${name}>`).exec(body)?.[1];
  const first = (...values: unknown[]) => values.find((value) => typeof value === 'string');
  return {
    code: first(json.error, inner.errors?.[0]?.reason, inner.status, inner.code, inXml('Code')),
    message: first(json.error_description, inner.message, inXml('Message')) ?? 'without a reason',
  };
}

/**
 * The simulator that the environment names for tests. Only this machine is accepted, so no setting can send a token
 * to another one.
 */
export function simulatorIn(env: Readonly<Record<string, string | undefined>>): Endpoint | undefined {
  const { BERTH_CLOUD_SIMULATOR: server, BERTH_CLOUD_SIMULATOR_CA: ca } = env;
  if (!server) return undefined;
  if (/^https:\/\/127\.0\.0\.1:\d{1,5}$/.test(server)) return { server, ca };
  throw new CallError('rejected', 'ENOTLOCAL', 'BERTH_CLOUD_SIMULATOR: expected https://127.0.0.1:PORT, or nothing');
}
