import { readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join } from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { fromPackageRoot } from '../lib/installation/root.ts';
import { bundleInto } from './bundle.ts';

/** To import a module of Node loads its optional parts too, such as a WebSocket client. That prolongs every cold start. */
const REQUIRE_BUILTINS: Plugin = {
  name: 'require-builtins',
  setup(build) {
    build.onResolve({ filter: /^[a-z]/ }, ({ path, kind }) =>
      kind === 'import-statement' && isBuiltin(path) ? { path, namespace: 'builtin', sideEffects: false } : undefined,
    );
    build.onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = require(${JSON.stringify(path)});`,
    }));
  },
};

/**
 * Bundles each folder of `functions` into a folder of the same name. The constructs deploy these files, and the local engine and
 * the benchmarks run the same. The SDK is bundled too: that of the runtime changes without notice, and this one was tested.
 */
export async function buildFunctions(folder: string): Promise<void> {
  const names = readdirSync(fromPackageRoot('functions'), { withFileTypes: true }).filter((one) => one.isDirectory());
  const bundles = names.map(
    ({ name }): BuildOptions => ({
      entryPoints: [`functions/${name}/handler.ts`],
      outfile: join(folder, name, 'index.mjs'),
      minify: true,
      plugins: [REQUIRE_BUILTINS],
      alias: { '@aws-sdk/credential-provider-node': fromPackageRoot('lib/aws/lambda-credentials.ts') },
      // The map lies beside the bundle and is read only by a process that asks for it (`--enable-source-maps`): reading it
      // at every cold start takes a third of the import. It holds positions but no sources, which is enough to find a line.
      sourcemap: true,
      sourcesContent: false,
    }),
  );
  await bundleInto(folder, bundles);
}
