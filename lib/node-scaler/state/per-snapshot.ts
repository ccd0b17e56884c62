import type { ClusterSnapshot } from './observation.ts';

/** Computes something once for all objects of a cluster, which would otherwise each go through all of its pods. */
export function perSnapshot<T>(compute: (snapshot: ClusterSnapshot) => T): (snapshot: ClusterSnapshot) => T {
  const known = new WeakMap<ClusterSnapshot, T>();
  return (snapshot) => {
    const value = known.get(snapshot) ?? compute(snapshot);
    known.set(snapshot, value);
    return value;
  };
}
