import { expect, it } from 'vitest';
import { sized } from '../support/tries.ts';
import { NIGHTS } from './cases/all.ts';
import { play } from './play.ts';
import { readRows, rowOf } from './table.ts';

/** Each of these shows a rule that the others do not. */
const IN_CI = [
  ...['dev-cron-on-minimum', 'dev-sidecars-after-an-hour', 'dev-debug-pod-on-minimum', 'dev-task', 'dev-apache-spark'],
  ...['dev-hanging-job', 'dev-late-group-grows', 'minimum-is-full', 'minimum-is-full-of-builds'],
  ...['minimum-has-room-for-one', 'minimum-tolerant-add-on'],
  ...['prod-beside-batch-job', 'prod-databases-and-runners', 'prod-one-busy-zone', 'prod-two-spreads'],
  ...['stage-runners-in-its-zone', 'stage-two-volumes', 'stage-pending-on-purpose', 'stage-placeholders'],
  ...['stage-slow-workers', 'stage-very-slow-workers', 'karpenter-job', 'autoscaler-job', 'autoscaler-minimum'],
  ...['range-falling-load', 'range-rising-load', 'range-long-jobs', 'range-two-volumes', 'range-anti-affinity'],
  ...['range-tolerant-add-on', 'range-slow-workers', 'stage-priorities-and-a-large-job'],
  ...['work-long-job', 'work-build-with-service', 'work-busy-notebook', 'work-flink-batch'],
  ...['eks-alone', 'calico', 'load-balancer-controller-and-istio', 's3-csi', 'linkerd', 'airflow', 'cloudnative-pg'],
  ...['github-runners', 'jupyterhub-marked', 'longhorn-1.11.0', 'rabbitmq-production'],
];
const rows = readRows();
const chosen = NIGHTS.filter(({ name }) => sized(IN_CI.includes(name), true));

it('has one recorded row for each night, including those that CI plays', () => {
  expect([...rows.keys()]).toEqual(NIGHTS.map(({ name }) => name));
  expect(IN_CI.filter((name) => !rows.has(name))).toEqual([]);
});

it.each(chosen)('the night $name goes as `npm run nights` has recorded it', async (night) => {
  expect(rowOf(night.name, await play(night))).toBe(rows.get(night.name));
});
