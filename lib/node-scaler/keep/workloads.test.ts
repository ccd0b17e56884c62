import { expect, it } from 'vitest';
import { aGamePod, aSpec } from '../../../test/beds/scaler-plain.ts';
import { secondsToStop } from './workloads.ts';

it.each([
  [599, 599],
  [600, 1830],
  [900, 1830],
  [1810, 1830],
  [2400, 2400],
])('with an evictionSeconds of %i, a pod with a grace period of 1,800 seconds gets %i', (evictionSeconds, seconds) => {
  const spec = aSpec({ evictionSeconds, drainJobsSeconds: 3600 });
  expect(secondsToStop(aGamePod('n1', { graceSeconds: 1800 }), spec, false)).toBe(seconds);
});
