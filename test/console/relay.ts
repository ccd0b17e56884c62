import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';

export interface Relay {
  readonly url: string;
  /** While it is cut, it ends every connection without an answer. */
  cut(isCut: boolean): void;
  close(): void;
}

/** A proxy for a server of the engine, which can so go away and return at the same address. */
export async function startRelay(target: string): Promise<Relay> {
  let isOpen = true;
  const server = createServer((asked, response) => {
    if (!isOpen) return void response.destroy();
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
    close: () => server.close().closeAllConnections(),
  };
}
