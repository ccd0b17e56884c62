import fc from 'fast-check';
import { expect, it } from 'vitest';
import { meets } from '../fit/pod-fit.ts';
import { budgetLookup } from './budgets.ts';

const namespace = fc.constantFrom('a', 'b');
const [key, value] = [fc.constantFrom('app', 'tier'), fc.constantFrom('x', 'y', '')];
const operator = fc.constantFrom('In', 'In', 'NotIn', 'Exists', 'DoesNotExist');
const selector = fc.array(fc.record({ key, operator, values: fc.array(value, { maxLength: 2 }) }), { maxLength: 2 });
const REST = { name: 'budget', disruptionsAllowed: 0, guardsUnready: false, hasFailed: false };

it('budgetLookup finds each budget that selects a pod, once', () => {
  const budgetsOfAll = fc.array(fc.record({ namespace, selector }).map((one) => ({ ...one, ...REST })));
  fc.assert(
    fc.property(budgetsOfAll, namespace, fc.dictionary(key, value), (budgets, own, labels) => {
      const pod = { namespace: own, name: 'pod', labels, phase: 'Running' };
      const selecting = budgets.filter((one) => one.namespace === own && one.selector.every((it) => meets(pod, it)));
      const positionsOf = (found: readonly object[]) => found.map((one) => (budgets as object[]).indexOf(one)).sort();
      expect(positionsOf(budgetLookup(budgets)(pod))).toEqual(positionsOf(selecting));
    }),
  );
});
