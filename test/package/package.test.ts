import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { fromPackageRoot, PACKAGE_ROOT } from '../../lib/installation/root.ts';
import manifest from '../../package.json' with { type: 'json' };
import { blockWith } from '../support/code-blocks.ts';
import { pythonWithBoto3 } from '../support/python.ts';
import { onlyInLongRun, sized } from '../support/tries.ts';
import { freePort } from '../truth/server.ts';
import { installInto, pack, runIn, userEnv } from './packed.ts';

/** Berth as people get it: packed, and installed in empty projects outside of the checkout. */

let folder: string;
/** A project with nothing but Berth, and one with the CDK too. */
let plain: string;
let withCdk: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'berth-package-'));
  [plain, withCdk] = [join(folder, 'plain project'), join(folder, 'cdk')];
  const source = `file:${await pack(folder)}`;
  await installInto(plain, source);
  await installInto(withCdk, source, { packages: ['aws-cdk-lib', 'constructs', '@types/node', 'esbuild'] });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const BERTH = 'node_modules/.bin/berth';

function saved(project: string, name: string, text: string): string {
  writeFileSync(join(project, name), text);
  return name;
}

describe('the installed package', () => {
  const files = () => {
    const root = join(plain, 'node_modules/berth');
    const paths = readdirSync(root, { recursive: true, encoding: 'utf8' });
    return paths.filter((path) => statSync(join(root, path)).isFile());
  };

  it('has the manifests and the licences of what is bundled, but no sources, tests or benches', () => {
    expect(files()).toEqual(
      expect.arrayContaining([
        'deploy/kubernetes/crd.yaml',
        'docs/policies/worker.json',
        'proto/game_server_node.proto',
        'dist/functions/THIRD-PARTY-LICENSES.txt',
        'dist/command/THIRD-PARTY-LICENSES.txt',
        'dist/console/THIRD-PARTY-LICENSES.txt',
      ]),
    );
    expect(files().filter((path) => /^(test|bench|build)\/|\.test\.|(?<!\.d)\.ts$/.test(path))).toEqual([]);
  });

  it('names no path of the machine that built it', () => {
    const read = (path: string) => readFileSync(join(plain, 'node_modules/berth', path), 'utf8');
    const namesCheckout = (text: string) =>
      [`"${PACKAGE_ROOT}/`, `://${PACKAGE_ROOT}/`].some((one) => text.includes(one));
    expect(files().filter((path) => namesCheckout(read(path)))).toEqual([]);
  });

  it('brings no Node, no compiler and no CDK', () => {
    const unwanted = ['.bin/node', 'tsx', 'esbuild', 'typescript', 'aws-cdk-lib', 'constructs', 'cdk-nag'];
    expect(unwanted.filter((name) => existsSync(join(plain, 'node_modules', name)))).toEqual([]);
  });

  it('tells its version', async () => {
    expect(await runIn(plain, [BERTH, '--version'])).toBe(`${manifest.version}\n`);
  });

  it('exports the same client by each name, to import and to require', async () => {
    const program = `
      const { createRequire } = await import('node:module');
      const names = ['berth', 'berth/lib/client/index.ts'];
      const loaded = [...(await Promise.all(names.map((name) => import(name)))), ...names.map(createRequire(import.meta.url))];
      console.log(JSON.stringify(loaded.map((one) => Object.keys(one).sort())));`;
    const exported = Object.keys(await import('../../lib/client/index.ts')).sort();
    const printed = await runIn(plain, ['node', saved(plain, 'names.mjs', program)]);
    expect(JSON.parse(printed)).toEqual([exported, exported, exported, exported]);
  });
});

describe('berth up', () => {
  const FIRST_STEPS = 'docs/getting-started.md';

  /** Starts the engine, runs lines of a shell in the second terminal, and presses Ctrl-C. Answers what the lines printed. */
  async function beside(options: readonly string[], lines: string): Promise<string> {
    const words = ['up', '--write-env', 'berth.env', '--quiet', ...options];
    const env = userEnv({ BERTH_RUNTIME: 'none' });
    const engine = spawn(BERTH, words, { cwd: plain, env, stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(engine, 'close');
    onTestFinished(() => void engine.kill());
    let printed = '';
    engine.stdout.on('data', (chunk) => {
      printed += chunk;
    });
    await expect.poll(() => printed.includes('Ctrl-C') || engine.exitCode !== null).toBe(true);
    const script = `berth() { ${BERTH} "$@"; }\n. ./berth.env\n${lines}`;
    const answer = await runIn(plain, ['sh', '-ec', script], {
      CONSOLE: /console is at (\S+)/.exec(printed)?.[1] ?? '',
    });
    engine.kill('SIGINT');
    expect(await ended).toEqual([0, null]);
    return answer;
  }

  it('gives the plan of the README the same result when it runs again', async () => {
    const program = saved(plain, 'readme.mjs', blockWith('README.md', 'ts', 'berth.submit('));
    expect(await beside([], `node ${program}\nnode ${program}`)).toBe('applied []\napplied []\n');
  });

  it('applies the plan of the first steps, and shows it after a restart', async () => {
    const program = saved(plain, 'try.mjs', blockWith(FIRST_STEPS, 'js', 'berth.submit('));
    const ended = 'until berth task history prod web#1 | grep -q complete; do sleep 1; done';
    expect(await beside(['--data', 'data'], `node ${program}\n${ended}`)).toBe('applied 2\n');
    const shown = await beside(['--data', 'data'], blockWith(FIRST_STEPS, 'sh', 'berth plan show'));
    expect(shown).toMatch(/applied.*\nn1 .*\nt-1 +complete .*the slot keeps 3 old tasks/s);
  });

  it('runs the service of the README and of the first steps, and serves the console', async () => {
    const example = readFileSync(join(plain, 'node_modules/berth/examples/compose.yaml'), 'utf8');
    const file = saved(plain, 'compose.yaml', example.replaceAll('8321', `${await freePort()}`));
    const blocks = ['README.md', FIRST_STEPS].map((page) => blockWith(page, 'sh', 'berth up --dev'));
    const lines = [...blocks, blockWith(FIRST_STEPS, 'sh', 'GREETING=Hi')]
      .join('\n')
      .replace(/^berth up .*\n/gm, '')
      .replace(/\S*examples\/compose.yaml/g, file);
    const fetched = (path: string) => `node -e "fetch('\${CONSOLE}${path}').then((r) => r.text()).then(console.log)"`;
    expect(await beside(['--dev'], [lines, fetched(''), fetched('api/status')].join('\n'))).toMatch(
      /hello_web: create.*127\.0\.0\.\d+:\d+.*all is well.*hello_web#2 .*running.*hello_web: update.*rollout-started.*src="main.js".*"serviceId":"hello_web"/is,
    );
  });

  it('runs the tasks of the first steps from Python and from the AWS CLI', async () => {
    const program = saved(plain, 'plan.py', blockWith(FIRST_STEPS, 'python', 'Pool('));
    const lines = [
      // Debian's Python has the boto3 of its package.
      'PATH=$(dirname "$(command -v node)"):/usr/bin:$PATH',
      `python3() { exec ${pythonWithBoto3()} "$@"; }`,
      blockWith(FIRST_STEPS, 'sh', 'agent.py'),
      'trap "kill $!" EXIT',
      'until berth node show mine n1 >/dev/null 2>&1; do sleep 1; done',
      `(export PYTHONPATH=$examples/python; python3 ${program})`,
      'sh $examples/shell/plan.sh mine n1',
      'until [ "$(berth task list mine --state complete | grep -c " complete ")" = 2 ]; do sleep 1; done',
    ];
    expect(await beside([], lines.join('\n'))).toMatch(/^applied \[\]$.*applied/ms);
  });

  it('simulates a cluster that takes the pool of the first steps', async () => {
    const lines = blockWith(FIRST_STEPS, 'sh', 'kubectl').replace(/^berth up .*\n/, '');
    // Both commands exit with 3 while the pool is not as it should be.
    const tolerant = lines.replace(/^berth scaler (check -f \S+|status)/gm, '$& || [ $? = 3 ]');
    expect(await beside(['--kubeconfig', 'kubeconfig.yaml', '--no-agones'], tolerant)).toMatch(
      /\noffice-hours +eks, group of .*office-hours created\noffice-hours: override manual asks for 4 nodes/s,
    );
  });
});

it('shows the timetable of the pool of the README', async () => {
  const file = saved(plain, 'pool.yaml', blockWith('README.md', 'yaml', 'GameServerNode'));
  expect(await runIn(plain, [BERTH, 'scaler', 'timetable', '-f', file, '--days', '8'])).toMatch(/\b10\b.*weekdays/);
});

describe('berth demo', () => {
  it('replays a trace, and every invariant holds', async () => {
    const nodes = saved(plain, 'nodes.csv', 'sn,cpu_milli,memory_mib,gpu,model\nn1,8000,8000,0,\nn2,4000,4000,2,T4\n');
    const head = 'name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,pod_phase,creation_time,deletion_time';
    const rows = Array.from(
      { length: 30 },
      (_, at) => `t${at},2000,100,${at % 2},${(at % 2) * 500},,Running,${at},${at + 9}`,
    );
    const tasks = saved(plain, 'tasks.csv', [head, ...rows].join('\n'));
    const printed = await runIn(plain, [BERTH, 'demo', '--nodes', nodes, '--tasks', tasks, '--quiet']);
    expect(printed).toMatch(/placed +30\b/);
    expect(printed.match(/ holds +0 broken of [1-9]/g)).toHaveLength(4);
  });

  it('runs agents and a worker as processes', async () => {
    expect(await runIn(plain, [BERTH, 'demo', '--agents'])).toContain('The slot has had 3 tasks and keeps 1 old one');
  });
});

describe('berth/cdk', () => {
  const APP = `
    const app = new App({ outdir: process.argv[2] });
    new BerthControlPlane(new Stack(app, 'Mine'), 'Berth');
    const { Resources } = app.synth().getStackByName('Mine').template;
    console.log(Object.values(Resources).filter(({ Type }) => Type === 'AWS::Lambda::Function').length);`;

  it.each([
    ['app.mjs', `import { App, Stack } from 'aws-cdk-lib'; import { BerthControlPlane } from 'berth/cdk';`],
    ['app.cjs', `const { App, Stack } = require('aws-cdk-lib'); const { BerthControlPlane } = require('berth/cdk');`],
  ])('synthesizes in %s, with the prebuilt functions', async (name, imports) => {
    expect(await runIn(withCdk, ['node', saved(withCdk, name, imports + APP), `${name}.out`])).toBe('4\n');
    const assets = readdirSync(join(withCdk, `${name}.out`)).filter((file) => file.startsWith('asset.'));
    expect(assets.filter((asset) => existsSync(join(withCdk, `${name}.out`, asset, 'index.mjs')))).toHaveLength(4);
  });
});

describe('berth init', () => {
  it('writes an app that takes Berth from the same tarball, and synthesizes', async () => {
    expect(await runIn(withCdk, [BERTH, 'init', 'app'])).toContain('It installs Berth from file:../../berth-');
    const app = readFileSync(join(withCdk, 'app/app.ts'), 'utf8');
    saved(withCdk, 'app/app.ts', app.replace('// clusters:', 'clusters:'));
    // The app finds the packages of the project above it.
    const env = { CDK_OUTDIR: 'out' };
    await runIn(join(withCdk, 'app'), ['node', fromPackageRoot('node_modules/tsx/dist/cli.mjs'), 'app.ts'], env);
    const { Outputs } = JSON.parse(readFileSync(join(withCdk, 'app/out/Berth.template.json'), 'utf8'));
    expect(Object.keys(Outputs)).toEqual(expect.arrayContaining(['NodeScalerRoleArn', 'BERTHQUEUEPLANS']));
  });

  onlyInLongRun(() => {
    it('writes an app with agents, whose outputs name their groups as a cluster', async () => {
      await runIn(withCdk, [BERTH, 'init', '--agents', 'machines']);
      const tsx = fromPackageRoot('node_modules/tsx/dist/cli.mjs');
      await runIn(join(withCdk, 'machines'), ['node', tsx, 'app.ts'], { CDK_OUTDIR: 'out' });
      const { Outputs } = JSON.parse(readFileSync(join(withCdk, 'machines/out/Berth.template.json'), 'utf8'));
      expect(JSON.parse(Outputs.BERTHCLUSTERS.Value)).toMatchObject([{ agents: true, pools: ['prod'] }]);
    });
  });

  it('exits with 2 for a folder that has an app', async () => {
    await expect(runIn(withCdk, [BERTH, 'init', '.'])).rejects.toMatchObject({
      message: expect.stringContaining('berth: . already has package.json'),
      cause: { code: 2 },
    });
  });
});

onlyInLongRun(() => {
  it('the example with a group of agents is synthesized, and its machines get an agent that runs without packages', async () => {
    cpSync(fromPackageRoot('examples/cdk/agents.mjs'), join(withCdk, 'agents.mjs'));
    await runIn(withCdk, ['node', 'agents.mjs'], { CDK_OUTDIR: 'agents' });
    const template = readFileSync(join(withCdk, 'agents/Services.template.json'), 'utf8');
    const agent = join(folder, 'berth.mjs');
    cpSync(join(withCdk, `agents/asset.${/[0-9a-f]{64}\.mjs/.exec(template)?.[0]}`), agent);
    expect(await runIn(folder, ['node', agent, 'agent', '--help'])).toContain('--secret-command');
  });
});

// TypeScript 6 takes many times as long as TypeScript 7.
describe.each(sized(['typescript-native'], ['typescript-native', 'typescript']))('the types, with %s,', (compiler) => {
  // A type that is not found would be `any`, and then the expected errors would be missing.
  const PROGRAM = `
    import { Stack } from 'aws-cdk-lib';
    import { connect, type PlanResult } from 'berth';
    import { BerthControlPlane } from 'berth/cdk';
    import type { Task } from 'berth/lib/client/index.ts';
    export const result: Promise<PlanResult> = connect().submit({ planId: 'p', pool: 'prod', placements: [] });
    // @ts-expect-error
    connect().submit({ planId: 1, pool: 'prod' });
    // @ts-expect-error
    export const state: Task['state'] = 'asleep';
    export const url: string = new BerthControlPlane(new Stack(), 'Berth', { prefix: 'Mine' }).planQueue.queueUrl;
    // @ts-expect-error
    new BerthControlPlane(new Stack(), 'Other', { prefix: 1 });`;

  it.each([
    { module: 'node16', moduleResolution: 'node16', files: ['types.mts', 'types.cts'] },
    { module: 'esnext', moduleResolution: 'bundler', files: ['types.ts'] },
  ])('compile under $moduleResolution, also those of Berth itself', async ({ files, ...options }) => {
    const compilerOptions = { ...options, target: 'es2022', strict: true, noEmit: true, types: ['node'] };
    const project = { compilerOptions, files: files.map((name) => saved(withCdk, name, PROGRAM)) };
    const config = saved(withCdk, 'tsconfig.json', JSON.stringify(project));
    expect(await runIn(withCdk, ['node', fromPackageRoot(`node_modules/${compiler}/bin/tsc`), '-p', config])).toBe('');
  });
});
