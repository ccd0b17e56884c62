import type { SimulatedEksCluster } from '../../sim/eks/simulated-eks.ts';

/** Adds a PersistentVolume that is bound to the claim `default/NAME`. */
export function bindVolume({ content }: SimulatedEksCluster, name: string, spec: object, phase = 'Bound'): void {
  content.add('persistentvolumes', {
    ...{ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, status: { phase } },
    spec: { ...spec, claimRef: { namespace: 'default', name } },
  });
}

/** The affinity of a volume that only nodes with this label can use. */
export function tiedTo(key: string, value: string): object {
  const matchExpressions = [{ key, operator: 'In', values: [value] }];
  return { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } };
}
