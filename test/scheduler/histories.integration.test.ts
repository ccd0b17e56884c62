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

  it('break them without the barrier', async () => {
    const found: string[] = [];
    for (let seed = 120; seed <= 400 && !found.join().includes('2: '); seed++) {
      found.push(...(await new History(seed, { barrier: false }).play(STEPS)).violations);
    }
    expect(found.join()).toContain('2: an overtaken plan');
  });
});
