import { expect, it } from 'vitest';
import { sized } from '../support/tries.ts';
import { NIGHTS } from './cases/all.ts';
import { play } from './play.ts';
import { readRows, rowOf } from './table.ts';

/** Each of these shows a rule that the others do not. */
const IN_CI = [
  ...['dev-cron-on-minimum', 'dev-sidecars-after-an-hour', 'dev-debug-pod-on-minimum', 'dev-task', 'dev-apache-spark'],
  ...['dev-hanging-job', 'dev-late-group-grows', 'dev-job-uses-kube-system', 'minimum-is-full'],
  ...['minimum-is-full-of-builds', 'minimum-has-room-for-one', 'minimum-tolerant-add-on'],
  ...['prod-beside-batch-job', 'prod-one-busy-zone', 'half-training', 'half-slow-quorum', 'pair-pay-build'],
  ...['stage-runners-in-its-zone', 'stage-two-volumes', 'stage-service-waits-for-runner', 'stage-placeholders'],
  ...['stage-slow-workers', 'karpenter-job', 'autoscaler-job', 'autoscaler-minimum'],
  ...['range-memory', 'range-rising-load', 'range-long-jobs', 'range-two-volumes', 'range-anti-affinity'],
  ...['range-tolerant-add-on', 'range-slow-workers', 'range-quorum', 'range-night-window'],
  ...['prod-slow-starts', 'dev-slow-injector', 'auto-mode-beside-empty-group'],
  ...['aws-rebalancing', 'aws-declined'],
  ...['dev-tainted-group-loses-dns', 'karpenter-waits-for-dns'],
  ...['work-build-with-service', 'work-busy-notebook', 'work-flink-batch'],
  ...['calico', 'load-balancer-controller-and-istio', 's3-csi', 'linkerd', 'airflow', 'cloudnative-pg'],
  ...['github-runners', 'jupyterhub-marked', 'longhorn-1.11.0', 'rabbitmq-production'],
];
const rows = readRows();
const chosen = NIGHTS.filter(({ name }) => sized(IN_CI.includes(name), true));

it('the table has one row for each simulated night, including those that CI runs', () => {
  expect([...rows.keys()]).toEqual(NIGHTS.map(({ name }) => name));
  expect(IN_CI.filter((name) => !rows.has(name))).toEqual([]);
});

it.each(chosen)('the simulated night $name has the result that `npm run nights` has recorded', async (night) => {
  expect(rowOf(night.name, await play(night))).toBe(rows.get(night.name));
});
