import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { EpochMs } from '../../lib/time.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { admitClients, withoutAgones } from '../../local/standing-cluster.ts';
import { startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { startDeployedEngine } from '../beds/deployed-engine.ts';
import { blockWith } from '../support/code-blocks.ts';
import { followPage, groupOfPage, OVERRIDE, settingsOfPage } from '../support/five-steps.ts';

// `test/truth/office-hours` lets the override run out, and the demo's test plays a whole day.
test('the five steps of the page, with its settings and its timetable, take a group from 0 to 10 and back', async () => {
  const clock = new MovableClock();
  // A Thursday, at six in Berlin.
  clock.set(Date.parse('2026-01-15T05:00:00Z') as EpochMs);
  const settings = settingsOfPage('us-east-1');
  const access = { secretOf: (id: string) => (id === 'local' ? 'local' : undefined) };
  const nodegroups = [{ ...groupOfPage(), desired: 0, zones: ['us-east-1a', 'us-east-1b'] as const }];
  const cluster = { ...settings.clusters[0], access, nodegroups, manifests: [] };
  const eks = await startSimulatedEks({ clock: () => clock.now(), clusters: [cluster] });
  onTestFinished(() => eks.close());
  admitClients(eks);
  const advance = withoutAgones(eks);
  const engine = await startDeployedEngine(settings, { eks: eks.endpoints, functionClock: clock, schedules: true });
  onTestFinished(() => engine.stop());
  const folder = mkdtempSync(join(tmpdir(), 'berth-office-hours-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const env = Object.fromEntries(Object.entries(engine.env).filter(([name]) => !name.startsWith('BERTH_')));
  const page = followPage({ folder, kubeconfig: eks.kubernetes.kubeconfig(), env, now: () => clock.now() });

  const pass = async (minutes: number) => {
    for (let minute = 0; minute < minutes; minute++) {
      clock.set((clock.now() + 60_000) as EpochMs);
      await engine.eventSources.idle('NodeScaler');
      eks.settle();
      advance(clock.now());
    }
  };
  const jumpTo = (time: string) => clock.set(Date.parse(time) as EpochMs);
  const { store } = eks.cluster();
  const size = () => [eks.groups.get('eks-workers')?.desired, store.list('nodes').length];
  const placed = () => store.list('pods').filter(({ spec }) => spec.nodeName !== undefined).length;

  await pass(1);
  const mend = 'berth scaler manifests | kubectl apply -f -';
  expect(await page.complaints()).toEqual(
    expect.arrayContaining(['CRD', 'rights'].map((check) => expect.objectContaining({ check, mend }))),
  );
  expect(await page.run(blockWith('docs/reference/cost.md', 'sh', '--price').trim())).toMatch(/0 -> 3 .*which saves/s);
  await page.step('manifests | kubectl');
  await pass(1);
  expect(await page.step('> office-hours.yaml')).toMatch(/0 -> 3 .*office-hours created/s);
  await pass(1);
  expect([size(), await page.complaints()]).toEqual([[0, 0], []]);

  const before = eks.requests.length;
  await page.complaints();
  const asked = eks.requests.slice(before);
  expect(asked.filter(({ operation }) => !/^(list|get|Describe|List)/.test(operation))).toEqual([]);
  const policies = ['doctor', 'scaler-operator']
    .map((name) => readFileSync(`docs/policies/${name}.json`, 'utf8'))
    .join();
  const actions = asked
    .filter(({ service }) => service !== 'kubernetes')
    .map((one) => `"${one.service}:${one.operation}"`);
  expect(actions.filter((action) => !policies.includes(action))).toEqual([]);

  await page.run(OVERRIDE);
  await pass(6);
  expect([size(), placed()]).toEqual([[10, 10], 4]);

  // The override has ended by then, and only the timetable keeps the nodes.
  jumpTo('2026-01-15T06:50:00Z');
  await pass(1);
  expect(store.get('gameservernodes', 'office-hours')).toMatchObject({ status: { effectiveTarget: 10 } });
  jumpTo('2026-01-15T18:00:00Z');
  await pass(21);
  expect([size(), eks.violations]).toEqual([[0, 0], []]);
}, 300_000);
