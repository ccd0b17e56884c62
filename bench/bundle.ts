import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { APPLIER } from '../demo/run/uncontended.ts';
import type { Bed } from './bed.ts';
import { clock, count, type Measure, median } from './figure.ts';

const MOST_KIB = 510;
const IMPORT_MS = 150;
/** Number of processes that import the bundle. */
const IMPORTS = 7;

const SCRIPT =
  'const begin = performance.now(); await import(process.argv[1]); console.log(performance.now() - begin);';

/** Measures the size of the plan applier's bundle, and the time that a new process takes to import it. */
export async function bundle(bed: Bed): Promise<Measure[]> {
  const definition = bed.engine.functions.get(APPLIER)?.definition;
  if (!definition) throw new Error(`there is no function ${APPLIER}`);
  const url = pathToFileURL(definition.bundle).href;
  const times: number[] = [];
  for (let nth = 0; nth < IMPORTS; nth++) {
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', SCRIPT, url], {
      env: { ...definition.environment },
    });
    times.push(Number(stdout));
  }
  const size = statSync(definition.bundle).size / 1024;
  const what = `import of the applier, ${IMPORTS} new processes`;
  return [
    count('plan applier, minified', size, { unit: 'KiB', atMost: MOST_KIB }),
    clock(`${what}, median`, median(times), { unit: 'ms', atMost: IMPORT_MS }),
    clock(`${what}, fastest`, Math.min(...times), { unit: 'ms' }),
  ];
}
