import { existsSync } from 'node:fs';
import type { TaskRecord } from '../../record.ts';
import type { Containers } from './containers.ts';
import { hostsFileOf, writeHostLines } from './hosts-file.ts';
import { hostLinesOf, type Peer } from './names.ts';

/** Is `false` on a container that has no aliases in Docker's DNS. */
export const DNS_LABEL = 'berth.dns';

/** Keeps the hosts files of the node's containers up to date. */
export class NameService {
  readonly #stateDir: string;
  readonly #containers: Containers;
  #published = '';
  #written = new Map<string, string>();

  constructor(stateDir: string, containers: Containers) {
    this.#stateDir = stateDir;
    this.#containers = containers;
  }

  /** Makes the next `publish` write the file of this task, which is new. */
  noteNewFile(name: string): void {
    this.#published = '';
    this.#written.delete(name);
  }

  /** Throws the first error, after it has tried all files. */
  publish(records: readonly TaskRecord[]): void {
    const open = records.filter(({ template, end }) => template?.driver === 'container' && !end);
    const peers = open.map((record) => this.#peerOf(record));
    const summary = JSON.stringify(peers);
    if (summary === this.#published) return;
    const written = new Map<string, string>();
    const errors: unknown[] = [];
    for (const [at, { name, template }] of open.entries()) {
      const file = hostsFileOf(this.#stateDir, name);
      if (!template || !existsSync(file)) continue;
      const lines = hostLinesOf(peers[at] as Peer, peers);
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

  #peerOf({ name, template, healthy, stopping }: TaskRecord): Peer {
    const container = this.#containers.lastSeen(name);
    const addresses = container?.is === 'running' ? container.addresses : {};
    return {
      name,
      hostname: template?.hostname ?? container?.id.slice(0, 12) ?? '',
      networks: template?.networks.map((network) => ({ ...network, addresses: addresses[network.name] ?? [] })) ?? [],
      isServing: !stopping && (!!healthy || !template?.healthcheck || !!template.resolveBeforeHealthy),
      isInDns: container?.labels[DNS_LABEL] !== 'false',
    };
  }
}
