import * as z from 'zod/mini';
import { CallError } from '../errors.ts';
import { KUBERNETES } from '../settings/settings.ts';
import type { KubernetesApi } from './api.ts';
import { type Shape, shape, shapeOf, text } from './fields.ts';
import { readObject } from './read-object.ts';

const PAGE = shapeOf(
  'a list',
  shape({
    metadata: shape({ resourceVersion: text, continue: z.nullish(text), remainingItemCount: z.nullish(z.number()) }),
    // An empty list may have `items: null`. A response without the field is not a list.
    items: z.nullable(z.array(z.unknown(), { error: 'a list' })),
  }),
  ({ metadata, items }) => ({
    items: items ?? [],
    resourceVersion: metadata.resourceVersion,
    next: metadata.continue ?? '',
    remaining: metadata.remainingItemCount ?? 0,
  }),
);

type Query = Readonly<Record<string, string>>;

export interface ListOptions {
  readonly path: readonly string[];
  /** Label and field selectors. Do not add `resourceVersion: 0`, which would allow a stale response from a cache. */
  readonly query?: Query;
  /** Selectors that partition the objects. A long list is fetched with all of them in parallel. */
  readonly parts?: readonly Query[];
  /** The maximum number of objects per page. Default: `KUBERNETES.pageSize`. */
  readonly pageSize?: number;
  readonly signal?: AbortSignal | undefined;
}

interface ListRequest<T> extends ListOptions {
  readonly api: KubernetesApi;
  readonly kind: Shape<T>;
}

/**
 * Lists all objects in one consistent state, or throws CallError. Each page is reduced to the fields in use before the
 * next is requested. Returns undefined if the server does not know the kind.
 */
export async function listAll<T>(api: KubernetesApi, kind: Shape<T>, options: ListOptions): Promise<T[] | undefined> {
  for (let restarts = 0; restarts <= KUBERNETES.listRestarts; restarts++) {
    const outcome = await pagesOf({ ...options, api, kind });
    if (outcome !== 'restart') return outcome;
  }
  const message = `the list of ${kind.kind} changed or expired while it was read, ${KUBERNETES.listRestarts + 1} times in a row`;
  throw new CallError('rejected', '410', message);
}

/** Reads all pages of a list at the resourceVersion `version`, or at the current one if that is omitted. */
async function pagesOf<T>(request: ListRequest<T>, version?: string): Promise<T[] | 'restart' | undefined> {
  const { parts = [], pageSize = KUBERNETES.pageSize } = request;
  const objects: T[] = [];
  let listVersion = version;
  let position: Query = version === undefined ? {} : { resourceVersion: version, resourceVersionMatch: 'Exact' };
  let limit = pageSize;
  for (let asked = 0; asked < KUBERNETES.listObjects; asked += limit) {
    const page = await readPage(request, position, limit);
    if (page === 'gone') return listVersion === undefined ? undefined : 'restart';
    // Pages with different resourceVersions could miss objects, so start again.
    if (page === 'expired' || (listVersion !== undefined && page.resourceVersion !== listVersion)) return 'restart';
    listVersion = page.resourceVersion;
    if (parts.length > 0 && page.remaining > KUBERNETES.splitAbove) return listInParallel(request, listVersion);
    for (const object of page.objects) objects.push(object);
    if (page.next === '') return objects;
    position = { continue: page.next };
    // Raise a reduced page size only slowly, because large objects tend to be adjacent, and a failed page is expensive.
    limit = Math.min(pageSize, Math.ceil(page.limit * 1.1));
  }
  const message = `the list of ${request.kind.kind} has more than ${KUBERNETES.listObjects} objects`;
  throw new CallError('rejected', 'ETOOLARGE', message);
}

/** Lists all partitions at one resourceVersion, so that an object whose labels change meanwhile is in exactly one. */
async function listInParallel<T>({ parts = [], ...whole }: ListRequest<T>, version: string): Promise<T[] | 'restart'> {
  const read = await Promise.all(
    parts.map((part) => pagesOf({ ...whole, query: { ...whole.query, ...part } }, version)),
  );
  return read.every((part) => Array.isArray(part)) ? read.flat() : 'restart';
}

/**
 * Reads one page and reduces its objects, so that nothing else of it stays in memory while the next is awaited. A page
 * that is too large is asked for again with fewer objects.
 */
async function readPage<T>({ api, kind, path, query, signal }: ListRequest<T>, position: Query, maxObjects: number) {
  for (let limit = maxObjects; ; limit = Math.ceil(limit / 4)) {
    try {
      const pageQuery = { ...query, ...position, limit: String(limit) };
      const { items, ...page } = readObject(PAGE, await api.request({ method: 'GET', path, query: pageQuery, signal }));
      return { ...page, limit, objects: items.map((item) => readObject(kind, item)) };
    } catch (error) {
      const code = error instanceof CallError ? error.code : undefined;
      if (code === '404') return 'gone';
      // The continue token has expired. The response offers another, but that would make the list inconsistent.
      if (code === '410') return 'expired';
      // After a timeout, retry with a smaller page. If even a first page of the default size times out, the server is
      // down.
      const minPageSize = Object.keys(position).length === 0 ? KUBERNETES.pageSize : KUBERNETES.pageSize / 10;
      const isSlow = code === 'ETIMEDOUT' && limit > minPageSize;
      const mayShrink = isSlow || (code === 'ETOOLARGE' && limit > 1);
      if (!mayShrink) throw error;
    }
  }
}
