import { mkdirSync, mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { CachedBundle, IMPORT_META } from './code-cache.ts';

let folder: string;
let file: string;
let cache: string;

const write = (word: string): void => writeFileSync(file, `module.exports = { word: '${word}' };`);

function loadMain(): { readonly exports: unknown; readonly isFromCache: boolean } {
  const bundle = new CachedBundle(folder);
  return { exports: bundle.load('main.cjs'), isFromCache: bundle.isFromCache('main.cjs') };
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'berth-cache-'));
  file = join(folder, 'main.cjs');
  cache = `${file}.cache`;
  write('old');
  const bundle = new CachedBundle(folder);
  bundle.load('main.cjs');
  bundle.writeCaches();
});
afterEach(() => {
  vi.unstubAllGlobals();
  rmSync(folder, { recursive: true });
});

it('uses the cache that was written for a bundle', () => {
  expect(loadMain()).toMatchObject({ exports: { word: 'old' }, isFromCache: true });
});

it('runs the new text of a bundle, also if it is as long as the old one', () => {
  write('new');
  expect(loadMain()).toMatchObject({ exports: { word: 'new' }, isFromCache: false });
});

it.each<[string, () => void]>([
  ['missing', () => rmSync(cache)],
  ['empty', () => truncateSync(cache)],
  ['cut short', () => truncateSync(cache, 100)],
  ['changed', () => writeFileSync(cache, readFileSync(cache, 'latin1').replace('old', 'odd'), 'latin1')],
  ['unreadable', () => void [rmSync(cache), mkdirSync(cache)]],
  ['of another Node', () => vi.stubGlobal('process', { ...process, version: 'v1.0.0' })],
])('runs the text if the cache is %s', (_, damage) => {
  damage();
  expect(loadMain()).toMatchObject({ exports: { word: 'old' }, isFromCache: false });
});

it('gives a bundle its place, `require` and strict mode', () => {
  const isStrict = '(function () { return this === undefined; })()';
  writeFileSync(file, `module.exports = [${IMPORT_META}.dirname, require('node:path').posix.sep, ${isStrict}];`);
  expect(loadMain().exports).toEqual([folder, '/', true]);
});

it('runs a file once for all that require it', () => {
  writeFileSync(join(folder, 'part.cjs'), 'module.exports = {};');
  writeFileSync(file, "module.exports = require('./part.cjs') === require('./part.cjs');");
  expect(loadMain().exports).toBe(true);
});

it('keeps the folder out of the cache', () => {
  expect(readFileSync(cache, 'latin1')).not.toContain(folder);
});
