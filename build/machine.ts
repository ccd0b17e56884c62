import { join } from 'node:path';
import { bundleInto } from './bundle.ts';

/** Bundles the agent into the one file that the machines of `BerthAgents` download. The same sources give the same bytes. */
export function buildMachine(folder: string): Promise<void> {
  const outfile = join(folder, 'berth.mjs');
  // Names stay, so that a stack trace can be read.
  return bundleInto(folder, [{ entryPoints: ['bin/machine.ts'], outfile, minifyWhitespace: true, minifySyntax: true }]);
}
