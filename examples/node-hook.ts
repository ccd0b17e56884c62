/**
 * A small hook: it makes and ends machines for the node scaler at a provider that Berth does not know (`provider: custom`
 * of a GameServerNode). proto/game_server_node.proto is the contract, and explains each answer.
 *
 *   node --import tsx examples/node-hook.ts --cert hook.pem --key hook.key --port 8443
 *
 * Whoever reaches it can end machines, unless it has `--token-file` or `--client-ca` (docs/other-clusters.md).
 *
 * Without commands it only keeps a list, which is enough to try it out. With commands, each call makes or ends one machine.
 * The variable MACHINE holds its name, which must become the name of the node, since Delete gets names of nodes:
 *
 *   … --add 'virt-clone --original golden --name "$MACHINE" --auto-clone && virsh start "$MACHINE"' --remove 'virsh destroy "$MACHINE"'
 */
import { execFile } from 'node:child_process';
import { createHash, timingSafeEqual } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import {
  type handleUnaryCall,
  loadPackageDefinition,
  Server,
  ServerCredentials,
  type ServiceClientConstructor,
  status,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';

const { values: options } = read(() =>
  parseArgs({
    options: {
      cert: { type: 'string' },
      key: { type: 'string' },
      /** The bearer tokens that a call may have, one a line: two during a rotation. */
      'token-file': { type: 'string' },
      /** The authority that must have signed the caller's certificate, PEM. */
      'client-ca': { type: 'string' },
      host: { type: 'string', default: '127.0.0.1' },
      port: { type: 'string', default: '8443' },
      /** Names that `config.nodepool` may have. */
      pool: { type: 'string', multiple: true, default: ['gameserver'] },
      /** The most machines of a pool, so that a wrong order cannot make a million. */
      max: { type: 'string', default: '20' },
      add: { type: 'string' },
      remove: { type: 'string' },
    },
  }),
);
if (options.cert === undefined || options.key === undefined) {
  console.error('expected --cert and --key: specify two PEM files, since the scaler connects only over TLS');
  process.exit(2);
}
const MAX = Number(options.max);
const run = promisify(execFile);

/** Returns the result of `look`. If that throws, prints the error and the usage, and ends the process. */
function read<T>(look: () => T): T {
  try {
    return look();
  } catch (error) {
    console.error((error as Error).message);
    console.error(
      'usage: node --import tsx examples/node-hook.ts --cert FILE --key FILE [--token-file FILE] [--client-ca FILE] [--host HOST] [--port PORT] [--pool NAME]... [--max N] [--add COMMAND --remove COMMAND]',
    );
    process.exit(2);
  }
}

/** The messages as proto-loader returns them: with the names of the contract, and defaults for missing values. */
interface Config {
  readonly values: Readonly<Record<string, string>>;
}
interface Detail {
  readonly type: string;
  readonly field: string;
  readonly message: string;
}

/**
 * Machines by pool. A hook for production asks its provider for them instead, by a tag: this list is lost when the process
 * ends, and then nobody ends its machines.
 */
const pools = new Map<string, Set<string>>(options.pool.map((pool) => [pool, new Set()]));
/** Ids of the orders that were carried out. Only the last are kept, since no order is repeated after minutes. */
const done = new Set<string>();
let made = 0;

/** An error that the caller gets as a gRPC status. Its `code` decides whether the scaler tries again. */
class Rejection extends Error {
  readonly code: status;
  constructor(message: string, options: ErrorOptions & { readonly code: status }) {
    super(message, options);
    this.code = options.code;
  }
}

function problemsOf({ values }: Config): Detail[] {
  const { nodepool } = values;
  const field = 'nodepool';
  if (nodepool === undefined) return [{ type: 'FieldValueRequired', field, message: 'name the pool' }];
  if (pools.has(nodepool)) return [];
  return [
    { type: 'FieldValueNotFound', field, message: `no pool ${nodepool}; there are ${[...pools.keys()].join(', ')}` },
  ];
}

/** The machines of the pool that a call names. Its name is checked again, since Validate may have been called long ago. */
function poolOf(config: Config | null): { readonly name: string; readonly machines: Set<string> } {
  const name = config?.values.nodepool ?? '';
  const machines = pools.get(name);
  if (machines === undefined) throw new Rejection(`no pool ${name}`, { code: status.INVALID_ARGUMENT });
  return { name, machines };
}

/** Runs a command of the operator for one machine. No part of the command comes from a call. */
async function command(text: string | undefined, machine: string): Promise<void> {
  if (text !== undefined) await run('/bin/sh', ['-c', text], { env: { ...process.env, MACHINE: machine } });
}

async function increase(size: number, config: Config | null): Promise<void> {
  const { name, machines } = poolOf(config);
  const order = config?.values.requestId;
  // The order was carried out, but the answer was lost, so that the scaler repeats it.
  if (order !== undefined && done.has(order)) return;
  if (!Number.isSafeInteger(size) || size < 1)
    throw new Rejection('increase_size is less than 1', { code: status.INVALID_ARGUMENT });
  if (machines.size + size > MAX) {
    throw new Rejection(`${machines.size} machines and ${size} more are more than ${MAX}`, {
      code: status.RESOURCE_EXHAUSTED,
    });
  }
  for (let left = size; left > 0; left -= 1) {
    made += 1;
    const machine = `${name}-${Date.now().toString(36)}-${made}`;
    try {
      await command(options.add, machine);
    } catch (error) {
      // If nothing was made, the scaler may try again. Otherwise it must wait for the machines that were made.
      const code = left === size ? status.RESOURCE_EXHAUSTED : status.UNKNOWN;
      throw new Rejection(`${left} of ${size} machines could not be created: ${(error as Error).message}`, {
        code,
        cause: error,
      });
    }
    machines.add(machine);
  }
  if (order === undefined) return;
  done.add(order);
  for (const oldest of done) if (done.size > 1000) done.delete(oldest);
}

async function remove(names: readonly string[], config: Config | null): Promise<void> {
  const { machines } = poolOf(config);
  for (const name of names) {
    // An unknown machine was ended before: the scaler repeats a call whose answer was lost.
    if (!machines.has(name)) continue;
    await command(options.remove, name);
    machines.delete(name);
  }
}

/** Carries out one change after the other. Two at once might both find room for the last machine. */
let last: Promise<unknown> = Promise.resolve();
function inTurn<T>(act: () => Promise<T>): Promise<T> {
  const mine = last.then(act, act);
  last = mine.catch(() => undefined);
  return mine;
}

/** Digests have one length, so the time that a comparison takes says nothing about a token. */
const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
const { 'token-file': tokenFile, 'client-ca': clientCa } = options;
const tokens = tokenFile === undefined ? undefined : read(() => readFileSync(tokenFile, 'utf8').match(/\S+/g) ?? []);

function isFromBerth(header: unknown): boolean {
  return tokens?.some((token) => timingSafeEqual(digest(`Bearer ${token}`), digest(String(header)))) ?? true;
}

/** A method of the service. It answers with the result of `act`, or with its error as a status. */
function method<Q>(act: (request: Q) => Promise<object>): handleUnaryCall<Q, object> {
  return (call, answer) => {
    if (!isFromBerth(call.metadata.get('authorization')[0])) {
      return answer({ code: status.UNAUTHENTICATED, details: 'the call has no valid token' });
    }
    console.log(call.getPath(), JSON.stringify(call.request));
    act(call.request).then(
      (reply) => answer(null, reply),
      // Any other error is UNKNOWN: the change may have taken place.
      (error: Error) =>
        answer({ code: error instanceof Rejection ? error.code : status.UNKNOWN, details: error.message }),
    );
  };
}

const definition = loadSync(fileURLToPath(new URL('../proto/game_server_node.proto', import.meta.url)), {
  keepCase: true,
  defaults: true,
  longs: Number,
});
const { service } = loadPackageDefinition(definition).GameServerNode as ServiceClientConstructor;

const server = new Server();
server.addService(service, {
  Validate: method(async (config: Config) => {
    const details = problemsOf(config);
    return { is_valid: details.length === 0, details };
  }),
  Increase: method(async ({ increase_size, config }: { increase_size: number; config: Config | null }) => {
    await inTurn(() => increase(increase_size, config));
    return {};
  }),
  Delete: method(async ({ names, config }: { names: readonly string[]; config: Config | null }) => {
    await inTurn(() => remove(names, config));
    return {};
  }),
  // This hook makes machines during the call, so that none is ordered and not running yet.
  Size: method(async (config: Config) => {
    const { size } = poolOf(config).machines;
    return { target: size, ready: size };
  }),
});

const { cert, key } = options;
const pair = read(() => ({ cert_chain: readFileSync(cert), private_key: readFileSync(key) }));
const authority = clientCa === undefined ? null : read(() => readFileSync(clientCa));
const tls = ServerCredentials.createSsl(authority, [pair], authority !== null);
if (tokens === undefined && authority === null) {
  console.error('anyone who can reach this hook can terminate machines: give it --token-file or --client-ca');
}
server.bindAsync(`${options.host}:${options.port}`, tls, (error, port) => {
  if (error) {
    console.error(`could not listen on ${options.host}:${options.port}: ${error.message}`);
    process.exit(1);
  }
  console.log(`listening on ${options.host}:${port}`);
});
// Calls under way are finished first: nobody would end a machine that was made and is not on the list.
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => server.tryShutdown(() => process.exit(0)));
