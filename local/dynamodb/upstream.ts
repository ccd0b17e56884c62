import * as http from 'node:http';
import * as https from 'node:https';

/** Headers that concern one connection or one body only. Without `accept-encoding` answers come uncompressed. */
const NOT_FORWARDED: ReadonlySet<string> = new Set([
  'host',
  'connection',
  'keep-alive',
  'accept-encoding',
  'content-length',
  'transfer-encoding',
]);

export interface UpstreamRequest {
  readonly method?: string | undefined;
  readonly path?: string | undefined;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: string | Buffer;
  readonly signal?: AbortSignal;
}

export interface UpstreamAnswer {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
}

/** A DynamoDB behind the proxy. */
export class Upstream {
  readonly #target: URL;
  readonly #agent: http.Agent;
  readonly #request: typeof http.request;

  /** @param endpoint URL of DynamoDB */
  constructor(endpoint: string) {
    this.#target = new URL(endpoint);
    const { Agent, request } = this.#target.protocol === 'https:' ? https : http;
    this.#agent = new Agent({ keepAlive: true, scheduling: 'lifo' });
    this.#request = request;
  }

  /** Passes a request on. @throws Error when the connection breaks before the answer is complete */
  async send({ method = 'POST', path = '/', headers, body, signal }: UpstreamRequest): Promise<UpstreamAnswer> {
    const forwarded = Object.entries(headers).filter(([name]) => !NOT_FORWARDED.has(name));
    const answer = await new Promise<http.IncomingMessage>((resolve, reject) => {
      const request = this.#request(this.#target, {
        agent: this.#agent,
        method,
        path,
        signal,
        headers: { ...Object.fromEntries(forwarded), 'content-length': Buffer.byteLength(body) },
      });
      request.on('response', resolve).on('error', reject).end(body);
    });
    return { status: answer.statusCode ?? 502, headers: answer.headers, body: await bodyOf(answer) };
  }

  /** Sends a request of the engine itself. @throws Error when DynamoDB rejects it */
  async call<T>(operation: string, input: object): Promise<T> {
    const headers = { ...OWN_HEADERS, 'x-amz-target': `DynamoDB_20120810.${operation}` };
    const { status, body } = await this.send({ headers, body: JSON.stringify(input) });
    if (status !== 200) throw new Error(`${operation}: ${body}`);
    return JSON.parse(body.toString()) as T;
  }

  close(): void {
    this.#agent.destroy();
  }
}

/** The whole body. `buffer` of node:stream/consumers copies it through a Blob, which a proxy notices. */
export function bodyOf(message: http.IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    message.on('data', (chunk: Buffer) => chunks.push(chunk));
    message.on('end', () => resolve(Buffer.concat(chunks))).on('error', reject);
  });
}

/** Local databases want a signature but do not check it. */
export const OWN_HEADERS = {
  'content-type': 'application/x-amz-json-1.0',
  'x-amz-date': '20270101T000000Z',
  authorization:
    'AWS4-HMAC-SHA256 Credential=local/20270101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0',
};
