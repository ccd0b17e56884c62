import type { Clock } from '../clock.ts';
import { type Admitted, admit, checkNamespace } from './admission.ts';
import { ApiError, methodNotAllowed, notFound } from './api-error.ts';
import type { ApiRequest } from './api-request.ts';
import type { ResourceTypes } from './custom-resources.ts';
import { deleteOptionsOf } from './delete-options.ts';
import { deleteObject } from './deletion.ts';
import { allowEviction, type EvictionWebhook } from './eviction.ts';
import { withValueAt } from './json-path.ts';
import type { KubeObject, ObjectInput } from './kube-object.ts';
import type { ObjectStore } from './object-store.ts';
import type { PagedLists } from './paged-lists.ts';
import { APPLY, checkPatch, patched } from './patched.ts';
import { bindPod } from './pod-binding.ts';
import { checkListOptions, checkReadVersion, limitOf } from './read-options.ts';
import { representationFor, represented, representedList } from './representation.ts';
import { apiVersionOf, type ResourceType } from './resource-type.ts';
import { replicasOf, scaleOf } from './scale.ts';
import { fieldSelector, labelSelector, type Selector } from './selectors.ts';
import { checkWriteOptions, isDryRun } from './write-options.ts';

export interface ApiAnswer {
  readonly status: number;
  /** Sent as JSON; a text as plain text. */
  readonly body: object | string;
  readonly warnings?: readonly string[] | undefined;
}

export interface ObjectApiOptions {
  readonly store: ObjectStore;
  readonly types: ResourceTypes;
  readonly lists: PagedLists;
  readonly clock: Clock;
  /** True if a simulated kubelet ends pods. Then a pod on a node goes only when it is deleted without a grace period. */
  readonly kubelets: boolean;
  readonly evictionWebhook?: EvictionWebhook | undefined;
}

/** Subresources of pods that a client creates, and that are no objects. */
const POD_ACTIONS = ['binding', 'eviction'];

/** The verbs of the API. Each runs without interruption, so nothing changes between its reads and its writes. */
export class ObjectApi {
  readonly #with: ObjectApiOptions;

  constructor(options: ObjectApiOptions) {
    this.#with = options;
  }

  /** Answers every verb except watch. @throws ApiError */
  handle(request: ApiRequest): ApiAnswer {
    const type = this.typeOf(request);
    representationFor(request.accept);
    checkWriteOptions(request);
    if (request.verb === 'patch') checkPatch(type, request);
    if (request.subresource === 'scale') return this.#scale(type, request);
    switch (request.verb) {
      case 'get':
        checkReadVersion(request.query.resourceVersion, 500, this.#with.store.resourceVersion);
        return this.#show(type, this.#stored(type, request), request);
      case 'list':
        return this.#list(type, request);
      case 'create':
        return POD_ACTIONS.includes(request.subresource) ? this.#act(type, request) : this.#create(type, request);
      case 'update':
        return this.#update(type, request.body, request, this.#find(type, request));
      case 'patch':
        return this.#patch(type, request);
      case 'delete':
        return this.#delete(type, request);
      case 'deletecollection':
        return this.#deleteCollection(type, request);
      case 'watch':
        throw new Error('a watch has more than one answer: use streamWatch');
    }
  }

  /** The type that a request is about. @throws ApiError 404 when it is not served, 405 when the method is not allowed */
  typeOf(request: ApiRequest): ResourceType {
    const { group, version, resource, subresource } = request;
    const type = this.#with.types.find(group, version, resource);
    const isServed =
      subresource === '' ||
      (subresource === 'status' && type?.status) ||
      (subresource === 'scale' && type?.scale) ||
      (resource === 'pods' && POD_ACTIONS.includes(subresource));
    if (type?.custom && !isServed) throw missing(type, request);
    if (!type || !isServed) throw nothingThere();
    if (!isAllowed(type, request)) throw methodNotAllowed();
    return type;
  }

  /** The version of the last write. */
  get resourceVersion(): string {
    return this.#with.store.resourceVersion;
  }

  /** Selects the objects that a list or watch asks for. */
  matching(type: ResourceType, { query, namespace }: ApiRequest): Selector {
    const labels = labelSelector(query.labelSelector);
    const fields = fieldSelector(query.fieldSelector, type);
    return (object) =>
      (namespace === undefined || object.metadata.namespace === namespace) && labels(object) && fields(object);
  }

  /** The object as the client wants it. */
  shown(type: ResourceType, object: KubeObject, { accept, query }: ApiRequest): object {
    return represented(type, object, representationFor(accept, query.includeObject), this.#with.clock());
  }

  #show(
    type: ResourceType,
    object: KubeObject,
    request: ApiRequest,
    { status = 200, warnings }: { readonly status?: number; readonly warnings?: Admitted['warnings'] } = {},
  ): ApiAnswer {
    return { status, body: this.shown(type, object, request), warnings };
  }

  #find(type: ResourceType, { name = '', namespace }: ApiRequest): KubeObject | undefined {
    return this.#with.store.get(type.resource, name, namespace);
  }

  #stored(type: ResourceType, request: ApiRequest): KubeObject {
    const object = this.#find(type, request);
    if (!object) throw missing(type, request);
    return object;
  }

  #list(type: ResourceType, request: ApiRequest): ApiAnswer {
    const { query, accept } = request;
    checkListOptions(query);
    checkReadVersion(query.resourceVersion, 400, this.#with.store.resourceVersion);
    const selects = Boolean(query.labelSelector) || Boolean(query.fieldSelector);
    const page = this.#with.lists.page({
      resource: type.resource,
      matches: this.matching(type, request),
      // Version 0 asks for the API server's cache, which has no pages.
      limit: query.resourceVersion === '0' ? 0 : limitOf(query.limit),
      continueToken: query.continue || undefined,
      version: query.resourceVersionMatch === 'Exact' ? query.resourceVersion : undefined,
    });
    const metadata = {
      resourceVersion: page.resourceVersion,
      // Lists of custom resources have an empty token on their last page.
      continue: page.continueToken ?? (type.custom ? '' : undefined),
      remainingItemCount: selects ? undefined : page.remaining,
    };
    const wanted = representationFor(accept, query.includeObject);
    const body = representedList(type, { items: page.items, metadata }, wanted, this.#with.clock());
    return { status: 200, body };
  }

  #create(type: ResourceType, request: ApiRequest): ApiAnswer {
    checkNamespace(this.#with.store, type, request.namespace);
    const admitted = admit(type, request.body, request, undefined);
    const { resourceVersion } = admitted.object.metadata;
    if (resourceVersion !== undefined && !isDryRun(request)) {
      throw new ApiError(500, '', 'resourceVersion should not be set on objects to be created');
    }
    const object = this.#with.store.create(type.resource, admitted.object, { dryRun: isDryRun(request) });
    return this.#show(type, object, request, { status: 201, warnings: admitted.warnings });
  }

  #update(type: ResourceType, body: unknown, request: ApiRequest, stored: KubeObject | undefined): ApiAnswer {
    if (!stored) throw missing(type, request);
    const admitted = admit(type, body, request, stored);
    const options = { dryRun: isDryRun(request), countsStatus: type.custom && !type.status };
    const object = this.#with.store.update(type.resource, admitted.object, options);
    return this.#show(type, object, request, { warnings: admitted.warnings });
  }

  #patch(type: ResourceType, request: ApiRequest): ApiAnswer {
    const stored = this.#find(type, request);
    if (!stored && request.contentType === APPLY) return this.#create(type, request);
    if (!stored) throw missing(type, request);
    return this.#update(type, patched(stored, request), request, stored);
  }

  #delete(type: ResourceType, request: ApiRequest): ApiAnswer {
    const options = deleteOptionsOf(request);
    const stored = this.#stored(type, request);
    const { object, remains } = deleteObject(this.#with, type, stored, options);
    if (type.resource === 'pods' || remains) return this.#show(type, object, request);
    const { name, uid } = stored.metadata;
    return succeeded(200, { name, group: type.group || undefined, kind: type.resource, uid });
  }

  #deleteCollection(type: ResourceType, request: ApiRequest): ApiAnswer {
    const options = deleteOptionsOf(request);
    checkListOptions(request.query);
    const items = this.#with.store.list(type.resource).filter(this.matching(type, request));
    for (const object of items) deleteObject(this.#with, type, object, options);
    const metadata = { resourceVersion: this.#with.store.resourceVersion };
    return { status: 200, body: { kind: `${type.kind}List`, apiVersion: apiVersionOf(type), metadata, items } };
  }

  /** Binds or evicts a pod. */
  #act(type: ResourceType, request: ApiRequest): ApiAnswer {
    const pod = this.#stored(type, request);
    if (request.subresource === 'binding') {
      bindPod(this.#with.store, pod, request.body, { dryRun: isDryRun(request) });
    } else {
      const options = allowEviction(this.#with, pod, request);
      deleteObject(this.#with, type, this.#stored(type, request), options);
    }
    return succeeded(201);
  }

  #scale(type: ResourceType, request: ApiRequest): ApiAnswer {
    const stored = this.#stored(type, request);
    const paths = type.scale;
    if (!paths) throw nothingThere();
    const scale = scaleOf(stored, paths);
    if (request.verb === 'get') return { status: 200, body: scale };
    const wanted = request.verb === 'patch' ? patched(scale, request) : request.body;
    const { metadata = {}, replicas } = replicasOf(wanted);
    const changed = withValueAt(stored as ObjectInput, paths.specReplicasPath, replicas);
    const resourceVersion = metadata.resourceVersion ?? stored.metadata.resourceVersion;
    const next = { ...changed, metadata: { ...stored.metadata, resourceVersion } };
    const { object } = admit(type, next, { ...request, subresource: '' }, stored);
    const updated = this.#with.store.update(type.resource, object, { dryRun: isDryRun(request) });
    return { status: 200, body: scaleOf(updated, paths) };
  }
}

/** The answer for a path of a known API group that is not served. */
function nothingThere(): ApiError {
  return new ApiError(404, 'NotFound', 'the server could not find the requested resource', {});
}

function isAllowed({ namespaced }: ResourceType, { method, verb, subresource, name, namespace }: ApiRequest): boolean {
  if (method === 'HEAD') return false;
  if (verb === 'create') {
    const isAction = POD_ACTIONS.includes(subresource);
    return (name !== undefined) === isAction && (!namespaced || namespace !== undefined);
  }
  if (POD_ACTIONS.includes(subresource)) return false;
  return name !== undefined || (verb !== 'update' && verb !== 'patch');
}

function missing({ group, resource }: ResourceType, { name = '' }: ApiRequest): ApiError {
  return notFound({ group, resource, name });
}

function succeeded(status: 200 | 201, details?: object): ApiAnswer {
  return { status, body: { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', details } };
}
