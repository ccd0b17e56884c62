import { isAscii } from 'node:buffer';
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { Agent, type RequestOptions, request as send } from 'node:https';
import type { TLSSocket } from 'node:tls';
import { gunzipSync } from 'node:zlib';
import { BerthError } from '../errors.ts';

/** The address of an API server, and the certificates that it is checked against. The check cannot be switched off. */
export interface Endpoint {
  /** `https://host:port`, with a path before `/api` if a proxy needs one. */
  readonly server: string;
  /**
   * Trusted certificates, PEM. No others are trusted, not even those of the system. Undefined means the public ones.
   */
  readonly ca?: string | undefined;
  /** Name that the certificate must be valid for. Default: the host of `server`. */
  readonly serverName?: string | undefined;
  /** Certificate and key, PEM, that identify this client. */
  readonly client?: { readonly cert: string; readonly key: string } | undefined;
}

/** The timeouts and the response size limit of one request. */
export interface RequestLimits {
  readonly connectMs: number;
  readonly requestMs: number;
  /** The maximum size of a response body, after decompression. */
  readonly answerBytes: number;
}

export interface OutgoingRequest {
  readonly method: string;
  /** Path and query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  readonly signals: readonly AbortSignal[];
}

export interface HttpResponse {
  readonly status: number;
  readonly body: string;
  readonly headers?: IncomingHttpHeaders;
  /** The header Retry-After. Undefined if there is none, or it is a date, which API servers do not send. */
  readonly retryAfterMs?: number | undefined;
  /** True if the server denied the request while it was not ready. */
  readonly isStarting?: boolean;
}

/** Thrown when no complete response was received. */
export class ExchangeError extends BerthError {
  static override readonly brand = 'ExchangeError';
  override readonly name = 'ExchangeError';
  /** An error code of Node.js, such as `ECONNREFUSED`, or one of this module's own, such as `ETOOLARGE`. */
  readonly code: string;
  /** True if the server may have received the request, because the connection was established. */
  readonly sent: boolean;

  constructor(code: string, sent: boolean, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.sent = sent;
  }
}

export function agentOf({ ca, serverName, client }: Omit<Endpoint, 'server'>): Agent {
  return new Agent({
    keepAlive: true,
    ca,
    ...client,
    servername: serverName,
    minVersion: 'TLSv1.2',
    // The default, but written down: otherwise NODE_TLS_REJECT_UNAUTHORIZED would override it.
    rejectUnauthorized: true,
  });
}

/** Sends one request and reads its response, whatever its status. Redirects are not followed. */
export async function exchange(
  url: URL,
  agent: Agent,
  outgoing: OutgoingRequest,
  bounds: RequestLimits,
): Promise<HttpResponse> {
  const { method, path, headers, body, signals } = outgoing;
  const state: RequestState = { sent: false };
  if (signals.some(({ aborted }) => aborted)) throw new ExchangeError('ABORTED', false, 'the request was aborted');
  // A URL has brackets around an IPv6 address; a connection needs it without.
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const options: RequestOptions = { agent, host, port: url.port === '' ? 443 : url.port, method, path, headers };
  const request = startRequest(options);
  const end = (code: string, message: string) => {
    state.end ??= { code, message };
    request.destroy(new Error(message));
  };
  const onAbort = () => end('ABORTED', 'the request was aborted');
  const connectTimer = setTimeout(
    () => end('ETIMEDOUT', `no connection within ${bounds.connectMs} ms`),
    bounds.connectMs,
  );
  const responseTimer = setTimeout(
    () => end('ETIMEDOUT', `no complete response within ${bounds.requestMs} ms`),
    bounds.requestMs,
  );
  for (const signal of signals) signal.addEventListener('abort', onAbort, { once: true });
  try {
    request.once('socket', (socket) => {
      const connected = () => {
        state.sent = true;
        clearTimeout(connectTimer);
      };
      // A socket that was used before is connected already.
      const { secureConnecting } = socket as TLSSocket & { secureConnecting?: boolean };
      if (secureConnecting) socket.once('secureConnect', connected);
      else connected();
    });
    const responsePromise = new Promise<IncomingMessage>((resolve, reject) => {
      request.once('response', resolve);
      // With `on`, not `once`: a second error without a listener would end the process.
      request.on('error', reject);
    });
    request.end(body);
    const response = await responsePromise;
    const seconds = response.headers['retry-after'] ?? '';
    const retryAfterMs = /^\d+$/.test(seconds) ? Number(seconds) * 1000 : undefined;
    const text = await textOf(response, bounds.answerBytes);
    return { status: response.statusCode ?? 0, body: text, headers: response.headers, retryAfterMs };
  } catch (error) {
    throw exchangeError(error, state);
  } finally {
    clearTimeout(connectTimer);
    clearTimeout(responseTimer);
    for (const signal of signals) signal.removeEventListener('abort', onAbort);
  }
}

/** Starts a request. A certificate or key that OpenSSL rejects, or a token that no header can hold, throws at once. */
function startRequest(options: RequestOptions): ClientRequest {
  try {
    return send(options);
  } catch (error) {
    throw exchangeError(error, { sent: false });
  }
}

interface RequestState {
  sent: boolean;
  /** Why the client cancelled the request: a timeout or an abort. */
  end?: { readonly code: string; readonly message: string };
}

async function textOf(response: IncomingMessage, answerBytes: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    // Leaving the loop closes the connection.
    if (bytes > answerBytes) throw tooLarge(answerBytes);
    chunks.push(chunk);
  }
  const sent = Buffer.concat(chunks, bytes);
  const all = response.headers['content-encoding'] === 'gzip' && bytes > 0 ? inflated(sent, answerBytes) : sent;
  // Nearly all responses are ASCII, which needs only a copy. Decoding them as UTF-8 takes as long as parsing.
  return all.toString(isAscii(all) ? 'latin1' : 'utf8');
}

function inflated(packed: Buffer, answerBytes: number): Buffer {
  try {
    return gunzipSync(packed, { maxOutputLength: answerBytes, chunkSize: 256 * 1024 });
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE' ? tooLarge(answerBytes) : error;
  }
}

function tooLarge(answerBytes: number): ExchangeError {
  return new ExchangeError('ETOOLARGE', true, `its response is larger than ${answerBytes} bytes`);
}

function exchangeError(error: unknown, { sent, end }: RequestState): ExchangeError {
  if (error instanceof ExchangeError) return error;
  if (end) return new ExchangeError(end.code, sent, end.message, { cause: error });
  const { code, message } = error as NodeJS.ErrnoException;
  return new ExchangeError(code ?? 'EUNKNOWN', sent, message, { cause: error });
}
