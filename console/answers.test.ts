import { expect, it } from 'vitest';
import { type Outcome, SharedAnswers } from '../lib/console/shared-answers.ts';
import { answerOf, oldestRead } from './answers.ts';

it('gives a page the age of its oldest answer', () => {
  expect(oldestRead([{ readAt: 5 }, {}, { readAt: 2 }, { readAt: 9 }])).toBe(2);
  expect(oldestRead([{}])).toBeUndefined();
});

it('calls Berth slow when a read takes long, and not when a change of a pool has raised the pace', async () => {
  let [now, mark] = [0, 'quiet'];
  const server = new SharedAnswers(
    async () => mark,
    () => now,
  );
  // The first read makes the answer due every 50 s. The second never ends.
  const read = async (): Promise<Outcome> =>
    now === 0 ? { value: 'web', requests: 60 } : new Promise(() => undefined);
  const troubleAt = async (seconds: number): Promise<string | undefined> => {
    now = seconds * 1000;
    const { settled, reading } = server.ask({ key: 'service', read, fresh: false, once: false });
    await settled;
    return answerOf(reading(), {}).trouble;
  };
  for (const seconds of [0, 10, 20, 30]) expect(await troubleAt(seconds)).toBeUndefined();
  mark = 'changed';
  for (const seconds of [40, 41, 50, 60, 80, 100]) expect(await troubleAt(seconds)).toBeUndefined();
  expect(await troubleAt(115)).toBe('Berth is slow to respond.');
});

it('raises no alert for the old data of a tab that was hidden', () => {
  const last = { value: 'web', readAt: Date.now() - 600_000 };
  expect(answerOf({ everyMs: 1_500, readingMs: 5_000 }, last)).toEqual(last);
});

it('says what to do if the local engine has moved to other ports', () => {
  expect(answerOf({ unreachable: true }, {}).trouble).toMatch(/other ports.*new berth\.env.*restart berth console/);
});
