import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { objectsIn } from '../../lib/installation/manifest-objects.ts';
import type { HistoryEvent } from '../../lib/model/history.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import type { Engine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import { Karpenter } from '../../sim/eks/karpenter.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import type { ObjectInput } from '../../sim/kubernetes/kube-object.ts';
import { startDeployedEngine } from '../beds/deployed-engine.ts';
import { CONTROLLER, IN_POOL } from '../beds/scaler-karpenter.ts';
import { berthCommandWith } from '../support/command.ts';

/** What the commands say of a NodePool that the deployed function puts to sleep and wakes. The tests run in order. */

const CLUSTER = { name: 'local', region: 'us-east-1' };
const clock = new MovableClock();
clock.set((Math.floor(systemClock() / 60_000) * 60_000 - 12 * 60_000) as EpochMs);
const folder = mkdtempSync(join(tmpdir(), 'berth-karpenter-'));
const kubeconfig = join(folder, 'kubeconfig');
/** It opens in twelve hours, and has a size that no command may show. */
const hour = new Date(clock.now() + 12 * 3_600_000).getUTCHours();
const schedules = [{ name: 'day', timezone: 'UTC', cron: `0 ${hour} * * *`, durationMinutes: 360, replicas: 7 }];
const POOL = { provider: 'karpenter', config: { nodepool: 'apps' }, sessions: 'none', schedules };
let eks: SimulatedEks;
let engine: Engine;
let karpenter: Karpenter;
let workloads: Deployments;

beforeAll(async () => {
  const access = { secretOf: (id: string) => (id === 'local' ? 'local' : undefined) };
  const nodegroups = [{ name: 'a', max: 5, desired: 1 }];
  eks = await startSimulatedEks({ clock: () => clock.now(), clusters: [{ ...CLUSTER, access, nodegroups }] });
  const options = { eks: eks.endpoints, functionClock: clock, schedules: true };
  engine = await startDeployedEngine({ jobs: ['node-scaler'], clusters: [CLUSTER] }, options);
  writeFileSync(kubeconfig, eks.kubernetes.kubeconfig());
  karpenter = new Karpenter(eks.cluster(), [{ name: 'apps' }]);
  workloads = new Deployments(eks.cluster(), [CONTROLLER, { name: 'web', replicas: 1, nodeSelector: IN_POOL }]);
  await pass(8);
});
afterAll(async () => {
  await engine?.stop();
  await eks?.close();
  rmSync(folder, { recursive: true });
});

async function pass(minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute++) {
    clock.set((clock.now() + 60_000) as EpochMs);
    await engine.eventSources.idle('NodeScaler');
    eks.settle();
    karpenter.advance();
    workloads.advance(clock.now());
  }
}

function berth(line: string) {
  const io = { env: engine.env, clock: () => clock.now(), sleep: () => pass(1) };
  const asAdministrator = /^(scaler|doctor)/.test(line) ? ['--kubeconfig', kubeconfig] : [];
  return berthCommandWith(io, [...line.split(' '), ...asAdministrator, '--prefix', 'Berth']);
}
const say = async (line: string) => (await berth(line)).out;
const put = (replicas: number) => eks.content.putGameServerNode({ name: 'apps', spec: { ...POOL, replicas } });
const findings = async (check: string) =>
  JSON.parse(await say('doctor --json')).findings.filter((one: { check: string }) => one.check === check);

test('doctor expects the rights to NodePools only with an object, and asks for no Auto Scaling group', async () => {
  expect(await findings('NodePool role')).toEqual([]);
  put(3);
  const mend = 'berth scaler manifests --karpenter | kubectl apply -f -';
  expect(await findings('NodePool role')).toMatchObject([{ outcome: 'problem', mend }]);
  expect(await say('scaler check')).toContain(`no permissions for NodePools: run ${mend}`);

  const printed = async (words: string[]) =>
    objectsIn((await berthCommandWith({ env: {} }, ['scaler', 'manifests', ...words])).out) as ObjectInput[];
  const [usual, all] = [await printed([]), await printed(['--karpenter'])];
  expect(all.slice(0, usual.length)).toEqual(usual);
  for (const object of all.slice(usual.length)) eks.cluster().content.add(`${object.kind.toLowerCase()}s`, object);
  expect(await findings('NodePool role')).toMatchObject([{ outcome: 'ok' }]);
  expect(await say('scaler check')).not.toContain('permissions for NodePools');
  expect([await findings('bounds'), await findings('other writers')]).toEqual([[], []]);
});

test('an awake pool has no target number, and its timetable does not change between sizes', async () => {
  await pass(2);
  expect(await say('status')).toMatch(/^apps +us-east-1\/local +awake +1 /m);
  expect(await say('scaler timetable')).toContain('apps: awake, no change in 7 days');
});

test('a sleeping pool is shown as asleep, with its savings in hours', async () => {
  put(0);
  await pass(8);
  expect(karpenter.machines.size).toBe(0);
  expect(await say('scaler status')).toMatch(/^apps +karpenter +asleep +0 .* AtTarget +awake at /m);
  expect(await say('why apps')).toMatch(/Its target is asleep.*which sets the target to awake\./s);
  const timetable = await say('scaler timetable --price 1');
  expect(timetable).toMatch(/apps: asleep, 14 changes.*asleep -> awake.*asleep for 126 of 168 hours \(75 %\)/s);
  expect(timetable).not.toMatch(/machine hours|cost|highest/);
  const [json] = JSON.parse(await say('scaler timetable --json')).clusters[0].pools;
  expect([json.hours, json.savings]).toEqual([{ awake: 42, asleep: 126 }, undefined]);
});

test('wake names a controller that is down, unless it wakes all', async () => {
  workloads.apply({ ...CONTROLLER, replicas: 0 });
  await pass(2);
  workloads.apply({ ...CONTROLLER, nodeSelector: { nowhere: 'true' } });
  await pass(1);
  const advice = /controller has no ready pod.*berth scaler wake --all/;
  expect(await berth('scaler wake apps')).toMatchObject({ status: 0, out: expect.stringMatching(advice) });
  expect(await say('scaler wake --all')).toMatch(
    /^apps: override manual asks for the NodePool to be awake until \w{3} \d{4}-.+\n$/,
  );
  expect(await berth('scaler wake apps --timeout 10s')).toMatchObject({
    status: 3,
    out: expect.stringMatching(/it is not awake: .*controller has no ready pod/),
    err: expect.stringMatching(advice),
  });
});

test('wake --wait returns once the pool is open and the controller runs, even without a machine', async () => {
  workloads.apply({ name: 'web', replicas: 0, nodeSelector: IN_POOL });
  workloads.apply({ ...CONTROLLER, replicas: 0 });
  await pass(2);
  workloads.apply(CONTROLLER);
  expect(await berth('scaler wake apps --wait')).toMatchObject({
    status: 0,
    out: expect.stringContaining('. It is awake'),
    err: expect.stringContaining('apps: awake\n'),
  });
  expect(karpenter.machines.size).toBe(0);
});

test('override and sleep confirm no number of nodes', async () => {
  expect(await say('scaler override apps --replicas 12 --for 1h --name big')).toContain('the NodePool to be awake');
  expect(await say('scaler sleep apps')).toMatch(/to be asleep until .*sets the target to awake: remove it/);
  await berth('scaler override apps --remove --name big');
  await pass(2);
});

test('a deleted object is shown until its pool is open, and both changes are stored events', async () => {
  eks.cluster().store.delete('gameservernodes', 'apps');
  expect(await say('scaler status')).toMatch(/Deleted.*apps: its NodePool apps is still closed.*kubectl patch/s);
  const closed = /NodePool apps launches no machines.*kubectl patch nodepool apps/;
  expect(await berth('scaler check')).toMatchObject({ status: 0, out: expect.stringMatching(closed) });
  expect(await findings('pools')).toContainEqual(expect.objectContaining({ message: expect.stringMatching(closed) }));
  await pass(2);
  expect(`${await say('scaler status')}${await say('scaler check')}`).not.toContain('NodePool');

  const until = new Date(clock.now() + 60_000).toISOString();
  const { events } = JSON.parse(await say(`events --group apps --until ${until} --json`)) as { events: HistoryEvent[] };
  const kinds = events.map(({ kind }) => kind).filter((kind) => kind.startsWith('nodepool-'));
  expect(kinds).toEqual(['nodepool-closed', 'nodepool-opened', 'nodepool-closed', 'nodepool-opened']);
  const messages = events.map(({ message }) => message).join('\n');
  expect(messages).toMatch(
    /changed its target from awake to asleep.*cordoned \(the target is asleep\)|cordoned \(the target is asleep\).*from awake to asleep/s,
  );
  expect(messages).not.toMatch(/target (is |from |to )?\d/);
});

test("check and doctor name a pool without a schedule that would take a sleeping group's pods", async () => {
  eks.content.putGameServerNode({
    name: 'a',
    spec: { replicas: 0, paused: true, sessions: 'none', provider: 'eks', config: { nodegroup: 'a' } },
  });
  expect(await say('scaler check')).not.toContain('has no valid schedule');
  workloads.apply({ name: 'free', replicas: 1 });
  await pass(2);
  const warning = /NodePool apps has no valid schedule, and may launch or keep machines at night for \S*free/;
  expect(await berth('scaler check')).toMatchObject({ status: 0, out: expect.stringMatching(warning) });
  expect(await findings('pools')).toContainEqual(expect.objectContaining({ message: expect.stringMatching(warning) }));
  put(0);
  expect(await say('scaler check')).not.toContain('has no valid schedule');
});
