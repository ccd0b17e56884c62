import { existsSync } from 'node:fs';
import { readAddress } from '../../../model/address.ts';
import { isLoopback, type ServiceName, withSwarmNames } from '../../../model/service-names.ts';
import { awaitsOtherNodes } from '../../../model/stop-delay.ts';
import { addressOf } from '../../machine.ts';
import type { AgentOptions } from '../../options.ts';
import type { TaskRecord } from '../../record.ts';
import { hasDns } from '../container-words.ts';
import type { Containers } from './containers.ts';
import { hostsFileOf, writeHostLines } from './hosts-file.ts';
import { HostsMounts } from './hosts-mounts.ts';
import { readListeningPorts } from './listening-ports.ts';
import { hostLinesOf, type NodeNetworking, type Peer } from './names.ts';
import { stackOfRecord } from './remote-names.ts';

/** A Docker label, which is `false` on a container that has no aliases in Docker's DNS. */
export const DNS_LABEL = 'berth.dns';

/** A Docker label, which is `true` on a container that mounts the agent's hosts file. */
export const HOSTS_LABEL = 'berth.hosts';

/** Keeps the hosts files of the node's containers up to date. */
export class NameService {
  readonly #stateDir: string;
  readonly #networking: NodeNetworking;
  readonly #containers: Containers;
  readonly #mounts = new HostsMounts();
  #ports = new Map<string, readonly string[]>();
  #published = '';
  #rotation = 0;
  #written = new Map<string, string>();

  constructor(options: Pick<AgentOptions, 'stateDir' | 'address' | 'dnsAliases'>, containers: Containers) {
    this.#stateDir = options.stateDir;
    const address = addressOf(options);
    this.#networking = { address: readAddress(address), sharesDns: !!options.dnsAliases && isLoopback(address) };
    this.#containers = containers;
  }

  /** Makes the next `publish` write this task's hosts file, which has just been created or reopened. */
  noteNewFile(name: string): void {
    this.#published = '';
    this.#written.delete(name);
  }

  /** Makes the next `publish` put another address of each name first. */
  rotate(): void {
    this.#rotation++;
  }

  /** Returns the path of a task's hosts file, or undefined if it has none that the agent can write. */
  fileOf(name: string): string | undefined {
    const file = hostsFileOf(this.#stateDir, name);
    return this.#mounts.reopenedFileOf(name) ?? (existsSync(file) ? file : undefined);
  }

  /**
   * Reads the listening ports of local tasks whose service also runs on other nodes. They decide whether local clients may
   * be sent to those nodes.
   */
  async readPorts(records: readonly TaskRecord[], names: readonly ServiceName[]): Promise<void> {
    const multiNodeServices = names.filter(({ addresses }) =>
      addresses.some((one) => one !== this.#networking.address),
    );
    const ports = new Map<string, readonly string[]>();
    try {
      for (const { name, task, template, wanted } of this.#running(records)) {
        // Skip services whose replicas stop before other nodes have dropped their address, because requests to them would
        // fail.
        if (wanted !== 'run' || !template || !awaitsOtherNodes(template)) continue;
        const mount =
          multiNodeServices.some(({ serviceId }) => serviceId === task.serviceId) && (await this.#mounts.find(name));
        if (mount) ports.set(name, await readListeningPorts(mount.processDir));
      }
    } finally {
      this.#ports = ports;
    }
  }

  /**
   * Reopens the hosts files that were deleted while their containers run. Returns the tasks for which that fails, with the
   * errors.
   */
  async recoverFiles(records: readonly TaskRecord[]): Promise<Map<string, unknown>> {
    const running = this.#running(records);
    const lost = new Map<string, unknown>();
    this.#mounts.keepOnly(running.map(({ name }) => name));
    // Wait until the agent has adopted all running containers. A rewritten hosts file would lack their names.
    if (running.some(({ handle, wanted }) => handle === undefined && wanted === 'run')) return lost;
    for (const { name, template } of running) {
      if (!template?.networks.some(hasDns) || this.fileOf(name)) continue;
      const mount = await this.#mounts.find(name);
      if (!mount) {
        if (this.#containers.lastSeen(name)?.labels[HOSTS_LABEL] === 'true')
          lost.set(name, 'the agent cannot see its processes');
        continue;
      }
      try {
        this.#mounts.reopen(name, mount);
        this.noteNewFile(name);
      } catch (error) {
        lost.set(name, error);
      }
    }
    return lost;
  }

  close(): void {
    this.#mounts.keepOnly([]);
  }

  /** Writes the hosts file of each container whose entries have changed. It tries all files before it throws the first error. */
  publish(records: readonly TaskRecord[], names: readonly ServiceName[]): void {
    const open = records.filter(({ template, end }) => template?.driver === 'container' && !end);
    const peers = open.map((record) => this.#peerOf(record));
    const summary = JSON.stringify([peers, names, this.#rotation]);
    if (summary === this.#published) return;
    const written = new Map<string, string>();
    const errors: unknown[] = [];
    for (const [at, { name, template }] of open.entries()) {
      const file = this.fileOf(name);
      if (!template || !file) continue;
      const lines = hostLinesOf(peers[at] as Peer, peers, names, { ...this.#networking, turn: this.#rotation });
      try {
        if (this.#written.get(name) !== `${lines}`) writeHostLines(file, lines, template);
        written.set(name, `${lines}`);
      } catch (error) {
        errors.push(error);
      }
    }
    this.#written = written;
    this.#published = errors.length > 0 ? '' : summary;
    if (errors.length > 0) throw errors[0];
  }

  #running(records: readonly TaskRecord[]): TaskRecord[] {
    return records.filter(({ name, end }) => !end && this.#containers.lastSeen(name)?.is === 'running');
  }

  #peerOf(record: TaskRecord): Peer {
    const { name, template, healthy, stopping, wanted } = record;
    const container = this.#containers.lastSeen(name);
    const addresses = container?.is === 'running' ? container.addresses : {};
    const networks = withSwarmNames(record.task.serviceId, template?.networks ?? []);
    const isReady = !!healthy || !template?.healthcheck || !!template.resolveBeforeHealthy;
    const canServe = isReady && !stopping && !container?.isPaused;
    return {
      name,
      stack: stackOfRecord(record),
      hostname: template?.hostname ?? container?.id.slice(0, 12) ?? '',
      networks: networks.map((network) => ({ ...network, addresses: addresses[network.name] ?? [] })),
      isServing: canServe && wanted === 'run',
      isLeaving: canServe && wanted !== 'run',
      aliasesMissingFromDns:
        networks[0]?.aliases.filter((alias) => !template?.networks[0]?.aliases.includes(alias)) ?? [],
      isInDns: container?.labels[DNS_LABEL] !== 'false',
      ports: this.#ports.get(name),
    };
  }
}
