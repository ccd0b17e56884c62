import { setTimeout as sleep } from 'node:timers/promises';
import { ADMISSION_DENIED, BerthError, CallError, type CallErrorKind } from '../errors.ts';
import { clip } from '../schema.ts';
import { KUBERNETES } from '../settings/settings.ts';
import { isAdmissionDenial } from './admission-denial.ts';
import { agentOf, type Endpoint, ExchangeError, exchange, type HttpResponse, type RequestLimits } from './exchange.ts';

/** A client of one API server, with credentials. */
export interface KubernetesApi {
  /**
   * Sends a request and returns the parsed content; undefined if the response is empty. Throws CallError: `denied` for
   * 401 and 403, `conflict` for 409 and a changed uid, `throttled` for 429, `unknown` for a write that may have been
   * done, and `rejected` for everything else, failed reads included. Its code is the status (`404`) or that of the
   * network (`ECONNREFUSED`). A write that a webhook or a policy denied is `rejected` with ADMISSION_DENIED, whatever
   * its status. Writes are never repeated, except one that the server did not process because it rejected the token.
   * Reads are repeated while the server is busy or starting, after the time that it asks for.
   */
  request(request: KubernetesRequest): Promise<unknown>;
  /** Closes all connections. Idle connections do not keep the process alive. */
  close(): void;
}

export interface KubernetesRequest {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  /** Parts of the path, not encoded: `['api', 'v1', 'nodes', name]`. */
  readonly path: readonly string[];
  readonly query?: Readonly<Record<string, string>>;
  /** Sent as JSON. */
  readonly body?: object;
  /** Default: `application/json`. */
  readonly contentType?: string;
  /** Aborts this request. */
  readonly signal?: AbortSignal | undefined;
}

/** The bearer token with which a client authenticates if it has no certificate. */
export interface BearerToken {
  get(): Promise<string>;
  /** Returns another token after the server rejected `token`; undefined if there is no other. */
  renew(token: string): Promise<string | undefined>;
}

export interface ApiOptions {
  readonly token?: BearerToken | undefined;
  /** Aborts every request. */
  readonly signal?: AbortSignal | undefined;
  /** Timeouts and the response size limit. The defaults are in the `KUBERNETES` settings. */
  readonly bounds?: Partial<RequestLimits> | undefined;
  /** Waits `ms`, or until `signal` aborts. Default: by a timer. */
  readonly pause?: (ms: number, signal: AbortSignal) => Promise<void>;
}

/** A client of the API server at `endpoint`. It connects with its first request. */
export function connectToApi(endpoint: Endpoint, options: ApiOptions): KubernetesApi {
  const { token, signal, bounds, pause = pauseByTimer } = options;
  const url = addressOf(endpoint.server);
  const agent = agentOf(endpoint);
  const limits: RequestLimits = { ...KUBERNETES, ...bounds };
  const signalsOf = (request: KubernetesRequest) => [signal, request.signal].filter((one) => one !== undefined);

  async function send(request: KubernetesRequest, bearer: string | undefined): Promise<HttpResponse> {
    const { method, body, contentType = 'application/json' } = request;
    const text = body === undefined ? undefined : JSON.stringify(body);
    const headers: Record<string, string> = {
      accept: 'application/json',
      // A NAT gateway bills every byte, and pod lists compress well. The server leaves short responses uncompressed.
      'accept-encoding': 'gzip',
      'user-agent': 'berth-node-scaler',
    };
    if (bearer !== undefined) headers.authorization = `Bearer ${bearer}`;
    if (text !== undefined) {
      headers['content-type'] = contentType;
      headers['content-length'] = String(Buffer.byteLength(text));
    }
    const path = url.pathname.replace(/\/$/, '') + pathOf(request);
    const outgoing = { method, path, headers, body: text, signals: signalsOf(request) };
    try {
      return await exchange(url, agent, outgoing, limits);
    } catch (error) {
      if (!isReset(error) || method !== 'GET') throw error;
      return exchange(url, agent, outgoing, limits);
    }
  }

  /**
   * Sends a request, and checks `/readyz` after a 403. An API server that is starting denies everybody until it has
   * loaded its RBAC roles.
   */
  async function sendCheckingReadiness(request: KubernetesRequest, bearer: string | undefined): Promise<HttpResponse> {
    const response = await send(request, bearer);
    if (response.status !== 403 || !RBAC_DENIAL.test(parseStatus(response.body).message)) return response;
    const ready = await send({ method: 'GET', path: ['readyz'], signal: request.signal }, bearer).catch(
      () => undefined,
    );
    if (ready !== undefined && (ready.status === 403 || ready.status >= 500)) {
      return { ...response, isStarting: true, retryAfterMs: KUBERNETES.startingMs };
    }
    // Retry a read, because the server may have become ready between the 403 and the readiness check.
    return request.method === 'GET' ? send(request, bearer) : response;
  }

  async function sendWithRetries(request: KubernetesRequest, bearer: string | undefined): Promise<HttpResponse> {
    let waited = 0;
    for (let retries = 0; ; retries++) {
      const response = await sendCheckingReadiness(request, bearer);
      if (request.method !== 'GET' || !(response.isStarting || RETRYABLE_STATUSES.includes(response.status)))
        return response;
      const ms = response.retryAfterMs ?? KUBERNETES.repeatMs * 2 ** retries;
      waited += ms;
      if (retries === KUBERNETES.readRepeats || waited > KUBERNETES.repeatWaitMs) return response;
      const deadline = AbortSignal.any(signalsOf(request));
      await pause(ms, deadline);
      if (deadline.aborted) return response;
    }
  }

  return {
    async request(request) {
      let bearer = await token?.get();
      try {
        let response = await sendWithRetries(request, bearer);
        if (response.status === 401 && token && bearer !== undefined) {
          const renewedToken = await token.renew(bearer);
          if (renewedToken !== undefined) {
            bearer = renewedToken;
            response = await sendWithRetries(request, bearer);
          }
        }
        return contentOf(response, request);
      } catch (error) {
        throw callError(error, request, url, bearer);
      }
    },
    close: () => agent.destroy(),
  };
}

/** The HTTP statuses with which an API server or its load balancer reports a temporary overload or outage. */
const RETRYABLE_STATUSES = [429, 502, 503, 504];
const RBAC_DENIAL = /forbidden: User ".*" cannot /;

function pauseByTimer(ms: number, signal: AbortSignal): Promise<void> {
  // The timer rejects only when it is aborted, which the caller checks.
  return sleep(ms, undefined, { signal }).catch(() => undefined);
}

function addressOf(server: string): URL {
  const url = URL.canParse(server) ? new URL(server) : undefined;
  if (url?.protocol === 'https:') return url;
  const text = clip(server, KUBERNETES.messageLength);
  throw new CallError(
    'rejected',
    'ENOTLS',
    `"${text}" is not the address of an API server: expected https://host:port`,
  );
}

function pathOf({ path, query }: KubernetesRequest): string {
  const text = path.map((part) => `/${encodeURIComponent(part)}`).join('');
  return query === undefined ? text : `${text}?${new URLSearchParams(query)}`;
}

/** True if the connection was cut, as happens to one that was idle for too long. */
function isReset(error: unknown): boolean {
  return error instanceof ExchangeError && (error.code === 'ECONNRESET' || error.code === 'EPIPE');
}

/** An error response or an unreadable one. `callError` adds the request and turns it into a CallError. */
class AnswerError extends BerthError {
  static override readonly brand = 'AnswerError';
  override readonly name = 'AnswerError';
  readonly kind: CallErrorKind;
  readonly code: string;

  constructor(kind: CallErrorKind, code: string, message: string) {
    super(message);
    this.kind = kind;
    this.code = code;
  }
}

function contentOf({ status, body, isStarting }: HttpResponse, request: KubernetesRequest): unknown {
  if (status < 200 || status > 299) {
    const { reason, message } = parseStatus(body);
    const text = [reason, message].filter((part) => part !== '').join(': ') || body.trim();
    if (isStarting) {
      throw new AnswerError(
        'rejected',
        'NotReady',
        `the API server is not ready, which is normal just after it starts: ${status} ${text}`,
      );
    }
    const isDenied = request.method !== 'GET' && isAdmissionDenial(message);
    const kind = isDenied ? 'rejected' : kindOf(status, message, request);
    const code = isDenied ? ADMISSION_DENIED : String(status);
    throw new AnswerError(kind, code, `${status} ${text}`.trim());
  }
  if (body === '') return undefined;
  const content = parsedJson(body);
  if (content === undefined) throw new AnswerError(kindOfUnknownOutcome(request), 'EJSON', 'its response is not JSON');
  return content;
}

/** Returns undefined for invalid JSON. The parser's error is dropped, because it quotes text that may be secret. */
function parsedJson(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch {
    return undefined;
  }
}

/** Classifies a failed request by its HTTP status. */
function kindOf(status: number, message: string, request: KubernetesRequest): CallErrorKind {
  if (status === 401 || status === 403) return 'denied';
  // A 422 about the uid means that the object was recreated. Any other 422 is a validation error, which a retry would
  // repeat.
  if (status === 409 || (status === 422 && message.includes('metadata.uid: '))) return 'conflict';
  if (status === 429) return 'throttled';
  // Below 500 the server did nothing. A redirect is not followed, since the token is for this server alone.
  return status >= 500 ? kindOfUnknownOutcome(request) : 'rejected';
}

/**
 * Classifies a request that may or may not have been processed. Only a write is `unknown`, because a read changes
 * nothing.
 */
function kindOfUnknownOutcome({ method }: KubernetesRequest): CallErrorKind {
  return method === 'GET' ? 'rejected' : 'unknown';
}

/**
 * The reason and message of a Kubernetes Status response. Both are empty for any other body, such as a proxy's error
 * page.
 */
function parseStatus(body: string): { readonly reason: string; readonly message: string } {
  const { reason, message, details } = (parsedJson(body) ?? {}) as Partial<Record<string, unknown>>;
  // When an eviction is blocked, the budget's name appears only in `details.causes`.
  const { causes } = (details ?? {}) as { causes?: unknown };
  const budget = Array.isArray(causes) ? causes.find((one) => one?.reason === 'DisruptionBudget')?.message : undefined;
  return {
    reason: typeof reason === 'string' ? reason : '',
    message: [message, budget].filter((part) => typeof part === 'string').join(' '),
  };
}

function callError(error: unknown, request: KubernetesRequest, url: URL, bearer: string | undefined): CallError {
  if (error instanceof CallError) return error;
  const described = (message: string) => {
    const text = `${request.method} ${pathOf({ ...request, query: {} }).replace(/\?$/, '')} of ${url.host}: ${message}`;
    // A proxy may echo what it was sent: the token must not get into a log.
    return clip(bearer === undefined ? text : text.replaceAll(bearer, '…'), KUBERNETES.messageLength);
  };
  if (error instanceof AnswerError) return new CallError(error.kind, error.code, described(error.message));
  if (error instanceof ExchangeError) {
    const kind = error.sent ? kindOfUnknownOutcome(request) : 'rejected';
    return new CallError(kind, error.code, described(`${error.code}: ${error.message}`), { cause: error });
  }
  throw error;
}
