import { AGENTS_CLUSTER_ID } from '../agent-groups/read.ts';

/** The words in which the commands differ for a cluster of Kubernetes and for the agent groups. */
export interface ClusterWords {
  readonly group: string;
  readonly listNodes: string;
  /** What a node does that is on hold and not cordoned. */
  readonly stillOpen: (node: string) => string;
  readonly uncordon: (nodes: string) => string;
  /** Follows the message of a denied request. */
  readonly ifDenied: string;
  /** Follows the message of an override that joins others. A file or a CDK app that lists those replaces the whole list. */
  readonly ifOthersOverride: string;
  /** True if the messages are printed as text, with times in the schedule's zone. JSON and events have them in UTC. */
  readonly isForPeople?: boolean;
}

const OF_KUBERNETES: ClusterWords = {
  group: 'GameServerNode',
  listNodes: 'kubectl get nodes',
  stillOpen: (node) => `it can still get new pods unless you run kubectl cordon ${node}`,
  uncordon: (nodes) => `kubectl uncordon ${nodes}`,
  ifDenied: '. --kubeconfig FILE acts as another user of the cluster',
  ifOthersOverride: '. If a file or CDK app lists its other overrides, applying that again removes this one',
};

const OF_AGENTS: ClusterWords = {
  group: 'agent group',
  listNodes: 'berth node list',
  stillOpen: () => 'it can still get new tasks',
  uncordon: () => 'berth node drain NODE off --pool POOL for each node',
  ifDenied: '. This requires operator permissions',
  ifOthersOverride: '',
};

/** `cluster` is `REGION/NAME`. */
export function wordsOf(cluster: string): ClusterWords {
  return cluster === AGENTS_CLUSTER_ID ? OF_AGENTS : OF_KUBERNETES;
}
