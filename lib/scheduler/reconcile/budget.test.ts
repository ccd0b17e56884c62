import { expect, it } from 'vitest';
import { type Definition, policySchema } from '../../model/definition.ts';
import { finishPass, progressOf } from '../state/progress.ts';
import { recordSchema } from '../state/record.ts';
import { budgetOf, RoundBudget } from './budget.ts';

it('collects the unhealthy slots once for a round, and follows the decision about each slot', () => {
  const definition = policySchema.parse({ replicas: 200 }) as Definition;
  const progress = progressOf(recordSchema.parse({ version: 1, size: 200, moved: '1-100', failing: '1-100' }), 'v1');
  const { failing } = progress;
  let collected = 0;
  failing[Symbol.iterator] = () => {
    collected++;
    return failing.values();
  };
  const budget = new RoundBudget(definition, progress);
  for (let slot = 1; slot <= 100; slot++) {
    expect(budget.at(slot).spentOn.size).toBe(101 - slot);
    finishPass(progress, slot, { waits: true });
    budget.updateSlot(slot);
  }
  expect([budget.at(101).forServing, collected]).toEqual([1, 1]);
  expect(budget.at(101)).toEqual(budgetOf(definition, progress));
});
