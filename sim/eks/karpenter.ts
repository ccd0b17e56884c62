import type { KubeObject, ObjectInput } from '../kubernetes/kube-object.ts';
import { isBeingDeleted, isReady, nodeInput, type Taint } from './cluster-objects.ts';
import { hasFinished, schedule } from './pod-scheduler.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

const POOL_LABEL = 'karpenter.sh/nodepool';
const FINALIZER = 'karpenter.sh/termination';
/** Karpenter gives up a machine that has not joined after this time. */
const REGISTRATION_MS = 900_000;

const AUTO_MODE_CLASS = { group: 'eks.amazonaws.com', kind: 'NodeClass', name: 'default' };
/** Some of the labels that EKS Auto Mode gives a node, although its NodePool does not name them. */
export const AUTO_MODE_LABELS = {
  'eks.amazonaws.com/compute-type': 'auto',
  'eks.amazonaws.com/nodeclass': 'default',
  'eks.amazonaws.com/instance-category': 'm',
};

/** As much of the definition of NodePool as Berth needs. Its limits are a map, whose entries have owners of their own. */
export const NODE_POOL_DEFINITION: ObjectInput = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'nodepools.karpenter.sh' },
  spec: {
    group: 'karpenter.sh',
    scope: 'Cluster',
    names: { plural: 'nodepools', kind: 'NodePool' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: {
            type: 'object',
            required: ['spec'],
            properties: {
              spec: {
                type: 'object',
                required: ['template'],
                properties: {
                  replicas: { type: 'integer' },
                  limits: { type: 'object', additionalProperties: { 'x-kubernetes-int-or-string': true } },
                  template: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
                },
              },
              status: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
            },
          },
        },
      },
    ],
  },
};

export interface PoolSettings {
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly taints?: readonly Taint[];
  readonly limits?: Readonly<Record<string, string>>;
  /** True if it has the default NodeClass of EKS Auto Mode. */
  readonly isAutoMode?: boolean | undefined;
}

interface StartingMachine {
  readonly name: string;
  readonly node: ObjectInput;
  readonly launchedAt: number;
  readonly isBroken: boolean;
}

export function nodePoolInput({ name, labels, taints, limits, isAutoMode }: PoolSettings): ObjectInput {
  const nodeClassRef = isAutoMode ? AUTO_MODE_CLASS : undefined;
  const spec = { nodeClassRef, taints: taints?.map((one) => ({ effect: 'NoSchedule', ...one })) };
  const template = { metadata: { labels }, spec };
  return { apiVersion: 'karpenter.sh/v1', kind: 'NodePool', metadata: { name }, spec: { template, limits } };
}

/**
 * Launches one machine at a time for the pods that wait, and ends the machines of deleted Nodes. It does not consolidate. It
 * works only while a pod of its controller and one of the cluster's DNS are ready, if the cluster has any. A controller with
 * `dnsPolicy: Default` needs no DNS.
 */
export class Karpenter {
  /** The pool of each running machine, by the name of its node. */
  readonly machines = new Map<string, string>();
  launches = 0;
  /** What goes wrong with new machines: EC2 refuses them, or they never join. */
  failure: 'launch' | 'join' | undefined;
  /** True while a cluster is being built, so that its DNS can get a first node from a NodePool. */
  isBootstrapping = false;
  readonly #cluster: SimulatedCluster;
  /** The machine that has not joined yet. */
  #starting: StartingMachine | undefined;

  constructor(cluster: SimulatedCluster, pools: readonly PoolSettings[]) {
    this.#cluster = cluster;
    cluster.content.add('customresourcedefinitions', NODE_POOL_DEFINITION);
    for (const pool of pools) cluster.content.add('nodepools', nodePoolInput(pool));
  }

  /** Moves everything one step: a machine joins in the call after its launch. */
  advance(): void {
    const { store, areControllersStopped } = this.#cluster;
    if (areControllersStopped) return;
    const hasJoined = this.#join();
    if (!this.#canWork()) return;
    this.#giveUpUnjoined();
    for (const node of store.list('nodes'))
      if (isBeingDeleted(node) && this.machines.has(node.metadata.name)) this.#end(node);
    for (const pool of store.list('nodepools')) {
      if (!hasJoined && this.#starting === undefined && !Object.values(pool.spec.limits ?? {}).includes('0'))
        this.#launchIfNeeded(pool);
      const nodes = String([...this.machines.values()].filter((name) => name === pool.metadata.name).length);
      if (pool.status?.resources?.nodes !== nodes)
        store.updateStatus('nodepools', { ...pool, status: { resources: { nodes } } });
    }
  }

  #join(): boolean {
    const { machines, content } = this.#cluster;
    // Its machines have no zone.
    if (this.#starting === undefined || this.#starting.isBroken || !machines.mayJoinIn(undefined)) return false;
    content.add('nodes', this.#starting.node);
    this.#starting = undefined;
    return true;
  }

  #giveUpUnjoined(): void {
    if (this.#starting === undefined || this.#cluster.now() - this.#starting.launchedAt < REGISTRATION_MS) return;
    this.machines.delete(this.#starting.name);
    this.#starting = undefined;
  }

  #canWork(): boolean {
    const podsWith = (label: string, value: string): KubeObject[] =>
      this.#cluster.store.list('pods').filter(({ metadata }) => metadata.labels?.[label] === value);
    const isUp = (pods: readonly KubeObject[]): boolean =>
      pods.length === 0 || pods.some((pod) => isReady(pod) && !isBeingDeleted(pod));
    const controllers = podsWith('app.kubernetes.io/name', 'karpenter');
    const needsDns = !this.isBootstrapping && controllers[0]?.spec.dnsPolicy !== 'Default';
    return isUp(controllers) && (!needsDns || isUp(podsWith('k8s-app', 'kube-dns')));
  }

  #launchIfNeeded({ metadata: { name: pool }, spec: { template } }: KubeObject): void {
    const { store } = this.#cluster;
    const name = `${pool}-${this.launches + 1}`;
    const isAutoMode = template.spec?.nodeClassRef?.group === AUTO_MODE_CLASS.group;
    const labels = { ...template.metadata?.labels, ...(isAutoMode && AUTO_MODE_LABELS), [POOL_LABEL]: pool };
    const input = nodeInput({ name, labels, taints: template.spec?.taints ?? [] });
    const node = { ...input, metadata: { ...input.metadata, finalizers: [FINALIZER] } };
    const waits = (pod: KubeObject): boolean =>
      pod.spec.nodeName === undefined &&
      pod.status.conditions !== undefined &&
      'node' in schedule(pod, [node as KubeObject], []);
    if (this.failure === 'launch' || !store.list('pods').some(waits)) return;
    this.launches += 1;
    this.machines.set(name, pool);
    this.#starting = { name, node, launchedAt: this.#cluster.now(), isBroken: this.failure === 'join' };
  }

  /** Its own drain waits for budgets and volumes, and ends every other pod without regard to Jobs or sessions. */
  #end({ metadata: { name }, status }: KubeObject): void {
    const { store, content } = this.#cluster;
    const pods = store.list('pods').filter((pod) => pod.spec.nodeName === name && !hasFinished(pod));
    const budgeted = new Set(store.list('poddisruptionbudgets').map(({ spec }) => spec.selector.matchLabels.app));
    if (pods.some((pod) => budgeted.has(pod.metadata.labels?.app) && !isBeingDeleted(pod))) return;
    // Not through `content`, so that the invariant checker sees a session that this ends.
    for (const { metadata } of pods)
      store.delete('pods', metadata.name, { namespace: metadata.namespace, gracePeriodSeconds: 0 });
    if (status.volumesAttached?.length > 0) return;
    this.machines.delete(name);
    content.remove('nodes', name);
  }
}
