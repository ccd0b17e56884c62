import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { BuildOptions } from 'esbuild';
import { fromPackageRoot } from '../lib/installation/root.ts';
import manifest from '../package.json' with { type: 'json' };
import { bundleInto } from './bundle.ts';

/** What `exports` of package.json offers: the name of each bundle, and its source. */
const ENTRIES = { client: 'lib/client/index.ts', agent: 'lib/agent/run-agent.ts', cdk: 'infra/constructs/index.ts' };

/**
 * Compiles what users import, with its types. Dependencies stay outside, so that a program has one copy of each. There is a
 * CommonJS form too, since `cdk init` makes such projects and their Jest cannot load an ES module. So a package that is
 * only an ES module, such as `@exodus/bytes`, belongs in `devDependencies`, which are bundled.
 */
export async function buildLibrary(folder: string): Promise<void> {
  const external = Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies });
  const common: BuildOptions = { entryPoints: ENTRIES, outdir: folder, external, banner: {} };
  // Without chunks, the packages of a module that is loaded on demand would be imported at once.
  const modules: BuildOptions = { ...common, splitting: true };
  const commonJs: BuildOptions = {
    ...common,
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    banner: { js: "'use strict';const berthUrl=require('node:url').pathToFileURL(__filename).href;" },
    define: { 'import.meta.url': 'berthUrl' },
  };
  await Promise.all([writeTypes(folder), bundleInto(folder, [modules, commonJs])]);
}

async function writeTypes(folder: string): Promise<void> {
  const [project, types] = [join(folder, 'tsconfig.json'), join(folder, 'types')];
  const compilerOptions = {
    noEmit: false,
    // `npm run check` checks the types.
    noCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: fromPackageRoot(),
    outDir: types,
  };
  const files = Object.values(ENTRIES).map((file) => fromPackageRoot(file));
  const base = fromPackageRoot('tsconfig.json');
  writeFileSync(project, JSON.stringify({ extends: base, compilerOptions, files, include: [] }));
  const tsc = join(createRequire(import.meta.url).resolve('typescript-native/package.json'), '../bin/tsc');
  await promisify(execFile)(process.execPath, [tsc, '--project', project]).catch((cause) => {
    throw new Error(`tsc failed: ${cause.stdout || cause.message}`, { cause });
  });
  rmSync(project);
  // Under `node16` an ES module may import the types of CommonJS, but not the other way round. So one set serves both.
  writeFileSync(join(types, 'package.json'), '{ "type": "commonjs" }\n');
}
