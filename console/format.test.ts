import { expect, it } from 'vitest';
import { amount, amountsOf, clock, describeTarget, exactAmount, hours, inLocalTime, percent } from './format.ts';

it('shows the times in a sentence by the clock of the page', () => {
  const at = '2027-01-15T18:00:00.000Z';
  expect(inLocalTime(`they end after ${at}.`)).toBe(`they end after ${clock(Date.parse(at))}.`);
  expect(inLocalTime('at 2027-13-45T18:00:00Z')).toBe('at 2027-13-45T18:00:00Z');
});

it.each([
  ['cpu', 3995, 4000, '3.995 of 4 cores', '3.995 of 4 cores'],
  ['cpu', 4000, 4000, '4 of 4 cores', '4 of 4 cores'],
  ['cpu', 1234, 1_234_000, '1.23 of 1,234 cores', '1.234 of 1,234 cores'],
  ['cpu', 500, 1000, '0.5 of 1 core', '0.5 of 1 core'],
  ['cpu', 21_000, undefined, '21 cores', '21 cores'],
  ['memory', 64, 16_384, '64 MiB of 16 GiB', '64 MiB of 16 GiB'],
  ['memory', 0, 16_384, '0 of 16 GiB', '0 of 16 GiB'],
  ['memory', 16_380, 16_384, '16,380 MiB of 16 GiB', '16,380 MiB of 16 GiB'],
  ['memory', 1536, 7800, '1.5 of 7.62 GiB', '1.5 GiB of 7,800 MiB'],
  ['disk', 2 ** 20 + 1024, undefined, '1 TiB', '1,025 GiB'],
  ['gpu', 1234, 2000, '1,234 of 2,000', '1,234 of 2,000'],
])('shows %s %i of %s as %s, and exactly as %s', (resource, value, of, rounded, exact) => {
  expect([amount(resource, value, of), exactAmount(resource, value, of)]).toEqual([rounded, exact]);
});

it('lists all resources of a task', () => {
  expect(amountsOf({ resources: { gpu: 1 } })).toEqual(['gpu 1']);
  const resources = { gpu: 2, disk: 2048, memory: 64, cpu: 500, licence: 0 };
  expect(amountsOf({ resources })).toEqual(['0.5 cores', '64 MiB', 'Disk 2 GiB', 'gpu 2']);
});

it('rounds hours as berth scaler usage does', () => {
  expect([12.85, 12.86, 8, 1234.5].map(hours)).toEqual(['12.8', '12.9', '8.0', '1,234.5']);
});

it('rounds no share to empty or to full', () => {
  expect([0, 0.001, 0.504, 0.999, 1, 1.001].map(percent)).toEqual([0, 1, 50, 99, 100, 101]);
});

it('the target of a NodePool is no number', () => {
  const shown = [describeTarget(0, 'karpenter'), describeTarget(1, 'karpenter'), describeTarget(1, 'eks')];
  expect(shown).toEqual(['asleep', 'awake', '1']);
});
