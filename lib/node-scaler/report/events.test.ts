import { describe, expect, test } from 'vitest';
import type { EpochMs } from '../../time.ts';
import { conditionEvents } from './events.ts';
import type { Condition } from './status.ts';

const MINUTE = 60_000;
const CREATED = Date.UTC(2026, 0, 1) as EpochMs;
const START = (CREATED + 60 * MINUTE) as EpochMs;

const accepted = (message = ''): Condition => ({ type: 'Valid', status: 'True', reason: 'Accepted', message });
const unreachable = (message: string): Condition => ({
  type: 'Valid',
  status: 'False',
  reason: 'ProviderUnreachable',
  message,
});
const fine: Condition = { type: 'Degraded', status: 'False', reason: 'AsExpected', message: '' };
const degraded = (reason: string, message = 'm'): Condition => ({ type: 'Degraded', status: 'True', reason, message });

/** Lets a condition take each state for a number of minutes, and returns the reasons of all events. */
function eventReasons(
  states: readonly (readonly [condition: Condition, minutes: number])[],
  createdAt = CREATED,
): string[] {
  let at = START as number;
  let stored: object | undefined;
  let before: Condition | undefined;
  let since = at;
  const events: string[] = [];
  for (const [condition, minutes] of states) {
    for (let minute = 0; minute < minutes; minute += 1) {
      const status = stored === undefined ? undefined : { conditions: [stored] };
      const object = { name: 'game', uid: 'u', createdAt, status };
      events.push(...conditionEvents({ conditions: [condition] }, object, at as EpochMs).map(({ reason }) => reason));
      if (before?.status !== condition.status) since = at;
      stored = { ...condition, lastTransitionTime: new Date(since).toISOString() };
      before = condition;
      at += MINUTE;
    }
  }
  return events;
}

describe('an API that fails intermittently', () => {
  test.each([
    ['ProviderUnreachable', accepted(), unreachable('Throttling: slower')],
    ['ObservationFailed', fine, degraded('ObservationFailed')],
    ['Unknown', fine, degraded('Unknown')],
    ['TerminateRefused', fine, degraded('TerminateRefused')],
  ])('causes one event for %s, not one every minute', (reason, good, bad) => {
    const flaps = Array.from({ length: 60 }, (_, at) => [at % 2 === 0 ? bad : good, 1] as const);
    expect(eventReasons([[good, 60], ...flaps])).toEqual([reason]);
  });

  test('causes an event for each failure and each recovery if every state lasts for ten minutes', () => {
    const states = [[fine, 10] as const, [degraded('ObservationFailed'), 10] as const, [fine, 10] as const];
    expect(eventReasons([...states, ...states.slice(1)])).toEqual([
      'ObservationFailed',
      'Recovered',
      'ObservationFailed',
      'Recovered',
    ]);
  });

  test('causes an event in the first minutes of a GameServerNode too', () => {
    const states = [[fine, 1] as const, [degraded('ObservationFailed'), 1] as const];
    expect(eventReasons(states, START)).toEqual(['ObservationFailed']);
  });

  test('does not repeat the event of an older problem each time it recovers', () => {
    const flaps = Array.from({ length: 20 }, () => [
      [degraded('ObservationFailed'), 1] as const,
      [degraded('DrainBlocked'), 1] as const,
    ]).flat();
    expect(eventReasons([[fine, 10], [degraded('DrainBlocked'), 10], ...flaps])).toEqual(['DrainBlocked']);
  });

  test('causes one event though its error message changes', () => {
    const states = Array.from({ length: 9 }, (_, at) => [unreachable(`E${'abcdefghi'[at]}: no answer`), 1] as const);
    expect(eventReasons([[accepted(), 10], ...states])).toEqual(['ProviderUnreachable']);
  });
});

test("reports every change of the spec's validity that a person causes", () => {
  const wrong = (message: string): Condition => ({ type: 'Valid', status: 'False', reason: 'InvalidSpec', message });
  const states = [accepted(), wrong('got 6'), wrong('got 7'), accepted(), wrong('got 6')];
  expect(eventReasons([[accepted(), 60], ...states.map((one) => [one, 1] as const)])).toEqual([
    'InvalidSpec',
    'InvalidSpec',
    'Accepted',
    'InvalidSpec',
  ]);
});

describe('a GameServerNode whose pool was not read', () => {
  const unknown: Condition = { type: 'Degraded', status: 'Unknown', reason: 'ProviderUnreachable', message: 'm' };
  const lasting = [unknown, 2] as const;

  test('causes no event about its pool, neither before nor after', () => {
    expect(eventReasons([lasting, [fine, 1], lasting, [fine, 10]])).toEqual([]);
    expect(eventReasons([[degraded('DrainBlocked'), 10], lasting, [fine, 1]])).toEqual(['DrainBlocked']);
  });

  test('causes an event as soon as a problem is found', () => {
    expect(eventReasons([[fine, 60], lasting, [degraded('AtProviderMaximum'), 1]])).toEqual(['AtProviderMaximum']);
  });
});

test('repeats a warning if its text changes, but not if only a number does', () => {
  const count = (machines: number) => [accepted(`${machines} of ${machines} are not protected`), 1] as const;
  const more = accepted('3 of 3 are not protected; the process Launch is suspended');
  expect(eventReasons([count(2), count(3), count(12), [more, 1]])).toEqual(['ProviderWarning', 'ProviderWarning']);
});
