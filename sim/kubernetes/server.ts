import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { gzipSync } from 'node:zlib';
import type { Clock } from '../clock.ts';
import { serveOnLoopback } from '../loopback-server.ts';
import { ApiError, errorStatusOf } from './api-error.ts';
import type { ApiRequest } from './api-request.ts';
import { ADMINISTRATORS, ANONYMOUS, authorize, type Identity } from './authorization.ts';
import { makeCertificates } from './certificates.ts';
import { ChangeLog } from './change-log.ts';
import { keepDefinitions, ResourceTypes } from './custom-resources.ts';
import { describe, NOT_FOUND, PROTOBUF } from './description.ts';
import { keepDisruptionBudgets } from './disruption-budgets.ts';
import type { EvictionWebhook } from './eviction.ts';
import type { ObjectInput } from './kube-object.ts';
import { kubeconfigText } from './kubeconfig.ts';
import { keepNodeTaints } from './node-taints.ts';
import { type ApiAnswer, ObjectApi } from './object-api.ts';
import type { ObjectStore } from './object-store.ts';
import { PagedLists } from './paged-lists.ts';
import { readRequest } from './read-request.ts';
import { streamWatch } from './watch-stream.ts';

export interface RecordedRequest extends ApiRequest {
  readonly user: string | undefined;
  /** HTTP status of the answer. Undefined while there is none, and when the connection was cut. */
  readonly status: number | undefined;
}

export interface KubernetesApiOptions {
  readonly store: ObjectStore;
  /** Used for the ages that `kubectl` prints and for the life of continue tokens. */
  readonly clock: Clock;
  /** Name of the context in the kubeconfig. Default `local`. */
  readonly cluster?: string;
  /** Objects to create at the start, such as definitions, roles and bindings. Existing objects are left as they are. */
  readonly manifests?: readonly ObjectInput[];
  /** Identifies the owner of a token that is not the administrator's. Undefined means 401. Default: no other token is valid. */
  readonly authenticate?: ((token: string) => Identity | undefined) | undefined;
  /**
   * Called with every authenticated request instead of `act`, which handles it. Can inject faults: an ApiError that it throws
   * is the answer, and undefined cuts the connection. Default: calls `act`.
   */
  readonly intercept?: (request: RecordedRequest, act: () => ApiAnswer) => Promise<ApiAnswer | undefined>;
  /** True if a simulated kubelet ends the pods that are marked as deleted. Default false: deleted pods vanish at once. */
  readonly kubelets?: boolean;
  readonly evictionWebhook?: EvictionWebhook | undefined;
  /** Is taken if it is free. */
  readonly preferredPort?: number | undefined;
}

export interface SimulatedKubernetesApi {
  /** `https://127.0.0.1:<port>`. */
  readonly url: string;
  /** Certificate of the authority that signed the server's certificate. */
  readonly caPem: string;
  /** The administrator's token. */
  readonly token: string;
  /** The latest requests, at most ten thousand, oldest first. */
  readonly requests: readonly RecordedRequest[];
  /** Number of requests by verb and resource: `list nodes`, `patch gameservernodes/status`. */
  readonly counts: ReadonlyMap<string, number>;
  /** Answers a request for objects without a connection, as if `user` had sent it. */
  answer(request: ApiRequest, user: Identity): Promise<ApiAnswer | undefined>;
  /** Text of a kubeconfig file with the administrator's token. */
  kubeconfig(): string;
  /** Does what a compaction of etcd does: continue tokens and old resource versions are answered with 410. */
  compact(): void;
  close(): Promise<void>;
}

const MOST_REQUESTS = 10_000;

/** The API server compresses only answers with more bytes than this, and at the lowest level. */
const GZIP_ABOVE = 128 * 1024;

/** Stands for the answer to a watch, which is a stream. */
const STREAM: ApiAnswer = { status: 200, body: {} };

const NAMESPACES = ['default', 'kube-node-lease', 'kube-system'];

/** Those of all servers of this process. Making them takes longer than starting a server. */
let certificates: ReturnType<typeof makeCertificates> | undefined;

/** Serves the Kubernetes API for `store` on a free port of the loopback address. */
export async function startKubernetesApi(options: KubernetesApiOptions): Promise<SimulatedKubernetesApi> {
  const { store, clock, cluster = 'local', manifests = [], authenticate, kubelets = false } = options;
  const { intercept = async (_, act) => act(), evictionWebhook } = options;
  certificates ??= makeCertificates();
  const { caPem, certificatePem, keyPem } = await certificates;
  const token = randomBytes(24).toString('base64url');
  const types = new ResourceTypes(store);
  const lists = new PagedLists(store, clock);
  const log = new ChangeLog(store);
  const api = new ObjectApi({ store, types, lists, clock, kubelets, evictionWebhook });
  const listeners = [
    keepDefinitions(store, clock),
    keepNodeTaints(store, clock),
    keepDisruptionBudgets(store, types, clock),
  ];
  prepare(store, types, manifests);

  const requests: { -readonly [K in keyof RecordedRequest]: RecordedRequest[K] }[] = [];
  const counts = new Map<string, number>();

  function record(request: ApiRequest, user: Identity | undefined): (typeof requests)[number] {
    const { verb, resource, subresource, path } = request;
    const what = resource === '' ? path : subresource === '' ? resource : `${resource}/${subresource}`;
    counts.set(`${verb} ${what}`, (counts.get(`${verb} ${what}`) ?? 0) + 1);
    if (requests.length >= MOST_REQUESTS) requests.splice(0, MOST_REQUESTS / 10);
    const recorded = { ...request, user: user?.name, status: undefined };
    requests.push(recorded);
    return recorded;
  }

  function identify(authorization: string | undefined): Identity | undefined {
    if (authorization === undefined) return ANONYMOUS;
    const given = authorization.replace(/^Bearer /i, '');
    if (given === token) return { name: 'kubernetes-admin', groups: [ADMINISTRATORS, 'system:authenticated'] };
    return authenticate?.(given);
  }

  function handle(request: RecordedRequest, user: Identity): Promise<ApiAnswer | undefined> {
    const act = () => {
      authorize(store, user, request);
      if (request.resource === '') return describe(request, types);
      if (!types.serves(request.group, request.version)) return NOT_FOUND;
      return request.verb === 'watch' ? STREAM : api.handle(request);
    };
    return intercept(request, () => attempt(act));
  }

  async function serve(message: IncomingMessage, response: ServerResponse): Promise<void> {
    const request = await readRequest(message);
    const user = identify(message.headers.authorization);
    const recorded = record(request, user);
    const answer = (given: ApiAnswer): void => {
      recorded.status = given.status;
      send(response, given);
    };
    try {
      if (!user) throw new ApiError(401, 'Unauthorized', 'Unauthorized');
      const given = await handle(recorded, user);
      if (given === undefined) {
        message.socket.destroy();
      } else if (given === STREAM) {
        recorded.status = 200;
        streamWatch(api, log, request, response);
      } else {
        answer(given);
      }
    } catch (error) {
      answer(failed(error));
    }
  }

  const server = createServer({ key: keyPem, cert: certificatePem }, (message, response) => {
    serve(message, response).catch((error: unknown) => send(response, failed(error)));
  });
  const running = await serveOnLoopback(server, options.preferredPort);
  const url = running.url.replace('http:', 'https:');
  return {
    url,
    caPem,
    token,
    requests,
    counts,
    answer: (request, user) => handle(record(request, user), user),
    kubeconfig: () => kubeconfigText({ name: cluster, url, caPem, token }),
    compact() {
      lists.expire();
      log.expire();
    },
    close() {
      log.close();
      for (const end of listeners) end();
      return running.close();
    },
  };
}

function prepare(store: ObjectStore, types: ResourceTypes, manifests: readonly ObjectInput[]): void {
  const namespaces: ObjectInput[] = NAMESPACES.map((name) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels: { 'kubernetes.io/metadata.name': name } },
    status: { phase: 'Active' },
  }));
  for (const object of [...namespaces, ...manifests]) {
    const type = types.all().find(({ kind }) => kind === object.kind);
    if (!type) throw new Error(`the manifest ${object.kind} ${object.metadata.name} has a kind that is not simulated`);
    const namespace = type.namespaced ? (object.metadata.namespace ?? 'default') : undefined;
    if (store.get(type.resource, object.metadata.name ?? '', namespace)) continue;
    store.create(type.resource, { ...object, metadata: { ...object.metadata, namespace } });
  }
}

function attempt(act: () => ApiAnswer): ApiAnswer {
  try {
    return act();
  } catch (error) {
    return failed(error);
  }
}

function failed(error: unknown): ApiAnswer {
  if (error instanceof ApiError) return { status: error.status, body: errorStatusOf(error) };
  const message = `Internal error occurred: ${error instanceof Error ? error.stack : error}`;
  return { status: 500, body: errorStatusOf(new ApiError(500, 'InternalError', message)) };
}

function send(response: ServerResponse, { status, body, warnings = [] }: ApiAnswer): void {
  const { details } = body as { details?: { retryAfterSeconds?: number } };
  const isEncoded = typeof body === 'string' || Buffer.isBuffer(body);
  const type = typeof body === 'string' ? 'text/plain; charset=utf-8' : isEncoded ? PROTOBUF : 'application/json';
  response.setHeader('content-type', type);
  if (warnings.length > 0)
    response.setHeader(
      'warning',
      warnings.map((warning) => `299 - ${JSON.stringify(warning)}`),
    );
  if (details?.retryAfterSeconds !== undefined) response.setHeader('retry-after', details.retryAfterSeconds);
  const content = isEncoded ? body : JSON.stringify(body);
  const isPacked = content.length > GZIP_ABOVE && /\bgzip\b/.test(`${response.req.headers['accept-encoding']}`);
  if (isPacked) response.setHeader('content-encoding', 'gzip');
  response.writeHead(status).end(isPacked ? gzipSync(content, { level: 1 }) : content);
}
