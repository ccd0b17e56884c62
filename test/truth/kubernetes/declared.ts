/** A difference between the simulated API and the real one that is known and stays. */
export interface Declared {
  readonly theme: string;
  readonly request: string;
}

interface Reason {
  readonly why: string;
  /** Names of requests by their theme. */
  readonly requests: Readonly<Record<string, readonly string[]>>;
}

/** All known differences. One that is gone must be removed here, and then from `sim/kubernetes/README.md`. */
const REASONS: readonly Reason[] = [
  {
    why: 'Server-side apply merges without a record of field owners.',
    requests: {
      'creating a node': ['as a kubelet does'],
      'a node by server-side apply': ['with a label of another manager', 'without its own label'],
    },
  },
  {
    why: 'All objects have a generation, also those of kinds that have none in Kubernetes. No client reads it.',
    requests: { 'creating a node': ['with fields that the server sets'], 'reading a node': ['as it is'] },
  },
  {
    why: 'The simulated control plane works beside the API, and at once. The real API server runs without it here.',
    requests: {
      'a merge patch of a node': ['that removes an annotation that does not exist', 'that uncordons'],
      'deleting a node with a finalizer': ['in the foreground', 'with orphans'],
    },
  },
  {
    why: 'Answers are JSON, and discovery has one answer for each group. Clients ask for that if there is nothing else.',
    requests: { discovery: ['all groups in one answer', 'Protobuf alone'] },
  },
  {
    why: 'A name that was generated from a bad prefix is not reported beside the prefix.',
    requests: { 'creating a node': ['with a bad prefix for its name'] },
  },
  {
    why: 'A continue token is good for its own kind only. No client uses one for another.',
    requests: { 'listing nodes in pages': ['goes on with another kind'] },
  },
];

export const DECLARED: readonly Declared[] = REASONS.flatMap(({ requests }) =>
  Object.entries(requests).flatMap(([theme, names]) => names.map((request) => ({ theme, request }))),
);

/** The simulated API answers as Kubernetes 1.36 does. Older servers may answer these otherwise, as 1.34 does. */
const BEFORE_1_36: Reason['requests'] = {
  // They answer 500 instead of 400.
  'deleting a node': ['with options of another kind', 'with options that are no JSON'],
  // They name one cause less.
  'creating a GameServerNode': ['with a number beyond int32'],
};

/** Newer servers answer these with other `details.causes`, as 1.37.3 does. Berth reads only the cause `DisruptionBudget`. */
const SINCE_1_37: Reason['requests'] = {
  // They name FieldValueRequired instead of FieldValueInvalid, and the owner's index in the field.
  'creating a node': ['with an owner without a uid'],
  // They name FieldValueInvalid instead of FieldValueForbidden for spec.providerID.
  'a merge patch of a node': ['that changes the provider id'],
  'updating a node': ['without its provider id'],
};

/** The requests of a theme that a server of this version, such as `1.34.3`, may answer otherwise than the simulated one. */
export function differingByVersion(theme: string, version: string): readonly string[] {
  const minor = Number(version.split('.')[1]);
  if (minor < 36) return BEFORE_1_36[theme] ?? [];
  if (minor >= 37) return SINCE_1_37[theme] ?? [];
  return [];
}
