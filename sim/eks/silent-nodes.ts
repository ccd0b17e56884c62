import type { KubeObject } from '../kubernetes/kube-object.ts';
import { kubeTime, type ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import type { ClusterContent } from './cluster-content.ts';
import { isBeingDeleted, isReady, type Readiness, readyCondition, taintsOf, ZONE_LABEL } from './cluster-objects.ts';
import type { Machines } from './machines.ts';
import { hasFinished } from './pod-scheduler.ts';
import { TIMINGS } from './timings.ts';

const UNREACHABLE = 'node.kubernetes.io/unreachable';
/** How long a pod tolerates that taint by default. */
const TOLERATION_MS = 300_000;
/** The node controller's default for `--unhealthy-zone-threshold`. */
const UNHEALTHY_SHARE = 0.55;

interface Parts {
  readonly store: ObjectStore;
  readonly agenda: Agenda;
  readonly machines: Machines;
  readonly content: ClusterContent;
}

/** Nodes that cannot reach the API server while their containers keep running, and what the node controller does to them. */
export class SilentNodes {
  readonly #parts: Parts;
  readonly #names = new Set<string>();
  /** When each node got the taint that evicts its pods. */
  readonly #taintedAt = new Map<string, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  has(node: string): boolean {
    return this.#names.has(node);
  }

  /** Cuts off one zone or all, where no machine can join either. The nodes' leases expire now. Returns the repair. */
  cutOff(zone?: string): () => void {
    const allowJoins = this.#parts.machines.delayJoins(zone);
    const reconnect = this.silence((node) => zone === undefined || zoneOf(node) === zone);
    return () => {
      allowJoins();
      reconnect();
    };
  }

  /** Cuts off only the nodes that match, as when their kubelets hang. Returns the repair. */
  silence(matches: (node: KubeObject) => boolean): () => void {
    const { store, agenda } = this.#parts;
    const nodes = () => store.list('nodes').filter(matches);
    let isOver = false;
    const monitor = (): boolean => {
      if (isOver) return true;
      for (const node of nodes()) if (isReady(node) || !this.has(node.metadata.name)) this.#expireLease(node);
      for (const node of nodes()) this.#taintAndEvict(node);
      return false;
    };
    monitor();
    agenda.repeat(TIMINGS.pollSeconds, monitor);
    return () => {
      isOver = true;
      for (const node of nodes()) this.#recover(node);
    };
  }

  #expireLease(node: KubeObject): void {
    const { store, agenda } = this.#parts;
    this.#names.add(node.metadata.name);
    this.#setReady(node, 'Unknown');
    const conditions = [{ type: 'Ready', status: 'False', lastTransitionTime: kubeTime(agenda.now()) }];
    // Only the kubelet reports on containers, so they still show as running.
    const containerStatuses = [{ name: 'main', ready: true, state: { running: {} } }];
    for (const pod of this.#podsOn(node).filter(isReady))
      store.updateStatus('pods', { ...pod, status: { ...pod.status, conditions, containerStatuses } });
  }

  #taintAndEvict(node: KubeObject): void {
    const { store, agenda, content } = this.#parts;
    const { name } = node.metadata;
    const nodes = store.list('nodes');
    // Without any ready node, the controller assumes that the fault is its own, and evicts nothing.
    if (!nodes.some(isReady)) this.#taintedAt.delete(name);
    else if (!this.#taintedAt.has(name) && !isPartlyDown(nodes, zoneOf(node))) this.#taintedAt.set(name, agenda.now());
    const since = this.#taintedAt.get(name);
    this.#setTaints(node, since === undefined ? ['NoSchedule'] : ['NoSchedule', 'NoExecute']);
    if (since === undefined || agenda.now() - since < TOLERATION_MS) return;
    for (const { metadata } of this.#podsOn(node).filter((pod) => !isBeingDeleted(pod) && !toleratesSilence(pod)))
      content.markDeleted('pods', metadata.name, undefined, metadata.namespace);
  }

  #recover(node: KubeObject): void {
    const { name } = node.metadata;
    this.#names.delete(name);
    this.#taintedAt.delete(name);
    if (!this.#parts.machines.isRunning(name)) return;
    this.#setReady(node, 'True');
    this.#setTaints(node, []);
  }

  #setReady(node: KubeObject, ready: Readiness): void {
    const { store, agenda } = this.#parts;
    const others = node.status.conditions.filter(({ type }: { type: string }) => type !== 'Ready');
    const conditions = [...others, readyCondition(ready, agenda.now())];
    store.updateStatus('nodes', { ...node, status: { ...node.status, conditions } });
  }

  #setTaints(node: KubeObject, effects: readonly string[]): void {
    const others = taintsOf(node).filter(({ key }) => key !== UNREACHABLE);
    const taints = [...others, ...effects.map((effect) => ({ key: UNREACHABLE, effect }))];
    if (taints.length === taintsOf(node).length) return;
    this.#parts.content.change('nodes', node.metadata.name, (one) => ({ ...one, spec: { ...one.spec, taints } }));
  }

  #podsOn({ metadata }: KubeObject): KubeObject[] {
    return this.#parts.store.list('pods').filter((pod) => pod.spec.nodeName === metadata.name && !hasFinished(pod));
  }
}

function zoneOf({ metadata }: KubeObject): string | undefined {
  return metadata.labels?.[ZONE_LABEL];
}

/** In a small cluster, no eviction begins in a zone of which most nodes, but not all, are down. */
function isPartlyDown(nodes: readonly KubeObject[], zone: string | undefined): boolean {
  const inZone = nodes.filter((node) => zoneOf(node) === zone);
  const down = inZone.filter((node) => !isReady(node)).length;
  return down > 2 && down < inZone.length && down / inZone.length >= UNHEALTHY_SHARE;
}

function toleratesSilence({ metadata, spec }: KubeObject): boolean {
  if (metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet')) return true;
  const tolerations: readonly { key?: string; effect?: string }[] = spec.tolerations ?? [];
  return tolerations.some(
    ({ key = UNREACHABLE, effect = 'NoExecute' }) => key === UNREACHABLE && effect === 'NoExecute',
  );
}
