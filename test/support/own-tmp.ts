import { mkdirSync, symlinkSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';

/**
 * Makes `folder` for the TMPDIR of a program whose temporary files a test looks at. tsx keeps what it has translated in
 * TMPDIR, so the folder gets a link to the common cache. Otherwise each start would translate all sources again.
 */
export function makeOwnTmp(folder: string): void {
  const cache = `tsx-${userInfo().uid}`;
  mkdirSync(join(tmpdir(), cache), { recursive: true });
  mkdirSync(folder);
  symlinkSync(join(tmpdir(), cache), join(folder, cache));
}
