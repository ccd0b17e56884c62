import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { onlyInLongRun } from '../support/tries.ts';
import { type TestReport, tallyOf } from '../tools/runner/tally.ts';
import { type Files, fixture, type ShellOutcome, shell, write } from './fixture.ts';
import { ROOT } from './repository.ts';

const PASSING = "import { expect, it } from 'vitest';\n\nit('holds', () => {\n  expect(1).toBe(1);\n});\n";

/** The files of `npm test` itself. */
const RUNS_TESTS = [
  'vitest.config.ts',
  'test/tools/runner/main.ts',
  'test/tools/runner/commands.ts',
  'test/tools/runner/progress-reporter.ts',
  'test/tools/runner/suites.ts',
  'test/tools/runner/tally.ts',
  'test/support/fixed-seed.ts',
  'test/support/tools.ts',
  'test/tools/runner/longest-first.ts',
  'test/support/announce.ts',
  'test/support/no-account.ts',
  'test/support/seeded.ts',
  'test/support/environment.ts',
  'test/support/tries.ts',
];

/** Runs `npm test` in a repository with two checks. */
async function runTests(
  files: Files,
  { check = 'true && true', args = '', path = '$PATH' } = {},
): Promise<ShellOutcome> {
  const { folder } = fixture({});
  for (const path of RUNS_TESTS) cpSync(join(ROOT, path), join(folder, path));
  write(folder, {
    ...files,
    'test/support/build-first.ts': 'export default () => {};',
    'package.json': JSON.stringify({ type: 'module', scripts: { check } }),
  });
  return shell(`PATH="${path}" "${process.execPath}" --import tsx test/tools/runner/main.ts ${args} 2>&1`, folder);
}

const lastLine = ({ output }: ShellOutcome) => output.replace(/\n$/, '').split('\n').at(-1);

describe('npm test', () => {
  it('ends with the sum of checks and tests, and status 0', async () => {
    const outcome = await runTests({ 'a.test.ts': PASSING });
    expect(lastLine(outcome)).toBe('3 passed, 0 failed');
    expect(outcome.status).toBe(0);
    expect(outcome.output.match(/^Node v.*, SEED=\d+$/gm)).toHaveLength(1);
  });

  it('prints progress and failures, and nothing of the tests that pass', async () => {
    const { output } = await runTests({
      'good.test.ts': `${PASSING}\nit('talks', () => console.log('chatter'));\n`,
      'bad.test.ts': PASSING.replace('toBe(1)', 'toBe(2)'),
    });
    expect(output).toMatch(/^2 of 2 files, \d+ s$/m);
    expect(output).toMatch(/^failed: .*bad\.test\.ts > holds: /m);
    expect(output).not.toMatch(/good\.test|chatter/);
  });

  it('names the ten slowest files of a run that has more', async () => {
    const files = Object.fromEntries(Array.from({ length: 11 }, (_, at) => [`n${at}.test.ts`, PASSING]));
    const { output } = await runTests(files);
    expect(output).toMatch(/^The slowest files:\n( +\d+ s {2}n\d+\.test\.ts\n){10}\n/m);
  });

  it('goes on after a failed check, runs the tests, and ends with status 1', async () => {
    const outcome = await runTests({ 'a.test.ts': PASSING }, { check: 'echo $((6 * 7)) >&2; false && true' });
    expect(lastLine(outcome)).toBe('2 passed, 1 failed');
    expect(outcome.output).toContain('\n42\nfailed: echo');
    expect(outcome.status).toBe(1);
  });

  it('counts failed and skipped tests, files that cannot be loaded, hooks that fail', async () => {
    const outcome = await runTests({
      'a.test.ts': `${PASSING}\nit('fails', () => {\n  expect(1).toBe(2);\n});\nit.skip('skips', () => {});\n`,
      'b.test.ts': "import './nowhere.ts';\n",
      'c.test.ts': `import { beforeAll } from 'vitest';\n${PASSING}\nbeforeAll(() => {\n  throw new Error('hook');\n});\n`,
    });
    expect(lastLine(outcome)).toBe('3 passed, 4 failed');
    expect(outcome.status).toBe(1);
  });

  it('fails when the tests crash or an error occurs outside of them', async () => {
    const crash = await runTests({ 'a.test.ts': `${PASSING}\nprocess.kill(process.pid, 'SIGKILL');\n` });
    expect(lastLine(crash)).toMatch(/^2 passed, [1-9]\d* failed$/);
    expect(crash.status).toBe(1);
    const late = "import { afterAll } from 'vitest';\n\nafterAll(() => void Promise.reject(new Error('late')));\n";
    const outside = await runTests({ 'a.test.ts': `${late}${PASSING}` });
    expect(lastLine(outside)).toBe('3 passed, 1 failed');
    expect(outside.status).toBe(1);
  });

  onlyInLongRun(() => {
    it('fails when no test ran or Vitest does not start', async () => {
      const none = await runTests({}, { args: '--passWithNoTests' });
      expect(lastLine(none)).toBe('2 passed, 1 failed');
      expect(none.status).toBe(1);
      const broken = await runTests({ 'a.test.ts': PASSING }, { args: '--no-such-option=1 --config nowhere.ts' });
      expect(lastLine(broken)).toBe('2 passed, 1 failed');
      expect(broken.status).toBe(1);
    });
  });

  onlyInLongRun(() => {
    it('passes its arguments to Vitest, and does not count the tests that a name leaves out', async () => {
      const other = PASSING.replace('holds', 'other');
      const outcome = await runTests({ 'a.test.ts': PASSING, 'b.test.ts': other }, { args: '-t holds' });
      expect(lastLine(outcome)).toBe('3 passed, 0 failed');
      expect(outcome.status).toBe(0);
    });
  });
});

describe('the two suites', () => {
  const files = { 'a.test.ts': PASSING, 'b.integration.test.ts': `${PASSING}\nit('holds too', () => {});\n` };

  it.each([
    ['npm test leaves out the integration tests', '', '3 passed, 0 failed'],
    ['npm test runs one that is named', 'b.integration', '4 passed, 0 failed'],
    ['npm run test:integration runs only those, without the checks', '--integration .test', '2 passed, 0 failed'],
  ])('%s', async (_, args, line) => {
    expect(lastLine(await runTests(files, { args }))).toBe(line);
  });

  it('npm run test:integration names the missing tools and how to get them, and fails', async () => {
    const { output, status } = await runTests(files, { args: '--integration', path: '/nowhere' });
    expect(output).toMatch(/^failed: this machine has no kubectl .*apt-get install kubernetes-client/m);
    expect(output).toMatch(/^failed: this machine has no Python 3 with boto3 .*pip install boto3/m);
    expect(status).toBe(1);
  });
});

describe('tallyOf', () => {
  const report = (status: string, ...tests: string[]): TestReport => ({
    testResults: [{ status, assertionResults: tests.map((one) => ({ status: one })) }],
  });

  it.each([
    ['passed', { status: 0, report: report('passed', 'passed', 'passed') }, { passed: 2, failed: 0 }],
    ['failed', { status: 1, report: report('failed', 'passed', 'failed') }, { passed: 1, failed: 1 }],
    ['skipped', { status: 0, report: report('passed', 'passed', 'skipped') }, { passed: 1, failed: 1 }],
    ['todo', { status: 0, report: report('passed', 'passed', 'todo') }, { passed: 1, failed: 1 }],
    ['not loaded', { status: 1, report: report('failed') }, { passed: 0, failed: 1 }],
    ['no report', { status: 1, report: undefined }, { passed: 0, failed: 1 }],
    ['no report, status 0', { status: 0, report: undefined }, { passed: 0, failed: 1 }],
    ['ended by a signal', { status: null, report: report('passed', 'passed') }, { passed: 1, failed: 1 }],
    ['nothing ran', { status: 0, report: { testResults: [] } }, { passed: 0, failed: 1 }],
  ])('%s', (_, run, expected) => {
    expect(tallyOf({ ...run, chosenByName: false })).toEqual(expected);
  });
});
