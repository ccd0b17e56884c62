import { expect, it, onTestFinished } from 'vitest';
import { groupUsageOf } from '../../lib/client/node-groups/usage-days.ts';
import type { DayTotals } from '../../lib/model/usage.ts';
import type { EpochMs } from '../../lib/time.ts';
import { IN_POOL, KarpenterBed } from '../beds/scaler-karpenter.ts';
import { startSharedGroup } from '../beds/scaler-shared.ts';
import { WorkloadBed } from '../beds/scaler-workloads.ts';

/** The beds start on Thursday, 15 January 2026, a few minutes after noon in UTC. */

const WINDOW = { name: 'day', days: 'Mon-Sun', from: '08:00', to: '19:00', timezone: 'UTC' };
const OFFICE = {
  sessions: 'none',
  ignoreBudgetsAtZero: true,
  schedules: [{ ...WINDOW, replicas: 3, maxReplicas: 10 }],
};
const [THURSDAY, FRIDAY] = ['2026-01-15', '2026-01-16'];

/** Plays a bed minute by minute, and counts the machines of the simulator itself. */
function meter(bed: WorkloadBed, object = 'a', count = () => bed.world.outside.machines.list().filter(isOfA).length) {
  onTestFinished(() => bed.world.close());
  const truth = new Map<string, number>();
  /** Ticks are ten minutes apart while nothing moves. */
  async function until(time: string, { isDown = false } = {}): Promise<void> {
    for (let busy = 3; bed.world.now < Date.parse(`${time}Z`); busy--) {
      const before = count();
      bed.passMinute();
      const now = new Date(bed.world.now).toISOString();
      if (count() !== before || /T(07|18):59/.test(now)) busy = 16;
      truth.set(now.slice(0, 10), (truth.get(now.slice(0, 10)) ?? 0) + count() / 60);
      if (!isDown && (busy > 0 || now[15] === '9')) await bed.tick();
    }
  }
  function usage() {
    const written = writesOf(bed).filter(({ group }) => group === object);
    const stored = [...new Map(written.map((one) => [`${one.date} ${one.since}`, one])).values()];
    const newest = { cluster: 'c', totals: stored.at(-1) as DayTotals };
    return groupUsageOf(stored, newest, bed.world.now, 0.5);
  }
  const day = (date: string) => usage().days.find((one) => one.date === date);
  /** How far the counted machine hours of a day are from the simulator's, as a share. */
  const error = (date: string) => Math.abs((day(date)?.machineHours ?? 0) / (truth.get(date) ?? 0) - 1);
  return { until, usage, day, error };
}

const writesOf = (bed: WorkloadBed) => bed.outcomes.flatMap((one) => (one.kind === 'done' && one.usage) || []);

const isOfA = ({ running, nodegroup }: { running: boolean; nodegroup?: string | undefined }) =>
  running && nodegroup === 'a';

async function office(replicas = 3) {
  const bed = await WorkloadBed.start(3, [{ name: 'web', replicas, requests: { cpu: '1500m' } }]);
  bed.put(OFFICE);
  await bed.tick();
  const { content, store } = bed.world.outside.cluster();
  function annotate(kind: 'nodes' | 'pods', annotations: object, spec: object = {}): string {
    const [first] = store.list(kind).filter(({ metadata }) => kind === 'nodes' || metadata.labels?.app === 'web');
    const { name = '', namespace } = first?.metadata ?? {};
    content.change(
      kind,
      name,
      (one) => ({
        ...one,
        metadata: { ...one.metadata, annotations: { ...one.metadata.annotations, ...annotations } },
        spec: { ...one.spec, ...spec },
      }),
      namespace,
    );
    return name;
  }
  return { bed, content, annotate, ...meter(bed) };
}

it('the usage counts the hours of a group that grows and drains, and growth above the baseline does not reduce the saving', async () => {
  const { until, usage, day, error } = await office(12);
  await until(`${FRIDAY}T00:10`);
  expect(error(THURSDAY)).toBeLessThan(0.01);
  expect(day(THURSDAY)).toMatchObject({ unobservedHours: expect.closeTo(12.1, 1), overriddenHours: 0 });
  expect(day(THURSDAY)?.machineHours).toBeGreaterThan(40);
  expect(day(THURSDAY)?.asleepHours).toBeCloseTo(4.9, 0);
  expect(day(THURSDAY)?.savedHours).toBeCloseTo(14.7, 0);
  expect(day(THURSDAY)?.cause).toBeUndefined();
  const { baseline, money, total } = usage();
  expect(baseline).toEqual({ least: 3, most: 3 });
  expect(money).toEqual({
    cost: expect.closeTo(total.machineHours / 2, 1),
    saved: expect.closeTo(total.savedHours / 2, 1),
  });
});

type Office = Awaited<ReturnType<typeof office>>;

it.each([
  [
    'a held, cordoned node',
    ({ annotate }: Office) => annotate('nodes', { 'stable.agones.dev/hold': 'core\ndump' }, { unschedulable: true }),
    /^ip-\S+: on hold: core dump$/,
  ],
  [
    'a do-not-evict pod',
    ({ annotate }: Office) => annotate('pods', { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' }),
    /web-/,
  ],
  ['a pause', ({ bed }: Office) => bed.put({ ...OFFICE, paused: true }), /^paused$/],
  [
    'a pause of shrinking in steps',
    ({ bed }: Office) => bed.put({ ...OFFICE, replicas: 1, maxReplicas: 3, paused: true }),
    /^paused$/,
  ],
])(
  'the usage names %s as the reason why a group stayed up, and counts its machine hours',
  async (_, trouble, cause) => {
    const bed = await office();
    await bed.until(`${THURSDAY}T18:00`);
    trouble(bed);
    await bed.until(`${FRIDAY}T00:10`);
    expect(bed.error(THURSDAY)).toBeLessThan(0.01);
    expect(bed.day(THURSDAY)).toMatchObject({
      asleepHours: 0,
      lateHours: expect.closeTo(5, 0),
      cause: expect.stringMatching(cause),
    });
    expect(bed.day(THURSDAY)?.savedHours).toBeLessThanOrEqual(10);
  },
);

it("machines that the group's minimum keeps do not count as staying up too long", async () => {
  const { bed, until, day } = await office();
  bed.group.min = 1;
  await until(`${FRIDAY}T00:10`);
  expect(day(THURSDAY)?.cause).toBeUndefined();
  expect(day(THURSDAY)?.lateHours).toBeLessThan(0.5);
  expect(bed.message('TargetClamped')).toBe("the target is 0, and the group's minimum keeps 1 node");
});

it.each([
  ['19:45', /pinned-/],
  ['23:00', /^paused$/],
])(
  'if both a pause until %s and do-not-evict pods keep machines up, the usage names the cause that lasted longer',
  async (time, cause) => {
    const { bed, until, day } = await office();
    const annotations = { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' };
    bed.workloads.apply({ name: 'pinned', replicas: 2, avoids: 'pinned', annotations });
    bed.group.min = 1;
    bed.put({ ...OFFICE, paused: true });
    await until(`${THURSDAY}T${time}`);
    bed.put(OFFICE);
    await until(`${FRIDAY}T00:10`);
    expect(day(THURSDAY)?.cause).toMatch(cause);
  },
);

it.each([
  ['0 8 27 11 *', 'beside a weekly one', 3],
  ['0 8 1-7 * *', 'beside a weekly one', 3],
  ['0 8 * 6-8 SAT', 'beside a weekly one', 9],
  ['0 8 1-31/2 6 *', 'beside a weekly one', 9],
  ['0 8 27 11 *', 'alone', 9],
])('the schedule "%s" %s makes savings count from a baseline of %i nodes', async (cron, where, baseline) => {
  const { bed } = await office();
  const peak = { name: 'peak', timezone: 'UTC', cron, durationMinutes: 60, replicas: 9 };
  bed.put({ ...OFFICE, schedules: where === 'alone' ? [peak] : [...OFFICE.schedules, peak] });
  await bed.run(1);
  expect(bed.objectOutcomes().at(-1)?.memory?.usage?.baseline).toBe(baseline);
});

it("the baseline for savings is capped at the group's maximum", async () => {
  const { bed } = await office();
  bed.put({ ...OFFICE, schedules: [{ ...WINDOW, replicas: 40 }] });
  await bed.run(1);
  expect(bed.objectOutcomes().at(-1)?.memory?.usage?.baseline).toBe(12);
});

it('hours in which AWS has no capacity count neither as machine hours nor as saved', async () => {
  const { bed, until, day, error } = await office();
  await until(`${FRIDAY}T07:00`);
  bed.group.shortage = 'InsufficientInstanceCapacity';
  await until('2026-01-17T00:10');
  expect(error(THURSDAY)).toBeLessThan(0.01);
  expect(day(FRIDAY)).toMatchObject({
    machineHours: 0,
    asleepHours: expect.closeTo(13, 1),
    savedHours: expect.closeTo(39, 0),
    unobservedHours: 0,
  });
});

it('shows an outage of Berth as not observed on each of its days, and never as a saving', async () => {
  const { until, usage, day } = await office();
  await until(`${THURSDAY}T22:00`);
  await until(`${FRIDAY}T06:00`, { isDown: true });
  // Nothing says that the group still sleeps.
  expect(day(FRIDAY)).toMatchObject({ recorded: false, savedHours: 0, unobservedHours: 6 });
  await until(`${FRIDAY}T07:10`);
  expect(usage().days).toMatchObject([
    { savedHours: expect.closeTo(8.8, 0), unobservedHours: expect.closeTo(14.1, 1) },
    { savedHours: expect.closeTo(3, 0), unobservedHours: expect.closeTo(6, 1) },
  ]);
});

it('adds up the records of a GameServerNode that was deleted and created again', async () => {
  const { bed, content, until, error } = await office();
  await until(`${THURSDAY}T15:49`);
  content.remove('gameservernodes', 'a');
  bed.put(OFFICE);
  await until(`${FRIDAY}T00:10`);
  expect(new Set(writesOf(bed).map(({ since }) => since)).size).toBe(2);
  expect(error(THURSDAY)).toBeLessThan(0.01);
});

it('counts no minute twice if ticks crash or run twice', async () => {
  const { bed, until, error } = await office();
  for (let round = 0; round < 12; round++) {
    await until(`${THURSDAY}T13:${String(5 * round).padStart(2, '0')}`);
    await bed.tick();
    await until(`${THURSDAY}T13:${String(5 * round + 1).padStart(2, '0')}`, { isDown: true });
    const dying = bed.tick();
    bed.killTick();
    await dying;
  }
  await until(`${FRIDAY}T00:10`);
  expect(bed.outcomes.filter(({ kind }) => (kind as string) === 'killed')).toHaveLength(12);
  expect(error(THURSDAY)).toBeLessThan(0.01);
});

it.each([
  ['2026-03-29', '2026-03-28T22:45', '2026-03-29T22:10', 23],
  ['2026-10-25', '2026-10-24T21:45', '2026-10-25T23:10', 25],
])(
  'the usage has the right number of hours for the clock change of %s in Berlin, and is stored once an hour',
  async (date, from, to, hours) => {
    const bed = await WorkloadBed.start(0, []);
    bed.put({ ...OFFICE, schedules: [{ ...WINDOW, days: 'Mon', timezone: 'Europe/Berlin', replicas: 2 }] });
    bed.world.now = Date.parse(`${from}Z`) as EpochMs;
    const { until, day } = meter(bed);
    await until(to);
    expect(day(date)).toMatchObject({ asleepHours: hours, savedHours: 2 * hours, unobservedHours: 0 });
    expect(writesOf(bed)).toHaveLength(hours + 1);
  },
);

it.each([
  ['sleeps', false],
  ['keeps its machines, because Karpenter is stuck', true],
])('the usage counts the hours of a NodePool that %s, and claims no saving', async (_, isStuck) => {
  const pool = await KarpenterBed.start([
    { name: 'web', replicas: 6, requests: { cpu: '1500m' }, nodeSelector: IN_POOL },
  ]);
  pool.put(0, { ...OFFICE, schedules: [{ ...WINDOW, replicas: 1 }] });
  await pool.base.tick();
  const { until, usage, day, error } = meter(pool.base, 'apps', () => pool.karpenter.machines.size);
  await until(`${THURSDAY}T18:50`);
  if (isStuck) pool.base.controllers.pop();
  await until(`${FRIDAY}T00:10`);
  expect(error(THURSDAY)).toBeLessThan(0.01);
  expect(day(THURSDAY)).toMatchObject({ asleepHours: expect.closeTo(isStuck ? 0 : 4.8, 0), savedHours: 0 });
  expect(day(THURSDAY)?.cause !== undefined).toBe(isStuck);
  expect(Object.keys(usage())).not.toContain('baseline');
  expect(Object.keys(usage())).not.toContain('money');
});

it('the usage counts the machines that Cluster Autoscaler adds to a shared group, with the scheduled size as baseline', async () => {
  const { bed, share } = await startSharedGroup();
  const { until, usage, day, error } = meter(bed);
  share(0, { schedules: [{ ...WINDOW, replicas: 2 }] });
  bed.workloads.apply({ name: 'burst', replicas: 3, requests: { cpu: '3' } });
  await until(`${FRIDAY}T00:10`);
  expect(error(THURSDAY)).toBeLessThan(0.01);
  expect(day(THURSDAY)?.machineHours).toBeGreaterThan(30);
  expect(day(THURSDAY)?.savedHours).toBeCloseTo(9.8, 0);
  expect([usage().baseline, day(THURSDAY)?.cause]).toEqual([{ least: 2, most: 2 }, undefined]);
});
