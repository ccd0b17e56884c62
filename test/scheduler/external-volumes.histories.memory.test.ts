import { expect, it } from 'vitest';
import { LACKS_VOLUME } from '../../lib/model/volume-copies.ts';
import { Dice } from '../models/plan-histories.ts';
import { RUN_SEED, sized, USER_HISTORIES_MS } from '../support/tries.ts';
import { Bed } from './bed.ts';
import { only, VOLUME } from './services.ts';

const FILES = { type: 'volume', source: 'files', target: '/files' } as const;
const LONGEST_DELAY_SECONDS = 300;

/** A pool of unevenly used nodes, and the ids of those that take tasks. */
async function poolOf(dice: Dice): Promise<[Bed, string[]]> {
  const usable = Array.from({ length: dice.pick([2, 3, 3, 5]) }, (_, at) => `n${at + 1}`);
  const bed = new Bed({ nodes: usable.length });
  for (const node of usable.filter(() => dice.oneIn(3))) bed.define(`on-${node}`, only(node));
  if (dice.oneIn(2)) {
    bed.register('n0');
    bed.changeNode('n0', dice.pick([{ drain: true }, { status: 'down' }]));
  }
  return [await bed.run(10), usable];
}

/** Like the real agent, a node looks for the volume when it gets a task, and answers only after the task's delay. */
function rejectWhereMissing(bed: Bed, hasVolume: (nodeId: string) => boolean): void {
  const found = new Map<string, boolean>();
  bed.agent = (task, usual) => {
    if (!found.has(task.taskId)) found.set(task.taskId, !task.externalMounts || hasVolume(task.nodeId));
    if (usual !== 'running' || found.get(task.taskId)) return usual;
    bed.report(task, 'rejected', `${LACKS_VOLUME} data: create it`);
    return 'rejected';
  };
}

/** Services are applied at different times. The user creates their volume before that, or at any time afterwards. */
async function play(seed: number): Promise<void> {
  const dice = new Dice(seed);
  const [bed, usable] = await poolOf(dice);
  const homes = dice.oneIn(2) ? usable : [dice.pick(usable)];
  const createdAt = bed.now + dice.pick([0, 1, 1]) * dice.random.integer(1, 700) * 1000;
  rejectWhereMissing(bed, (nodeId) => homes.includes(nodeId) && bed.now >= createdAt);
  const services = ['db', 'backup', 'export'].slice(0, dice.pick([1, 2, 2, 3]));
  const mounts = dice.oneIn(2) ? VOLUME : [...VOLUME, FILES];
  for (const service of services) {
    bed.define(service, { mounts, externalMounts: ['/data'], restart: { delaySeconds: dice.pick([5, 5, 2, 20]) } });
    await bed.run(dice.pick([0, 0, 1, 3, 40, 400]));
  }
  await bed.run(700 + (usable.length + 1) * 2 * LONGEST_DELAY_SECONDS);

  const started = services.flatMap((service) => bed.history(service).filter(({ stateTimes }) => stateTimes.running));
  const nodes = new Set(started.map(({ nodeId }) => nodeId));
  const conditions = services.map((service) => bed.status(service).condition);
  expect({ seed, nodes: nodes.size, conditions }).toEqual({
    seed,
    nodes: 1,
    conditions: services.map(() => 'running'),
  });
}

it(
  'services that share an external volume find it, and all start on one node',
  async () => {
    for (let at = 0; at < sized(30, 1_000); at++) await play(RUN_SEED + at);
  },
  USER_HISTORIES_MS,
);

it('a service that is applied just after the volume was created joins those that search for it', async () => {
  const bed = await new Bed({ nodes: 3 }).run(10);
  const createdAt = bed.now + 12_000;
  rejectWhereMissing(bed, () => bed.now >= createdAt);
  for (const [service, seconds] of Object.entries({ db: 3, cron: 9, backup: 120 })) {
    bed.define(service, { mounts: VOLUME, externalMounts: ['/data'] });
    for (let second = 0; second < seconds; second++) await bed.run(1);
  }
  expect(bed.where('db')).toHaveLength(1);
  expect([bed.where('cron'), bed.where('backup')]).toEqual([bed.where('db'), bed.where('db')]);
});
