import { expect, it } from 'vitest';
import { templateSchema } from '../../model/template.ts';
import type { EpochMs } from '../../time.ts';
import { type MovedSlot, newMove } from '../move-state.ts';
import { evaluateMove, type MoveFacts } from './judge.ts';

// The grace period is an hour, and the move has a further 15 minutes to start the new task.
it.each([
  { driver: 'container', minutes: 90, state: 'called-off' },
  { driver: 'process', minutes: 90, state: 'open' },
  { driver: 'process', minutes: 150, state: 'called-off' },
])('the move of a $driver that is still down after $minutes minutes is $state', ({ driver, minutes, state }) => {
  const update = { monitorSeconds: 0, delaySeconds: 0 };
  const definition = { mode: 'replicated', template: 't', progressDeadlineSeconds: 600, update };
  const none = new Set();
  const progress = { rollout: {}, down: new Set([1]), failing: none, blocked: none, moved: none };
  const facts = {
    services: new Map([['web', { definition, progress }]]),
    templates: new Map([['t', templateSchema.parse({ driver, stopGraceSeconds: 3_600 })]]),
    tasks: [],
    dead: [],
    now: minutes * 60_000,
  } as unknown as MoveFacts;
  const slot = { serviceId: 'web', slot: 1, template: 't', wasHealthy: true, stage: 'left' } as MovedSlot;
  expect(evaluateMove({ ...newMove('save', 0 as EpochMs), slots: [slot] }, facts)?.is).toBe(state);
});
