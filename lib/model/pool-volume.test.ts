import { expect, it } from 'vitest';
import { holder, holding } from '../../test/support/builders.ts';
import { BOUNDS } from '../settings/settings.ts';
import type { Holding } from './account.ts';
import { findVolumeFitFailure, freeVolume, poolVolumesOf, volumeAfterChange } from './pool-volume.ts';

const WRITES = { source: 'data', mode: 'single-writer', scope: 'pool' } as const;
const writer = (id: string) => holding(id, { volumes: [WRITES] });
const reader = (id: string, slot = 1) => holding(id, { slot, volumes: [{ ...WRITES, mode: 'reader-only' }] });
const heldBy = (...takes: Holding[]) => volumeAfterChange(freeVolume('data'), { gives: [], takes });

it.each([
  [writer, writer],
  [writer, reader],
  [reader, writer],
])('a single writer excludes every other claim until one is released: %#', (first, second) => {
  const [volume, takes] = [heldBy(first('a')), [second('b')]];
  expect(findVolumeFitFailure(volume, { gives: [], takes })).toMatchObject({
    code: 'volume-conflict',
    holder: holder('a'),
  });
  expect(findVolumeFitFailure(volume, { gives: [first('c')], takes })).toBeDefined();
  expect(findVolumeFitFailure(volume, { gives: [first('a')], takes })).toBeUndefined();
});

it('tasks with the same id in different slots each count towards the limit of tasks that share a volume', () => {
  const full = heldBy(...Array.from({ length: BOUNDS.sharersPerPoolVolume }, (_, slot) => reader('a', slot)));
  expect(findVolumeFitFailure(full, { gives: [], takes: [reader('b')] })?.message).toMatch(/^at most 1000 tasks/);
  expect(findVolumeFitFailure(full, { gives: [reader('a')], takes: [reader('b')] })).toBeUndefined();
});

it('only claims with the scope of the pool name a pool volume', () => {
  const local = holding('c', { volumes: [{ source: 'logs', mode: 'single-writer' }] });
  expect(poolVolumesOf({ gives: [writer('a')], takes: [reader('b'), local] })).toEqual(['data']);
});

it('a task has at most four pool volumes, and no volume with both scopes', () => {
  const volumes = [...'abcde'].map((source) => ({ ...WRITES, source }));
  expect(holding('t', { volumes: volumes.slice(1) }).claims).toHaveLength(4);
  expect(() => holding('t', { volumes })).toThrow('at most 4 volumes');
  expect(() => holding('t', { volumes: [WRITES, { ...WRITES, scope: 'node' }] })).toThrow('both scopes');
});
