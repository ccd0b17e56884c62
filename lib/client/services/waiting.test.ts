import { expect, it } from 'vitest';
import type { ServiceStatus } from '../../model/service-status.ts';
import { finished, Waiting } from './waiting.ts';

/** The second at which the wait ends, if the service has one of these states in each. Its tasks begin with their state. */
function endOf(...phases: (readonly [condition: string, seconds: number, updated: number])[]): number | undefined {
  const waiting = new Waiting();
  let second = 0;
  for (const [condition, seconds, updated] of phases) {
    const status = { condition, updated, slots: [{ task: { since: second * 1_000 } }] } as unknown as ServiceStatus;
    for (const end = second + seconds; second < end; second++)
      if (waiting.isOver(status, 5, second * 1_000)) return second;
  }
  return undefined;
}

it('waits until the tasks have run for the time of monitoring', () => {
  expect(endOf(['starting', 100, 0], ['running', 60, 1])).toBe(105);
});

it('does not take a task that crashes again and again for a running one', () => {
  const crash = [
    ['running', 1, 1],
    ['failing', 10, 0],
  ] as const;
  expect(endOf(...crash, ...crash, ...crash)).toBe(21);
});

it('gives blocked slots time for as long as others come to run', () => {
  expect(endOf(['blocked', 4, 0], ['blocked', 4, 1], ['blocked', 60, 2])).toBe(13);
});

const blocked = (serviceId: string, outcome?: string) =>
  ({
    serviceId,
    condition: 'blocked',
    updated: 0,
    machines: outcome && { outcome, joinSeconds: 900 },
  }) as ServiceStatus;

/** The second at which the wait for a blocked service ends, if its agent groups have each outcome for so many seconds. */
function endOfBlocked(...phases: (readonly [outcome: string, seconds: number])[]): number {
  const waiting = new Waiting();
  const outcomes = phases.flatMap(([outcome, seconds]) => Array<string>(seconds).fill(outcome));
  return outcomes.findIndex((outcome, second) => waiting.isOver(blocked('web', outcome), 5, second * 1_000));
}

it('waits for machines until they are overdue, and for the answer of the node scaler until its next tick', () => {
  expect(endOfBlocked(['undecided', 2], ['coming', 2_000])).toBe(902);
  expect(endOfBlocked(['undecided', 2_000])).toBe(90);
  expect(endOfBlocked(['undecided', 2], ['none', 2_000])).toBe(17);
});

it('goes on waiting when the node scaler no longer names a service whose machines have just joined', () => {
  expect(endOfBlocked(['undecided', 2], ['coming', 300], ['undecided', 5])).toBe(-1);
});

it('follows a global service for as long as machines are coming for another one', () => {
  const over = [blocked('logs', 'idle'), blocked('pinned')].map((status) => ({ status, isOver: true }));
  const web = blocked('web', 'coming');
  expect(finished([...over, { status: web, isOver: false }])).toEqual(['pinned']);
  expect(finished([...over, { status: web, isOver: true }])).toEqual(['logs', 'pinned', 'web']);
});
