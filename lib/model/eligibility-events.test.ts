import { expect, it } from 'vitest';
import type { EpochMs } from '../time.ts';
import { eligibilitySetText, lastIneligibilityIn, madeIneligibleText, REMOVAL_TEXT } from './eligibility-events.ts';

const read = (...messages: string[]) =>
  lastIneligibilityIn(messages.map((message, at) => ({ at: at as EpochMs, message })));
const rejections = { count: 5, seconds: 300 };

it.each([
  [madeIneligibleText(rejections), 'made ineligible: rejected 5 times in 300 seconds', { at: 0, rejections }],
  [eligibilitySetText('ineligible', 'eligible'), 'ineligible, was eligible', { at: 0 }],
  [eligibilitySetText('ineligible', 'ineligible'), 'ineligible for good', { at: 0 }],
  [REMOVAL_TEXT, 'down and ineligible: it is being removed, its tasks are orphaned', { at: 0 }],
  [eligibilitySetText('eligible', 'ineligible'), 'eligible, was ineligible', undefined],
])('reads "%s", also as earlier releases stored it', (written, stored, expected) => {
  expect([read(written), read(stored)]).toEqual([expected, expected]);
});

it('takes the last event that made the node ineligible, and no label for one', () => {
  const events = [
    madeIneligibleText(rejections),
    eligibilitySetText('ineligible', 'ineligible'),
    'labels changed: ineligible',
  ];
  expect(read(...events)).toEqual({ at: 1 });
});
