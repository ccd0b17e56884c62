import { CallError } from '../../../lib/errors.ts';
import { hasAnnotationOf, NODE_ANNOTATIONS } from '../../../lib/node-scaler/state/annotations.ts';
import { instanceOf } from '../../../lib/node-scaler/state/membership.ts';
import { lifecyclePhaseOf } from '../../../lib/node-scaler/state/node-pool.ts';
import type {
  Group,
  InstanceLocation,
  Ledger,
  ObservedGameServer,
  ObservedNode,
  ObservedPod,
} from '../../../lib/node-scaler/state/observation.ts';
import type { Cluster, LedgerStore, NodePatch, Provider } from '../../../lib/node-scaler/state/ports.ts';
import { isRunningGamePod } from '../../../lib/node-scaler/state/sessions.ts';
import type { PodWebhook } from '../../../lib/node-scaler/state/webhooks.ts';
import { ScalerLog } from '../../../sim/invariants/node-scaler.ts';

/** A patch of a node is named for what it changes. */
type ClusterCall = Exclude<keyof Cluster, 'patchNode'> | 'cordon' | 'uncordon' | 'annotate';
type ProviderCall =
  | Exclude<keyof Provider, 'capabilities' | 'endMachine' | 'protect' | 'currentUpdate'>
  | 'providerDelete';
type RunCall = 'begin' | 'reach' | 'end' | 'readLedger' | 'writeLedger' | 'listObjects' | 'writeStatus' | 'createEvent';

/** A call of the scaler to the world. */
export interface WorldCall {
  readonly operation: ClusterCall | ProviderCall | RunCall;
  readonly subject: string;
}

/** Stands between the scaler and the world. `act` carries the call out. */
export type Intercept = <T>(call: WorldCall, act: () => T) => Promise<T>;

export type WorldKind = 'eks' | 'custom' | 'minikube';

/**
 * A cluster, a provider and a ledger in memory, behind the ports of the scaler. It does what the scaler asks for and
 * nothing else: a deleted game server gets its deletionTimestamp while its pod runs on, an ended machine is Terminating
 * and lowers desired by one, and an increase only raises desired. Tests make everything else happen. Each change is
 * reported to `log`, which checks the invariants.
 */
export class ScalerWorld {
  readonly nodes = new Map<string, ObservedNode>();
  readonly pods = new Map<string, ObservedPod>();
  readonly servers = new Map<string, ObservedGameServer>();
  /** Undefined unless the world is of kind eks. */
  group: Group | undefined;
  /** Instances of another group. */
  readonly elsewhere = new Set<string>();
  /** Names of pods that a disruption budget protects. */
  readonly budgeted = new Set<string>();
  webhooks: readonly PodWebhook[] = [];
  /** False: the node scaler has the permissions of a manifest that does not let it delete pods. */
  mayDeletePods = true;
  ledger: Ledger = { version: 0, pendingDeletions: [] };
  /** Machines that were ordered from a hook. A test that lets one join as a node lowers the number. */
  ordered = 0;
  /** Nodes whose machines a hook has ended. */
  readonly ended = new Set<string>();
  log = new ScalerLog();
  intercept: Intercept = async (_, act) => act();
  clock: () => number = Date.now;
  readonly #kind: WorldKind;
  readonly #object: string;
  #versions = 1_000_000;

  constructor(kind: WorldKind, object: string) {
    this.#kind = kind;
    this.#object = object;
  }

  nextVersion(): string {
    this.#versions += 1;
    return String(this.#versions);
  }

  setInstance(id: string, state: string): void {
    if (this.group) this.group = { ...this.group, instances: new Map(this.group.instances).set(id, state) };
  }

  gamePodsOn(node: string): ObservedPod[] {
    return [...this.pods.values()].filter((pod) => pod.nodeName === node && isKept(pod));
  }

  #isOnHold(node: string): boolean {
    return this.nodes.get(node)?.annotations[NODE_ANNOTATIONS.hold] !== undefined;
  }

  #evict({ namespace, name, resourceVersion }: ObservedPod, heedsBudgets = true): 'evicted' | 'blocked' {
    const pod = this.pods.get(`${namespace}/${name}`);
    if (pod === undefined) return 'evicted';
    if (pod.resourceVersion !== resourceVersion) throw conflict(`pod ${name} has changed`);
    if (heedsBudgets && this.budgeted.has(name)) return 'blocked';
    const { nodeName: node = '' } = pod;
    this.log.add({ kind: 'pod evicted', pod: name, node, isKept: isKept(pod), isOnHold: this.#isOnHold(node) });
    this.pods.set(`${namespace}/${name}`, { ...pod, deleting: true });
    return 'evicted';
  }

  readonly #asked: Intercept = (call, act) => this.intercept(call, act);
  readonly cluster: Cluster = this.clusterBy(this.#asked);

  readonly ledgerStore: LedgerStore = {
    read: () => this.#asked({ operation: 'readLedger', subject: this.#object }, () => this.ledger),
    write: (next) =>
      this.#asked({ operation: 'writeLedger', subject: this.#object }, () => {
        if (next.version !== this.ledger.version) throw conflict('the ledger was written meanwhile');
        this.ledger = { ...next, version: next.version + 1 };
        return this.ledger;
      }),
  };

  get provider(): Provider {
    return this.providerBy(this.#asked);
  }

  /** The cluster as one run of the function reaches it, through `asked`. */
  clusterBy(asked: Intercept): Cluster {
    const call = callsBy(asked);
    return {
      snapshot: () =>
        call('snapshot', 'cluster', () => ({
          nodes: [...this.nodes.values()],
          pods: [...this.pods.values()],
          gameServers: [...this.servers.values()],
        })),
      readNode: (name) => call('readNode', name, () => this.nodes.get(name)),
      podsOn: (node) => call('podsOn', node, () => [...this.pods.values()].filter(({ nodeName }) => nodeName === node)),
      listGameServers: () => call('listGameServers', 'gameservers', () => [...this.servers.values()]),
      readGameServer: ({ namespace, name }) =>
        call('readGameServer', name, () => this.servers.get(`${namespace}/${name}`)),
      patchNode: (node, patch) => {
        const operation = patch.unschedulable === undefined ? 'annotate' : patch.unschedulable ? 'cordon' : 'uncordon';
        return call(operation, node.name, () => this.#patchNode(node, patch));
      },
      deleteGameServer: (server) => call('deleteGameServer', server.name, () => this.#deleteServer(server)),
      evictPod: (pod) => call('evictPod', pod.name, () => this.#evict(pod)),
      checkEviction: ({ name }) => call('checkEviction', name, () => (this.budgeted.has(name) ? 'blocked' : 'evicted')),
      deletePod: (pod) =>
        call('deletePod', pod.name, () => {
          if (!this.mayDeletePods) throw new CallError('denied', '403', 'cannot delete resource "pods"');
          this.#evict(pod, false);
        }),
      readPodWebhooks: () => call('readPodWebhooks', 'webhooks', () => ({ webhooks: this.webhooks, denied: [] })),
      warnGameServer: ({ namespace, name }) =>
        call('warnGameServer', name, () => {
          const server = this.servers.get(`${namespace}/${name}`);
          if (server) this.servers.set(`${namespace}/${name}`, { ...server, warned: true });
        }),
      labelGameServer: ({ namespace, name }, draining) =>
        call('labelGameServer', name, () => {
          const server = this.servers.get(`${namespace}/${name}`);
          const resourceVersion = this.nextVersion();
          if (server) this.servers.set(`${namespace}/${name}`, { ...server, draining, resourceVersion });
        }),
      deleteNode: (node) => call('deleteNode', node.name, () => this.#deleteNode(node)),
    };
  }

  /** The provider as one run of the function reaches it. */
  providerBy(asked: Intercept): Provider {
    const call = callsBy(asked);
    const object = this.#object;
    /** The group as this run read it last. The run must respect these limits; the service enforces the current ones. */
    let seen: Group | undefined;
    const look = () => {
      seen = this.group;
      return seen;
    };
    return {
      capabilities: { changesSize: this.#kind !== 'minikube' },
      validate: () => call('validate', object, () => ({ problems: [], warnings: [] })),
      describe: () => call('describe', object, look),
      inspect: () => call('inspect', object, look),
      locate: (instances) =>
        call(
          'locate',
          object,
          () => new Map(instances.map((instance): [string, InstanceLocation] => [instance, this.#locations(instance)])),
        ),
      increase: (order) => call('increase', object, () => this.#increase(order, seen)),
      endMachine: (machine) =>
        call('providerDelete', machine.instance ?? machine.node, () => this.#endMachine(machine, seen)),
    };
  }

  #patchNode(
    { name, uid, resourceVersion }: ObservedNode,
    { unschedulable, annotations, labels }: NodePatch,
  ): ObservedNode {
    const node = this.nodes.get(name);
    if (node?.uid !== uid || node.resourceVersion !== resourceVersion) throw conflict(`node ${name} has changed`);
    this.log.judge({ kind: 'node annotated', node: name, isOnHold: this.#isOnHold(name) });
    if (unschedulable === false) {
      this.log.add({ kind: 'node uncordoned', node: name, isOwn: hasAnnotationOf(this.#object, node) });
    } else {
      this.log.add({ kind: unschedulable && !node.unschedulable ? 'node cordoned' : 'node annotated', node: name });
    }
    const changed: ObservedNode = {
      ...node,
      unschedulable: unschedulable ?? node.unschedulable,
      annotations: withoutNulls({ ...node.annotations, ...annotations }),
      labels: withoutNulls({ ...node.labels, ...labels }),
      resourceVersion: this.nextVersion(),
    };
    this.nodes.set(name, changed);
    return changed;
  }

  #deleteServer({ namespace, name, uid, resourceVersion }: ObservedGameServer): void {
    const key = `${namespace}/${name}`;
    const server = this.servers.get(key);
    if (server === undefined) return;
    if (server.uid !== uid || server.resourceVersion !== resourceVersion) throw conflict(`server ${name} has changed`);
    const { state, nodeName = '' } = server;
    const node = this.nodes.get(nodeName);
    const isDraining = node === undefined || (node.unschedulable && hasAnnotationOf(this.#object, node));
    const hasSession = server.counters?.players ? true : undefined;
    const isOnHold = this.#isOnHold(nodeName);
    this.log.add({ kind: 'server deleted', server: name, state, node: nodeName, isDraining, hasSession, isOnHold });
    this.servers.set(key, { ...server, deleting: true, resourceVersion: this.nextVersion() });
  }

  #deleteNode({ name, uid }: { readonly name: string; readonly uid: string }): void {
    const node = this.nodes.get(name);
    if (node === undefined) return;
    if (node.uid !== uid) throw conflict(`node ${name} is another one`);
    const state = this.group?.instances.get(instanceOf(node) ?? '');
    const hasEnded = state === undefined ? !node.ready : state.startsWith('Terminat');
    const isMachineEnded = this.group === undefined ? this.ended.has(name) : hasEnded;
    this.log.add({ kind: 'node deleted', isMachineEnded, ...this.#removalOf(name) });
    if (node.finalizers === undefined) this.nodes.delete(name);
    else this.nodes.set(name, { ...node, deleting: true });
  }

  #removalOf(node: string) {
    const cordonedAt = this.nodes.get(node)?.annotations[NODE_ANNOTATIONS.cordonedAt] ?? '';
    // Without a kubelet, the pod of a server that was deleted before any game stays for good.
    const isStranded = ({ namespace, name }: ObservedPod) => {
      const { deleting, state = '' } = this.servers.get(`${namespace}/${name}`) ?? {};
      return deleting && /^(Ready|Starting|Scheduled)$/.test(state) && this.nodes.get(node)?.ready === false;
    };
    const games = this.gamePodsOn(node).flatMap((pod) => (isStranded(pod) ? [] : [pod.name]));
    return {
      node,
      games,
      isOnHold: this.#isOnHold(node),
      cordonedForMs: this.nodes.has(node) ? this.clock() - Date.parse(cordonedAt) : undefined,
    };
  }

  #increase({ by, from = 0 }: { readonly by: number; readonly from?: number }, seen: Group | undefined): void {
    const { group } = this;
    if (group !== undefined && from !== group.desired) {
      throw conflict(`desired is ${group.desired}, and not ${from}`);
    }
    const desired = from + by;
    const change = { kind: 'capacity changed', group: this.#object, by, desired, max: seen?.max } as const;
    this.log.judge(change);
    if (group === undefined) {
      this.ordered += by;
    } else {
      if (desired > group.max) throw new CallError('rejected', 'ValidationError', 'above max value');
      this.group = { ...group, desired };
    }
    this.log.changed.push(change);
  }

  #endMachine({ node, instance, keepsSize }: Parameters<Provider['endMachine']>[0], seen: Group | undefined): void {
    const isGoing = this.#isGoing(node, instance);
    // The adapter of AWS sends no request then. A hook gets one and does nothing.
    if (isGoing && this.group !== undefined) return;
    const { pendingDeletions, unjoined = [] } = this.ledger;
    const isIntended =
      pendingDeletions.some((one) => one.node === node) || unjoined.some((one) => one.instance === node);
    const isAboveMinimum = keepsSize ? undefined : seen && seen.desired > seen.min;
    const machine = instance ?? node;
    const change = { kind: 'machine ended', machine, isIntended, isAboveMinimum, ...this.#removalOf(node) } as const;
    if (!isGoing) this.log.judge(change);
    if (this.group === undefined) {
      this.ended.add(node);
    } else if (keepsSize) {
      this.setInstance(machine, 'Terminating');
    } else {
      if (this.group.desired <= this.group.min) throw new CallError('rejected', 'ValidationError', 'at min size');
      const instances = new Map(this.group.instances).set(machine, 'Terminating');
      this.group = { ...this.group, instances, desired: this.group.desired - 1 };
    }
    this.log.changed.push(change);
  }

  #isGoing(node: string, instance: string | undefined): boolean {
    if (this.group === undefined) return this.ended.has(node);
    return lifecyclePhaseOf(this.group.instances.get(instance ?? '')) === 'leaving';
  }

  #locations(instance: string): InstanceLocation {
    if (this.elsewhere.has(instance)) return 'elsewhere';
    return this.group?.instances.has(instance) ? 'here' : 'gone';
  }
}

function withoutNulls(merged: NodePatch['annotations']): Record<string, string> {
  return Object.fromEntries(Object.entries(merged).filter((entry): entry is [string, string] => entry[1] !== null));
}

function isKept(pod: ObservedPod): boolean {
  const isMarked = pod.annotations?.['karpenter.sh/do-not-disrupt'] === 'true' && pod.ownerKind !== 'DaemonSet';
  return isRunningGamePod(pod) || (isMarked && !pod.mirror && pod.phase === 'Running');
}

function callsBy(asked: Intercept) {
  return <T>(operation: WorldCall['operation'], subject: string, act: () => T): Promise<T> =>
    asked({ operation, subject }, act);
}

function conflict(message: string): CallError {
  return new CallError('conflict', '409', message);
}
