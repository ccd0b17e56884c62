import type { Machine } from '../../../sim/eks/machines.ts';
import type { KubeObject } from '../../../sim/kubernetes/kube-object.ts';
import type { Client, Request } from '../kubernetes/client.ts';
import { NODES, node, patch, post, remove, STRATEGIC } from '../kubernetes/objects.ts';
import { ZONE } from './applications.ts';

export const NODE_CPU = 4;

export function isReady({ metadata, status }: KubeObject): boolean {
  const conditions: { type: string; status: string }[] = status.conditions ?? [];
  return !metadata.deletionTimestamp && conditions.some((one) => one.type === 'Ready' && one.status === 'True');
}

export const appOf = (pod: KubeObject): string | undefined => pod.metadata.labels?.app;
export const pathOf = ({ metadata }: KubeObject): string =>
  `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;

/** Stands in for the kubelets of simulated machines. No container runs. */
export class Kubelets {
  /** The applications whose pods keep running after they were told to stop. */
  readonly slowToStop = new Set<string | undefined>();
  readonly #client: Client;
  readonly #clock: () => number;
  readonly #registered = new Set<string>();

  /** `FastClock` moves a real time to the last minute that was played in its second, so a pod's times are written on `clock`. */
  constructor(client: Client, clock: () => number = Date.now) {
    this.#clock = clock;
    this.#client = client;
  }

  async list(path: string): Promise<KubeObject[]> {
    return (await this.#client.ask({ path })).body.items;
  }

  pods(): Promise<KubeObject[]> {
    return this.list('/api/v1/pods');
  }

  /** The nodes that Karpenter has created. Each stands for a machine that runs. */
  poolNodes(): Promise<KubeObject[]> {
    return this.list(`${NODES}?labelSelector=karpenter.sh/nodepool`);
  }

  /** Does what takes a minute: machines join, and pods start and stop. The pods of a machine that is ending are lost. */
  async play(machines: readonly Machine[]): Promise<void> {
    const live = machines.filter(({ joined, ending }) => joined && ending === undefined);
    const pods = (await this.pods()).filter(({ spec }) => spec.nodeName !== undefined);
    const nodes = [...live.map((one) => one.node), ...(await this.poolNodes()).map(({ metadata }) => metadata.name)];
    for (const machine of live) await this.#register(machine);
    for (const pod of pods) {
      const hasStopped = pod.metadata.deletionTimestamp && !this.slowToStop.has(appOf(pod));
      if (hasStopped || !nodes.includes(pod.spec.nodeName)) {
        if (pod.status.phase !== 'Succeeded') await this.setPhase(pod, 'Failed');
        await this.#send(remove(pathOf(pod), { gracePeriodSeconds: 0, preconditions: { uid: pod.metadata.uid } }));
      } else if (pod.status.phase === 'Pending') await this.#start(pod);
    }
  }

  /** @param ready false for a running pod that fails its readiness probe */
  setPhase(pod: KubeObject, phase: 'Running' | 'Succeeded' | 'Failed', ready = phase === 'Running'): Promise<void> {
    const { startTime = new Date(this.#clock()).toISOString() } = pod.status;
    const status = { phase, startTime, conditions: readiness(ready, this.#clock()) };
    return this.#send(patch(`${pathOf(pod)}/status`, STRATEGIC, { status }));
  }

  async #start(pod: KubeObject): Promise<void> {
    await this.setPhase(pod, 'Running');
    if (appOf(pod) !== 'network') return;
    await this.#send(
      patch(`${NODES}/${pod.spec.nodeName}/status`, STRATEGIC, { status: { conditions: readiness(true) } }),
    );
  }

  async #register({ node: name, instance, zone, nodegroup }: Machine): Promise<void> {
    if (this.#registered.has(instance)) return;
    this.#registered.add(instance);
    const labels = { 'kubernetes.io/hostname': name, [ZONE]: zone, 'eks.amazonaws.com/nodegroup': nodegroup };
    const status = { capacity: { cpu: String(NODE_CPU), memory: '16Gi', pods: '50' }, conditions: readiness(false) };
    await this.#send(post(NODES, { ...node(name, { labels }, { providerID: `aws:///${zone}/${instance}` }), status }));
  }

  /** A controller may have deleted or replaced the object meanwhile. */
  async #send(request: Request): Promise<void> {
    const { status, body } = await this.#client.ask(request);
    if (status >= 300 && status !== 404 && status !== 409) throw new Error(`${request.path}: ${body.message}`);
  }
}

function readiness(ready: boolean, since = Date.now()): object[] {
  return [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: new Date(since).toISOString() }];
}
