import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { DYNOXIDE_VERSION, findBinary } from './dynoxide-binary.ts';

const missing = () => {
  throw new Error('not found');
};

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'berth-home-'));
  vi.stubEnv('HOME', home);
  vi.stubEnv('XDG_CACHE_HOME', '');
  vi.stubEnv('PATH', `${home}:${process.env.PATH}`);
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  fakeNpm();
});
afterEach(() => rmSync(home, { recursive: true }));

/** An npm that writes its own arguments as the package's program, and then runs `ending`. */
function fakeNpm(ending = ''): void {
  const script = `#!/bin/sh\nto="$4/node_modules/\${2%@*}"\nmkdir -p "$to"\necho "$@" >"$to/dynoxide"\n${ending}\n`;
  writeFileSync(join(home, 'npm'), script, { mode: 0o755 });
}

test.each([
  ['linux-arm64', '.cache'],
  ['darwin-x64', 'Library/Caches'],
  ['darwin-arm64', 'Library/Caches'],
])('the first use on %s installs the pinned database into %s, and says so', async (platform, cache) => {
  const pinned = `@dynoxide/${platform}@${manifest.optionalDependencies['@dynoxide/linux-x64']}`;
  const binary = await findBinary(platform, missing);
  expect(binary).toBe(join(home, cache, `berth/dynoxide-${DYNOXIDE_VERSION}-${platform}/dynoxide`));
  expect(readFileSync(binary, 'utf8').split(/\s/)).toEqual(
    expect.arrayContaining([pinned, '--ignore-scripts', '--location=project', '--dry-run=false']),
  );
  fakeNpm('exit 1');
  expect(await findBinary(platform, missing)).toBe(binary);
  expect(process.stderr.write).toHaveBeenCalledExactlyOnceWith(expect.stringContaining(pinned));
});

test('a database that came with Berth is not installed again', async () => {
  expect(await findBinary('linux-x64', (name) => name)).toBe('@dynoxide/linux-x64/dynoxide');
  expect(readdirSync(home)).toEqual(['npm']);
});

test('several first uses at once leave one program, in XDG_CACHE_HOME if that is set', async () => {
  vi.stubEnv('XDG_CACHE_HOME', join(home, 'my cache'));
  const found = await Promise.all([1, 2, 3, 4].map(() => findBinary('linux-x64', missing)));
  const binary = join(home, `my cache/berth/dynoxide-${DYNOXIDE_VERSION}-linux-x64/dynoxide`);
  expect(found).toEqual(Array(4).fill(binary));
  expect(readdirSync(dirname(binary))).toEqual(['dynoxide']);
});

test.each([
  ['fails', 'echo "npm error ENOSPC" >&2; exit 1', /npm error ENOSPC\n.*AWS_ENDPOINT_URL_DYNAMODB/s],
  ['is killed', 'kill -9 $$', /could not install the local DynamoDB/],
])('if npm %s halfway, nothing is kept and the next use installs again', async (_, ending, message) => {
  fakeNpm(ending);
  await expect(findBinary('linux-arm64', missing)).rejects.toThrow(message);
  fakeNpm();
  expect(readdirSync(dirname(await findBinary('linux-arm64', missing)))).toEqual(['dynoxide']);
  expect(process.stderr.write).toHaveBeenCalledTimes(2);
});

test.each([
  ['win32-x64', /run Berth in WSL\. Otherwise start another DynamoDB/],
  ['freebsd-x64', /none is published for freebsd-x64\. Otherwise start another DynamoDB .*-sharedDb/],
])('the error on %s names another way', async (platform, advice) => {
  await expect(findBinary(platform, missing)).rejects.toThrow(advice);
});
