import { createRequire } from 'node:module';
import type { IConfiguration, ICruiseResult, IRegularForbiddenRuleType } from 'dependency-cruiser';
import { beforeAll, describe, expect, it } from 'vitest';
import { type Files, fixture, type ShellOutcome, shell } from './fixture.ts';
import { folderCycles } from './folder-cycles.ts';
import { ROOT, readJson, repositoryFiles } from './repository.ts';

const rules = createRequire(import.meta.url)('../../.dependency-cruiser.cjs') as IConfiguration;

/** Files that may be imported. */
const TARGETS: Files = {
  'lib/settings/settings.ts': 'export const LIMIT = 1;\n',
  'lib/node-scaler/check/check-groups.ts': 'export const check = 1;\n',
  'lib/node-scaler/keep/workloads.ts': 'export const kept = 1;\n',
  'lib/store/tables.ts': 'export const TABLES = 1;\n',
  'lib/store/put.ts': 'export interface Put {\n  a: 1;\n}\nexport const put = 1;\n',
  'lib/client/index.ts': "import { put } from '../store/put.ts';\nexport const submit = put;\n",
  'lib/cli/main.ts': "import { submit } from '../client/index.ts';\nexport const main = submit;\n",
  'lib/kubernetes/pods.ts': "import { LIMIT } from '../settings/settings.ts';\nexport const pods = LIMIT;\n",
  'lib/aws/groups.ts': "import { LIMIT } from '../settings/settings.ts';\nexport const groups = LIMIT;\n",
  'functions/one/handler.ts': "import { put } from '../../lib/store/put.ts';\nexport const handler = put;\n",
  'infra/main.ts':
    "import { LIMIT } from '../lib/settings/settings.ts';\nimport { TABLES } from '../lib/store/tables.ts';\nexport const app = LIMIT + TABLES;\n",
  'local/main.ts': "import { put } from '../lib/store/put.ts';\nexport const engine = put;\n",
  'demo/main.ts':
    "import { submit } from '../lib/client/index.ts';\nimport { engine } from '../local/main.ts';\nexport const demo = submit + engine;\n",
  'sim/sqs/queue.ts': "import { clock } from '../clock.ts';\nexport const queue = clock;\n",
  'sim/clock.ts': 'export const clock = 1;\n',
  'bench/main.ts': "import { demo } from '../demo/main.ts';\nexport const bench = demo;\n",
  'test/helper.ts': "import { put } from '../lib/store/put.ts';\nexport const helper = put;\n",
};

/** Allowed imports, which must not be reported. */
const ALLOWED: Files = {
  'lib/store/put.test.ts':
    "import { handler } from '../../functions/one/handler.ts';\nimport { helper } from '../../test/helper.ts';\nexport const a = handler + helper;\n",
  'lib/plan-applier/plan.test.ts':
    "import { put } from '../store/put.ts';\nimport 'node:fs';\nimport 'vitest';\nexport const a = put;\n",
  'lib/plan-applier/plan.ts':
    "import * as z from 'zod/mini';\nimport { LIMIT } from '../settings/settings.ts';\nexport const plan = z.string(String(LIMIT));\n",
  'functions/two/handler.ts':
    "import type { SQSEvent } from 'aws-lambda';\nexport const handler = (e: SQSEvent) => e;\n",
};

/** Forbidden imports: importing file, imported module, and the rule that rejects it. */
const WRONG: readonly (readonly [file: string, imported: string, rule: string])[] = [
  ['lib/store/up-to-functions.ts', '../../functions/one/handler.ts', 'lib-imports'],
  ['lib/store/up-to-infra.ts', '../../infra/main.ts', 'lib-imports'],
  ['lib/client/up-to-local.ts', '../../local/main.ts', 'lib-imports'],
  ['lib/plan-applier/up-to-bench.ts', '../../bench/main.ts', 'lib-imports'],
  ['lib/aws/up-to-demo.ts', '../../demo/main.ts', 'lib-imports'],
  ['lib/cli/up-to-test.ts', '../../test/helper.ts', 'lib-imports'],
  ['functions/one/to-infra.ts', '../../infra/main.ts', 'functions-imports'],
  ['functions/one/to-local.ts', '../../local/main.ts', 'functions-imports'],
  ['functions/one/to-two.ts', '../two/handler.ts', 'functions-stand-apart'],
  ['functions/one/to-cli.ts', '../../lib/cli/main.ts', 'cli-is-an-edge'],
  ['lib/client/to-cli.ts', '../cli/main.ts', 'cli-is-an-edge'],
  ['infra/to-store.ts', '../lib/store/put.ts', 'infra-imports'],
  ['infra/constructs/to-app.ts', '../main.ts', 'constructs-stand-alone'],
  ['infra/constructs/to-tool.ts', 'typescript', 'constructs-stand-alone'],
  ['infra/to-functions.ts', '../functions/one/handler.ts', 'infra-imports'],
  ['local/to-functions.ts', '../functions/one/handler.ts', 'local-imports'],
  ['local/to-infra.ts', '../infra/main.ts', 'local-imports'],
  ['bin/to-app.ts', '../infra/main.ts', 'bin-imports'],
  ['build/to-local.ts', '../local/main.ts', 'build-imports'],
  ['local/to-demo.ts', '../demo/main.ts', 'local-imports'],
  ['demo/to-functions.ts', '../functions/one/handler.ts', 'demo-imports'],
  ['sim/sqs/to-lib.ts', '../../lib/settings/settings.ts', 'sim-imports'],
  ['sim/to-local.ts', '../local/main.ts', 'sim-imports'],
  ['examples/to-store.ts', '../lib/store/put.ts', 'examples-imports'],
  ['bench/to-test.ts', '../test/helper.ts', 'bench-imports'],
  ['lib/scheduler/to-applier.ts', '../plan-applier/plan.ts', 'jobs-stand-apart'],
  ['lib/agent/to-store.ts', '../store/put.ts', 'agent-uses-the-client'],
  ['lib/console/to-store.ts', '../store/put.ts', 'console-uses-the-client'],
  ['console/to-client.ts', '../lib/client/index.ts', 'browser-takes-types'],
  ['lib/store/to-client.ts', '../client/index.ts', 'store-below-client'],
  ['lib/plan-applier/to-store.ts', '../store/put.ts', 'pure-imports-no-adapter'],
  ['lib/task-reaper/to-client.ts', '../client/index.ts', 'pure-imports-no-adapter'],
  ['lib/model/to-kubernetes.ts', '../kubernetes/pods.ts', 'pure-imports-no-adapter'],
  ['lib/node-scaler/state/to-keep.ts', '../keep/workloads.ts', 'scaler-imports-point-down'],
  ['lib/node-scaler/fit/to-keep.ts', '../keep/workloads.ts', 'scaler-imports-point-down'],
  ['lib/node-scaler/plan/to-check.ts', '../check/check-groups.ts', 'scaler-imports-point-down'],
  ['lib/node-scaler/plan/to-check.ts', '../check/check-groups.ts', 'scaling-uses-no-forecast'],
  ['lib/node-scaler/act/to-check.ts', '../check/check-groups.ts', 'scaler-imports-point-down'],
  ['lib/node-scaler/act/to-check.ts', '../check/check-groups.ts', 'scaling-uses-no-forecast'],
  ['lib/node-scaler/to-aws.ts', '../aws/groups.ts', 'pure-imports-no-adapter'],
  ['lib/time.ts', './store/put.ts', 'pure-imports-no-adapter'],
  ['lib/ids.ts', './client/index.ts', 'pure-imports-no-adapter'],
  ['lib/plan-applier/to-sdk.ts', '@aws-sdk/client-dynamodb', 'pure-imports-no-package'],
  ['lib/task-reaper/to-logger.ts', '@aws-lambda-powertools/logger', 'pure-imports-no-package'],
  ['lib/model/to-file.ts', 'node:fs', 'pure-imports-no-builtin'],
  ['lib/plan-applier/to-crypto.ts', 'node:crypto', 'pure-imports-no-builtin'],
  ['lib/gzip.ts', 'node:os', 'compression-only'],
  ['lib/hash.ts', 'node:os', 'hashes-only'],
  ['local/to-nowhere.ts', './nowhere.ts', 'no-unresolvable'],
  ['test/to-a-test.ts', '../lib/store/put.test.ts', 'no-import-of-tests'],
];

const importing = (module: string) => `import * as it from '${module}';\nexport const used = it;\n`;

/** Faults other than a plain import of a value. */
const FAULTY: Files = {
  'lib/plan-applier/type-of-store.ts': "import type { Put } from '../store/put.ts';\nexport type P = Put;\n",
  'lib/plan-applier/late.ts': "export const late = () => import('../store/put.ts');\n",
  'lib/plan-applier/passed-on.ts': "export { put } from '../store/put.ts';\n",
  'lib/store/hen.ts': "import type { Egg } from './egg.ts';\nexport type Hen = Egg | 1;\n",
  'lib/store/egg.ts': "import type { Hen } from './hen.ts';\nexport type Egg = Hen | 2;\n",
  'lib/alone.ts': 'export const alone = 1;\n',
};

const dependencies = ['zod', '@aws-sdk/client-dynamodb', '@aws-lambda-powertools/logger'];

const isTest = (path: string) => /\.test\.ts$|^test\//.test(path);

describe('imports between the folders', () => {
  let repository: ICruiseResult;
  beforeAll(async () => {
    const { output } = await shell(
      `${readJson<Manifest>('package.json').scripts['check:imports']} --output-type json`,
      ROOT,
    );
    repository = JSON.parse(output) as typeof repository;
  });

  it('break no rule in this repository', () => {
    expect(repository.summary.violations.map(({ rule, from, to }) => `${rule.name}: ${from} -> ${to}`)).toEqual([]);
  });

  it('reports each forbidden import and nothing else', async () => {
    const wrong = Object.fromEntries(WRONG.map(([file, imported]) => [file, importing(imported)]));
    const { status, output } = await fixture({ ...TARGETS, ...ALLOWED, ...wrong, ...FAULTY }, dependencies).script(
      'check:imports',
    );
    expect(status).not.toBe(0);
    expect(reported(output)).toEqual(
      [
        ...WRONG.map(([file, , rule]) => `${rule}: ${file}`),
        'no-cycle: lib/store/egg.ts',
        'no-orphan: lib/alone.ts',
        'pure-imports-no-adapter: lib/plan-applier/late.ts',
        'pure-imports-no-adapter: lib/plan-applier/passed-on.ts',
        'pure-imports-no-adapter: lib/plan-applier/type-of-store.ts',
      ].sort(),
    );
  });

  it('has a forbidden import here for every rule', () => {
    const elsewhere = ['no-cycle', 'no-orphan'];
    const shown = new Set([...WRONG.map(([, , rule]) => rule), ...elsewhere]);
    expect(shown).toEqual(new Set(rules.forbidden?.map(({ name }) => name)));
  });

  // dependency-cruiser reports nothing if it cannot read TypeScript, as with version 7 of the compiler.
  it('sees every source file of the repository, and its imports', () => {
    const cruised = new Map(repository.modules.map((module) => [module.source, module.dependencies]));
    const sources = repositoryFiles().filter((path) => path.endsWith('.ts') && path.includes('/'));
    expect(sources.length).toBeGreaterThan(20);
    expect(sources.filter((path) => !cruised.has(path))).toEqual([]);
    const imports = sources.flatMap((path) => cruised.get(path) ?? []);
    expect(imports.length).toBeGreaterThan(sources.length);
    expect(imports.filter(({ couldNotResolve }) => couldNotResolve)).toEqual([]);
    const own = cruised.get('test/architecture/imports.integration.test.ts')?.map(({ resolved }) => resolved);
    expect(own).toEqual(expect.arrayContaining(['test/architecture/fixture.ts', 'test/architecture/repository.ts']));
  });

  it('forms no cycle of folders', () => {
    const imports = repository.modules.flatMap(({ source, dependencies }) =>
      isTest(source) ? [] : dependencies.map(({ resolved }) => [source, resolved] as const),
    );
    expect(folderCycles(imports)).toEqual([]);
  });

  it('lists every folder of lib as pure or as an adapter', () => {
    const rule = rules.forbidden?.find(({ name }) => name === 'pure-imports-no-adapter') as IRegularForbiddenRuleType;
    const known = [rule.from.path, rule.to.path].map((path) => new RegExp(String(path)));
    const unlisted = repositoryFiles().filter(
      (path) => /^lib\/.*\.ts$/.test(path) && !known.some((one) => one.test(path)),
    );
    expect(unlisted).toEqual([]);
  });
});

describe('folderCycles', () => {
  it('finds two folders that import each other through different files', () => {
    const imports = [
      ['lib/a/one.ts', 'lib/b/one.ts'],
      ['lib/b/two.ts', 'lib/a/two.ts'],
      ['lib/c/one.ts', 'lib/a/one.ts'],
    ] as const;
    expect(folderCycles(imports)).toEqual(['lib/a -> lib/b (one.ts -> one.ts)', 'lib/b -> lib/a (two.ts -> two.ts)']);
  });

  it('finds two folders that import each other at any depth', () => {
    const imports = [
      ['lib/a/b/one.ts', 'lib/a/c/d/one.ts'],
      ['lib/a/c/two.ts', 'lib/a/b/two.ts'],
    ] as const;
    expect(folderCycles(imports)).toHaveLength(2);
  });

  it('finds a cycle of three folders, and treats a file outside of them as a folder of its own', () => {
    const imports = [
      ['lib/a/one.ts', 'lib/b/one.ts'],
      ['lib/b/one.ts', 'lib/errors.ts'],
      ['lib/main.ts', 'lib/a/one.ts'],
      ['lib/b/one.ts', 'lib/c/one.ts'],
      ['lib/c/one.ts', 'lib/a/two.ts'],
    ] as const;
    expect(folderCycles(imports)).toHaveLength(3);
    expect(folderCycles(imports.slice(0, 4))).toEqual([]);
  });
});

interface Manifest {
  readonly scripts: Readonly<Record<string, string>>;
}

/** The violations in the output as `rule: file`, sorted and without duplicates. */
function reported(output: ShellOutcome['output']): string[] {
  const found = output.matchAll(/^\s*error (\S+): (\S+?)(?: →.*)?$/gm);
  return [...new Set([...found].map(([, rule, file]) => `${rule}: ${file}`))].sort();
}
