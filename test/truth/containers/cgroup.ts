import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';

const ROOT = '/sys/fs/cgroup';

/** A control group whose processes share a limit on their memory, as those of a small machine do. */
export interface Cgroup {
  readonly path: string;
  /** Waits for its processes to end, which can take a moment after their daemon has stopped. */
  remove(): Promise<void>;
}

/** Makes a control group with `memoryMiB` and no swap, in either version of cgroups. Needs root. */
export function limitedCgroup(memoryMiB: number): Cgroup {
  const name = `berth-${randomUUID()}`;
  const isV2 = existsSync(join(ROOT, 'cgroup.controllers'));
  const dir = join(ROOT, isV2 ? '' : 'memory', name);
  const [limit, swap] = isV2 ? ['memory.max', 'memory.swap.max'] : ['memory.limit_in_bytes', 'memory.swappiness'];
  mkdirSync(dir);
  writeFileSync(join(dir, limit), `${memoryMiB}M`);
  if (existsSync(join(dir, swap))) writeFileSync(join(dir, swap), '0');
  // In version 1, Docker makes the group anew in the hierarchy of each controller.
  const hierarchies = isV2 ? [''] : readdirSync(ROOT);
  return {
    path: `/${name}`,
    async remove() {
      for (const hierarchy of hierarchies)
        await expect.poll(() => removeGroup(join(ROOT, hierarchy, name))).toBeUndefined();
    },
  };
}

function removeGroup(dir: string): void {
  if (!existsSync(dir)) return;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (entry.isDirectory()) removeGroup(join(dir, entry.name));
  }
  rmdirSync(dir);
}
