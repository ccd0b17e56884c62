import type { EpochMs } from '../clock.ts';
import type { KubeObject, ObjectInput } from '../kubernetes/kube-object.ts';
import type { ObjectStore } from '../kubernetes/object-store.ts';
import {
  type GameServerSettings,
  gamePodOf,
  gameServerInput,
  instanceOfNode,
  type NodeSettings,
  nodeInput,
  type PodSettings,
  podInput,
} from './cluster-objects.ts';
import type { InvariantChecker } from './invariant-checker.ts';
import type { Machines } from './machines.ts';

/** Default of a pod's terminationGracePeriodSeconds. */
const POD_GRACE_SECONDS = 30;

export interface ClusterContentSettings {
  readonly store: ObjectStore;
  readonly machines: Machines;
  readonly checker: InvariantChecker;
  /** Runs `act` with the store's clock set to `at`. */
  atTime<T>(at: EpochMs | undefined, act: () => T): T;
}

/**
 * Creates and changes the objects of a cluster for tests and the demo. The invariant checker ignores these changes. Methods
 * return the objects as they were created, with the uids of the store.
 */
export class ClusterContent {
  readonly #settings: ClusterContentSettings;

  constructor(settings: ClusterContentSettings) {
    this.#settings = settings;
  }

  /** Adds a Node, and its machine if the providerID names one. */
  addNode(node: NodeSettings): KubeObject {
    const object = this.add('nodes', nodeInput(node), node);
    if (instanceOfNode(object) !== undefined) this.#settings.machines.adopt(object);
    if (node.deletedAt !== undefined) this.markDeleted('nodes', node.name, node.deletedAt);
    return object;
  }

  /** Adds a game server and its pod, unless `pod` is false. Development servers and servers without a node have no pod. */
  addGameServer(server: GameServerSettings & Pick<PodSettings, 'requests'> & { readonly pod?: boolean }): KubeObject {
    const object = this.add('gameservers', gameServerInput(server), server);
    const runs = server.node !== undefined && server.devAddress === undefined;
    if (runs && server.pod !== false) this.addPod({ ...gamePodOf(object), requests: server.requests });
    return object;
  }

  addPod(pod: PodSettings): KubeObject {
    return this.add('pods', podInput(pod));
  }

  /** Adds any other object, such as a GameServerNode. */
  add(resource: string, object: ObjectInput, times: { readonly createdAt?: EpochMs | undefined } = {}): KubeObject {
    const { store, checker, atTime } = this.#settings;
    return checker.excuse(() => atTime(times.createdAt, () => store.create(resource, object)));
  }

  /** Adds a GameServerNode, or gives the one of that name another spec. The API server's checks do not apply. */
  putGameServerNode(node: { readonly name: string; readonly spec: object; readonly createdAt?: EpochMs }): void {
    const { name, spec, createdAt } = node;
    if (this.#settings.store.get('gameservernodes', name) !== undefined) {
      this.change('gameservernodes', name, (one) => ({ ...one, spec }));
      return;
    }
    const kind = { apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode' };
    this.add('gameservernodes', { ...kind, metadata: { name }, spec }, { createdAt });
  }

  /** Replaces an object by the result of `edit`. @throws Error if it does not exist */
  change(resource: string, name: string, edit: (object: KubeObject) => ObjectInput, namespace?: string): KubeObject {
    const { store, checker } = this.#settings;
    return checker.excuse(() => store.update(resource, edit(this.#known(resource, name, namespace))));
  }

  /** Deletes an object at the time `at`. Pods and objects with finalizers are only marked as deleted. */
  markDeleted(resource: string, name: string, at?: EpochMs, namespace?: string): void {
    const { store, checker, atTime } = this.#settings;
    const gracePeriodSeconds = resource === 'pods' ? POD_GRACE_SECONDS : 0;
    checker.excuse(() => atTime(at, () => store.delete(resource, name, { namespace, gracePeriodSeconds })));
  }

  /** Removes an object even if it has finalizers. */
  remove(resource: string, name: string, namespace?: string): void {
    const { store, checker } = this.#settings;
    checker.excuse(() => {
      const object = this.#known(resource, name, namespace);
      store.update(resource, { ...object, metadata: { ...object.metadata, finalizers: [] } });
      if (store.get(resource, name, namespace) !== undefined) store.delete(resource, name, { namespace });
    });
  }

  #known(resource: string, name: string, namespace: string | undefined): KubeObject {
    const object = this.#settings.store.get(resource, name, namespace);
    if (object === undefined) throw new Error(`there is no ${name} among ${resource}`);
    return object;
  }
}
