import type { BuildOptions } from 'esbuild';
import { IMPORT_META } from '../lib/installation/code-cache.ts';
import { bundleInto } from './bundle.ts';
import { convertToCommonJs, writeCodeCaches } from './code-cache.ts';

/** Loaded by Node itself. They share no file with the command, since the check of `built` may replace them all. */
const LAUNCHERS = ['built', 'code-cache'];

/**
 * Bundles the command with its packages, because reading their thousands of files would take most of its time. What only
 * some commands need, such as the engine, goes into files of its own. They stay two folders below the root, as `sim/eks`
 * does, which finds the manifests by a relative path.
 */
export async function buildCommand(folder: string): Promise<void> {
  const split: BuildOptions = {
    outdir: folder,
    splitting: true,
    // It loads a native library, which cannot be bundled.
    external: ['libsql'],
    // Names stay, so that a stack trace can be read.
    minifyWhitespace: true,
    minifySyntax: true,
  };
  const outExtension = { '.js': '.cjs' };
  await bundleInto(folder, [
    { ...split, entryPoints: { main: 'bin/main.ts' }, chunkNames: 'main-[name]-[hash]', outExtension, banner: {} },
    { ...split, entryPoints: { agent: 'examples/agent.ts', 'service-worker': 'examples/service-worker.ts' } },
    {
      entryPoints: LAUNCHERS.map((name) => `lib/installation/${name}.ts`),
      outdir: folder,
      format: 'cjs',
      outExtension,
      define: { 'import.meta': IMPORT_META },
      banner: { js: `'use strict';const ${IMPORT_META}={url:require('node:url').pathToFileURL(__filename).href};` },
    },
  ]);
  await convertToCommonJs(folder);
  await writeCodeCaches(folder);
}
