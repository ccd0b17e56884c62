import { setImmediate as turn } from 'node:timers/promises';
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { plainWordsOf } from './plain-errors.ts';
import { type Outcome, SharedAnswers } from './shared-answers.ts';

/** A console whose pools change when `mark` does. */
function bed() {
  const state = { now: 0, requests: 0, mark: 0, failing: false };
  /** What the next pulses wait for, and what the next reads find. */
  const next: { pulse?: () => Promise<void>; outcome?: Outcome } = {};
  const pulse = async () => {
    state.requests += 1;
    await next.pulse?.();
    return `${state.mark}`;
  };
  const answers = new SharedAnswers(pulse, () => state.now);
  const ask = async (key: string, requests: number, { fresh = false, once = false } = {}) => {
    const read = async (): Promise<Outcome> => {
      state.requests += requests;
      if (next.outcome) return next.outcome;
      return state.failing ? { error: 'denied', requests } : { value: state.now, requests };
    };
    const { reading } = answers.ask({ key, read, fresh, once });
    await turn();
    return reading();
  };
  /** Asks each second, and returns the times of the reads. */
  const watch = async (seconds: number, key: string, requests: number, options = {}) => {
    const times = new Set<unknown>();
    for (const end = state.now + seconds * 1000; state.now < end; state.now += 1000) {
      times.add((await ask(key, requests, options)).value);
    }
    return [...times];
  };
  return { state, next, ask, watch };
}

it('costs less than two requests a second on a quiet pool, whatever the tabs ask, and starves none', async () => {
  const tabs = fc.array(fc.integer({ min: 0, max: 5 }), { minLength: 1, maxLength: 25 });
  const costs = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 6, maxLength: 6 });
  await fc.assert(
    fc.asyncProperty(tabs, costs, fc.boolean(), async (views, costOf, failing) => {
      const { state, ask } = bed();
      const round = () => Promise.all(views.map((view) => ask(`${view}`, costOf[view] ?? 0)));
      await round();
      Object.assign(state, { requests: 0, failing });
      for (; state.now < 600_000; state.now += 1000) await round();
      expect(state.requests).toBeLessThan(2 * 600);
      if (!failing) for (const { ageMs, everyMs = 0 } of await round()) expect(ageMs).toBeLessThanOrEqual(everyMs);
    }),
    { numRuns: 15 },
  );
});

it('reads sooner after a pool has changed, and slows down again', async () => {
  const { state, watch } = bed();
  expect(await watch(30, 'status', 24)).toEqual([0, 20_000]);
  state.mark += 1;
  const busy = await watch(20, 'status', 24);
  expect(busy).toEqual([20_000, 31_000, 33_000, 35_000, 37_000, 39_000, 41_000, 43_000]);
  expect(await watch(30, 'status', 24)).toEqual([43_000, 63_000]);
});

it('keeps the last answer beside an error, until a read succeeds', async () => {
  const { state, ask } = bed();
  await ask('status', 1);
  Object.assign(state, { now: 5_000, failing: true });
  expect(await ask('status', 1)).toEqual({ value: 0, ageMs: 5_000, error: 'denied', everyMs: 1_667 });
  Object.assign(state, { now: 9_000, failing: false });
  expect(await ask('status', 1)).toEqual({ value: 9_000, ageMs: 0, everyMs: 1_500 });
});

it('reads the quarantine again only when a person asks', async () => {
  const { ask, watch } = bed();
  expect(await watch(100, 'quarantine', 3, { once: true })).toEqual([0]);
  expect(await ask('quarantine', 3, { once: true, fresh: true })).toEqual({ value: 100_000, ageMs: 0 });
});

it('gives the whole budget to the view that is still open', async () => {
  const { ask, watch } = bed();
  await ask('nodes', 6);
  expect((await ask('status', 6)).everyMs).toBe(10_000);
  await watch(4, 'status', 6);
  expect((await ask('status', 6)).everyMs).toBe(5_000);
});

it('says after 13 s that Berth does not answer, however rare the reads are, and reads soon once it is back', async () => {
  const { state, next, ask, watch } = bed();
  await watch(30, 'status', 240);
  let answer = (): void => undefined;
  next.pulse = () => new Promise((resolve) => (answer = resolve));
  await watch(9, 'status', 240);
  expect(await ask('status', 240)).not.toHaveProperty('unreachable');
  await watch(4, 'status', 240);
  expect(await ask('status', 240)).toMatchObject({ value: 0, unreachable: true });
  delete next.pulse;
  answer();
  await turn();
  expect(await ask('status', 240)).toEqual({ value: state.now, ageMs: 0, everyMs: 20_000 });
});

it('keeps the last answer if Berth has gone in the middle of a read, but not if only a part is denied', async () => {
  const { state, next, ask } = bed();
  await ask('status', 1);
  next.outcome = { value: 'fragment', failures: ['denied'], requests: 1 };
  next.pulse = () => Promise.reject(new Error('refused'));
  state.now = 5_000;
  expect(await ask('status', 1)).toMatchObject({ value: 0, ageMs: 5_000, unreachable: true });
  delete next.pulse;
  state.now = 10_000;
  expect(await ask('status', 1)).toEqual({ value: 'fragment', ageMs: 0, everyMs: 1_500 });
});

it.each<Outcome>([
  { error: 'socket hang up', requests: 1 },
  { value: 'fragment', warnings: ['socket hang up'], requests: 1 },
])('passes on no error of an outage, neither before it is noticed nor after its end: %j', async (outcome) => {
  const { state, next, ask } = bed();
  await ask('status', 1);
  const back = { resolve: (): void => undefined };
  const outage = new Promise<void>((resolve) => (back.resolve = resolve));
  Object.assign(next, { outcome, pulse: () => outage });
  const readings = [];
  for (state.now = 5_000; state.now < 20_000; state.now += 1000) readings.push(await ask('status', 1));
  expect(readings.at(-1)).toMatchObject({ value: 0, unreachable: true });
  back.resolve();
  readings.push(await ask('status', 1));
  expect(readings.at(-1)).not.toHaveProperty('unreachable');
  expect(JSON.stringify(readings)).not.toContain('socket');
});

it('passes on no error of a read that ends after Berth is back, but before that has been noticed', async () => {
  const { state, next, ask, watch } = bed();
  await ask('status', 1);
  next.pulse = () => new Promise(() => undefined);
  await watch(15, 'status', 1);
  delete next.pulse;
  next.outcome = { value: 'fragment', failures: ['denied'], requests: 1 };
  state.now += 5_000;
  expect(await ask('status', 1)).toMatchObject({ value: expect.any(Number), unreachable: true });
});

/** The seconds at which a status of 600 requests, whose share is 500 s, is read again if each read finds `outcome`. */
async function readsAfter(outcome: Outcome, seconds: number): Promise<number[]> {
  const { state, next, ask } = bed();
  next.outcome = outcome;
  const times = [];
  for (; state.now < seconds * 1000; state.now += 1000) {
    const before = state.requests;
    await ask('status', 600);
    if (state.now > 0 && state.requests - before >= 600) times.push(state.now / 1000);
  }
  return times;
}

const NO_RESPONSE = plainWordsOf('socket hang up') ?? '';

it.each<[string, Outcome]>([
  ['a part', { value: 'fragment', failures: ['denied', NO_RESPONSE], requests: 599 }],
  ['a part that keeps the words of its error', { value: 'fragment', failures: ['socket hang up'], requests: 599 }],
  ['a warning', { value: 'fragment', warnings: [`Some data was not read. ${NO_RESPONSE}`], requests: 599 }],
  ['the whole read', { error: NO_RESPONSE, requests: 599 }],
])('reads again soon if %s has got no response, and at the usual pace if that lasts', async (_, outcome) => {
  expect(await readsAfter(outcome, 1_500)).toEqual([5, 25, 105, 425, 925, 1_425]);
});

it('reads no sooner because of a missing permission', async () => {
  const outcome = { value: 'fragment', failures: ['AccessDeniedException'], warnings: ['denied'], requests: 599 };
  expect(await readsAfter(outcome, 1_500)).toEqual([500, 1_000]);
});

it('returns to the usual pace after a whole answer, and reads soon again after the next restart', async () => {
  const { next, ask, watch } = bed();
  for (const restart of [0, 101_000]) {
    next.outcome = { value: 'fragment', failures: [NO_RESPONSE], requests: 600 };
    await ask('status', 600, { fresh: true });
    delete next.outcome;
    expect(await watch(101, 'status', 600)).toEqual(['fragment', restart + 5_000]);
  }
});

it('makes up for a read that an outage has spoilt once Berth is back, and not before', async () => {
  const { state, next, ask, watch } = bed();
  await watch(10, 'status', 600);
  next.outcome = { value: 'fragment', failures: [NO_RESPONSE], requests: 600 };
  next.pulse = () => Promise.reject(new Error('refused'));
  await ask('status', 600, { fresh: true });
  delete next.outcome;
  expect(await watch(20, 'status', 600)).toEqual([0]);
  delete next.pulse;
  expect([state.now, await watch(100, 'status', 600)]).toEqual([30_000, [0, 31_000]]);
});

it('drops the answer about something that no longer exists, until it is there again', async () => {
  const { state, next, ask } = bed();
  await ask('node', 1);
  next.outcome = { missing: 'node', requests: 1 };
  state.now = 5_000;
  expect(await ask('node', 1)).toEqual({ missing: 'node', everyMs: 1_500 });
  delete next.outcome;
  state.now = 10_000;
  expect(await ask('node', 1)).toEqual({ value: 10_000, ageMs: 0, everyMs: 1_500 });
});
