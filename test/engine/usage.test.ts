import { expect, it } from 'vitest';
import { playWeek } from '../../demo/office-hours/play.ts';
import { DAY_MINUTES, timeAt } from '../../demo/office-hours/week.ts';
import type { Usage } from '../../lib/client/index.ts';
import { berthCommandWith } from '../support/command.ts';
import { sized } from '../support/tries.ts';

it("the usage that the deployed function stores agrees with the machines of the demo's week", {
  timeout: 900_000,
}, async () => {
  const days = sized(1, 7);
  // The time since the last tick of a day counts for the next one.
  const end = days * DAY_MINUTES - 1;
  let printed = '';
  const { samples, saving } = await playWeek({
    days,
    signal: new AbortController().signal,
    onSample: () => undefined,
    async onEnd({ env }) {
      printed = (await berthCommandWith({ env, clock: () => timeAt(end + 1) }, ['scaler', 'usage', '--json'])).out;
    },
  });
  const hoursOf = (count: (machines: number) => number) =>
    samples
      .filter(({ minute }) => minute < end)
      .reduce(
        (sum, { minute, machines }, at) => sum + (count(machines) * ((samples[at + 1]?.minute ?? end) - minute)) / 60,
        0,
      );
  const [usage] = (JSON.parse(printed) as Usage).groups;
  expect(usage).toMatchObject({ group: 'workers', baseline: { least: 3, most: 3 }, total: { unobservedHours: 0 } });
  expect(saving.hours).toBe(usage?.total.savedHours);
  expect(Math.abs((usage?.total.machineHours ?? 0) / hoursOf(Number) - 1)).toBeLessThan(0.01);
  expect(Math.abs((usage?.total.savedHours ?? 0) / hoursOf((machines) => Math.max(0, 3 - machines)) - 1)).toBeLessThan(
    0.01,
  );
});
