import type { KubeObject } from '../kubernetes/kube-object.ts';
import { isBeingDeleted, isReady, nodeInput, taintsOf } from './cluster-objects.ts';
import { hasFinished, schedule } from './pod-scheduler.ts';
import type { ScalingGroup } from './scaling-group.ts';
import type { SimulatedEks } from './simulated-eks.ts';

const TAG = 'k8s.io/cluster-autoscaler/enabled';
const TAINT = { key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' };
const UNNEEDED_MINUTES = 10;

export const AUTOSCALER_LABELS = { 'app.kubernetes.io/name': 'aws-cluster-autoscaler' };

/**
 * Stands in for Cluster Autoscaler. It goes by the tags and sizes that it read a minute ago, writes absolute sizes, and removes
 * nodes whose pods have fitted elsewhere for ten minutes, even cordoned ones. It works only while one of its pods is ready.
 * A new pod knows nothing of the last one's drain, and releases tainted nodes only in the groups that it finds at its start.
 */
export class ClusterAutoscaler {
  /** The groups of its option `--nodes`, which need no tag. */
  readonly listed = new Set<ScalingGroup>();
  /** The number of machines that it has ordered. */
  launches = 0;
  readonly #eks: SimulatedEks;
  #sizes = new Map<ScalingGroup, number>();
  #unneededMinutes = new Map<string, number>();
  #leader: string | undefined;
  #draining: string | undefined;

  constructor(eks: SimulatedEks) {
    this.#eks = eks;
  }

  /** Does the work of one minute. */
  advance(): void {
    const isOwn = ({ metadata }: KubeObject): boolean =>
      metadata.labels?.['app.kubernetes.io/name'] === AUTOSCALER_LABELS['app.kubernetes.io/name'];
    const own = this.#pods().filter((pod) => isOwn(pod) && isReady(pod) && !isBeingDeleted(pod));
    const runs = own.length > 0;
    const goesOn = own.some(({ metadata }) => metadata.uid === this.#leader);
    if (goesOn) {
      this.#eks.cluster().checker.excuse(() => {
        this.#grow();
        this.#shrink();
      });
    }
    const found = this.#eks.groups.list().filter((group) => runs && (group.tags.has(TAG) || this.listed.has(group)));
    this.#sizes = new Map(found.map((group) => [group, group.desired]));
    if (!goesOn) this.#restart(own[0]);
  }

  #restart(leader: KubeObject | undefined): void {
    this.#leader = leader?.metadata.uid;
    this.#draining = undefined;
    this.#unneededMinutes.clear();
    for (const node of this.#nodes().filter(isTainted)) {
      const group = this.#groupOf(node);
      if (group !== undefined && this.#sizes.has(group)) this.#setDraining(node.metadata.name, false);
    }
  }

  #grow(): void {
    const coming = [...this.#sizes].flatMap(([group, size]) => {
      const ready = this.#nodes().filter((node) => isReady(node) && this.#groupOf(node) === group);
      return Array.from({ length: size - ready.length }, (_, at) => newNodeOf(group, at));
    });
    const [nodes, pods] = [[...this.#nodes(), ...coming], this.#pods()];
    for (const pod of pods.filter(({ spec }) => spec.nodeName === undefined)) {
      if (place(pod, nodes, pods)) continue;
      for (const [group, size] of this.#sizes) {
        const node = newNodeOf(group, size);
        if (size >= group.max || !place(pod, [node], pods)) continue;
        nodes.push(node);
        this.#sizes.set(group, size + 1);
        this.#eks.groups.setDesiredCapacity(group.name, size + 1);
        this.launches += 1;
        break;
      }
    }
  }

  /** It drains one node at a time. */
  #shrink(): void {
    const { store } = this.#eks.cluster();
    const unneeded = this.#nodes().filter((node) => !isTainted(node) && this.#isUnneeded(node));
    this.#unneededMinutes = new Map(
      unneeded.map(({ metadata: { name } }) => [name, (this.#unneededMinutes.get(name) ?? 0) + 1]),
    );
    const draining = this.#nodes().find(({ metadata }) => metadata.name === this.#draining);
    const [due] = [...this.#unneededMinutes].find(([, minutes]) => minutes >= UNNEEDED_MINUTES) ?? [];
    if (draining !== undefined) this.#finishDrain(draining);
    else if (due !== undefined) {
      this.#draining = due;
      this.#setDraining(due, true);
      for (const { metadata, spec } of this.#podsOn(due))
        store.delete('pods', metadata.name, {
          namespace: metadata.namespace,
          gracePeriodSeconds: spec.terminationGracePeriodSeconds,
        });
    }
  }

  #finishDrain(node: KubeObject): void {
    const { name } = node.metadata;
    if (this.#podsOn(name).length > 0) return;
    this.#draining = undefined;
    if (this.#mayRemove(node)) this.#eks.groups.terminate(this.#eks.machines.of(node)?.instance ?? '', true);
    else this.#setDraining(name, false);
  }

  /** It does not move its own pod, or a game. */
  #isUnneeded(node: KubeObject): boolean {
    const { name, annotations = {} } = node.metadata;
    if (!this.#mayRemove(node) || annotations['cluster-autoscaler.kubernetes.io/scale-down-disabled'] === 'true')
      return false;
    const [others, pods] = [this.#nodes().filter((one) => one.metadata.name !== name), this.#pods()];
    const staysPut = ({ metadata: { labels = {} } }: KubeObject): boolean =>
      'agones.dev/role' in labels || 'app.kubernetes.io/name' in labels;
    return this.#podsOn(name).every((pod) => !staysPut(pod) && place(pod, others, pods));
  }

  #mayRemove(node: KubeObject): boolean {
    const group = this.#groupOf(node);
    return group !== undefined && this.#sizes.has(group) && group.desired > group.min;
  }

  #setDraining(name: string, isDraining: boolean): void {
    this.#eks.content.change('nodes', name, (node) => {
      const others = taintsOf(node).filter(({ key }) => key !== TAINT.key);
      return {
        ...node,
        spec: { ...node.spec, unschedulable: isDraining, taints: isDraining ? [...others, TAINT] : others },
      };
    });
  }

  #groupOf(node: KubeObject): ScalingGroup | undefined {
    return this.#eks.groups.find(this.#eks.machines.of(node)?.instance ?? '')?.group;
  }

  #nodes(): KubeObject[] {
    const { store, machines } = this.#eks.cluster();
    return store.list('nodes').filter((node) => machines.of(node)?.ending === undefined);
  }

  #pods(): KubeObject[] {
    const { store } = this.#eks.cluster();
    return store.list('pods').filter((pod) => !hasFinished(pod));
  }

  #podsOn(node: string): KubeObject[] {
    return this.#pods().filter(({ spec }) => spec.nodeName === node);
  }
}

function isTainted(node: KubeObject): boolean {
  return taintsOf(node).some(({ key }) => key === TAINT.key);
}

function newNodeOf({ name, nodegroup = '', labels, taints, zones }: ScalingGroup, at: number): KubeObject {
  return nodeInput({ name: `${name}-${at}`, nodegroup, labels, taints, zone: zones[0] }) as KubeObject;
}

/** Adds a copy of the pod on one of `nodes` to `pods`. False if none has room. */
function place(pod: KubeObject, nodes: readonly KubeObject[], pods: KubeObject[]): boolean {
  const choice = schedule(pod, nodes, pods);
  if ('node' in choice) pods.push({ ...pod, spec: { ...pod.spec, nodeName: choice.node.metadata.name } });
  return 'node' in choice;
}
