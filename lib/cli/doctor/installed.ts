import { CallError } from '../../errors.ts';
import { objectsIn, withOwnNames } from '../../installation/manifest-objects.ts';
import { manifestText, PERMISSION_MANIFESTS } from '../../installation/manifests.ts';
import type { KubernetesApi } from '../../kubernetes/api.ts';
import type { Manifest } from './verdicts.ts';

type Pair = readonly [wanted: Manifest, found: Manifest | undefined];

/** Each object of a file of deploy/kubernetes, beside the one that the cluster has. The permissions of `addNodegroup` count too. */
export async function readInstalled(api: KubernetesApi, file: string): Promise<Pair[]> {
  const objects = objectsIn(manifestText(file));
  if (PERMISSION_MANIFESTS.includes(file)) {
    const pairs = await beside(api, withOwnNames(objects) as Manifest[]);
    if (pairs.every(([, found]) => found !== undefined)) return pairs;
  }
  return beside(api, objects as Manifest[]);
}

function beside(api: KubernetesApi, manifests: readonly Manifest[]): Promise<Pair[]> {
  return Promise.all(
    manifests.map(async (wanted) => {
      const { name, namespace } = wanted.metadata;
      const scope = namespace === undefined ? [] : ['namespaces', namespace];
      const path = ['apis', ...wanted.apiVersion.split('/'), ...scope, `${wanted.kind.toLowerCase()}s`, name];
      const found = await api.request({ method: 'GET', path }).catch((error: unknown) => {
        if (!(error instanceof CallError && error.code === '404')) throw error;
      });
      return [wanted, found as Manifest | undefined] as const;
    }),
  );
}
