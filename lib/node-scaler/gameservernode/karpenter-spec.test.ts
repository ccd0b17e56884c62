import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { readSpec } from './spec.ts';
import { specWarnings } from './spec-warnings.ts';

const DAY = { name: 'day', timezone: 'UTC', days: 'Mon-Fri', from: '08:00', to: '19:00', replicas: 1 };
const FLOOR = { name: 'late', start: '2027-01-01T00:00:00Z', end: '2027-01-02T00:00:00Z', replicas: 1, floor: true };
const read = (fields: object) =>
  readSpec({ replicas: 0, provider: 'karpenter', config: { nodepool: 'apps' }, ...fields }, cronTimes);

it('a Karpenter spec with a schedule is valid, and has no warning', () => {
  const outcome = read({ schedules: [DAY] });
  expect('spec' in outcome && specWarnings(outcome.spec)).toEqual([]);
});

it.each([
  ['spec.schedules[0].maxReplicas', { schedules: [{ ...DAY, maxReplicas: 5 }] }],
  ['spec.overrides[0].maxReplicas', { overrides: [{ ...FLOOR, maxReplicas: 5 }] }],
  ['spec.buffer', { buffer: { places: 5 } }],
  ['spec.rotate', { rotate: { olderThanSeconds: 3600 } }],
  ['spec.replaceNotReady', { replaceNotReady: true }],
  ['spec.maxMachineHoursPerDay', { maxMachineHoursPerDay: 10 }],
  ['spec.maxNodesUpPerTick', { maxNodesUpPerTick: 0 }],
  ['spec.protectFromScaleIn', { protectFromScaleIn: true }],
  ['spec.config.nodepool', { config: {} }],
  ['spec.config.nodeSelector', { config: { nodepool: 'apps', nodeSelector: 'a=b' } }],
  ['spec.config.nodegroup', { config: { nodepool: 'apps', nodegroup: 'workers' } }],
])('a Karpenter spec is rejected with a problem at %s', (path, fields) => {
  expect(read(fields)).toMatchObject({ problems: [{ path }] });
});
