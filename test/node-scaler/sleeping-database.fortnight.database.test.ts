import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Context } from 'aws-lambda';
import { expect, it, onTestFinished, vi } from 'vitest';
import { sleepEventOf } from '../../lib/node-scaler/report/sleep-events.ts';
import { startDatabase } from '../beds/database.ts';
import { RdsInstance } from '../doubles/rds-instance.ts';
import { NightBed } from '../nights/bed.ts';
import { group } from '../nights/night.ts';
import { berthCommandWith } from '../support/command.ts';
import { databaseProblemsIn } from '../support/database-problems.ts';

/** The node scaler, the function of `scheduleDatabase` and the command, with simulated EKS and a model of RDS. */

const pauses = vi.hoisted(() => ({ instead: undefined as ((ms: number) => void) | undefined }));
vi.mock('node:timers/promises', async (original) => {
  const timers = await original<typeof import('node:timers/promises')>();
  const setTimeout: typeof timers.setTimeout = async (ms, ...rest) =>
    pauses.instead ? (pauses.instead(ms ?? 0) as never) : timers.setTimeout(ms, ...rest);
  return { ...timers, setTimeout };
});

const CLUSTER = 'eu-central-1/game';
const DAY = 1440;
/** The bed counts minutes from the first Monday at 19:00, Berlin time. That Monday is day 0. */
const at = (day: number, hour: number, minute = 0): number => day * DAY + (hour - 19) * 60 + minute;
const STATES: Readonly<Record<string, string>> = { available: 'running', 'backing-up': 'running' };

async function startFortnight() {
  const bed = await NightBed.start({
    name: 'fortnight',
    source: 'docs/sleeping-database.md',
    groups: { workers: group(2, 0) },
    apps: [],
  });
  const [tables, folder] = [await startDatabase(), await mkdtemp(join(tmpdir(), 'berth-fortnight-'))];
  onTestFinished(
    async () => void (await Promise.all([bed.world.close(), tables.stop(), rm(folder, { recursive: true })])),
  );
  const kubeconfig = join(folder, 'kubeconfig');
  await writeFile(kubeconfig, bed.world.outside.kubernetes.kubeconfig());
  vi.spyOn(Date, 'now').mockImplementation(() => bed.world.now);
  const rds = new RdsInstance(() => bed.minute);
  let [isAwake, isOrdinary] = [true, true];
  let handler: (event: never, context: Context) => Promise<unknown>;

  async function deploy(changes: object = {}): Promise<void> {
    const own = { BERTH_DATABASE: 'arn:aws:rds:eu-central-1:111122223333:db:shop', BERTH_RECORD_KEY: '#database/shop' };
    const quiet = { POWERTOOLS_METRICS_DISABLED: 'true', POWERTOOLS_LOG_LEVEL: 'SILENT' };
    const env = { ...tables.env, ...own, ...quiet, BERTH_GROUPS: 'workers', ...changes };
    for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
    isOrdinary = Object.keys(changes).length === 0;
    vi.resetModules();
    ({ handler } = await import('../../functions/database-switch/handler.ts'));
  }

  function berth(line: string) {
    const { BERTH_TABLE_HISTORY: _, ...env } = tables.env as Record<string, string>;
    const words = ['scaler', ...line.split(' '), '--cluster', CLUSTER, '--kubeconfig', kubeconfig];
    return berthCommandWith({ env, clock: () => bed.world.now, sleep: () => tickAt(bed.minute + 1) }, words);
  }
  const shown = async () => /database shop is (.*)/.exec((await berth('status')).out)?.[1];

  const problems = () => databaseProblemsIn(tables.env, CLUSTER, ['workers'], () => bed.world.now);

  /** After each tick, the status is unknown, or was true within the last five minutes. An ordinary deployment has no problem. */
  async function tickAt(minute: number): Promise<void> {
    for (const next of [bed.minute + 0.5, minute]) bed.advanceTo(next);
    const event = sleepEventOf({ deployment: 'Berth', cluster: CLUSTER }, await bed.tick(), bed.world.now);
    isAwake = event.detail.groups.workers === 'awake';
    await handler(event as never, {} as Context);
    const recent = [0, 1, 2, 3, 4, 5].map((ago) => rds.statusAt(minute - ago)).map((one) => STATES[one] ?? one);
    expect([...recent, 'unknown'], `minute ${minute}`).toContain(/\w+/.exec((await shown()) ?? '')?.[0]);
    if (isOrdinary) expect(await problems(), `minute ${minute}`).toEqual([]);
  }

  /** Ticks each minute while the group is awake at night or RDS works, and otherwise at the edges of the schedule and every six hours. */
  async function runTo(end: number): Promise<void> {
    while (bed.minute < end) {
      const now = bed.minute;
      const evening = now - ((now + DAY) % DAY);
      const [morning, nextEvening] = [evening + at(1, 7, 50), evening + DAY];
      const isDraining = now < morning && isAwake;
      const isBusy = isDraining || rds.nextChange() - now <= 10;
      const next = Math.min(end, now + 360, rds.nextChange(), now < morning ? morning : nextEvening);
      await tickAt(isBusy ? now + 1 : next);
    }
  }

  async function remove(): Promise<void> {
    const end = bed.minute + 15;
    pauses.instead = (ms) => bed.advanceTo(bed.minute + ms / 60_000);
    const context = { getRemainingTimeInMillis: () => (end - bed.minute) * 60_000 } as Context;
    await handler({ tf: { action: 'delete' } } as never, context).finally(() => (pauses.instead = undefined));
  }

  await deploy();
  return { bed, deploy, berth, shown, problems, runTo, remove, status: () => rds.statusAt(bed.minute) };
}

it('for a fortnight, the status of a database is at most five minutes old, or unknown, and only trouble is a problem', async () => {
  const { bed, deploy, berth, shown, problems, runTo, remove, status } = await startFortnight();
  await runTo(at(1, 8, 5));
  expect(await shown()).toBe('running since 2026-01-20T06:58:00.000Z; needed by workers');

  // A pipeline wakes the group while RDS is still stopping the database.
  await runTo(at(1, 19));
  while (status() === 'available' && bed.minute < at(1, 20)) await runTo(bed.minute + 1);
  expect([bed.machines(), status()]).toEqual([0, 'stopping']);
  const woken = await berth('wake workers --for 1h --wait');
  expect([woken.status, STATES[status()]]).toEqual([0, 'running']);
  expect(woken.err).toMatch(/workers: database shop is starting/);
  await runTo(at(1, 23));
  expect(await shown()).toMatch(/^stopped since/);

  // A mistyped group keeps it running through the night.
  await runTo(at(2, 12));
  await deploy({ BERTH_GROUPS: 'workers,wrokers' });
  await runTo(at(3, 3));
  expect(await shown()).toMatch(/^running .* in trouble: the node scaler reports no group wrokers$/);
  expect(await problems()).toHaveLength(1);
  await deploy();

  // For a night, every write is refused. The database still stops and starts.
  await runTo(at(3, 18, 59));
  await deploy({ BERTH_TABLE_SCALER: 'Missing' });
  await runTo(at(4, 3));
  expect([status(), await shown()]).toEqual(['stopped', expect.stringMatching(/^unknown/)]);
  expect(await problems()).toHaveLength(1);
  await runTo(at(4, 12));
  await deploy();
  await runTo(at(4, 12, 1));
  expect(await shown()).toBe('running since 2026-01-23T11:01:00.000Z; needed by workers');

  await runTo(at(13, 23));
  expect(await shown()).toMatch(/^stopped since/);
  await remove();
  expect([status(), await shown(), await problems()]).toEqual(['available', undefined, []]);
}, 1_200_000);
