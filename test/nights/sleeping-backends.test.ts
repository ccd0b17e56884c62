import { expect, it, onTestFinished } from 'vitest';
import { poolVerdicts } from '../../lib/cli/doctor/group-verdicts.ts';
import type { PoolCheck } from '../../lib/cli/scaler/check.ts';
import { NightBed } from './bed.ts';
import { MADE_UP } from './cases/apps.ts';
import { type App, CRITICAL, type Group, group, HOURS, inGroup, SAFE_TO_EVICT } from './night.ts';
import { kindsOfWarning } from './warnings.ts';

interface Layout {
  readonly groups: Readonly<Record<string, Group>>;
  /** Changes to the application `api`, which starts on the first node of the first group. */
  readonly api?: Partial<App>;
  /** The node group of the fleet, or null for a cluster without one. Default: `games`. */
  readonly fleetIn?: string | null;
  /** The group that has no GameServerNode. */
  readonly unscheduled?: string;
}

const KIND = 'sleeping-backend';
const ALWAYS: Group = { nodes: 1, replicas: 1 };
const until = (to: string, more: Partial<Group> = {}): Group =>
  group(1, 0, { schedules: [{ ...HOURS, to, replicas: 1 }], ...more });
const EQUAL = { backend: until('19:00'), games: until('19:00') };
const PINNED = inGroup('backend');

async function start({ groups, api = PINNED, fleetIn = 'games', unscheduled }: Layout): Promise<NightBed> {
  const bed = await NightBed.start({ name: KIND, source: MADE_UP, groups, apps: [{ name: 'api', on: [0], ...api }] });
  onTestFinished(() => bed.world.close());
  if (unscheduled !== undefined) bed.cluster.store.delete('gameservernodes', unscheduled);
  if (fleetIn !== null) bed.cluster.fleets.add({ name: 'arena', replicas: 2, ...inGroup(fleetIn) });
  bed.advanceTo(-0.5);
  return bed;
}

it.each<[string, Layout]>([
  ['both groups close together', { groups: EQUAL }],
  ['its group closes first', { groups: { ...EQUAL, games: until('20:00') } }],
  ['the games stay up', { groups: { ...EQUAL, games: ALWAYS } }],
  ['it shares a group with the games', { groups: { backend: until('19:00') }, fleetIn: 'backend' }],
  ['Berth does not scale the nodes of the games', { groups: EQUAL, unscheduled: 'games' }],
  ['a minimum keeps the games up', { groups: { backend: until('20:00'), games: until('19:00', { min: 1 }) } }],
  [
    'it moves to a group that closes with the games',
    { groups: { backend: until('19:00'), games: until('20:00') }, api: {} },
  ],
])('the check names a backend if %s', async (_, layout) => {
  expect(await (await start(layout)).check()).toMatch(/backend: warning: .* while games still run.*: default\/api\./);
});

it.each<[string, Layout]>([
  ['the cluster has no game server', { groups: EQUAL, fleetIn: null }],
  ['its group closes later', { groups: { ...EQUAL, backend: until('20:00') } }],
  ['its group stays up', { groups: { ...EQUAL, backend: ALWAYS } }],
  ['it moves to a group that stays up', { groups: { ...EQUAL, system: ALWAYS }, api: {} }],
  ['it moves to a group that closes later', { groups: { ...EQUAL, late: until('20:00') }, api: {} }],
  ['it may be interrupted', { groups: EQUAL, api: { annotations: SAFE_TO_EVICT } }],
  ['it is an add-on', { groups: EQUAL, api: { namespace: 'kube-system' } }],
  ['it is critical', { groups: EQUAL, api: { priority: CRITICAL } }],
  ["it is Agones's controller", { groups: EQUAL, api: { labels: { 'agones.dev/role': 'controller' } } }],
])('the check names no backend if %s', async (_, layout) => {
  expect(kindsOfWarning(await (await start(layout)).check('--json'))).not.toContain(KIND);
});

it('the check names the backends of groups that close on different days', async () => {
  const upOn = (days: string): Group =>
    group(1, 0, { schedules: [{ ...HOURS, days, from: '00:00', to: '24:00', replicas: 1, leadSeconds: 0 }] });
  const groups = { backend: upOn('Mon-Fri'), chat: upOn('Sat-Wed'), games: ALWAYS };
  const bed = await start({ groups });
  bed.workloads.apply({ name: 'chat', replicas: 1, ...inGroup('chat') });
  for (const minute of [-0.4, -0.3]) bed.advanceTo(minute);
  expect((await bed.check()).match(/(?<=a game's backend: )[\w/]+/g)).toEqual(['default/api', 'default/chat']);
});

it('the warning changes no exit status, reaches no status of a tick, and does not advise safe-to-evict', async () => {
  const bed = await start({ groups: EQUAL });
  const outcomes = await bed.tick();
  expect(outcomes.flatMap(({ status }) => status.degraded ?? [])).toEqual([]);
  expect(JSON.stringify(outcomes)).not.toContain('backend:');
  const { status, out } = await bed.scaler(['check']);
  expect([status, out.match(/.*default\/api.*/)?.[0]]).toEqual([0, expect.stringContaining('If games need them')]);
  expect(out).not.toContain('safe-to-evict');
});

it('berth doctor counts the warning as no problem', async () => {
  const { clusters } = JSON.parse(await (await start({ groups: EQUAL })).check('--json'));
  const backend = clusters[0].pools.find(({ object }: PoolCheck) => object === 'backend');
  const verdicts = poolVerdicts(backend, backend).filter(({ message }) => message.includes('default/api'));
  expect(verdicts).toMatchObject([{ outcome: 'warning' }]);
});
