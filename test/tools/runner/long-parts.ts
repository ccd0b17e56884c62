import { read, repositoryFiles } from '../../architecture/repository.ts';
import { allParts } from '../../truth/parts.ts';

/** The parts of `npm run test:long` that Vitest runs. A test file belongs to the first one that matches its path. */
const PATHS: Readonly<Record<string, RegExp>> = {
  scheduler: /^(lib|test)\/scheduler\//,
  'agent-groups': /^(lib|test)\/agent-groups\//,
  cases: /^test\/cases\//,
  engine: /^test\/(engine|upgrade)\//,
  nights: /^test\/nights\//,
  'node-scaler': /scaler|\/cron\//,
  'task-reaper': /task-reaper|task-reporter|slot-histories/,
  'plan-applier': /plan-applier|^test\/faults\//,
  other: /./,
};

const large = (await allParts()).filter(({ isLarge }) => isLarge).map(({ name }) => name);

/** The parts of `npm run truth` that have two sizes, and those that it runs only when they are named. */
export const LONG_TRUTH_PARTS: readonly string[] = ['aws', 'containers', 'model', ...large];

export const LONG_PARTS: readonly string[] = [...Object.keys(PATHS), ...LONG_TRUTH_PARTS];

/** The imports that give a test a size or a seed. Any other test would only repeat what the two suites show. */
const VARIES = /^(import|\}) .*(fast-check|\/(tries|for-histories)\.ts)';$/m;

export function filesOfLongPart(part: string): string[] {
  const partOf = (path: string): string | undefined => Object.keys(PATHS).find((name) => PATHS[name]?.test(path));
  return repositoryFiles().filter(
    (path) => path.endsWith('.test.ts') && partOf(path) === part && VARIES.test(read(path)),
  );
}
