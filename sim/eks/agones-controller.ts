import type { KubeObject } from '../kubernetes/kube-object.ts';
import type { ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import { isBeingDeleted, isReady } from './cluster-objects.ts';

export const CONTROLLER_LABELS = { 'agones.dev/role': 'controller' } as const;

/**
 * Does the work of Agones's controller only while one of its pods runs, and catches up when one is back. In a cluster
 * that has never had such a pod, the controller is taken to run on nodes that are not simulated.
 */
export class AgonesController {
  readonly #agenda: Agenda;
  readonly #isRunning: (node: string) => boolean;
  /** By uid. Undefined until the first is seen. */
  #pods: Map<string, KubeObject> | undefined;
  readonly #backlog: (() => void)[] = [];

  constructor(store: ObjectStore, agenda: Agenda, isRunning: (node: string) => boolean) {
    this.#agenda = agenda;
    this.#isRunning = isRunning;
    store.onChange(({ type, resource, object }) => {
      if (resource !== 'pods' || object.metadata.labels?.['agones.dev/role'] !== 'controller') return;
      this.#pods ??= new Map();
      if (type === 'DELETED') this.#pods.delete(object.metadata.uid);
      else this.#pods.set(object.metadata.uid, object);
      for (const act of this.#backlog.splice(0)) this.after(0, act);
    });
  }

  after(seconds: number, act: () => void): void {
    this.#agenda.after(seconds, () => (this.#runs() ? act() : this.#backlog.push(act)));
  }

  #runs(): boolean {
    const serves = (pod: KubeObject): boolean =>
      isReady(pod) && !isBeingDeleted(pod) && this.#isRunning(pod.spec.nodeName);
    return this.#pods === undefined || [...this.#pods.values()].some(serves);
  }
}
