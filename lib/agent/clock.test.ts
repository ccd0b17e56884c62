import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openClock } from './clock.ts';
import { writeJson } from './state.ts';

it("the agent's clock ignores changes of the system time until a reboot, even if the agent restarts", () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'berth-agent-test-'));
  vi.useFakeTimers({ now: 1_000_000, toFake: ['Date', 'performance', 'hrtime'] });
  onTestFinished(() => {
    vi.useRealTimers();
    rmSync(stateDir, { recursive: true });
  });
  const first = openClock(stateDir);
  vi.advanceTimersByTime(5000);
  vi.setSystemTime(40);
  expect([first(), openClock(stateDir)()]).toEqual([1_005_000, 1_005_000]);
  writeJson(join(stateDir, 'clock.json'), { boot: 'an earlier one', offset: 1_000_000 }, false);
  expect(openClock(stateDir)()).toBe(40);
});
