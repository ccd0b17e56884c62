import { expect, it } from 'vitest';
import { countsOf, type Outcome } from './summary.ts';

const ran: Outcome = { part: 'a', beside: 'x 1', kind: 'ran', counts: { passed: 3, failed: 1 }, comparisons: 40 };
const broken: Outcome = { part: 'b', beside: 'y 2', kind: 'broke off' };
const leftOut: Outcome = { part: 'c', beside: 'z 3', kind: 'left out', missing: ['Go 1.26', 'etcd'] };

it.each([
  ['the tests of the parts that ran', [ran, ran], { passed: 6, failed: 2 }],
  ['a part that broke off as one failure', [ran, broken], { passed: 3, failed: 2 }],
  ['nothing for a part that was left out', [ran, leftOut], { passed: 3, failed: 1 }],
  ['a failure if every part was left out, since nothing was compared', [leftOut], { passed: 0, failed: 1 }],
  ['a failure if there was no part', [], { passed: 0, failed: 1 }],
])('countsOf counts %s', (_, outcomes, counts) => {
  expect(countsOf(outcomes)).toEqual(counts);
});
