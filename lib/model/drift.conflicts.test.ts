import { describe, expect, it } from 'vitest';
import { accountWith, holder, holding, type PlacementInput, placementOf } from '../../test/support/builders.ts';
import type { Account } from './account.ts';
import type { ClaimKey } from './claims.ts';
import { driftOf, repairedAccount } from './drift.ts';

const SPEC = { capacity: { cpu: 1000 }, devices: [{ id: 'gpu' }] };
const volume = (source: string, mode: 'single-writer' | 'reader-only'): Partial<PlacementInput> => ({
  volumes: [{ source, mode }],
});

describe('two tasks that claim one device', () => {
  const wants: Partial<PlacementInput> = { devices: ['gpu'] };
  const both = [holding('a', wants), holding('b', wants)];
  const heldBy = (task: string): Account => {
    const account = accountWith(SPEC, [placementOf('a', wants), placementOf('b', wants)]);
    return { ...account, claims: new Map(account.claims).set('device/gpu' as ClaimKey, holder(task)) };
  };

  it.each([
    ['a', 'a'],
    ['b', 'b'],
    ['gone', 'a'],
  ])('leave it to %s after a repair if that is the holder, otherwise to the first', (task, expected) => {
    expect(repairedAccount(heldBy(task), both).claims.get('device/gpu' as ClaimKey)).toBe(holder(expected));
  });
});

describe('the drift of an account', () => {
  it('is empty for a task that claims one port twice', () => {
    const twice: Partial<PlacementInput> = { ports: [80, 80].map((value) => ({ ip: '::a', value })) };
    expect(driftOf(accountWith(SPEC, [placementOf('t1', twice)]), [holding('t1', twice)])).toEqual([]);
  });

  it('names the tasks that share the volume of a single writer, and its stored holder', () => {
    const writer = volume('data', 'single-writer');
    const reader = volume('data', 'reader-only');
    const holdings = [holding('w', writer), holding('r', reader)];
    const expected = 'r or the single writer w: stop the others';
    const of = (account: Account) => driftOf(account, holdings).filter(({ at }) => at === 'sharers.volume/data');
    expect(of(accountWith(SPEC, [placementOf('w', writer), placementOf('r', reader)]))).toEqual([
      { at: 'sharers.volume/data', stored: 'r beside w', expected, mendable: false },
    ]);
    expect(of(accountWith(SPEC, [placementOf('r', reader)]))).toEqual([
      { at: 'sharers.volume/data', stored: 'r beside nobody', expected, mendable: false },
    ]);
  });

  it('is sorted by name, whatever the order of the tasks', () => {
    const holdings = ['z', 'a', 'm'].flatMap((source) => [
      holding(`writer-${source}`, volume(`own-${source}`, 'single-writer')),
      holding(`y-${source}`, volume('shared', 'reader-only')),
      holding(`x-${source}`, volume(`of-${source}`, 'reader-only')),
    ]);
    const drift = driftOf(accountWith(SPEC), holdings).filter(({ at }) => !at.startsWith('free.'));
    expect(drift.map(({ at, expected }) => [at, expected])).toEqual([
      ['claims.volume/own-a', 'writer-a'],
      ['claims.volume/own-m', 'writer-m'],
      ['claims.volume/own-z', 'writer-z'],
      ['sharers.volume/of-a', 'x-a'],
      ['sharers.volume/of-m', 'x-m'],
      ['sharers.volume/of-z', 'x-z'],
      ['sharers.volume/shared', 'y-a, y-m, y-z'],
    ]);
  });
});
