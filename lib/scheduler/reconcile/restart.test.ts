import { expect, it } from 'vitest';
import { type Definition, policySchema } from '../../model/definition.ts';
import { restartAfter } from './restart.ts';
import type { SlotTask } from './slot-view.ts';

const again = { failures: 2, delaySeconds: 10, elsewhere: true, probationSeconds: 600 };
const fresh = { failures: 0, delaySeconds: 5, elsewhere: false };
const vanished = { state: 'shutdown', failures: 0, appliedAt: 1_000 };

it.each<[string, object, object, object | string]>([
  ['a failure under none', { condition: 'none' }, {}, 'not-wanted'],
  ['a failure under on-failure', { condition: 'on-failure' }, {}, again],
  ['a failure after 8 seconds', {}, { appliedAt: 8_000 }, { ...again, probationSeconds: 16 }],
  ['a failure after a second', {}, { appliedAt: 1_000 }, { ...again, probationSeconds: 5 }],
  [
    'the same, after a later one',
    {},
    { appliedAt: 1_000, probationSeconds: 90 },
    { ...again, probationSeconds: 90, failingSeconds: 90 },
  ],
  [
    'the same, after one that stayed up',
    {},
    { appliedAt: 1_000, probationSeconds: 600 },
    { ...again, probationSeconds: 5, failingSeconds: 5 },
  ],
  ['a failure after the window', {}, { appliedAt: 600_000 }, { ...fresh, failures: 1, probationSeconds: 600 }],
  ['a failure while it was stopped', {}, { desiredState: 'shutdown' }, { ...fresh, failures: 1, delaySeconds: 0 }],
  [
    'a first failure without a delay',
    { delaySeconds: 0 },
    { failures: 0 },
    { ...again, ...fresh, failures: 1, delaySeconds: 0 },
  ],
  ['a second failure without a delay', { delaySeconds: 0 }, {}, { ...again, delaySeconds: 1 }],
  ['a failure after a loss', {}, { interruptions: 1 }, { ...again, interruptions: 1, delaySeconds: 20 }],
  ['an exit with 0 after real work', {}, { state: 'complete', appliedAt: 10_000 }, fresh],
  ['the same, with a limit', { maxAttempts: 2 }, { state: 'complete' }, { ...fresh, failures: 2 }],
  ['the same, at the limit', { maxAttempts: 1 }, { state: 'complete' }, 'exhausted'],
  [
    'an early exit with 0',
    {},
    { state: 'complete', appliedAt: 9_999 },
    { ...again, elsewhere: false, probationSeconds: 20 },
  ],
  ['a first loss, even under none', { condition: 'none' }, vanished, { ...fresh, interruptions: 1 }],
  [
    'a second loss',
    { maxAttempts: 1 },
    { ...vanished, interruptions: 1 },
    { ...again, failures: 0, interruptions: 2, failingSeconds: 5, probationSeconds: 5 },
  ],
  [
    'a loss long after another',
    {},
    { ...vanished, interruptions: 1, appliedAt: 600_000 },
    { ...fresh, interruptions: 1 },
  ],
])('decides what follows %s', (_name, restart, change, expected) => {
  const failed = {
    state: 'failed',
    desiredState: 'running',
    failures: 1,
    stateTimes: { running: 0 },
    appliedAt: 599_999,
  };
  const definition = policySchema.parse({ restart }) as Definition;
  const restarted = restartAfter({ ...failed, ...change } as SlotTask, definition, 600_000);
  expect(typeof restarted === 'string' ? restarted : { ...restarted, failedOn: undefined }).toEqual(expected);
});
