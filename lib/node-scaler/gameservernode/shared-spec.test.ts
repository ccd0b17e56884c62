import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { readSpec } from './spec.ts';

const DAY = { name: 'day', timezone: 'UTC', from: '08:00', to: '19:00', replicas: 3 };
const config = { nodegroup: 'a', clusterAutoscaler: 'true' };
const read = (fields: object) => readSpec({ replicas: 0, provider: 'eks', config, ...fields }, cronTimes);

it.each([
  ['schedules[0].maxReplicas', { schedules: [{ ...DAY, maxReplicas: 5 }] }, "up to the group's maximum: remove it"],
  ['rotate', { rotate: { olderThanSeconds: 86_400 } }, 'remove it'],
  ['config.pool', { config: { ...config, pool: 'prod' } }, 'remove it'],
  ['config.nodegroups', { config: { nodegroups: 'a,b', clusterAutoscaler: 'true' } }, 'one object for each group'],
  ['config.clusterAutoscaler', { config: { ...config, clusterAutoscaler: 'yes' } }, 'expected "true" or "false"'],
  [
    'config.clusterAutoscaler',
    { provider: 'asg', config: { autoScalingGroup: 'a', clusterAutoscaler: 'true' } },
    'only to a managed node group',
  ],
])('a shared group rejects %s', (path, fields, says) => {
  expect(read(fields)).toMatchObject({ problems: [{ path: `spec.${path}`, message: expect.stringContaining(says) }] });
});

it.each([
  { provider: 'auto', config: { ...config, taints: 'gpu' } },
  { config: { ...config, clusterAutoscaler: 'false' }, schedules: [{ ...DAY, maxReplicas: 5 }] },
])('%j is valid', (fields) => {
  expect(read(fields)).toHaveProperty('spec');
});
