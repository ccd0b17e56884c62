import { expect, it } from 'vitest';
import { cronTimes } from '../../cron/croner.ts';
import { readSpec } from './spec.ts';
import { scheduleWarnings } from './spec-warnings.ts';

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
])('the spec of a group that is shared with Cluster Autoscaler is rejected at %s', (path, fields, says) => {
  expect(read(fields)).toMatchObject({ problems: [{ path: `spec.${path}`, message: expect.stringContaining(says) }] });
});

it.each([
  { provider: 'auto', config: { ...config, taints: 'gpu' } },
  { config: { ...config, clusterAutoscaler: 'false' }, schedules: [{ ...DAY, maxReplicas: 5 }] },
])('a spec with config.clusterAutoscaler and the fields %j is valid', (fields) => {
  expect(read(fields)).toHaveProperty('spec');
});

it.each([
  [0, 1],
  [3, 0],
])(
  'with spec.replicas %i, a schedule of 0 nodes gets %i warnings that Cluster Autoscaler cannot grow the group',
  (replicas, count) => {
    const accepted = read({ replicas, schedules: [{ ...DAY, replicas: 0 }] });
    const warnings = 'spec' in accepted ? scheduleWarnings(accepted.spec) : ['invalid'];
    expect(warnings.filter((one) => /invalid|stays closed/.test(one))).toHaveLength(count);
  },
);
