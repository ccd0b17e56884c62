import { expect, it, onTestFinished } from 'vitest';
import { CONTROLLER, IN_POOL } from '../beds/scaler-karpenter.ts';
import { NightBed } from './bed.ts';
import { MADE_UP } from './cases/apps.ts';
import { type App, COREDNS, type Group, group, inGroup, type Night, SAFE_TO_EVICT } from './night.ts';
import { type Played, play } from './play.ts';

const AGENT: App = {
  name: 'agent',
  namespace: 'ci',
  kind: 'none',
  restartPolicy: 'Never',
  startsOnce: true,
  labels: { 'jenkins/label': 'maven' },
  ...inGroup('agents'),
};
const QUICK = { loadBalancerSeconds: 0, drainJobsSeconds: 1200 };
const OWN_OR_SHARED: [string, Partial<Group>][] = [
  ['an ordinary group', {}],
  ['a shared group', { clusterAutoscaler: true }],
];

/** An agent and a proxy in different namespaces and groups, which close together. */
function evening(agent: App, agents: Partial<Group> = {}, more: Partial<Night> = {}): Promise<Played> {
  return play({
    ...more,
    name: 'jenkins',
    source: MADE_UP,
    groups: { services: group(2, 0, QUICK), agents: group(1, 0, { ...QUICK, ...agents }) },
    apps: [
      { ...COREDNS, minAvailable: undefined },
      { name: 'proxy', namespace: 'cache', on: [0, 1], ...inGroup('services') },
      agent,
    ],
  });
}

it('a build of Jenkins keeps its proxy in another namespace, and the cluster sleeps after it', async () => {
  const { harm, alarms, machines, minutes } = await evening({ ...AGENT, work: [10, 10], uses: 'proxy' });
  expect([harm, alarms, machines.night]).toEqual([[], [], 0]);
  expect(minutes).toBeLessThan(20);
});

it('another pod without an owner does not keep that proxy', async () => {
  const { harm } = await evening({ ...AGENT, labels: {}, work: [10, 10], uses: 'proxy' });
  expect(harm).toEqual([expect.stringContaining('agent without proxy')]);
});

it('an idle agent keeps all draining nodes for drainJobsSeconds, and the check says so', async () => {
  const { alarms, machines, machineMinutes, minutes, warnings } = await evening(AGENT);
  expect([alarms, machines.night]).toEqual([[], 0]);
  expect(machineMinutes).toBeGreaterThanOrEqual(3 * 20);
  expect(minutes).toBeLessThan(30);
  expect(warnings).toContain('lasting-work');
});

it.each(OWN_OR_SHARED)(
  'a build that is older than drainJobsSeconds keeps its proxy while its node in %s drains',
  async (_, more) => {
    const build: App = { ...AGENT, on: [2, 3], work: [90, 10], uses: 'proxy' };
    expect((await evening(build, { ...group(2, 0), min: 1, ...more })).harm).toEqual([]);
  },
);

it.each<[string, Pick<Night, 'hasNodePool'>, Partial<Group>, Partial<App>]>([
  ['is shared with Cluster Autoscaler', {}, { clusterAutoscaler: true }, {}],
  ['is a NodePool', { hasNodePool: true }, {}, { nodeSelector: IN_POOL }],
])('such a build keeps its proxy until the cordon, if its group %s', async (_, night, agents, place) => {
  const build: App = { ...AGENT, work: [90, 10], uses: 'proxy', ...place };
  expect((await evening(build, agents, night)).harm).toEqual([]);
});

it.each([5, 15, 90])('a build that began %i minutes ago keeps its proxy if a minimum keeps its node', async (age) => {
  expect((await evening({ ...AGENT, work: [age, 10], uses: 'proxy' }, { min: 1 })).harm).toEqual([]);
});

it.each(OWN_OR_SHARED)(
  'an idle agent that the minimum of %s keeps delays only the first step of another group, and the check says so',
  async (_, more) => {
    const { machines, minutes, warnings } = await play({
      name: 'jenkins',
      source: MADE_UP,
      groups: {
        services: group(3, 1, { ...QUICK, maxReplicas: 3 }),
        agents: group(1, 0, { ...QUICK, min: 1, ...more }),
      },
      apps: [{ name: 'shop', on: [0, 1, 2], ...inGroup('services') }, AGENT],
    });
    expect(machines.night).toBe(2);
    expect(minutes).toBeGreaterThan(20);
    expect(minutes).toBeLessThan(40);
    expect(warnings).toContain('lasting-work');
  },
);

it.each(OWN_OR_SHARED)("so does one on the node that %s keeps for Karpenter's controller", async (_, more) => {
  const bed = await NightBed.start({
    name: 'jenkins',
    source: MADE_UP,
    groups: { services: group(3, 1, { ...QUICK, maxReplicas: 3 }), agents: group(1, 0, { ...QUICK, ...more }) },
    hasNodePool: true,
    apps: [{ name: 'shop', on: [0, 1, 2], ...inGroup('services') }, { ...CONTROLLER, ...inGroup('agents') }, AGENT],
  });
  onTestFinished(() => bed.world.close());
  bed.cluster.content.change('gameservernodes', 'apps', (one) => ({ ...one, spec: { ...one.spec, replicas: 1 } }));
  for (let minute = 0; minute < 39; minute += 0.5) {
    bed.advanceTo(minute);
    if (Number.isInteger(minute)) await bed.tick();
  }
  expect([bed.workloads.available(bed.workloads.named('agent')), bed.machines()]).toEqual([1, 2]);
});

it('the check warns of an idle agent whose node a minimum keeps', async () => {
  expect((await evening(AGENT, { min: 1 })).warnings).toContain('lasting-work');
});

it('an idle agent that is safe to evict delays nothing', async () => {
  const { machines, minutes, warnings } = await evening({ ...AGENT, annotations: SAFE_TO_EVICT });
  expect([machines.night, warnings]).toEqual([0, []]);
  expect(minutes).toBeLessThan(10);
});
