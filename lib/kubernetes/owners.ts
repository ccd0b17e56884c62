import * as z from 'zod/mini';
import { CallError } from '../errors.ts';
import type { PodOwner } from '../node-scaler/state/observation.ts';
import type { KubernetesApi } from './api.ts';
import { shape, shapeOf, text } from './fields.ts';
import { readObject } from './read-object.ts';

const WANTED_PODS = shapeOf(
  'owners',
  shape({ metadata: shape({ deletionTimestamp: z.nullish(text) }), spec: shape({ replicas: z.int() }) }),
  ({ metadata, spec }): number => (metadata.deletionTimestamp ? 0 : spec.replicas),
);

/** Reads how many pods a ReplicaSet or StatefulSet wants. One that is deleted wants none. Throws a CallError. */
export async function readWantedPods(api: KubernetesApi, owner: PodOwner, withinMs: number): Promise<number> {
  const path = ['apis', 'apps', 'v1', 'namespaces', owner.namespace, `${owner.kind.toLowerCase()}s`, owner.name];
  try {
    return readObject(WANTED_PODS, await api.request({ method: 'GET', path, signal: AbortSignal.timeout(withinMs) }));
  } catch (error) {
    if (error instanceof CallError && error.code === '404') return 0;
    throw error;
  }
}
