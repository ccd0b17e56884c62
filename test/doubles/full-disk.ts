import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { onTestFinished, vi } from 'vitest';

/** The next line that this process adds to a journal of queues gets half written, and fails. The disk then has room again. */
export function fillDiskForOneLine(): void {
  const write = fs.writeSync;
  const free = (): void => {
    spy.mockRestore();
    syncBuiltinESMExports();
  };
  const spy = vi.spyOn(fs, 'writeSync').mockImplementation((...args: unknown[]): number => {
    const [descriptor, data] = args as [number, Buffer];
    if (!String(data).startsWith('[{"queue":')) return Reflect.apply(write, fs, args);
    write(descriptor, data.subarray(0, data.length >> 1));
    free();
    throw new Error('ENOSPC: no space left on device, write');
  });
  syncBuiltinESMExports();
  onTestFinished(free);
}
