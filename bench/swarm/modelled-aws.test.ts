import { expect, it } from 'vitest';
import { ModelledAws } from './modelled-aws.ts';

it('gives an agent its task, and another after it has reported a failure', async () => {
  const aws = new ModelledAws();
  const tasks = async () => (await aws.berth.tasksOf('prod', 'n1')).run.map(({ taskId }) => taskId);
  await aws.berth.report('prod', 'n1', [
    { kind: 'registration', capacity: { cpu: 1 }, labels: { 'berth.driver.container': 'true' } },
  ]);
  aws.define('web', { replicas: 1, restart: { delaySeconds: 0 } });
  await expect.poll(tasks).toHaveLength(1);
  const [taskId = ''] = await tasks();
  await aws.berth.report('prod', 'n1', [{ kind: 'task', serviceId: 'web', slot: 1, taskId, state: 'failed' }]);
  await expect.poll(tasks).toEqual([expect.not.stringMatching(taskId)]);
});
