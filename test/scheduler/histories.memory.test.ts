import { describe, expect, it } from 'vitest';
import { HISTORIES, HISTORIES_MS, RUN_SEED } from '../support/tries.ts';
import { History } from './history.ts';

const STEPS = 60;

describe('random histories', () => {
  it('keep the invariants, and come to rest', { timeout: HISTORIES_MS }, async () => {
    const found: string[] = [];
    for (let seed = RUN_SEED; seed < RUN_SEED + HISTORIES / 10 && found.length < 10; seed++) {
      const { violations } = await new History(seed).play(STEPS);
      if (violations.length > 0) found.push(`seed ${seed}: ${violations[0]}`);
    }
    expect(found).toEqual([]);
  });

  it('have large and partly rejected plans, slots that are not read, waits for memory, and killed evaluations', async () => {
    const met = new Set<string>();
    // An update that waits for memory is the rarest, so the search begins at a seed that has one.
    for (let seed = 153; seed <= 353 && met.size < 7; seed++) {
      const history = await new History(seed).play(STEPS);
      expect(history.violations).toEqual([]);
      for (const kind of history.met) met.add(kind);
    }
    expect([...met].sort()).toEqual([
      'kill',
      'large plan',
      'new replica waits for memory',
      'partly rejected plan',
      'stop without effect',
      'unread slot',
      'update waits for memory',
    ]);
  });

  it('break them without the barrier', async () => {
    const found: string[] = [];
    for (let seed = 271; seed <= 600 && !found.join().includes('2: '); seed++) {
      found.push(...(await new History(seed, { barrier: false }).play(STEPS)).violations);
    }
    expect(found.join()).toContain('2: an overtaken plan');
  });
});
