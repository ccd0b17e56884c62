import { CallError } from '../errors.ts';
import { sha256 } from '../hash.ts';
import type { GameServerNodeObject } from '../node-scaler/state/observation.ts';
import type { ClusterEvent, Objects } from '../node-scaler/state/ports.ts';
import { clip } from '../schema.ts';
import { isoTime } from '../time.ts';
import type { KubernetesApi } from './api.ts';
import { FIELD_MANAGER } from './cluster.ts';
import { listAll } from './list-all.ts';
import { readObject } from './read-object.ts';
import { GAME_SERVER_NODES } from './shapes.ts';

const API_VERSION = 'stable.agones.dev/v1alpha1';
const PATH = ['apis', 'stable.agones.dev', 'v1alpha1', 'gameservernodes'];

/** The namespace that the API server requires for events about objects without a namespace. */
const EVENTS_PATH = ['api', 'v1', 'namespaces', 'default', 'events'];
/** The maximum length of an Event's message, from the validation of core/v1 Event. */
const EVENT_MESSAGE_LENGTH = 1024;
/** The maximum length of an object's name. */
const NAME_LENGTH = 253;

/** The GameServerNodes behind an API server. */
export function objectsOf(api: KubernetesApi): Objects {
  return {
    list: () => listAll(api, GAME_SERVER_NODES, { path: PATH }),

    async writeStatus({ name, uid }, status) {
      // A merge patch would keep fields that the new status no longer has. The test keeps a new object of the same name
      // from getting this status. If it fails, the server answers 422, as it does for a status that the schema rejects.
      const body = [
        { op: 'test', path: '/metadata/uid', value: uid },
        { op: 'add', path: '/status', value: status },
      ];
      const query = { fieldManager: FIELD_MANAGER };
      const contentType = 'application/json-patch+json';
      try {
        await api.request({ method: 'PATCH', path: [...PATH, name, 'status'], query, contentType, body });
      } catch (error) {
        if (hasStatusCode(error, '404') || (hasStatusCode(error, '422') && (await isGone(api, { name, uid })))) return;
        throw error;
      }
    },

    async createEvent(event) {
      try {
        await api.request({
          method: 'POST',
          path: EVENTS_PATH,
          query: { fieldManager: FIELD_MANAGER },
          body: eventOf(event),
        });
      } catch (error) {
        // The name is made from the content, so this very event exists already.
        if (!hasStatusCode(error, '409')) throw error;
      }
    },
  };
}

/** Merges `spec` into the spec of an object. Throws a conflict if the object has changed since it was read. */
export async function patchSpec(
  api: KubernetesApi,
  { name, resourceVersion }: GameServerNodeObject,
  spec: object,
): Promise<void> {
  const body = { metadata: { resourceVersion }, spec };
  const contentType = 'application/merge-patch+json';
  await api.request({ method: 'PATCH', path: [...PATH, name], query: { fieldManager: 'berth' }, contentType, body });
}

type Named = Pick<GameServerNodeObject, 'name' | 'uid'>;

/** True if there is no object of that name and uid any more. */
async function isGone(api: KubernetesApi, { name, uid }: Named): Promise<boolean> {
  try {
    return readObject(GAME_SERVER_NODES, await api.request({ method: 'GET', path: [...PATH, name] })).uid !== uid;
  } catch (error) {
    if (hasStatusCode(error, '404')) return true;
    throw error;
  }
}

function hasStatusCode(error: unknown, code: string): boolean {
  return error instanceof CallError && error.code === code;
}

function eventOf({ object, type, reason, message, at }: ClusterEvent): object {
  const digest = sha256(JSON.stringify([object.uid, type, reason, message, at]))
    .toString('hex')
    .slice(0, 16);
  // Trim trailing dots and hyphens, which would make the name invalid once `.digest` is appended.
  const name = object.name.slice(0, NAME_LENGTH - digest.length - 1).replace(/[.-]+$/, '');
  return {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name: `${name}.${digest}`, namespace: 'default' },
    involvedObject: { apiVersion: API_VERSION, kind: 'GameServerNode', name: object.name, uid: object.uid },
    type,
    reason,
    message: clip(message, EVENT_MESSAGE_LENGTH),
    source: { component: FIELD_MANAGER },
    reportingComponent: FIELD_MANAGER,
    count: 1,
    firstTimestamp: wholeSeconds(at),
    lastTimestamp: wholeSeconds(at),
  };
}

/** Kubernetes's type `Time` has no fractions of a second. */
function wholeSeconds(at: ClusterEvent['at']): string {
  return isoTime(at).replace(/\.\d+Z$/, 'Z');
}
