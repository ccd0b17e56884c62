import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { admitClients, withoutAgones } from '../../local/standing-cluster.ts';
import { startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { startDeployedEngine } from '../beds/deployed-engine.ts';
import { blocksOf, blockWith } from '../support/code-blocks.ts';
import { berthCommandWith } from '../support/command.ts';
import { followPage, GUIDE, groupOfPage, settingsOfPage } from '../support/five-steps.ts';

const linesWith = (words: string) => blockWith(GUIDE, 'sh', words).trim().split('\n');
/** The guide wraps long lines. */
const unwrapped = (text: string) => text.trim().replace(/\s+/g, ' ');

/** The guide's cluster on a Friday morning. The local engine stands in for `cdk deploy`. */
async function startCluster(folder: string) {
  const clock = new MovableClock();
  const jumpTo = (time: string) => clock.set(Date.parse(time) as EpochMs);
  const now = () => clock.now();
  jumpTo('2026-01-16T09:30:00+01:00');
  const settings = settingsOfPage('us-east-1');
  const access = { secretOf: (id: string) => (id === 'local' ? 'local' : undefined) };
  const nodegroups = [{ ...groupOfPage(), desired: 2 }];
  const eks = await startSimulatedEks({
    clock: now,
    clusters: [{ ...settings.clusters[0], access, nodegroups, manifests: [] }],
  });
  onTestFinished(() => eks.close());
  admitClients(eks);
  const advance = withoutAgones(eks);
  jumpTo('2026-01-16T10:00:00+01:00');
  const engine = await startDeployedEngine(settings, { eks: eks.endpoints, functionClock: clock, schedules: true });
  onTestFinished(() => engine.stop());
  const env = Object.fromEntries(Object.entries(engine.env).filter(([name]) => !name.startsWith('BERTH_')));
  const { run } = followPage({ folder, kubeconfig: eks.kubernetes.kubeconfig(), env, now });

  async function pass(minutes: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      clock.set(((Math.floor(now() / 60_000) + 1) * 60_000) as EpochMs);
      await engine.eventSources.idle('NodeScaler');
      eks.settle();
      advance(now());
    }
  }

  /** Lets the cluster's time pass while a command waits. The command needs that time, and the engine the real one. */
  function runWaiting(line: string) {
    const fakeDate = () => vi.useFakeTimers({ toFake: ['Date'], now: now() });
    const sleep = async () => {
      vi.useRealTimers();
      await pass(1);
      fakeDate();
    };
    fakeDate();
    return berthCommandWith({ env, clock: now, sleep }, line.split(' ').slice(1)).finally(vi.useRealTimers);
  }

  const { store } = eks.cluster();
  const running = () => ({
    machines: eks.groups.get('eks-workers')?.desired,
    pods: store.list('pods').filter(({ spec }) => spec.nodeName !== undefined).length,
  });
  return { run, runWaiting, pass, jumpTo, running };
}

test('the guide to node groups prints what it shows, and its group sleeps through the weekend', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'berth-first-night-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [init = ''] = linesWith('berth init');
  execFileSync(process.execPath, ['bin/berth.mjs', ...init.split(' ').slice(1, -1), folder]);
  const { run, runWaiting, pass, jumpTo, running } = await startCluster(folder);
  async function step(words: string, minutesAfterFirst = 1): Promise<string> {
    const [first = '', second] = linesWith(words);
    const printed = await run(first);
    await pass(minutesAfterFirst);
    return unwrapped(second === undefined ? printed : await run(second));
  }
  const [checked, paused, asleep] = blocksOf(GUIDE, 'text').map(unwrapped);
  const file = join(folder, 'berth.yaml');
  const schedule = readFileSync(file, 'utf8');

  await step('scaler manifests');
  expect(unwrapped(await run(linesWith('scaler check').join().replace('eu-central-1', 'us-east-1')))).toContain(
    checked,
  );
  writeFileSync(file, schedule.replace('spec:\n', blockWith(GUIDE, 'yaml', 'paused')));
  expect(await step('apply -f berth.yaml')).toContain(paused);
  writeFileSync(file, schedule);
  await step('apply -f berth.yaml');
  expect(await step('berth doctor')).toContain('problems: 0,');
  expect(await step('scaler sleep', 20)).toContain(asleep);
  const woken = await runWaiting(linesWith('scaler wake').join());
  expect([woken.status, unwrapped(woken.out)]).toEqual([0, expect.stringMatching(/It has 3 ready nodes$/)]);

  for (const [time, minutes, machines, pods] of [
    ['16T12:00', 2, 3, 4],
    ['16T19:00', 10, 0, 0],
    ['18T12:00', 2, 0, 0],
    ['19T07:50', 10, 3, 4],
  ] as const) {
    jumpTo(`2026-01-${time}:00+01:00`);
    await pass(minutes);
    expect(running(), time).toEqual({ machines, pods });
  }
}, 300_000);
