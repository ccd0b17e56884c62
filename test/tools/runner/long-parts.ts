import { read, repositoryFiles } from '../../architecture/repository.ts';
import { allParts } from '../../truth/parts.ts';

/** The parts of `npm run test:long` that Vitest runs. A test file belongs to the first one that matches its path. */
const PATHS: Readonly<Record<string, RegExp>> = {
  scheduler: /^(lib|test)\/scheduler\//,
  'agent-groups': /^(lib|test)\/agent-groups\//,
  cases: /^test\/cases\//,
  engine: /^test\/(engine|upgrade)\//,
  nights: /^test\/nights\//,
  incidents: /^test\/incidents\//,
  'node-scaler': /scaler|\/cron\//,
  'task-reaper': /task-reaper|task-reporter|slot-histories/,
  'plan-applier': /plan-applier|^test\/faults\//,
  other: /./,
};

const large = (await allParts()).filter(({ isLarge }) => isLarge).map(({ name }) => name);

/** A part of `npm run truth`, with the environment variables for it. */
interface TruthRun {
  readonly part: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** The oldest version that the manual promises. */
const OLDEST_KUBERNETES = { TRUTH_KUBERNETES: '1.30.3' };

/** The parts of `npm run truth` that have two sizes, run only when they are named, or run again on an older Kubernetes. */
export const TRUTH_RUNS: Readonly<Record<string, TruthRun>> = {
  ...Object.fromEntries(['aws', 'containers', 'model', ...large].map((part) => [part, { part }])),
  'workloads-1.30': { part: 'workloads', env: OLDEST_KUBERNETES },
  'office-hours-1.30': { part: 'office-hours', env: OLDEST_KUBERNETES },
};

export const LONG_TRUTH_PARTS: readonly string[] = Object.keys(TRUTH_RUNS);

export const LONG_PARTS: readonly string[] = [...Object.keys(PATHS), ...LONG_TRUTH_PARTS];

/**
 * The targets of the part `mutants`. They admit or delete tasks, take nodes out of use, or terminate machines, so
 * survivors need a reason.
 */
export const KEPT_CLEAN: readonly string[] = [
  'lib/task-reaper',
  'lib/plan-applier/evaluate-plan.ts',
  'lib/plan-applier/evaluate-node.ts',
  'lib/plan-applier/check-plan.ts',
  'lib/model/rejection-window.ts',
  'lib/model/races.ts',
  'lib/model/fit.ts',
  'lib/node-scaler/plan/unjoined.ts',
  'lib/node-scaler/plan/may-have-joined.ts',
  'lib/node-scaler/act/terminate.ts',
  'lib/node-scaler/act/discard.ts',
  'lib/node-scaler/act/protection.ts',
  'lib/node-scaler/context/terminations.ts',
];

/** The imports that give a test a size or a seed. Any other test would only repeat what the two suites show. */
const VARIES = /^(import|\}) .*(fast-check|\/(tries|for-histories)\.ts)';$/m;

export function filesOfLongPart(part: string): string[] {
  const partOf = (path: string): string | undefined => Object.keys(PATHS).find((name) => PATHS[name]?.test(path));
  return repositoryFiles().filter(
    (path) => path.endsWith('.test.ts') && partOf(path) === part && VARIES.test(read(path)),
  );
}
