import { expect, it } from 'vitest';
import { type Definition, policySchema } from '../model/definition.ts';
import { type Progress, progressOf } from './state/progress.ts';
import { recordSchema } from './state/record.ts';
import { nextSlots, nextTimerAt } from './turns.ts';

const definition = policySchema.parse({ replicas: 9 }) as Definition;
const progressWith = (record: object): Progress => progressOf(recordSchema.parse({ version: 1, ...record }), 'v1');
const moves = [{ slot: 5, kind: 'update', template: 'v1', sequence: 2, since: 0, checkAt: 1000 }];

it('looks at a move that is due before the named slots, and at the rest last', () => {
  const turn = { named: new Set([3]), now: 1000, quiet: 0, size: 100 };
  expect(nextSlots(progressWith({ moves, todo: '1' }), definition, turn)).toEqual([5, 3, 1]);
});

it('tries twice as many waiting slots after each round without orders', () => {
  const tried = (quiet: number) =>
    nextSlots(progressWith({ waiting: '1-9' }), definition, { named: new Set(), now: 0, quiet, size: 100 }).length;
  expect([0, 1, 2].map(tried)).toEqual([1, 2, 4]);
});

it('lets a stalled service back off although a move is overdue', () => {
  expect(nextTimerAt(progressWith({ moves }), 5000)).toBe(1000);
  expect(nextTimerAt(progressWith({ moves, stalls: 2 }), 5000)).toBe(7000);
});
