import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RuntimeWatch } from './runtime-watch.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const answers = async () => undefined;
const fails = () => Promise.reject(new Error('away'));
const takes = (seconds: number) => () => new Promise((done) => setTimeout(done, seconds * 1000));

function watching(first: () => Promise<unknown>, hasContainers = false) {
  let probe = first;
  const changes: string[] = [];
  const note = () => changes.push(`${Math.floor(Date.now() / 1000)} ${watch.health}`);
  const watch: RuntimeWatch = new RuntimeWatch(() => probe(), hasContainers, note);
  async function pass(seconds: number, next = probe, eachSecond?: () => void) {
    probe = next;
    for (let passed = 0; passed < seconds; passed++) {
      eachSecond?.();
      void watch.tick();
      await vi.advanceTimersByTimeAsync(1000);
    }
  }
  return { watch, changes, pass };
}

it.each([
  ['fails', fails, 200],
  ['hangs', takes(194), 200],
])(
  'a runtime that %s is unresponsive after 15 seconds, down after two minutes, and comes back',
  async (_how, probe, back) => {
    const { changes, pass } = watching(answers);
    await pass(5);
    await pass(194, probe);
    await pass(5, answers);
    expect(changes.slice(0, 3)).toEqual(['0 true', '20 unresponsive', '125 down']);
    expect(changes.slice(3)).toEqual([expect.stringMatching(`^(${back - 1}|${back}) true`)]);
  },
);

it('a runtime that is slow, or completes other work, stays in service', async () => {
  const { watch, changes, pass } = watching(answers);
  await pass(5);
  await pass(100, takes(12));
  await pass(200, takes(50), watch.recordResponse);
  expect(changes).toEqual(['0 true']);
});

it('the health of a runtime that always responds too slowly does not flap', async () => {
  const { changes, pass } = watching(answers);
  await pass(5);
  await pass(300, takes(20));
  expect(changes).toEqual(['0 true', '20 unresponsive']);
});

it('time in which the agent was not running does not count toward the runtime being unresponsive', async () => {
  const { changes, pass } = watching(answers);
  await pass(5);
  await pass(1, takes(200));
  await vi.advanceTimersByTimeAsync(180_000);
  await pass(3);
  expect(changes).toEqual(['0 true']);
});

it.each([
  [false, undefined],
  [true, 'down'],
])(
  'a runtime that has never responded gets a health label only if the node has containers (%s)',
  async (has, health) => {
    const { watch, pass } = watching(fails, has);
    await pass(130);
    expect(watch.health).toBe(health);
  },
);
