import { spawn } from 'node:child_process';
import { Agent, type IncomingMessage, request } from 'node:http';
import type { Socket } from 'node:net';
import { tryParseJson } from '../../state.ts';

/**
 * An HTTP client for the Docker daemon. Each connection is a `docker system dial-stdio` process, so the CLI's contexts, TLS
 * settings and wrapper scripts apply. Connections are kept open and reused.
 */

/** The daemon has answered with an error. Any other error means that it has not answered. */
export class EngineError extends Error {
  override readonly name = 'EngineError';
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** For `catch`: returns undefined in place of an error with one of these HTTP statuses. */
export function ignoreStatuses(...statuses: number[]): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof EngineError && statuses.includes(error.status)) return undefined;
    throw error;
  };
}

export interface EngineRequest {
  readonly query?: Readonly<Record<string, string | number | object>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
  /** The timeout for the whole response, including its body. Default: two minutes. */
  readonly timeoutMs?: number;
  /** Uses a new connection. A daemon that is shutting down still serves its old ones. */
  readonly useNewConnection?: boolean;
}

type Method = 'GET' | 'POST' | 'DELETE';

/** The newest version of the API that the agent is written for. */
const API_VERSION = '1.44';
/** How long the daemon may take to answer, unless a request says otherwise. */
export const RESPONSE_TIMEOUT_MS = 120_000;
const POOL = { keepAlive: true, maxSockets: 16, maxFreeSockets: 16, timeout: 60_000 };

export class EngineConnection {
  readonly #runtime: string;
  readonly #pool = new Agent(POOL);
  readonly #sockets = new Set<Socket>();
  /** For each socket, the stderr of its `dial-stdio` process, which is available once that has exited. */
  readonly #errors = new WeakMap<object, Promise<string>>();
  #prefix = '';
  #isClosed = false;

  constructor(runtime: string) {
    this.#runtime = runtime;
    this.#pool.createConnection = () => this.#dial();
  }

  /** Negotiates the API version with the daemon, over a new connection. */
  async negotiateVersion(): Promise<void> {
    for (const socket of Object.values(this.#pool.freeSockets).flat()) socket?.destroy();
    this.#prefix = '';
    const daemon = await this.json<{ ApiVersion?: string; MinAPIVersion?: string }>('GET', '/version', {
      useNewConnection: true,
    });
    if (!daemon?.ApiVersion) throw new Error(`${this.#runtime} does not serve Docker's Engine API`);
    const versions = [daemon.MinAPIVersion ?? '1.0', API_VERSION, daemon.ApiVersion];
    this.#prefix = `/v${versions.sort(new Intl.Collator('en', { numeric: true }).compare)[1]}`;
  }

  /** Sends a request, and returns the parsed JSON of the response, or undefined if it has none. */
  async json<T = undefined>(method: Method, path: string, options: EngineRequest = {}): Promise<T> {
    return tryParseJson(await textOf(await this.open(method, path, options))) as T;
  }

  /** Sends a request, and returns the response as a stream. Throws EngineError for a status of 400 or above. */
  async open(method: Method, path: string, options: EngineRequest = {}): Promise<IncomingMessage> {
    const response = await this.#send(method, path, options);
    const status = response.statusCode ?? 0;
    if (status < 400) return response;
    const text = await textOf(response);
    throw new EngineError(
      status,
      tryParseJson<{ message?: string }>(text)?.message ?? (text.trim() || `status ${status}`),
    );
  }

  close(): void {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  #send(method: Method, path: string, options: EngineRequest): Promise<IncomingMessage> {
    const { query = {}, body, signal, timeoutMs = RESPONSE_TIMEOUT_MS, useNewConnection } = options;
    const search = new URLSearchParams();
    for (const [name, value] of Object.entries(query)) {
      search.set(name, typeof value === 'object' ? JSON.stringify(value) : `${value}`);
    }
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new Error('the agent has stopped');
      const sent = request({
        method,
        host: 'docker',
        path: `${this.#prefix}${path}?${search}`,
        headers: body === undefined ? {} : { 'content-type': 'application/json' },
        ...(signal && { signal }),
        ...(useNewConnection ? { createConnection: () => this.#dial() } : { agent: this.#pool }),
      });
      const giveUp = (): void => {
        reject(new DOMException(`${this.#runtime} is not responding`, 'TimeoutError'));
        sent.destroy();
      };
      const timer = Number.isFinite(timeoutMs)
        ? setTimeout(giveUp, Math.min(timeoutMs, 2 ** 31 - 1)).unref()
        : undefined;
      sent.on('close', () => clearTimeout(timer));
      sent.on('response', resolve);
      sent.on('error', (cause) => {
        if (signal?.aborted) return reject(signal.reason);
        const stderrText = (sent.socket && this.#errors.get(sent.socket)) ?? Promise.resolve('');
        void stderrText.then((text) =>
          reject(new Error(text || `${this.#runtime} has closed the connection`, { cause })),
        );
      });
      sent.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  #dial(): Socket {
    // One descriptor serves as both input and output, which makes it an ordinary socket for HTTP.
    const child = spawn('/bin/sh', ['-c', 'exec "$0" system dial-stdio <&3 >&3 3>&-', this.#runtime], {
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'pipe'],
    });
    let errors = '';
    child.on('error', ({ message }) => {
      errors = message;
    });
    const socket = child.stdio?.[3] as Socket | undefined;
    if (!socket) throw new Error(`${this.#runtime} cannot be started`);
    child.stderr?.on('data', (chunk: Buffer) => {
      errors = `${errors}${chunk}`.slice(-500);
    });
    const stderrText = new Promise<string>((resolve) => {
      child.on('close', () => resolve(errors.trim()));
      socket.on('close', () => {
        this.#sockets.delete(socket);
        if (this.#isClosed) child.kill('SIGKILL');
        // `dial-stdio` exits when its input closes, unless the daemon hangs. So kill it after a moment.
        setTimeout(() => {
          child.kill('SIGKILL');
          child.stderr?.destroy();
          resolve(errors.trim());
        }, 500).unref();
      });
    });
    this.#errors.set(socket, stderrText);
    this.#sockets.add(socket);
    return socket;
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  return text;
}

/**
 * Reads the last `maxBytes` of a container's output stream. Without a TTY, Docker puts an 8-byte header with the length
 * before each frame.
 */
export async function outputOf(stream: AsyncIterable<Buffer>, maxBytes: number, isTerminal = false): Promise<Buffer> {
  let pieces: Buffer[] = [];
  let [bytes, unread] = [0, Buffer.alloc(0)];
  const last = (): Buffer => Buffer.concat(pieces).subarray(-maxBytes);
  for await (const chunk of stream) {
    bytes += chunk.length;
    if (isTerminal) pieces.push(chunk);
    else unread = Buffer.concat([unread, chunk]);
    while (unread.length >= 8 && unread.length >= 8 + unread.readUInt32BE(4)) {
      const end = 8 + unread.readUInt32BE(4);
      pieces.push(unread.subarray(8, end));
      unread = unread.subarray(end);
    }
    if (bytes > 2 * maxBytes) [pieces, bytes] = [[last()], maxBytes];
  }
  return last();
}
