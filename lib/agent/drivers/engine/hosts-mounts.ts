import { closeSync, openSync, readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';

/** A process of a task's container, and the id of the mount that is its `/etc/hosts`. */
export interface HostsMount {
  readonly processDir: string;
  readonly id: string;
}

/** Linux's flag for a descriptor that only refers to a file, so that no device or pipe is opened. */
const O_PATH = 0o10000000;

/**
 * Finds a container's processes in `/proc` by the mount of its hosts file. The pid that Docker reports may belong to another
 * namespace or machine.
 */
export class HostsMounts {
  /** The mounts found so far, by container name. The value is undefined if the agent cannot see the container's processes. */
  readonly #found = new Map<string, HostsMount | undefined>();
  readonly #descriptors = new Map<string, number>();

  /** Finds the `/etc/hosts` mount of a running container. Undefined if the agent cannot see its processes. */
  async find(name: string): Promise<HostsMount | undefined> {
    const known = this.#found.get(name);
    if (!known && this.#found.has(name)) return undefined;
    const mount = (known && (await mountIn(known.processDir, name))) ?? (await search(name));
    this.#found.set(name, mount);
    return mount;
  }

  /** Opens a deleted hosts file through the container's mount, where it still exists. Throws if the agent cannot write to it. */
  reopen(name: string, { processDir, id }: HostsMount): void {
    const descriptor = openSync(`${processDir}/root/etc/hosts`, O_PATH);
    try {
      // Check the mount id, because the container controls that path and could point it at a file of the host.
      const reached = /^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'latin1'))?.[1];
      if (reached !== id) throw new Error('its /etc/hosts is no longer the file that was mounted');
      this.#descriptors.set(name, openSync(`/proc/self/fd/${descriptor}`, 'r+'));
    } finally {
      closeSync(descriptor);
    }
  }

  reopenedFileOf(name: string): string | undefined {
    return this.#descriptors.has(name) ? `/proc/self/fd/${this.#descriptors.get(name)}` : undefined;
  }

  keepOnly(names: readonly string[]): void {
    for (const name of this.#found.keys()) if (!names.includes(name)) this.#found.delete(name);
    for (const [name, descriptor] of this.#descriptors) {
      if (names.includes(name)) continue;
      this.#descriptors.delete(name);
      closeSync(descriptor);
    }
  }
}

async function search(name: string): Promise<HostsMount | undefined> {
  const pids = process.platform === 'linux' ? (await readdir('/proc')).map(Number).filter(Number.isInteger) : [];
  for (const pid of pids.sort((a, b) => a - b)) {
    const mount = await mountIn(`/proc/${pid}`, name);
    if (mount) return mount;
  }
  return undefined;
}

async function mountIn(processDir: string, name: string): Promise<HostsMount | undefined> {
  const table = await readFile(`${processDir}/mountinfo`, 'latin1').catch((error: NodeJS.ErrnoException) =>
    // The process has ended, or is hidden from the agent's user.
    ['ENOENT', 'ESRCH', 'EINVAL', 'EACCES', 'EPERM'].includes(`${error.code}`) ? '' : Promise.reject(error),
  );
  for (const [, id = '', source] of table.matchAll(/^(\d+) \S+ \S+ (\S+?)(?:\/\/deleted)? \/etc\/hosts /gm)) {
    if (source?.endsWith(`/${name}/hosts`)) return { processDir, id };
  }
  return undefined;
}
