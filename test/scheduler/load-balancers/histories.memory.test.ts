import { expect, it } from 'vitest';
import { HISTORIES, HISTORIES_MS, RUN_SEED } from '../../support/tries.ts';
import { TargetHistory } from './history.ts';

it('no stopped task is still a target, and at rest the targets are the serving tasks', {
  timeout: HISTORIES_MS,
}, async () => {
  const found: string[] = [];
  let [drained, overdue] = [0, 0];
  for (let seed = RUN_SEED; seed < RUN_SEED + HISTORIES / 20 && found.length < 10; seed++) {
    const history = await new TargetHistory(seed).play(80);
    const { violations } = history;
    [drained, overdue] = [drained + history.drained, overdue + history.overdue.length];
    if (violations.length > 0) found.push(`seed ${seed}: ${violations[0]}`);
  }
  expect(found).toEqual([]);
  // The deadline excuses a task, so it must be the exception.
  expect(overdue).toBeLessThan(drained / 2);
});

it('a task may be stopped behind the last target of its predecessor', async () => {
  expect((await new TargetHistory(697306858).play(80)).violations).toEqual([]);
});
