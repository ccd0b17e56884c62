import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Relay {
  readonly url: string;
  /** While it is cut, it ends every connection without an answer. */
  cut(isCut: boolean): void;
  /** While they are expired, it rejects the credentials of every request as AWS does. */
  expire(isExpired: boolean): void;
  close(): void;
}

const EXPIRED = JSON.stringify({
  __type: 'com.amazon.coral.service#ExpiredTokenException',
  message: 'The security token included in the request is expired',
});

/** A proxy for a server of the engine, which can so go away and return at the same address. */
export async function startRelay(target: string): Promise<Relay> {
  let isOpen = true;
  let isValid = true;
  const server = createServer((asked, response) => {
    if (!isOpen) return void response.destroy();
    if (!isValid) return void response.writeHead(400, { 'content-type': 'application/x-amz-json-1.0' }).end(EXPIRED);
    const options = { method: asked.method, headers: { ...asked.headers, host: new URL(target).host } };
    const passed = request(target, options, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    asked.pipe(passed.on('error', () => response.destroy()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    cut(isCut) {
      isOpen = !isCut;
    },
    expire(isExpired) {
      isValid = !isExpired;
    },
    close: () => server.close().closeAllConnections(),
  };
}
