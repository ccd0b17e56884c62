import { afterAll, beforeAll, expect, it } from 'vitest';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
});
afterAll(() => bed.stop());

/** Two replicas, which leave room for one more on a node with 8,000 MiB. */
const file = (version: string): string => `
name: shop
services:
  web:
    command: [${version}]
    x-berth: { driver: process }
    stop_grace_period: 2m
    deploy:
      replicas: 2
      update_config: { order: start-first, monitor: 1s }
      resources: { reservations: { memory: 2500M } }
`;

it('says in each command that an update waits for memory, and finds nothing wrong with that', async () => {
  let mayStop = false;
  const agents = await bed.addPool({ pool: 'prod' }, 1, () => (mayStop ? 'serves' : 'stays'));
  const apply = (version: string, timeout: number) =>
    bed.command(`apply -f - --pool prod --timeout ${timeout}`, { input: file(version) });
  const waiting = 'Its task is waiting for memory on n1 that a stopping task still uses.';
  expect(await apply('v1', 20)).toMatchObject({ status: 0 });

  expect((await apply('v2', 8)).err).toContain(`shop_web: 2 of 2 running. shop_web#2: ${waiting} 1 up to date.`);
  for (const line of ['service show shop_web', 'why shop_web', 'why shop_web#2'])
    expect((await bed.command(`${line} --pool prod`)).out, line).toContain(`shop_web#2: ${waiting}`);
  expect((await bed.command('status')).out).toMatch(/^All is well/);

  mayStop = true;
  expect(await apply('v2', 20)).toMatchObject({ status: 0 });
  expect(agents.journal.slice(2, 5)).toEqual(['v2 starts', 'v1 stops', 'v2 starts']);
});
