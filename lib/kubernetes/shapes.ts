import * as z from 'zod/mini';
import {
  DRAINING_LABEL,
  type GameServerNodeObject,
  MACHINE_ENDS,
  type ObservedGameServer,
  type ObservedNode,
} from '../node-scaler/state/observation.ts';
import {
  bool,
  identityFields,
  list,
  name,
  type Shape,
  shape,
  shapeOf,
  stringMap,
  text,
  time,
  timeOf,
  unvalidated,
} from './fields.ts';

/**
 * The fields of Kubernetes objects that the scaler uses. All others are dropped to save memory. Fields that affect
 * scaling decisions are validated strictly, and those that are only reported may be missing.
 */

const node = shape({
  metadata: shape({
    ...identityFields,
    labels: stringMap,
    annotations: stringMap,
    finalizers: list(text),
    creationTimestamp: time,
    deletionTimestamp: z.nullish(text),
  }),
  spec: z.nullish(
    shape({
      providerID: z.nullish(text),
      unschedulable: z.nullish(bool),
      taints: list(shape({ key: text, value: z.nullish(text), effect: text, timeAdded: z.nullish(text) })),
    }),
  ),
  status: z.nullish(
    shape({
      conditions: list(shape({ type: text, status: text, lastTransitionTime: unvalidated })),
      allocatable: stringMap,
      volumesAttached: list(z.unknown()),
      nodeInfo: z.nullish(shape({ machineID: z.nullish(text), systemUUID: z.nullish(text) })),
    }),
  ),
});

const eviction = z.nullish(shape({ safe: z.nullish(text) }));

const gameServer = shape({
  metadata: shape({
    ...identityFields,
    namespace: name,
    labels: stringMap,
    annotations: stringMap,
    creationTimestamp: unvalidated,
    deletionTimestamp: z.nullish(text),
  }),
  spec: z.nullish(shape({ eviction })),
  status: z.nullish(
    shape({
      state: z.nullish(text),
      nodeName: z.nullish(text),
      eviction,
      counters: z.nullish(z.record(text, shape({ count: z.nullish(z.number({ error: 'a number' })) }))),
      lists: z.nullish(z.record(text, shape({ values: list(z.unknown()) }))),
    }),
  ),
});

const gameServerNode = shape({
  metadata: shape({
    ...identityFields,
    generation: z.number({ error: 'a number' }),
    creationTimestamp: time,
    deletionTimestamp: z.nullish(text),
  }),
  spec: z.optional(z.unknown()),
  status: z.optional(z.unknown()),
});

const service = shape({
  status: z.nullish(
    shape({
      loadBalancer: z.nullish(shape({ ingress: list(shape({ hostname: z.nullish(text), ip: z.nullish(text) })) })),
    }),
  ),
});

export const NODES: Shape<ObservedNode> = shapeOf('nodes', node, ({ metadata, spec, status }) => ({
  name: metadata.name,
  uid: metadata.uid,
  resourceVersion: metadata.resourceVersion,
  providerId: spec?.providerID ?? '',
  ...machineIdOf(status?.nodeInfo ?? {}),
  labels: metadata.labels ?? {},
  annotations: metadata.annotations ?? {},
  taints: (spec?.taints ?? []).map(({ key, value, effect, timeAdded }) => ({
    key,
    value: value ?? undefined,
    effect,
    ...(timeAdded && { timeAdded }),
  })),
  conditions: status?.conditions?.map((one) => ({
    type: one.type,
    status: one.status,
    since: timeOf(one.lastTransitionTime),
  })),
  unschedulable: spec?.unschedulable ?? false,
  ready: (status?.conditions ?? []).some(({ type, status: is }) => type === 'Ready' && is === 'True'),
  createdAt: metadata.creationTimestamp,
  deleting: isSet(metadata.deletionTimestamp),
  deletedAt: timeOf(metadata.deletionTimestamp),
  finalizers: metadata.finalizers ?? undefined,
  attachedVolumes: status?.volumesAttached?.length || undefined,
  // Eligibility is stored in Berth's own table, and is filled in later.
  ineligible: false,
  allocatable: status?.allocatable ?? {},
}));

interface NodeInfo {
  readonly machineID?: string | null | undefined;
  readonly systemUUID?: string | null | undefined;
}

/**
 * Combines machineID and systemUUID, because neither is unique: cloned images share the first, and some boards the
 * second.
 */
function machineIdOf({ machineID, systemUUID }: NodeInfo): { readonly machineId?: string } {
  return machineID && systemUUID ? { machineId: `${systemUUID}/${machineID}` } : {};
}

export const GAME_SERVERS: Shape<ObservedGameServer> = shapeOf(
  'gameservers',
  gameServer,
  ({ metadata, spec, status }) => ({
    namespace: metadata.namespace,
    name: metadata.name,
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    ...(status?.nodeName ? { nodeName: status.nodeName } : {}),
    // The state is empty until Agones has seen the server. That counts as unknown, so the server's node is not removed.
    state: status?.state ?? '',
    deleting: isSet(metadata.deletionTimestamp),
    development: metadata.annotations?.['agones.dev/dev-address'] !== undefined,
    warned: metadata.annotations?.[MACHINE_ENDS] !== undefined || undefined,
    draining: metadata.labels?.[DRAINING_LABEL] !== undefined || undefined,
    createdAt: timeOf(metadata.creationTimestamp),
    deletedAt: timeOf(metadata.deletionTimestamp),
    fleet: metadata.labels?.['agones.dev/fleet'],
    evictionSafe: status?.eviction?.safe ?? spec?.eviction?.safe ?? undefined,
    counters: numbersOf(status?.counters, ({ count }) => count ?? 0),
    lists: numbersOf(status?.lists, ({ values }) => values?.length ?? 0),
  }),
);

function numbersOf<T>(entries: Readonly<Record<string, T>> | null | undefined, count: (entry: T) => number) {
  if (!entries) return undefined;
  return Object.fromEntries(Object.entries(entries).map(([key, entry]) => [key, count(entry)]));
}

export const GAME_SERVER_NODES: Shape<GameServerNodeObject> = shapeOf(
  'gameservernodes',
  gameServerNode,
  ({ metadata, spec, status }) => ({
    name: metadata.name,
    uid: metadata.uid,
    resourceVersion: metadata.resourceVersion,
    generation: metadata.generation,
    createdAt: metadata.creationTimestamp,
    deleting: isSet(metadata.deletionTimestamp) || undefined,
    spec,
    status,
  }),
);

/** Addresses of a Service's load balancer; empty if it has none. */
export const SERVICES: Shape<readonly string[]> = shapeOf('services', service, ({ status }) =>
  (status?.loadBalancer?.ingress ?? []).map(({ hostname, ip }) => hostname || ip || '').filter((host) => host !== ''),
);

function isSet(value: string | null | undefined): boolean {
  return value !== undefined && value !== null;
}
