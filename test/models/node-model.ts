import type { NodeSpec } from '../../lib/model/node.ts';
import type { Placement } from '../../lib/model/placement.ts';
import { addressOf } from '../../sim/invariants/no-overcommit.ts';

/**
 * The rules of `findFitFailure` in lib/model/fit.ts, written a second time: every answer is computed anew from the tasks of the
 * node. This file shares types with the code under test and nothing else.
 */

/** The resources and claims that a task holds on its node. */
export type ModelWants = Pick<Placement, 'taskId' | 'resources' | 'ports' | 'cores' | 'devices' | 'volumes'>;

/** A placement, and what its task held before if the placement updates a task in place. */
export interface ModelWanted {
  readonly before: ModelWants | undefined;
  readonly after: ModelWants;
}

/** A node as a plan finds it: the tasks that the plan stops or preempts have released what they held. */
export interface Found {
  readonly spec: NodeSpec;
  /** Tasks that stay as they are. */
  readonly others: readonly ModelWants[];
}

/** Bytes that a node has for the names of ports and volumes. */
const NAMES_BYTES = 96 * 1024;

/** The code of the first rule that `placed` breaks, in the order of `findFitFailure`; undefined if all of it fits. */
export function shortage({ spec, others }: Found, placed: readonly ModelWanted[]): string | undefined {
  const all = [...others, ...placed.map(({ after }) => after)];
  const short = (name: string): boolean => {
    const grows = placed.some(({ before, after }) => amount(after, name) > (before ? amount(before, name) : 0));
    return grows && all.reduce((sum, wants) => sum + amount(wants, name), 0) > capacity(spec, name);
  };
  /** Things that are asked for and were not held before. */
  const added = <T>(of: (wants: ModelWants) => readonly T[]) =>
    placed.flatMap(({ before, after }) => of(after).filter((thing) => !(before && of(before).includes(thing))));
  /** Things that a task holds and keeps. */
  const held = <T>(of: (wants: ModelWants) => readonly T[]) => [
    ...others.flatMap(of),
    ...placed.flatMap(({ before, after }) => (before ? of(before).filter((thing) => of(after).includes(thing)) : [])),
  ];
  const clash = <T>(of: (wants: ModelWants) => readonly T[]) => {
    const [asked, taken] = [added(of), held(of)];
    return asked.some((thing, at) => taken.includes(thing) || asked.indexOf(thing) !== at);
  };

  const coresOf = ({ cores }: ModelWants) => cores;
  if (clash(coresOf)) return 'cores';
  if (short('cpu')) return 'cpu';
  if (added(coresOf).some((core) => !spec.cores.includes(core))) return 'cores';
  const custom = placed
    .flatMap(({ after }) => Object.keys(after.resources))
    .filter((name) => !['cpu', 'memory', 'disk'].includes(name))
    .sort();
  const resource = ['memory', 'disk', ...custom, 'max-tasks'].find(short);
  if (resource !== undefined) return resource;
  const isNamed = placed.some(({ after: { ports, volumes } }) => ports.length + volumes.length > 0);
  if (isNamed && bytesOfNames(all) > NAMES_BYTES) return 'max-tasks';
  if (portsCollide(spec, others, placed)) return 'port-collision';
  const devicesOf = ({ devices }: ModelWants) => devices;
  if (added(devicesOf).some((device) => !isUsable(spec, device))) return 'device-unavailable';
  if (clash(devicesOf)) return 'device-oversubscribed';
  return volumesClash(others, placed) ? 'volume-conflict' : undefined;
}

/** The amount of a resource that a task uses; each task uses one of `max-tasks`. */
function amount({ resources }: Pick<ModelWants, 'resources'>, name: string): number {
  return name === 'max-tasks' ? 1 : own(resources, name);
}

export function capacity(spec: NodeSpec, name: string): number {
  return name === 'max-tasks' ? (spec.maxTasks ?? 1_000_000_000) : own(spec.capacity, name);
}

/** A node with its tasks. */
export class NodeModel {
  readonly spec: NodeSpec;
  readonly tasks = new Map<string, Placement>();

  constructor(spec: NodeSpec) {
    this.spec = spec;
  }

  /** The code with which the node rejects `takes` once the tasks `gives` have gone; undefined if they fit. */
  misfit(gives: readonly string[], takes: readonly Placement[]): string | undefined {
    const others = [...this.tasks.values()].filter(({ taskId }) => !gives.includes(taskId));
    const placed = takes.map((after) => ({ before: undefined, after }));
    return shortage({ spec: this.spec, others }, placed);
  }

  exchange(gives: readonly string[], takes: readonly Placement[]): void {
    for (const gone of gives) this.tasks.delete(gone);
    for (const task of takes) this.tasks.set(task.taskId, task);
  }

  /** Ids of the tasks by port, for ports that ignore collisions or for those that do not. */
  ports(ignoreCollision: boolean): Map<string, string[]> {
    const users = new Map<string, string[]>();
    for (const { taskId, ports } of this.tasks.values()) {
      for (const port of ports.filter((one) => one.ignoreCollision === ignoreCollision)) {
        users.set(portText(port), [...new Set([...(users.get(portText(port)) ?? []), taskId])].sort());
      }
    }
    return users;
  }

  /** The amount that is left of each resource of the node. */
  free(): Record<string, number> {
    const names = ['max-tasks', ...Object.keys(this.spec.capacity)];
    const used = (name: string) => [...this.tasks.values()].reduce((sum, task) => sum + amount(task, name), 0);
    return Object.fromEntries(names.map((name) => [name, capacity(this.spec, name) - used(name)]));
  }
}

/** True if a placement asks for a port that a task holds. Tasks first release the ports that they no longer want. */
function portsCollide(spec: NodeSpec, others: readonly ModelWants[], placed: readonly ModelWanted[]): boolean {
  const among = (ports: ModelWants['ports'], port: ModelWants['ports'][number]) =>
    ports.some((one) => portText(one) === portText(port) && one.ignoreCollision === port.ignoreCollision);
  const kept = placed.flatMap(({ before, after }) => before?.ports.filter((port) => among(after.ports, port)) ?? []);
  const named = [...others, ...placed.map(({ after }) => after)].flatMap(({ ports }) =>
    ports.map(({ ip }) => addressOf(ip)),
  );
  /** Every socket that a port stands for, spelt out. */
  const socketsOf = ({ ip, value, protocol }: ModelWants['ports'][number]) =>
    (addressOf(ip) === '*' ? named : [addressOf(ip)]).flatMap((address) =>
      (protocol ? [protocol] : ['tcp', 'udp', 'sctp']).map((one) => `${address} ${value} ${one}`),
    );
  const used = new Set([...others.flatMap(({ ports }) => ports), ...kept].flatMap(socketsOf));
  for (const { before, after } of placed) {
    for (const port of after.ports.filter((asked) => !among(before?.ports ?? [], asked))) {
      const taken = socketsOf(port).some((socket) => used.has(socket)) || isReserved(spec, port.ip, port.value);
      if (taken && !port.ignoreCollision) return true;
      for (const socket of socketsOf(port)) used.add(socket);
    }
  }
  return false;
}

function volumesClash(others: readonly ModelWants[], placed: readonly ModelWanted[]): boolean {
  const alone = ({ mode }: Placement['volumes'][number]) => mode === 'single-writer';
  const all = [...others, ...placed.map(({ after }) => after)].flatMap(({ volumes }) => volumes);
  const changed = placed.flatMap(({ before, after }) =>
    after.volumes.filter(
      (volume) => !before?.volumes.some((old) => old.source === volume.source && alone(old) === alone(volume)),
    ),
  );
  return changed.some(({ source }) => {
    const claims = all.filter((volume) => volume.source === source);
    return claims.length > 1 && claims.some(alone);
  });
}

/** True if the node has the device, and every entry of that id is healthy. */
function isUsable({ devices }: NodeSpec, id: string): boolean {
  const entries = devices.filter((device) => device.id === id);
  return entries.length > 0 && entries.every(({ healthy }) => healthy);
}

/** True if the node keeps `port` on `ip` for itself. */
function isReserved(spec: NodeSpec, ip: string, port: number): boolean {
  const ofAddress = spec.addresses.filter(
    (address) => addressOf(ip) === '*' || ['*', addressOf(ip)].includes(addressOf(address.ip)),
  );
  return [spec.reservedPorts, ...ofAddress.map(({ reservedPorts }) => reservedPorts ?? '')]
    .flatMap((text) => text.split(',').filter((part) => part !== ''))
    .some((part) => {
      const [from, to] = part.split('-').map(Number);
      return port >= Number(from) && port <= Number(to ?? from);
    });
}

/** The key of a port in an account. */
function portText({ ip, value, protocol }: ModelWants['ports'][number]): string {
  return ['port', addressOf(ip), value, ...(protocol ? [protocol] : [])].join('/');
}

/** Bytes of the names of the ports and volumes that `tasks` have, each beside its holder and three bytes more. */
function bytesOfNames(tasks: readonly ModelWants[]): number {
  const entries = tasks.flatMap(({ taskId, ports, volumes }) => {
    const names = [
      ...ports.map((port) => `${port.ignoreCollision} ${portText(port)}`),
      ...volumes.map(({ source, mode }) => `${mode !== 'single-writer'} volume/${source}`),
    ];
    return [...new Set(names)].map((name) => `${name.slice(name.indexOf(' ') + 1)}${taskId.slice(-12)}#12345678...`);
  });
  return entries.reduce((sum, entry) => sum + Buffer.byteLength(entry), 0);
}

/** The entry of `name` itself: objects inherit a `constructor`, and a resource may have that name. */
function own(amounts: Readonly<Record<string, number>>, name: string): number {
  return Object.hasOwn(amounts, name) ? (amounts[name] ?? 0) : 0;
}
