import type { ClusterSnapshot } from './observation.ts';

/** Memoizes a function of the snapshot, so that the node groups of a cluster do not each scan all of its pods. */
export function perSnapshot<T>(compute: (snapshot: ClusterSnapshot) => T): (snapshot: ClusterSnapshot) => T {
  const known = new WeakMap<ClusterSnapshot, T>();
  return (snapshot) => {
    const value = known.get(snapshot) ?? compute(snapshot);
    known.set(snapshot, value);
    return value;
  };
}
