import type { KubeObject } from '../kubernetes/kube-object.ts';
import type { ObjectChange, ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import type { AgonesController } from './agones-controller.ts';
import {
  AGONES_FINALIZER,
  gamePodOf,
  isBeingDeleted,
  isGamePod,
  podInput,
  runningStatus,
  stateOf,
} from './cluster-objects.ts';
import { gamesByNode, nodeFor, type PlacementRules } from './placement.ts';
import { TIMINGS } from './timings.ts';

export interface GameServersSettings {
  readonly store: ObjectStore;
  readonly agenda: Agenda;
  readonly controller: AgonesController;
  /** Number of game pods that fit on a node. */
  readonly perNode: number;
  /** The placement rules of a server's fleet. */
  rulesOf(server: KubeObject): PlacementRules;
  /** True if the node's machine runs. Otherwise no kubelet can report that a pod has ended. */
  isRunning(node: string): boolean;
}

/** Seconds that Agones keeps a server in state Error, so that people can inspect it. */
const ERROR_SECONDS = 30;

/** Writes a server's state and other fields of its status. @throws ApiError 409 if the server has changed meanwhile */
export function writeState(store: ObjectStore, server: KubeObject, state: string, status: object = {}): KubeObject {
  return store.update('gameservers', { ...server, status: { ...server.status, ...status, state } });
}

/** Creates, schedules, starts and ends the pods of game servers, as Agones's controller, the scheduler and kubelets do. */
export function runGameServers(settings: GameServersSettings): void {
  const controller = new GameServerController(settings);
  settings.store.onChange((change) => controller.react(change));
}

class GameServerController {
  readonly #settings: GameServersSettings;
  #scheduling = false;

  constructor(settings: GameServersSettings) {
    this.#settings = settings;
  }

  react({ type, resource, object, previous }: ObjectChange): void {
    const soon = (act: () => void) => this.#settings.controller.after(0, act);
    if (resource === 'gameservers' && type !== 'DELETED') {
      const state = stateOf(object);
      if (isBeingDeleted(object)) {
        if (previous === undefined || !isBeingDeleted(previous)) soon(() => this.#endPod(object));
      } else if (type === 'ADDED' && state === 'Creating') {
        soon(() => this.#createPod(object));
      } else if (state === 'Shutdown' || state === 'Unhealthy') {
        soon(() => this.#delete(object));
      } else if (state === 'Error') {
        this.#settings.controller.after(ERROR_SECONDS, () => this.#delete(object));
      }
    }
    if (resource === 'pods' && type === 'DELETED' && isGamePod(object)) soon(() => this.#podGone(object));
    // Each of these changes may let a waiting pod be scheduled.
    if (resource === 'nodes' || (resource === 'pods' && type !== 'MODIFIED')) this.#scheduleSoon();
  }

  #scheduleSoon(): void {
    if (this.#scheduling) return;
    // Without dynamics the agenda ignores the event, which would otherwise reset the flag.
    this.#settings.agenda.after(0, () => {
      this.#scheduling = false;
      this.#schedule();
    });
    this.#scheduling = this.#settings.agenda.dynamics;
  }

  /** The present state of a server; undefined if it is gone, even if another has its name. */
  #current({ metadata }: KubeObject): KubeObject | undefined {
    const found = this.#settings.store.get('gameservers', metadata.name, metadata.namespace);
    return found?.metadata.uid === metadata.uid ? found : undefined;
  }

  #createPod(server: KubeObject): void {
    const current = this.#current(server);
    if (current === undefined || isBeingDeleted(current) || this.#podOf(current) !== undefined) return;
    this.#settings.store.create('pods', podInput({ ...gamePodOf(current), phase: 'Pending' }));
    writeState(this.#settings.store, current, 'Starting');
  }

  #schedule(): void {
    const { store, controller, perNode, rulesOf } = this.#settings;
    const games = gamesByNode(store.list('pods'));
    const waiting = store.list('pods').filter((pod) => isGamePod(pod) && pod.spec?.nodeName === undefined);
    for (const pod of waiting) {
      const server = store.get('gameservers', pod.metadata.name, pod.metadata.namespace);
      if (server === undefined || isBeingDeleted(server) || isBeingDeleted(pod)) continue;
      const node = nodeFor(rulesOf(server), store.list('nodes'), games, perNode);
      if (node === undefined) continue;
      games.set(node, (games.get(node) ?? 0) + 1);
      store.update('pods', { ...pod, spec: { ...pod.spec, nodeName: node } });
      writeState(store, server, 'Scheduled', { nodeName: node });
      controller.after(TIMINGS.serverReadySeconds, () => this.#becomeReady(server));
    }
  }

  #becomeReady(server: KubeObject): void {
    const { store, isRunning } = this.#settings;
    const current = this.#current(server);
    const pod = current && this.#podOf(current);
    if (current === undefined || pod === undefined) return;
    if (isBeingDeleted(current) || stateOf(current) !== 'Scheduled' || !isRunning(current.status.nodeName)) return;
    store.updateStatus('pods', { ...pod, status: { ...pod.status, ...runningStatus() } });
    writeState(this.#settings.store, current, 'Ready');
  }

  /** Ends the pod of a deleted server after its grace period. The server's finalizer goes after that. */
  #endPod(server: KubeObject): void {
    const { store, agenda, isRunning } = this.#settings;
    const pod = this.#podOf(server);
    if (pod === undefined) {
      this.#release(server);
      return;
    }
    const { name, namespace, uid } = pod.metadata;
    const node: string | undefined = pod.spec?.nodeName;
    const grace = node === undefined ? 0 : TIMINGS.graceSeconds;
    store.delete('pods', name, { namespace, gracePeriodSeconds: grace });
    agenda.after(grace, () => {
      const left = this.#podOf(server);
      if (left?.metadata.uid !== uid || (node !== undefined && !isRunning(node))) return;
      store.delete('pods', name, { namespace });
    });
  }

  #podGone(pod: KubeObject): void {
    const server = this.#settings.store.get('gameservers', pod.metadata.name, pod.metadata.namespace);
    if (server === undefined || !pod.metadata.ownerReferences?.some(({ uid }) => uid === server.metadata.uid)) return;
    if (isBeingDeleted(server)) this.#release(server);
    else writeState(this.#settings.store, server, 'Unhealthy');
  }

  #release(server: KubeObject): void {
    const current = this.#current(server);
    if (current === undefined) return;
    const finalizers = current.metadata.finalizers?.filter((one) => one !== AGONES_FINALIZER) ?? [];
    this.#settings.store.update('gameservers', { ...current, metadata: { ...current.metadata, finalizers } });
  }

  #delete(server: KubeObject): void {
    const current = this.#current(server);
    if (current === undefined || isBeingDeleted(current) || stateOf(current) !== stateOf(server)) return;
    const { name, namespace, uid } = current.metadata;
    this.#settings.store.delete('gameservers', name, { namespace, uid });
  }

  #podOf({ metadata }: KubeObject): KubeObject | undefined {
    const pod = this.#settings.store.get('pods', metadata.name, metadata.namespace);
    return pod?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid) ? pod : undefined;
  }
}
