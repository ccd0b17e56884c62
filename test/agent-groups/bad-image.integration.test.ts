import { expect, it, onTestFinished } from 'vitest';
import { envWith } from '../beds/exercise.ts';
import { berthCommand } from '../support/command.ts';
import { startGroupEngine } from './engine-bed.ts';

const FILE = `name: s
services:
  web:
    x-berth: { driver: process }
    environment: { NODE: "{{.Node.ID}}" }
    command: [sh, -c, 'case $$NODE in *1) exec sleep 600;; *) exit 1;; esac']
    deploy: { replicas: 2, update_config: { monitor: 1s }, restart_policy: { delay: 1s } }`;

it('the deployed functions test a new machine image with one replica, and move the replica back when it fails', async () => {
  const bed = await startGroupEngine(2);
  onTestFinished(() => bed.stop());
  const operator = envWith(bed.engine, 'operator', 'scaler-operator');
  const tasksAfterTick = async () => {
    await bed.tick();
    bed.startMachines();
    const { tasks } = await bed.berth.tasksByService('prod', 's_web');
    return tasks.map(({ nodeId, state }) => `${nodeId.at(-1)} ${state}`).sort();
  };
  const applied = berthCommand(operator, 'apply -f - --pool prod'.split(' '), FILE);
  await expect.poll(tasksAfterTick, { interval: 500 }).toEqual(['1 running', '1 running']);
  expect(await applied).toMatchObject({ status: 0 });
  await bed.deploy('r2');
  await expect.poll(tasksAfterTick, { interval: 500 }).toContain('2 failed');
  const onOld = async () => (await tasksAfterTick()).filter((task) => task.startsWith('1'));
  await expect.poll(onOld, { interval: 500 }).toEqual(['1 running', '1 running', '1 shutdown']);
  expect((await berthCommand(operator, ['scaler', 'status'])).out).toContain('NewNodesBroken');
});
