import { chmodSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { type Files, fixture, shell, write } from './fixture.ts';
import { ROOT } from './repository.ts';

/** Installs a Node 24 into the prefix that it is given. */
const MICROMAMBA = `while [ "$1" != --prefix ]; do shift; done
mkdir -p "$2/bin"; printf '#!/bin/sh\\necho v24.1.0' >"$2/bin/node"; chmod +x "$2/bin/node"`;

/** Runs `.ci/run` with shell scripts in place of the tools. */
async function runCi(scripts: Files, { variables = '', args = '' } = {}) {
  const { folder } = fixture({});
  // In a folder of its own, since the fixture's node_modules is that of the repository.
  cpSync(join(ROOT, '.ci/run'), join(folder, 'checkout/.ci/run'));
  const tools = { 'apt-get': '', python3: '', node: 'echo v20.19.0', micromamba: MICROMAMBA, ...scripts };
  for (const [name, script] of Object.entries(tools)) {
    write(folder, { [`bin/${name}`]: `#!/bin/sh\n${script}\n` });
    chmodSync(join(folder, 'bin', name), 0o755);
  }
  const { output, status } = await shell(
    `${variables} PATH="${folder}/bin:$PATH" checkout/.ci/run ${args} 2>/dev/null`,
    folder,
  );
  const last = (lines: number) => output.trimEnd().split('\n').slice(-lines);
  return { output, last, status };
}

const answering = (test: string, truth = 'echo 4 passed, 0 failed') => ({
  npm: `echo "$2 on $(node)"
case "$1 $2" in
'test --silent') ${test};;
'run test:integration') echo 10 passed, 0 failed;;
'run truth') ${truth};;
esac`,
});

const PASSING = 'echo 3 passed, 0 failed';

it.each([
  ['the sum over both suites and truth', PASSING, '23 passed, 0 failed', 0],
  ['all three, even if a test fails', 'echo 3 passed, 1 failed; exit 1', '23 passed, 1 failed', 1],
  ['a failure for a command without a summary', 'kill -9 $$', '20 passed, 1 failed', 1],
])('.ci/run ends with %s', async (_, test, line, expected) => {
  const { last, status } = await runCi(answering(test));
  expect([last(1), status]).toEqual([[line], expected]);
});

it(".ci/run runs the linter, npm test and a part of truth on the machine's Node, and the rest on Node 24", async () => {
  const { output } = await runCi(answering(PASSING));
  expect(output.match(/^\S+ on v.*$/gm)).toEqual([
    'lint on v20.19.0',
    'format:check on v20.19.0',
    '--silent on v20.19.0',
    'truth on v20.19.0',
    'test:integration on v24.1.0',
    'truth on v24.1.0',
  ]);
});

it('.ci/run repeats the times, the failures and what it has left out before its last line', async () => {
  const truth = 'echo kubernetes: left out, since it must; echo 4 passed, 0 failed';
  const test = 'echo Node v24, SEED=7; echo failed: a test; echo 3 passed, 1 failed';
  const { last } = await runCi({ ...answering(test, truth), micromamba: 'exit 1' });
  expect(last(8)).toEqual([
    expect.stringMatching(/^npm run truth took /),
    expect.stringMatching(/^all steps took /),
    'Node v24, SEED=7',
    'failed: a test',
    'kubernetes: left out, since it must',
    expect.stringMatching(/^left out: Node 24.* everything ran on Node v20\.19\.0$/),
    'kubernetes: left out, since it must',
    '23 passed, 1 failed',
  ]);
});

it('.ci/run names the tools that it could not install, and goes on', async () => {
  const { last } = await runCi({ ...answering(PASSING), python3: 'exit 1', 'apt-get': 'exit 100' });
  expect(last(2)).toEqual([expect.stringMatching(/^not installed: .*python3-venv/), '23 passed, 0 failed']);
});

it('.ci/run fails if the packages cannot be installed', async () => {
  const { last, status } = await runCi({ npm: 'exit 7' });
  expect([last(1), status]).toEqual([['0 passed, 1 failed'], 7]);
});

it('.ci/run ends a command that outlasts its time, and fails', async () => {
  const { last } = await runCi({ npm: 'exec sleep 100000' }, { variables: 'CI_SECONDS=2' });
  expect(last(3)).toEqual([
    'failed: no time was left for npm ci',
    expect.stringMatching(/^all steps took \d+ of 2 s$/),
    '0 passed, 1 failed',
  ]);
});

it.each([
  ['lint', ['lint on v20.19.0', 'format:check on v20.19.0'], '2 passed, 0 failed'],
  ['integration', ['test:integration on v24.1.0'], '10 passed, 0 failed'],
  ['--strict truth quick', ['--silent on v20.19.0', 'truth on v20.19.0', 'truth on v24.1.0'], '11 passed, 0 failed'],
  ['lint turth', null, '0 passed, 1 failed'],
])('.ci/run %s runs %j', async (args, commands, sum) => {
  const { output, last } = await runCi(answering(PASSING), { args });
  expect([output.match(/^\S+ on v.*$/gm), last(1)]).toEqual([commands, [sum]]);
});

it('.ci/run fails if the linter does', async () => {
  const { last, status } = await runCi({ npm: '[ "$2" != lint ]' }, { args: 'lint' });
  expect([last(2), status]).toEqual([['failed: npm run lint', '1 passed, 1 failed'], 1]);
});

it('.ci/run --strict fails for a part of truth whose tool is missing, and names the tool', async () => {
  const withoutTools = `cd "${ROOT}"; PATH=/nowhere "${process.execPath}" --import tsx test/truth/main.ts filters`;
  // The last line stands for the other parts, which have passed.
  const scripts = answering(PASSING, `${withoutTools}; echo 4 passed, 0 failed`);
  const { last, status } = await runCi(scripts, { args: '--strict truth' });
  expect([last(2), status]).toEqual([
    [expect.stringMatching(/^failed: filters: .* no Maven$/), '4 passed, 1 failed'],
    1,
  ]);
});
