import { afterAll, beforeAll, expect, it } from 'vitest';
import { checkedServiceRef } from '../../lib/client/names.ts';
import { readDefinition } from '../../lib/client/stored/definitions.ts';
import { type RunningBerth, startRunningBerth } from '../beds/running-berth.ts';

let bed: RunningBerth;
beforeAll(async () => {
  bed = await startRunningBerth();
});
afterAll(() => bed.stop());

/** Two services that reserve `mib` each, on nodes of 8,000 MiB. */
function apply(pool: string, mib: number, together?: boolean) {
  const service = { command: 'serve', restart: 'always', mem_reservation: `${mib}m`, 'x-berth': { driver: 'process' } };
  const input = JSON.stringify({ services: { db: service, web: service }, 'x-berth': { together } });
  return bed.command(`apply -f - --stack s --pool ${pool}`, { input });
}
const tasksOf = async (pool: string) =>
  (await Promise.all(['s_db', 's_web'].map((name) => bed.berth.tasksByService(pool, name)))).flatMap(({ tasks }) =>
    tasks.map(({ taskId, nodeId, state }) => ({ taskId, nodeId, state })),
  );

it('`apply` names a group, starts it on one node, and does not warn of it the next time', async () => {
  await bed.addPool({ pool: 'new' }, 3);
  expect(await apply('new', 0, true)).toMatchObject({
    status: 0,
    err: expect.stringContaining('s_db, s_web need one node, because the file says so'),
  });
  expect(new Set((await tasksOf('new')).map(({ nodeId }) => nodeId)).size).toBe(1);
  expect((await apply('new', 0, true)).err).not.toContain('already run on several');
});

it('a stack that is split already stays as it is when it gets a group, and `apply` warns of that', async () => {
  await bed.addPool({ pool: 'old' }, 2);
  await apply('old', 5_000);
  const before = await tasksOf('old');
  const { status, out, err } = await apply('old', 5_000, true);
  await bed.settle();
  expect([status, out.match(/unchanged/g)?.length, await tasksOf('old')]).toEqual([0, 2, before]);
  expect(err).toMatch(/already run on several \(s_\w+ on n1; s_\w+ on n2\)/);
  expect((await apply('old', 5_000, true)).err).toContain('already run on several');
});

it('a removed member no longer counts in the room that its group needs, and nothing restarts', async () => {
  await bed.addPool({ pool: 'left' }, 2);
  const service = { command: 'serve', restart: 'always', mem_reservation: '1000m', 'x-berth': { driver: 'process' } };
  const file = { services: { db: service, web: service, worker: service }, 'x-berth': { together: true } };
  await bed.command('apply -f - --stack s --pool left', { input: JSON.stringify(file) });
  const before = await tasksOf('left');
  const colocationAfter = async (removed: string) => {
    await bed.berth.removeService('left', removed);
    await bed.pass(30);
    return (await readDefinition(bed.connection, checkedServiceRef('left', 's_db')))?.colocation;
  };
  expect(await colocationAfter('s_worker')).toMatchObject({
    services: ['s_db', 's_web'],
    reservations: { memory: 1_000 },
  });
  expect(await tasksOf('left')).toEqual(before);
  expect(await colocationAfter('s_web')).toBeUndefined();
});
