// Imports point one way (docs/contributing/architecture.md). test/architecture/imports.integration.test.ts shows every rule to fail.

const TEST = '\\.test\\.ts$|^test/';

const JOBS = 'plan-applier|task-reaper|task-reporter|node-scaler|scheduler';
/** Decides from data to data: no clock, no SDK, no randomness, no environment. */
const PURE = `^lib/([^/]+\\.ts$|(model|settings|agent-groups|${JOBS})/)`;
const ADAPTERS =
  '^lib/(store|client|agent|console|migration|input|compose|installation|cli|cron|kubernetes|aws|providers)/';
/** The one package that pure code may import: zod checks shapes and reads nothing from outside. */
const PURE_PACKAGES = 'node_modules/zod/';
/** A hash is a pure function of its input; nothing else of node:crypto is (test/architecture/purity.memory.test.ts). */
const HASHES = '^lib/hash\\.ts$';
/** Compression is a pure function of its input too. */
const COMPRESSION = '^lib/gzip\\.ts$';

const OURS = '^(lib|functions|infra|sim|local|demo|bench|examples|test|bin|build|console)/';

function only(folder, allowed, comment) {
  return {
    name: `${folder}-imports`,
    comment,
    severity: 'error',
    from: { path: `^${folder}/`, pathNot: TEST },
    to: { path: OURS, pathNot: [`^${folder}/`, ...allowed] },
  };
}

/** The folders of the node scaler, from the bottom up. */
const SCALER_LAYERS = [
  'gameservernode',
  'state',
  'fit',
  'keep',
  'context',
  'plan',
  'act',
  'report',
  'check',
  'registration',
  'clusters',
];

function scalerLayer(folder, index) {
  return {
    name: 'scaler-imports-point-down',
    comment: `Each of these folders imports only those before it: ${SCALER_LAYERS.join(', ')}.`,
    severity: 'error',
    from: { path: `^lib/node-scaler/${folder}/`, pathNot: TEST },
    to: { path: '^lib/node-scaler/', pathNot: `^lib/node-scaler/(${SCALER_LAYERS.slice(0, index + 1).join('|')})/` },
  };
}

/** @type {import('dependency-cruiser').IConfiguration} */
module.exports = {
  forbidden: [
    only('lib', [], 'Everything else stands on lib; lib stands on nothing of ours.'),
    only('sim', [], 'A simulator shares no code with what it judges, so that both cannot be wrong in the same way.'),
    only('functions', ['^lib/'], 'A function is a thin edge over lib.'),
    only(
      'infra',
      [
        '^lib/(schema|nulls|text|time|store/(tables|chunks)|aws/(place|requests)|node-scaler/(clusters/cluster-settings|state/shared-group))\\.ts$',
        '^lib/(ids|cron/croner|model/(agent-group|chosen-ports|definition|targets)|store/agent-group-items|node-scaler/gameservernode/(spec|spec-warnings|asked-sizes|window-fields|generated-names|shared-spec))\\.ts$',
        '^lib/(settings|input|installation)/',
      ],
      'Settings, their schemas and reader, tables, time-outs, agent groups, ports, target groups and the place of the build are all that infra and lib share.',
    ),
    only(
      'local',
      ['^lib/', '^sim/'],
      'The engine runs the templates and bundles of the build; it imports neither the app nor a handler.',
    ),
    only('demo', ['^lib/', '^sim/', '^local/'], 'The demo is a user of the client and of the engine.'),
    only('bin', ['^lib/', '^local/', '^demo/', '^infra/init/'], 'The command never loads the CDK.'),
    only('build', ['^lib/', '^infra/'], 'The build names what it bundles by paths, and synthesizes the app.'),
    only(
      'examples',
      ['^lib/(client/index|agent/run-agent)\\.ts$'],
      'An example imports what a user imports: the client and the agent.',
    ),
    only(
      'bench',
      [
        '^lib/',
        '^functions/',
        '^infra/',
        '^sim/',
        '^local/',
        '^demo/',
        '^test/((scheduler|agent-groups)/bed|beds/scaler-plain|doubles/scaler/webhooks|nights/(bed|night|play))\\.ts$',
      ],
      "A benchmark measures anything but tests. It may borrow the scheduler's tables in memory, and the node scaler's plain values and nights.",
    ),
    {
      name: 'constructs-stand-alone',
      comment: "berth/cdk runs in other people's apps, which have neither Berth's app nor its tools.",
      severity: 'error',
      from: { path: '^infra/constructs/', pathNot: TEST },
      to: { path: '^infra/|node_modules/', pathNot: '^infra/constructs/|node_modules/(aws-cdk-lib|constructs|zod)/' },
    },
    {
      name: 'functions-stand-apart',
      comment: 'One folder for each Lambda: what two functions share stands beside the folders, or in lib.',
      severity: 'error',
      from: { path: '^functions/([^/]+)/', pathNot: TEST },
      to: { path: '^functions/[^/]+/', pathNot: '^functions/$1/' },
    },
    {
      name: 'jobs-stand-apart',
      comment: 'What two jobs share stands in lib/model.',
      severity: 'error',
      from: { path: `^lib/(${JOBS})/`, pathNot: TEST },
      to: { path: `^lib/(${JOBS})/`, pathNot: '^lib/$1/' },
    },
    ...SCALER_LAYERS.map(scalerLayer),
    {
      name: 'scaling-uses-no-forecast',
      comment: 'The forecasts of berth scaler check are estimates for people. No tick may decide or act by them.',
      severity: 'error',
      from: { path: '^lib/node-scaler/[^/]+/', pathNot: ['^lib/node-scaler/check/', TEST] },
      to: { path: '^lib/node-scaler/check/' },
    },
    {
      name: 'cli-is-an-edge',
      comment: 'The command stands on the rest of lib; nothing of lib or of a function stands on the command.',
      severity: 'error',
      from: { path: '^(lib|functions)/', pathNot: ['^lib/cli/', TEST] },
      to: { path: '^lib/cli/' },
    },
    {
      name: 'agent-uses-the-client',
      comment: 'The agent reaches Berth as a user does, so it needs no right that docs/policies/agent.json lacks.',
      severity: 'error',
      from: { path: '^lib/agent/', pathNot: TEST },
      // The choice of a region and credentials makes no request.
      to: { path: '^lib/(store|aws|client)/', pathNot: '^lib/(client/index|aws/place)\\.ts$' },
    },
    {
      name: 'console-uses-the-client',
      comment: 'The console gives the same answers as the commands, because it has the same calls and no others.',
      severity: 'error',
      from: { path: '^lib/console/', pathNot: TEST },
      to: { path: '^lib/(store|aws|client)/', pathNot: '^lib/client/index\\.ts$' },
    },
    {
      name: 'browser-takes-types',
      comment: 'The page runs in a browser, so it takes nothing but types from the rest of Berth.',
      severity: 'error',
      from: { path: '^console/', pathNot: TEST },
      to: { path: OURS, pathNot: '^console/', dependencyTypesNot: ['type-only'] },
    },
    {
      name: 'store-below-client',
      comment: 'The client uses the store, not the other way round.',
      severity: 'error',
      from: { path: '^lib/store/', pathNot: TEST },
      to: { path: '^lib/client/' },
    },
    {
      name: 'pure-imports-no-adapter',
      comment: 'The deciding parts are given what they need. Move the reading and writing to the caller.',
      severity: 'error',
      from: { path: PURE, pathNot: TEST },
      to: { path: ADAPTERS },
    },
    {
      name: 'pure-imports-no-package',
      comment: 'No SDK, no logger, no client in the deciding parts; zod alone.',
      severity: 'error',
      from: { path: PURE, pathNot: TEST },
      to: { path: 'node_modules/', pathNot: PURE_PACKAGES },
    },
    {
      name: 'pure-imports-no-builtin',
      comment: 'node: modules reach for files, network, time or chance.',
      severity: 'error',
      from: { path: PURE, pathNot: [HASHES, COMPRESSION, TEST] },
      to: { dependencyTypes: ['core'] },
    },
    {
      name: 'hashes-only',
      comment: 'lib/hash.ts hashes and does nothing else.',
      severity: 'error',
      from: { path: HASHES },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?crypto$' },
    },
    {
      name: 'compression-only',
      comment: 'lib/gzip.ts compresses and does nothing else.',
      severity: 'error',
      from: { path: COMPRESSION },
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?zlib$' },
    },
    {
      name: 'no-import-of-tests',
      comment: 'A helper that two tests share is a file of its own under test/.',
      severity: 'error',
      from: {},
      to: { path: '\\.test\\.ts$' },
    },
    {
      name: 'no-cycle',
      comment: 'Two files that need each other are one thought; types count as well.',
      severity: 'error',
      from: {},
      to: { circular: true },
    },
    {
      name: 'no-orphan',
      comment: 'A file that imports nothing and that nothing imports is dead or in the wrong place.',
      severity: 'error',
      // Stryker and its vitest configuration load these two by their names.
      from: { orphan: true, pathNot: '\\.d\\.ts$|^test/tools/mutants/(setup|messages)\\.ts$' },
      to: {},
    },
    {
      name: 'no-unresolvable',
      comment: 'An import that is not found is an arrow that no rule above can see.',
      severity: 'error',
      from: {},
      to: { couldNotResolve: true },
    },
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    // Types are arrows too: what compiles away still ties one file to another.
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: { exportsFields: ['exports'], conditionNames: ['import', 'node', 'default', 'types'] },
  },
};
