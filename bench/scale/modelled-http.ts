import { EventEmitter } from 'node:events';
import http, { type OutgoingHttpHeaders, type RequestOptions } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { Readable } from 'node:stream';
import { replace } from './process-clock.ts';

/** No request is sent there: the model answers all of them. */
export const NOWHERE = 'http://127.0.0.1:9';

export interface ModelledResponse {
  readonly statusCode: number;
  readonly body: Buffer;
}

/** Has `answer` serve every request of this process to `NOWHERE`. Each bundle has its own SDK, but they share `node:http`. */
export function interceptRequests(
  answer: (headers: OutgoingHttpHeaders, body: string | Buffer) => Promise<ModelledResponse>,
): void {
  const { request: real } = http;
  replace(http, 'request', (...args: [RequestOptions, (response: Readable) => void]) => {
    const [{ host, port, headers }, onResponse] = args;
    if (`http://${host}:${port}` !== NOWHERE) return real(...args);
    const ignore = (): void => undefined;
    const request = new EventEmitter();
    const end = async (sent: string | Buffer): Promise<void> => {
      const { statusCode, body } = await answer(headers as OutgoingHttpHeaders, sent);
      const json = { 'content-type': 'application/x-amz-json-1.0' };
      onResponse(Object.assign(Readable.from(body), { statusCode, headers: json }));
      request.emit('close');
    };
    const socket = Object.assign(new EventEmitter(), { setTimeout: ignore, setKeepAlive: ignore });
    return Object.assign(request, { socket, destroy: ignore, end });
  });
  syncBuiltinESMExports();
}
