import { expect, it } from 'vitest';
import { type AwsSetup, type PlacedWorkload, startBesideAws } from '../beds/scaler-beside-aws.ts';
import { speedUpTicks } from '../beds/scaler-direct.ts';
import { MARKED } from '../nights/night.ts';

/** What an object waits for if it sets none of the times. */

async function start(nodes: number, apps: AwsSetup['apps'] = []) {
  const aws = await startBesideAws({ nodes, apps, group: { capacityType: 'ON_DEMAND' } }, { sessions: 'none' });
  speedUpTicks(aws.bed.world);
  const minutesUntil = async (isDone: () => boolean): Promise<number> => {
    let minutes = 0;
    for (; !isDone() && minutes < 100; minutes++) await aws.run(1);
    return minutes;
  };
  return { aws, minutesUntil };
}

it.each([
  [undefined, 1],
  [0, 0],
])(
  'with drainJobsSeconds: %s, a group that goes to zero lets %i Jobs finish',
  async (drainJobsSeconds, completions) => {
    const job: PlacedWorkload = { name: 'report', kind: 'Job', runSeconds: 40 * 60, on: [1] };
    const { aws, minutesUntil } = await start(2, [job]);
    aws.bed.put({ sessions: 'none', drainJobsSeconds });
    const minutes = await minutesUntil(() => aws.live().length === 0);
    expect(aws.bed.workloads.completions(aws.bed.workloads.named('report'))).toBe(completions);
    expect([minutes <= 10, aws.alarms()]).toEqual([completions === 0, []]);
  },
);

it.each([
  [undefined, 7],
  [60, 3],
])('with loadBalancerSeconds: %s, a group with idle game servers shrinks in %i minutes', async (seconds, minutes) => {
  const { aws, minutesUntil } = await start(4, [{ name: 'lobby', on: [0, 1, 2, 3] }]);
  aws.cluster.fleets.add({ name: 'matches', replicas: 8 });
  await aws.run(2);
  aws.bed.put({ replicas: 2, loadBalancerSeconds: seconds });
  expect([await minutesUntil(() => aws.live().length === 2), aws.alarms()]).toEqual([minutes, []]);
});

it('a database that nothing replaces after a shrink step is reported after half an hour, not after the hour for Jobs', async () => {
  const operator = { name: 'operator', on: [0], annotations: MARKED };
  const db: PlacedWorkload = { name: 'db', kind: 'Cluster', volume: 'ebs', madeBy: 'operator', on: [1] };
  const { aws, minutesUntil } = await start(2, [operator, { ...operator, name: 'anchor' }, db]);
  aws.apply({ ...operator, on: [] });
  aws.bed.put({ replicas: 1, maxReplicas: 6, sessions: 'none' });
  await minutesUntil(() => aws.downSeconds.db !== undefined);
  const minutes = await minutesUntil(() => aws.alarms().length > 0);
  expect([minutes > 25, minutes <= 35, aws.alarms()]).toEqual([true, true, ['DrainBlocked']]);
});
