import { existsSync, readFileSync } from 'node:fs';

declare module 'vitest' {
  interface TaskMeta {
    /** The CPU time of a test file, with that of its child processes. */
    cpuSeconds?: number;
  }
}

const STAT = '/proc/self/stat';

/** The CPU time of this process. On Linux it includes that of the child processes that have ended. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  // The fields cutime and cstime of proc(5), in hundredths of a second.
  const children = existsSync(STAT) ? readFileSync(STAT, 'utf8').split(') ').at(-1)?.split(' ').slice(13, 15) : [];
  return (user + system) / 1e6 + (children ?? []).reduce((sum, ticks) => sum + Number(ticks) / 100, 0);
}
