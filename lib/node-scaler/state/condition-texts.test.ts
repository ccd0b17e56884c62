import { expect, it } from 'vitest';
import {
  atTargetText,
  blockedDrainText,
  mentionsBlockedDrain,
  mentionsLimit,
  withAdviceOnce,
} from './condition-texts.ts';

it('the AtTarget message shows whether a rule keeps a node group from its target', () => {
  const counts = { active: 1, pending: 0, draining: 0, target: 3 };
  expect([undefined, 'a budget'].map((rule) => mentionsLimit(atTargetText(counts, rule)))).toEqual([false, true]);
});

it('a blocked drain is recognized in a condition message by its node and its cause', () => {
  const message = blockedDrainText('n10', '2 h', 'a game');
  expect(mentionsBlockedDrain(message, 'n10', 'a game')).toBe(true);
  expect(mentionsBlockedDrain(message, 'n1', 'a game')).toBe(false);
  expect(mentionsBlockedDrain(message, 'n10', 'a volume')).toBe(false);
});

it('keeps the advice for blocked drains after the last one only', () => {
  const [first = '', last = ''] = ['n1', 'n2'].map((node) => blockedDrainText(node, '2 h', 'a game'));
  const withoutAdvice = first.slice(0, first.indexOf('a game') + 'a game'.length);
  expect(withAdviceOnce(`${first}; ${last}; another problem`)).toBe(`${withoutAdvice}; ${last}; another problem`);
  expect(withAdviceOnce('another problem')).toBe('another problem');
});
