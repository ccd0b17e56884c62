import { describe, expect, it } from 'vitest';
import { NOT_TO_BE_SCALED_DOWN } from '../../lib/node-scaler/state/annotations.ts';
import { type KeptNodeBed, LOCAL_DB, startWithKeptNode } from '../beds/scaler-kept-nodes.ts';
import { ZONES } from '../beds/scaler-workloads.ts';
import { MARKED } from '../nights/night.ts';

const SPOT = { capacityType: 'SPOT' } as const;
const JOB = { name: 'report', kind: 'Job', replicas: 1, startsOnce: true, runSeconds: 600 };

/** Only the machine of the database is left, so it will be the oldest. */
async function asleep() {
  const kept = await startWithKeptNode([LOCAL_DB], { replicas: 0 });
  await kept.run(6);
  expect([kept.bed.machines(), kept.runs(kept.first[0])], 'after the evening').toEqual([1, true]);
  return kept;
}

describe('Auto Scaling does not terminate the machine of a local volume', () => {
  it('to even out the zones', async () => {
    const { bed, scaling, first, edit, run, runs, available } = await asleep();
    scaling.shortZones = [ZONES[2]];
    edit({ replicas: 3 });
    await run(6);
    const zones = () => new Set([...scaling.instances.values()].map(({ zone }) => zone)).size;
    expect([bed.machines(), zones()]).toEqual([3, 2]);
    bed.world.outside.groups.converge(Object.assign(scaling, { shortZones: [] }));
    await run(12, 2);
    expect([runs(first[0]), available('db'), zones()]).toEqual([true, 1, 3]);
  });

  it('if somebody lowers the desired capacity', async () => {
    const { bed, scaling, first, run, runs, available } = await startWithKeptNode([LOCAL_DB]);
    await run(1);
    bed.cluster.checker.excuse(() => bed.world.outside.groups.setDesiredCapacity(scaling.name, 0));
    await run(16, 2);
    expect([runs(first[0]), available('db'), bed.machines()]).toEqual([true, 1, 3]);
  });

  it.each<[string, (kept: KeptNodeBed) => unknown]>([
    ['a replacement', () => undefined],
    [
      'no replacement for a protected machine',
      ({ scaling }) => Object.assign(scaling.spot, { launchesForProtected: false }),
    ],
    ['a replacement, beside a marked Job', startMarkedJob],
  ])('after a recommendation with %s, and no spare machine stays', async (_, arrange) => {
    const kept = await startWithKeptNode([LOCAL_DB], SPOT);
    arrange(kept);
    await expectNoSpareAfterRecommendation(kept);
  });

  it.each<[string, (kept: KeptNodeBed) => unknown]>([
    ['the advised annotation', ({ annotate, first }) => annotate(first[0], NOT_TO_BE_SCALED_DOWN)],
    ['a Job', ({ bed, first }) => bed.workloads.apply({ ...JOB, firstNodes: [first[0].node] })],
    ['a marked Job on another node', startMarkedJob],
  ])('after a recommendation without a better pool, and Berth launches no spare machine for %s', async (_, arrange) => {
    const kept = await startWithKeptNode([LOCAL_DB], SPOT);
    kept.scaling.spot.hasBetterPool = false;
    arrange(kept);
    await expectNoSpareAfterRecommendation(kept);
    expect(kept.bed.cluster.machines.list()).toHaveLength(3);
  });

  function startMarkedJob({ bed, first }: KeptNodeBed): void {
    bed.workloads.apply({ ...JOB, annotations: MARKED, firstNodes: [first[1].node] });
  }

  async function expectNoSpareAfterRecommendation({ bed, first, run, runs, recommend, alarm }: KeptNodeBed) {
    await run(2);
    recommend(first[0]);
    await run(20, 2);
    await run(100, 20);
    expect([runs(first[0]), bed.machines(), alarm()]).toEqual([true, 3, '']);
  }
});

describe.each([
  ['awake', 3],
  ['asleep', 0],
])('the protection of a kept machine in a group that is %s', (_, replicas) => {
  async function withProtection() {
    const kept = await startWithKeptNode([LOCAL_DB], { replicas });
    await kept.run(replicas === 0 ? 6 : 1);
    expect(kept.protectedMachines()).toEqual([kept.first[0].instance]);
    return kept;
  }

  it.each<[string, (kept: KeptNodeBed) => unknown]>([
    ['the object is deleted', ({ bed }) => bed.cluster.store.delete('gameservernodes', 'workers')],
    ['deleteLocalVolumes is set', ({ edit }) => edit({ deleteLocalVolumes: true })],
    ['protectFromScaleIn is false', ({ edit }) => edit({ protectFromScaleIn: false })],
    [
      'the volume goes',
      ({ bed: { cluster } }) => {
        for (const { metadata } of cluster.store.list('persistentvolumes'))
          cluster.content.remove('persistentvolumes', metadata.name);
      },
    ],
  ])('ends if %s', async (_, happen) => {
    const kept = await withProtection();
    happen(kept);
    await kept.run(3);
    expect(kept.protectedMachines()).toEqual([]);
  });

  it.each([false, true])('does not stall the deletion of the group (paused: %s)', async (paused) => {
    const { bed, edit, run } = await withProtection();
    edit({ paused });
    bed.cluster.deleteNodegroup('workers');
    await run(8, 2);
    expect(bed.machines()).toBe(0);
  });

  it('does not stall an update', async () => {
    const { bed, first, run, runs } = await withProtection();
    const status = () => bed.cluster.nodegroups.get('workers')?.status;
    bed.cluster.updateNodegroup('workers');
    for (let tick = 0; tick < 25 && status() !== 'ACTIVE'; tick++) await run(2, 2);
    expect([status(), runs(first[0])]).toEqual(['ACTIVE', false]);
  });
});

it('a group wakes and sleeps although it may not protect its kept machine', async () => {
  const { bed, scaling, edit, run, available, alarm } = await asleep();
  for (const one of scaling.instances.values()) one.protectedFromScaleIn = false;
  const fault = { kind: 'reject', code: 'AccessDenied', status: 403 } as const;
  bed.world.outside.faults.add({ operation: 'SetInstanceProtection', times: Number.POSITIVE_INFINITY, fault });
  edit({ replicas: 3 });
  await run(5);
  expect([bed.machines(), alarm()]).toEqual([3, expect.stringMatching(/^AccessDenied/)]);
  expect(alarm()).not.toContain('every tick stops');
  edit({ replicas: 0 });
  await run(14, 2);
  expect([bed.machines(), available('db')]).toEqual([1, 1]);
});

it('recommendations do not grow a Spot group whose nodes may hold replicas', async () => {
  const { bed, first, run, recommend, available } = await startWithKeptNode(
    [{ ...LOCAL_DB, volume: 'longhorn' }],
    SPOT,
  );
  await run(2);
  for (const machine of first) {
    recommend(machine);
    await run(20, 4);
  }
  expect([bed.machines(), available('db')]).toEqual([3, 1]);
});

it.each([
  [0, 1],
  [1, 0],
] as const)('two Spot machines with recommendations go after their games, if game %i ends first', async (...order) => {
  const { bed, first, edit, run, runs, recommend } = await startWithKeptNode([], { ...SPOT, nodes: 4, replicas: 4 });
  edit({ sessions: undefined });
  const playing = [first[0], first[1]];
  for (const [at, { node }] of playing.entries())
    bed.cluster.content.addGameServer({ name: `match-${at}`, state: 'Allocated', node });
  await run(2);
  for (const machine of playing) {
    recommend(machine);
    await run(8, 2);
  }
  for (const at of order) {
    expect(runs(first[at])).toBe(true);
    bed.cluster.fleets.endGame(`match-${at}`);
    await run(10, 2);
  }
  await run(10, 2);
  expect([playing.filter(runs), bed.machines(), bed.world.outside.killedSessions]).toEqual([[], 4, []]);
});

it('the tick for a Spot interruption cordons the node before it lists any volumes', async () => {
  const { bed, first } = await startWithKeptNode([{ ...LOCAL_DB, volume: 'ebs' }], SPOT);
  const { machines, kubernetes } = bed.cluster;
  await bed.tick();
  const [notices, before] = [[] as object[], kubernetes.requests.length];
  machines.onEvent((event) => notices.push(event));
  machines.interrupt(first[0].instance);
  await bed.tick(notices[0]);
  const requests = kubernetes.requests.slice(before).map(({ verb, resource }) => `${verb} ${resource}`);
  expect(requests.find((one) => one === 'patch nodes' || one === 'list persistentvolumes')).toBe('patch nodes');
  expect(bed.cluster.store.get('nodes', first[0].node)?.spec.unschedulable).toBe(true);
});

describe('an object that lists two groups', () => {
  const withTwoGroups = (more = {}) =>
    startWithKeptNode(
      [LOCAL_DB],
      { nodes: 2, replicas: 4, ...more },
      { second: { nodes: 2, replicas: 0, listedBy: 'workers', ...more } },
    );

  it('does not stall the deletion of one of them in a pause', async () => {
    const { bed, first, edit, run, protectedMachines } = await withTwoGroups();
    await run(2);
    expect(protectedMachines()).toEqual([first[0].instance]);
    edit({ paused: true });
    bed.cluster.deleteNodegroup('workers');
    await run(8, 2);
    expect(bed.machines()).toBe(2);
  });

  it('gets no advice that would not end its alarm, for a kept machine that Berth has replaced', async () => {
    const { scaling, first, recommend, run, alarm } = await withTwoGroups({ capacityType: 'SPOT' });
    scaling.spot.hasBetterPool = false;
    await run(2);
    recommend(first[0]);
    await run(6, 2);
    await run(120, 15);
    expect(alarm()).toMatch(/^AboveTarget.*To let such a node go(?!.*kubectl annotate)/);
  });
});
