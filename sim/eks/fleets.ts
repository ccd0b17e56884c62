import { isoTime } from '../clock.ts';
import { ApiError } from '../kubernetes/api-error.ts';
import type { KubeObject } from '../kubernetes/kube-object.ts';
import type { ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import type { AgonesController } from './agones-controller.ts';
import { FLEET_LABEL, gameServerInput, isBeingDeleted, isInUse, stateOf } from './cluster-objects.ts';
import { type GameServersSettings, writeState } from './game-servers.ts';
import { allocationOrder, gamesByNode, type PlacementRules } from './placement.ts';

export interface FleetSettings extends Partial<PlacementRules> {
  readonly name: string;
  readonly replicas: number;
}

interface Fleet extends PlacementRules {
  readonly name: string;
  replicas: number;
}

const ANY_NODE: PlacementRules = { nodeSelector: {}, toleratesAll: false, scheduling: 'Packed' };

/** States in which a server no longer counts as a replica. */
const SPENT = new Set(['Shutdown', 'Error', 'Unhealthy']);

/** The fleets of one cluster. They keep their numbers of game servers and allocate servers to players. */
export class Fleets {
  readonly #store: ObjectStore;
  readonly #agenda: Agenda;
  readonly #controller: AgonesController;
  readonly #fleets = new Map<string, Fleet>();
  /** Names of the fleets whose replicas are to be checked. */
  readonly #due = new Set<string>();
  /** Number of servers made so far, by fleet, so that names do not depend on what other fleets do. */
  readonly #made = new Map<string, number>();

  constructor({ store, agenda, controller }: Pick<GameServersSettings, 'store' | 'agenda' | 'controller'>) {
    this.#store = store;
    this.#agenda = agenda;
    this.#controller = controller;
    store.onChange(({ resource, object }) => {
      if (resource === 'gameservers') this.#checkSoon(object.metadata.labels?.[FLEET_LABEL] ?? '');
    });
  }

  add({ name, replicas, ...rules }: FleetSettings): void {
    this.#fleets.set(name, { ...ANY_NODE, ...rules, name, replicas });
    this.#checkSoon(name);
  }

  /** Sets the number of replicas. Spare servers on the emptiest nodes are shut down first, servers in use never. */
  scale(name: string, replicas: number): void {
    this.#fleet(name).replicas = replicas;
    this.#checkSoon(name);
  }

  /** The placement rules of a server's fleet. */
  rulesOf({ metadata }: KubeObject): PlacementRules {
    return this.#fleets.get(metadata.labels?.[FLEET_LABEL] ?? '') ?? ANY_NODE;
  }

  servers(name: string): KubeObject[] {
    return this.#store.list('gameservers').filter(({ metadata }) => metadata.labels?.[FLEET_LABEL] === name);
  }

  /** Allocates a Ready server of the fleet. Returns its name, or undefined if there is none. */
  allocate(name: string): string | undefined {
    return allocationOrder(this.servers(name)).find((server) => this.#allocate(server))?.metadata.name;
  }

  /** Allocates the given server if it is Ready. Returns true if it was. */
  allocateServer(server: string, namespace = 'default'): boolean {
    const found = this.#store.get('gameservers', server, namespace);
    return found !== undefined && stateOf(found) === 'Ready' && !isBeingDeleted(found) && this.#allocate(found);
  }

  /** Ends the session on a server, which shuts the server down. */
  endGame(server: string, namespace = 'default'): void {
    const found = this.#store.get('gameservers', server, namespace);
    if (found === undefined) throw new Error(`there is no game server ${namespace}/${server}`);
    writeState(this.#store, found, 'Shutdown');
  }

  #fleet(name: string): Fleet {
    const fleet = this.#fleets.get(name);
    if (fleet === undefined)
      throw new Error(`there is no fleet ${name}; there are: ${[...this.#fleets.keys()].join(', ')}`);
    return fleet;
  }

  #allocate(server: KubeObject): boolean {
    const annotations = { ...server.metadata.annotations, 'agones.dev/last-allocated': isoTime(this.#agenda.now()) };
    try {
      writeState(this.#store, { ...server, metadata: { ...server.metadata, annotations } }, 'Allocated');
      return true;
    } catch (error) {
      if (error instanceof ApiError && (error.status === 409 || error.status === 404)) return false;
      throw error;
    }
  }

  #checkSoon(name: string): void {
    if (!this.#fleets.has(name) || this.#due.has(name) || !this.#agenda.dynamics) return;
    this.#due.add(name);
    this.#controller.after(0, () => {
      this.#due.delete(name);
      this.#bringToReplicas(this.#fleet(name));
    });
  }

  #bringToReplicas({ name, replicas }: Fleet): void {
    const counted = this.servers(name).filter((one) => !isBeingDeleted(one) && !SPENT.has(stateOf(one)));
    for (let missing = replicas - counted.length; missing > 0; missing -= 1) {
      this.#made.set(name, (this.#made.get(name) ?? 0) + 1);
      const server = { name: `${name}-${this.#made.get(name)}`, fleet: name, state: 'Creating' };
      this.#store.create('gameservers', gameServerInput(server));
    }
    const games = gamesByNode(this.#store.list('pods'));
    const onNode = ({ status }: KubeObject) => games.get(status?.nodeName ?? '') ?? 0;
    const spare = counted.filter((one) => !isInUse(one)).sort((a, b) => onNode(a) - onNode(b));
    for (const one of spare.slice(0, Math.max(0, counted.length - replicas))) writeState(this.#store, one, 'Shutdown');
  }
}
