import { once } from 'node:events';
import type { IncomingMessage, RequestListener, Server } from 'node:http';
import type { AddressInfo } from 'node:net';

/**
 * Longer than clients keep idle connections. A server that closes a connection while a request is on its way breaks that
 * request.
 */
const KEEP_ALIVE_MS = 120_000;

const LOOPBACK = '127.0.0.1';

export interface LoopbackServer {
  readonly url: string;
  /** Ends the server and its open connections. */
  close(): Promise<void>;
}

/** @param preferredPort is taken if it is free */
export async function serveOnLoopback(server: Server, preferredPort?: number): Promise<LoopbackServer> {
  const url = await listenOnLoopback(server, preferredPort);
  return {
    url,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

/**
 * Makes `server` listen on a free port of the loopback address and returns its URL. Requests that a web page may have sent
 * are answered with 403, because every page in a browser on this machine can reach the port.
 */
export async function listenOnLoopback(server: Server, preferredPort = 0): Promise<string> {
  server.keepAliveTimeout = KEEP_ALIVE_MS;
  const listen = (port: number): Promise<unknown> => once(server.listen(port, LOOPBACK), 'listening');
  await listen(preferredPort).catch((error: unknown) => {
    if (preferredPort === 0) throw error;
    return listen(0);
  });
  const host = `${LOOPBACK}:${(server.address() as AddressInfo).port}`;
  rejectWebPages(server, host);
  return `http://${host}`;
}

/** Puts a check in front of the listeners that the server has. */
function rejectWebPages(server: Server, host: string): void {
  const listeners = server.listeners('request') as RequestListener[];
  server.removeAllListeners('request');
  server.on('request', (request: IncomingMessage, response) => {
    const problem = problemOf(request, host);
    if (problem === undefined) {
      for (const listener of listeners) listener.call(server, request, response);
    } else {
      request.resume();
      response.writeHead(403, { 'content-type': 'text/plain', connection: 'close' }).end(`${problem}\n`);
    }
  });
}

/**
 * Says why a request may come from a web page; undefined if it cannot. A page whose own name was pointed at this machine
 * (DNS rebinding) sends that name as Host. Other pages send an Origin, or `Sec-Fetch-Site` with requests for images and the
 * like.
 */
function problemOf({ headers }: IncomingMessage, host: string): string | undefined {
  if (headers.host !== host) return `the header Host is ${headers.host}, expected ${host}`;
  const site = headers['sec-fetch-site'];
  const isFromPage = headers.origin !== undefined || site === 'cross-site' || site === 'same-site';
  return isFromPage ? 'web pages cannot use this server' : undefined;
}
