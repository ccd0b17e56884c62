import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DeploymentInput } from '../infra/deployment.ts';
import { fromPackageRoot } from '../lib/installation/root.ts';
import { AGENTS_CLUSTER } from '../lib/model/agent-group.ts';
import { bundleInto } from './bundle.ts';

/** The cluster of the local node scaler. It exists if a simulated EKS runs, and may have a self-managed group `games`. */
const CLUSTERS = [{ name: 'local', region: 'us-east-1', groups: ['games'], pools: ['*'] }];

/** The files of a cloud assembly that the engine reads. The others hold stack traces of the machine that built it. */
const KEPT = /^manifest\.json$|\.(template|assets)\.json$/;

/** Writes what lets the local engine start without the CDK and esbuild: the templates, and the runtime of functions. */
export async function buildEngine(folder: string): Promise<void> {
  await bundleInto(folder, [
    { entryPoints: ['local/functions/environment-worker.ts'], outfile: join(folder, 'environment-worker.mjs') },
  ]);
  await writeAssembly(join(folder, 'assembly'), {});
  await writeAssembly(join(folder, 'assembly-with-scheduler'), { scheduler: true });
  const clusters = [{ ...AGENTS_CLUSTER, pools: ['*'] }];
  await writeAssembly(join(folder, 'assembly-with-machines'), { scheduler: true, clusters });
}

/** The same templates as those of `cdk synth`. Their assets are not copied, but named by their paths below `dist`. */
async function writeAssembly(folder: string, settings: DeploymentInput): Promise<void> {
  // Imported here because the CDK takes a second to load.
  const { berthApp } = await import('../infra/berth-app.ts');
  const outdir = mkdtempSync(join(tmpdir(), 'berth-assembly-'));
  const dist = fromPackageRoot('dist/');
  const relative = (_key: string, value: unknown) =>
    typeof value === 'string' && value.startsWith(dist) ? value.slice(dist.length) : value;
  try {
    // The CDK command line may have started this build, and its context is not the engine's.
    for (const name of Object.keys(process.env)) if (/^(CDK_|npm_config_call$)/.test(name)) delete process.env[name];
    const context = { 'aws:cdk:disable-asset-staging': true };
    berthApp({ outdir, context, checks: false, deployment: { clusters: CLUSTERS, ...settings } }).synth();
    mkdirSync(folder);
    for (const file of readdirSync(outdir).filter((name) => KEPT.test(name))) {
      const content: unknown = JSON.parse(readFileSync(join(outdir, file), 'utf8'), relative);
      writeFileSync(join(folder, file), JSON.stringify(content, undefined, 1));
    }
  } finally {
    rmSync(outdir, { recursive: true, force: true });
  }
}
