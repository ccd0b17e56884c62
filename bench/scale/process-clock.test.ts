import { expect, it } from 'vitest';
import { Host, ProcessClock } from './process-clock.ts';

it('runs the timers of the process, and gives them back', async () => {
  const [clock, real] = [new ProcessClock(), setTimeout];
  const passed = await clock.run(async () => {
    const begin = Date.now();
    const signal = AbortSignal.timeout(30_000);
    clearTimeout(setTimeout(() => expect.unreachable(), 10));
    await new Promise((wake) => setTimeout(wake, 60_000));
    return { ms: Date.now() - begin, aborted: signal.aborted };
  });
  expect(passed).toEqual({ ms: 60_000, aborted: true });
  expect(setTimeout).toBe(real);
});

it('delays a host by its CPU time at its share of a core, and no other host', async () => {
  let cpuMs = 0;
  const clock = new ProcessClock(() => cpuMs);
  const compute = async (host: Host): Promise<number> => {
    await clock.sleep(0, host);
    cpuMs += 10;
    await clock.sleep(5, clock.model);
    return clock.now;
  };
  const half = new Host(0.5);
  const ends = await clock.run(() => Promise.all([half, half, new Host(1), new Host()].map(compute)));
  expect(ends).toEqual([25, 45, 15, 5]);
  expect(half.cpuMs).toBe(20);
});
