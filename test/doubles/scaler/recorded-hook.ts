import { fileURLToPath } from 'node:url';
import {
  type GrpcObject,
  type handleUnaryCall,
  loadPackageDefinition,
  Server,
  ServerCredentials,
  type ServiceClientConstructor,
} from '@grpc/grpc-js';
import { loadSync, type PackageDefinition } from '@grpc/proto-loader';
import { type CertificateSettings, makeCertificates } from '../../../sim/kubernetes/certificates.ts';

export type HookCertificates = Awaited<ReturnType<typeof hookCertificates>>;

/** A certificate for a hook, signed by a new authority. */
export async function hookCertificates(settings?: CertificateSettings) {
  const { caPem: ca, certificatePem: cert, keyPem: key } = await makeCertificates(settings);
  return { ca, cert, key };
}

/** One call as it was received. */
export interface HookCallSeen {
  readonly path: string;
  readonly message: unknown;
  /** Time-out of the caller in seconds, to the nearest 5. */
  readonly seconds: number;
}

export type HookRpc = 'Validate' | 'Increase' | 'Delete' | 'Size';

/** The answer of a hook: a reply, a status of gRPC, or none. */
export type HookAnswer =
  | { readonly reply: object }
  | { readonly code: number; readonly details: string }
  | { readonly silent: true };

export type RecordedHook = Awaited<ReturnType<typeof startRecordedHook>>;

const PROTO = fileURLToPath(new URL('../../../proto/game_server_node.proto', import.meta.url));

let definition: PackageDefinition | undefined;

/** The service as its .proto file defines it, read by another library than the product uses. */
export function hookService(): ServiceClientConstructor {
  definition ??= loadSync(PROTO, { longs: Number, defaults: true, keepCase: true });
  const loaded: GrpcObject = loadPackageDefinition(definition);
  return loaded.GameServerNode as ServiceClientConstructor;
}

/** Answers by rpc, or a function that gives them. The default is success. */
export type HookAnswers =
  | Readonly<Record<string, HookAnswer>>
  | ((rpc: HookRpc, message: unknown) => HookAnswer | undefined | Promise<HookAnswer | undefined>);

const REPLIES: Readonly<Record<string, object>> = {
  Validate: { is_valid: true, details: [] },
  Increase: {},
  Delete: {},
  Size: { target: 0, ready: 0 },
};

/** Starts a hook on a free port of the loopback address. It records every call and answers with `answers`. */
export async function startRecordedHook(
  { cert, key }: Pick<HookCertificates, 'cert' | 'key'>,
  answers: HookAnswers = {},
) {
  const calls: HookCallSeen[] = [];
  const handler =
    (name: string): handleUnaryCall<unknown, unknown> =>
    async (call, answer) => {
      const seconds = Math.round((Number(call.getDeadline()) - Date.now()) / 5000) * 5;
      calls.push({ path: call.getPath(), message: call.request, seconds });
      const given = typeof answers === 'function' ? await answers(name as HookRpc, call.request) : answers[name];
      const wanted = given ?? { reply: REPLIES[name] ?? {} };
      if ('reply' in wanted) answer(null, wanted.reply);
      else if ('code' in wanted) answer(wanted);
    };
  const server = new Server();
  const { service } = hookService();
  server.addService(service, Object.fromEntries(Object.keys(service).map((name) => [name, handler(name)])));
  const pair = { private_key: Buffer.from(key), cert_chain: Buffer.from(cert) };
  const port = await new Promise<number>((resolve, reject) => {
    // No client is checked, but without roots of its own each server would parse all those of the system.
    server.bindAsync('127.0.0.1:0', ServerCredentials.createSsl(pair.cert_chain, [pair]), (error, bound) =>
      error ? reject(error) : resolve(bound),
    );
  });
  return { port, calls, close: () => server.forceShutdown() };
}
