import { describe, expect, it, onTestFinished } from 'vitest';
import { isBeingDeleted, isCordoned } from '../../sim/eks/cluster-objects.ts';
import type { Machine } from '../../sim/eks/machines.ts';
import { actOn } from '../beds/aws-actions.ts';
import { NightBed } from './bed.ts';
import { DB } from './cases/apps.ts';
import { type App, each, HOURS, README_GROUP } from './night.ts';

const RANGE = { replicas: 3, maxReplicas: 10 };
const DNS = { name: 'coredns', namespace: 'kube-system', on: [2], cpu: 100 };

/** Jobs that fill their nodes, and run for half an hour longer than a drain waits for them. */
const jobsOn = (nodes: number[]): App[] =>
  nodes.map((at) => ({ name: `export${at}`, kind: 'Job', on: [at], cpu: 3000, work: [30, 90] }));

/** The README's group at 18:59, grown to six nodes. Minute 0 is its close. */
async function evening(apps: App[], spec: object = {}, group: object = {}) {
  const workers = { ...README_GROUP, nodes: 6, ...group };
  const bed = await NightBed.start({ name: 'evening', source: '', apps: [DNS, ...apps], groups: { workers }, aws: {} });
  onTestFinished(() => bed.world.close());
  const { store, content, machines } = bed.cluster;
  const edit = (change: object) =>
    content.change('gameservernodes', 'workers', (one) => ({ ...one, spec: { ...one.spec, ...change } }));
  edit(spec);
  await bed.tick();
  const running = () => store.list('pods', 'default').flatMap((pod) => (isBeingDeleted(pod) ? [] : pod.metadata.uid));
  const byDay = running();
  expect(byDay.length).toBeGreaterThanOrEqual(apps.length);
  return {
    bed,
    edit,
    machine: (at: number) => machines.list()[at] as Machine,
    evicted: () => byDay.filter((uid) => !running().includes(uid)).length,
    cordoned: () => store.list('nodes').flatMap((node) => (isCordoned(node) ? node.metadata.name : [])),
    run: async (command: string) => expect([0, 3]).toContain((await bed.scaler(command.split(' '))).status),
    async play(from: number, to: number) {
      for (let minute = from; minute <= to; minute++) {
        bed.advanceTo(minute);
        await bed.tick();
        bed.advanceTo(minute + 0.5);
      }
    },
  };
}

describe('a change of mind during the drain of the evening', () => {
  const night = { name: 'night', from: '19:00', to: '06:00', timezone: 'Europe/Berlin', replicas: 0 };

  it.each([
    ['no nodes', {}, 0],
    ['a smaller range', { replicas: 1, maxReplicas: 2 }, 1],
    ["a schedule that overrules the object's own range", { ...RANGE, schedules: [night] }, 0],
  ])('a wake keeps all Jobs, and the group shrinks afterwards, if the night has %s', async (_, spec, atNight) => {
    const { bed, play, run, evicted } = await evening(jobsOn(each(6)), spec);
    await play(0, 3);
    await run('wake workers --for 2h');
    await play(4, 5);
    await play(60, 62);
    expect([evicted(), bed.machines()]).toEqual([0, 6]);
    await play(124, 150);
    expect(bed.machines()).toBe(atNight);
  });

  it.each(['pause', 'hold'])('a wake during a %s takes effect when that ends', async (halt) => {
    const { play, run, evicted, machine } = await evening(jobsOn(each(6)));
    const { node } = machine(5);
    await play(0, 3);
    await run(halt === 'pause' ? 'pause workers' : `hold ${node}`);
    await run('wake workers');
    await play(4, 16);
    await run(halt === 'pause' ? 'resume workers' : `hold --release ${node}`);
    await play(60, 62);
    expect(evicted()).toBe(0);
  });

  it.each(['override workers --replicas 4 --for 3h', 'wake workers'])(
    'the nodes with Jobs come back, and the empty ones go: %s',
    async (command) => {
      const { bed, play, run, evicted } = await evening(jobsOn([2, 3, 4, 5]));
      await play(0, 1);
      await run(command);
      await play(2, 6);
      await play(60, 62);
      expect([evicted(), bed.machines()]).toEqual([0, 4]);
    },
  );

  it.each([
    ['before one with only stateless pods', 3, [1]],
    ['after those with Jobs', 2, [1, 2]],
  ])('a node with a volume comes back %s', async (_, size, draining) => {
    const apps = [{ name: 'web', on: [1] }, { ...DB, on: [2] }, ...jobsOn([0, 3])];
    const { play, run, cordoned, machine } = await evening(apps, {}, { nodes: 4 });
    await play(0, 1);
    await run(`override workers --replicas ${size} --for 2h`);
    await play(2, 2);
    expect(cordoned().sort()).toEqual(draining.map((at) => machine(at).node).sort());
  });

  it.each([
    ['an exact size', { replicas: 2 }],
    ['a range', { replicas: 1, maxReplicas: 2 }],
  ])('%s gives each zone with a volume a node before another gets two', async (_, size) => {
    const apps = [{ ...DB, on: [0, 1] }, ...jobsOn([3])];
    const { play, edit, cordoned, machine } = await evening(apps, {}, { nodes: 4 });
    await play(0, 1);
    edit(size);
    await play(2, 2);
    expect(cordoned().sort()).toEqual([machine(0).node, machine(2).node].sort());
  });

  it('a node whose database fits on no other in its zone keeps its turn', async () => {
    const apps = [{ ...DB, on: [0, 1], cpu: 2000 }, ...jobsOn([3])];
    const { play, edit, cordoned, machine } = await evening(apps, {}, { nodes: 4 });
    await play(0, 1);
    edit({ replicas: 2 });
    await play(2, 2);
    expect(cordoned().sort()).toEqual([machine(1).node, machine(2).node].sort());
  });

  it('a node with many claims does not displace an older one with a single database', async () => {
    const apps = [{ ...DB, on: [1] }, { ...DB, name: 'cms', on: [2, 2] }, ...jobsOn([0])];
    const { play, run, cordoned, machine } = await evening(apps, {}, { nodes: 3 });
    await play(0, 1);
    await run('override workers --replicas 2 --for 2h');
    await play(2, 2);
    expect(cordoned()).toEqual([machine(2).node]);
  });

  it("a hold on a Job's node keeps the pods that the Job may need for the rest of its hour", async () => {
    const { bed, play, run, evicted, machine } = await evening([{ name: 'db', on: [0], cpu: 500 }, ...jobsOn([5])]);
    await play(0, 1);
    await run(`hold ${machine(5).node}`);
    await play(2, 4);
    expect(evicted()).toBe(0);
    await play(60, 68);
    expect([evicted(), bed.machines()]).toEqual([1, 1]);
  });

  it('a higher maxReplicas takes back no more nodes than it allows, and those with Jobs first', async () => {
    const web = { name: 'web', on: [0, 1], cpu: 3000 };
    const { play, edit, cordoned, machine } = await evening([web, ...jobsOn([2, 3, 4, 5])]);
    await play(0, 1);
    edit({ replicas: 1, maxReplicas: 4 });
    await play(2, 2);
    expect(cordoned().sort()).toEqual([machine(0).node, machine(1).node].sort());
  });

  it('a gap of one minute between two ranges evicts nothing', async () => {
    const schedules = [{ ...HOURS, ...RANGE, from: '00:00', to: '23:59', leadSeconds: 0 }];
    const { play, evicted } = await evening([{ name: 'web', on: each(6), cpu: 3000 }], { schedules });
    await play(298, 304);
    expect(evicted()).toBe(0);
  });
});

describe('a range does not take back', () => {
  it('a node whose pods are all terminating', async () => {
    const web = { name: 'web', on: each(6), cpu: 3000, graceSeconds: 240, stopSeconds: 240, load: { 1.5: 0 } };
    const { play, run, cordoned } = await evening([web]);
    await play(0, 1);
    await run('wake workers');
    await play(2, 3);
    expect(cordoned()).toHaveLength(3);
  });

  it.each(['maintenance', 'rotation'])('a node that was replaced for %s, and launches none for it', async (cause) => {
    const schedules = [{ ...HOURS, to: '19:10', replicas: 3 }];
    const spec = { replicas: 1, maxReplicas: 10, schedules, rotate: { annotation: 'replace' } };
    const apps = [{ name: 'web', on: [0, 1], cpu: 3000 }, ...jobsOn([2])];
    const { bed, play, cordoned, machine } = await evening(apps, spec, { nodes: 3 });
    const { node, instance } = machine(2);
    if (cause === 'maintenance') bed.cluster.machines.announce(instance, 'scheduled-change');
    else
      bed.cluster.content.change('nodes', node, (one) => ({
        ...one,
        metadata: { ...one.metadata, annotations: { replace: 'true' } },
      }));
    await play(0, 12);
    expect([cordoned(), bed.machines()]).toEqual([[node], 4]);
  });

  it('a node that it has chosen itself in place of an empty one', async () => {
    const apps = [
      { name: 'web', on: [0, 2], cpu: 3000 },
      { name: 'api', on: [1, 1, 1], cpu: 1000, minAvailable: 2 },
    ];
    const schedules = [{ ...HOURS, ...RANGE, to: '23:00' }];
    const { bed, play, machine } = await evening(apps, { schedules }, { nodes: 4, capacityType: 'SPOT' });
    const atRisk = machine(1);
    actOn(bed.world.outside, atRisk, 'declined recommendation');
    await play(0, 25);
    expect([bed.machines(), bed.cluster.store.get('nodes', atRisk.node)]).toEqual([3, undefined]);
  });
});
