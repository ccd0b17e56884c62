import { expect, it } from 'vitest';
import { CONTROLLER } from '../beds/scaler-karpenter.ts';
import { ZONES } from '../beds/scaler-workloads.ts';
import { ranged, startBeforeMorning } from './mornings.ts';
import { type App, COREDNS, type Group, group, inGroup } from './night.ts';
import { WAKES } from './play.ts';

const WEB: App = { name: 'web', replicas: 4, cpu: 1000 };
const PINNED = { ...WEB, ...inGroup('workers') };
const SYSTEM: Group = { nodes: 1, replicas: 1 };
const IDLE = ranged(0);
const IN_USE = { ...IDLE, nodes: 1 };
const workers = ranged(2);
const tainted = (effect: 'NoSchedule' | 'PreferNoSchedule'): Group => ({
  ...IDLE,
  taints: [{ key: 'gpu', value: 'true', effect }],
});

type Layout = [title: string, groups: Record<string, Group>, apps?: App[]];

/** Runs the check by day, and plays the morning. Returns whether `gpu` was warned of, and whether it launched a machine. */
async function checkAndPlay(groups: Record<string, Group>, apps = [WEB], hasNodePool = false) {
  const { bed, sleep, play, cloud } = await startBeforeMorning({ groups, apps, hasNodePool });
  if (hasNodePool) bed.cluster.content.remove('gameservernodes', 'apps');
  await bed.tick();
  const warned = (await bed.check()).match(/\w+(?=: warning: each morning, this group will launch)/g) ?? [];
  await sleep();
  expect(cloud('gpu').desired).toBe(0);
  await play(WAKES, WAKES + 5);
  const early = cloud('gpu').desired;
  await play(WAKES + 9, WAKES + 11);
  return { warned: [...warned], launches: early + cloud('gpu').desired > 0 };
}

it.each<Layout>([
  ['it is older than the main group', { workers, gpu: IDLE }],
  ['only CoreDNS may run on it', { workers, gpu: IDLE }, [PINNED]],
  ['the older main group has an exact size', { apps: group(2, 0), gpu: IDLE }],
  ['the pods have already landed on it', { workers, gpu: IN_USE }, [PINNED, { name: 'coredns', on: [2, 2] }]],
  ['it is there for overflow', { apps: group(2, 0), gpu: IN_USE }, [{ ...WEB, replicas: 3, cpu: 3000 }]],
  ['its taint is only a preference', { workers, gpu: tainted('PreferNoSchedule') }],
  ['a younger idle group leaves the pods to it', { workers, gpu: IDLE, spare: IDLE }],
  ['a group that stays up has too little room', { workers, gpu: IDLE, system: SYSTEM }],
  ['an older group with a range is tainted', { workers, gpu: IDLE, batch: tainted('NoSchedule') }],
])('the check warns of a group that then launches a machine, if %s', async (_, groups, apps) => {
  expect(await checkAndPlay(groups, apps)).toEqual({ warned: ['gpu'], launches: true });
});

it.each<Layout>([
  ['it is tainted', { workers, gpu: tainted('NoSchedule') }],
  ['it opens ten minutes later', { workers, gpu: ranged(0, { from: '08:10' }) }],
  ['it opens two hours earlier', { workers, gpu: ranged(0, { from: '06:00' }) }],
  ['it is paused', { workers, gpu: { ...IDLE, paused: true } }],
  ['the main group is paused', { workers: { ...workers, paused: true }, gpu: IDLE }],
  [
    'a budget keeps the pods running',
    { workers: { ...workers, ignoreBudgetsAtZero: false }, gpu: IDLE },
    [{ name: 'coredns', on: [0, 1], minAvailable: 2 }],
  ],
  ['the older main group has a range', { apps: workers, gpu: IDLE }],
  ['CoreDNS moves to a group that stays up', { workers, gpu: IDLE, system: SYSTEM }, [PINNED]],
  [
    'a night group takes CoreDNS',
    { workers, gpu: IDLE, night: { ...ranged(1, { from: '19:10', to: '09:00' }), nodes: 0 } },
    // The architecture of an empty group is unknown, so the check cannot tell that it meets the affinity of EKS's CoreDNS.
    [PINNED, { ...COREDNS, minAvailable: undefined, nodeAffinity: { 'kubernetes.io/os': ['linux'] } }],
  ],
  ['the pods wait for a group that still sleeps', { workers, gpu: IDLE, late: ranged(1, { from: '12:00' }) }],
])('the check is silent about a group that then launches nothing, if %s', async (_, groups, apps) => {
  expect(await checkAndPlay(groups, apps)).toEqual({ warned: [], launches: false });
});

it.each<Layout>([
  ['it is the only group', { gpu: { ...IDLE, nodes: 2 } }],
  ['it has a floor', { workers, gpu: ranged(1) }],
  ['no group has a floor', { workers: { ...IDLE, nodes: 2 }, gpu: IDLE }],
  ['it has a pod of its own', { workers, gpu: IN_USE }, [WEB, { name: 'model', ...inGroup('gpu') }]],
])('the check is silent about a machine that a group needs, because %s', async (_, groups, apps) => {
  expect(await checkAndPlay(groups, apps)).toEqual({ warned: [], launches: true });
});

it('the check is silent if a NodePool without a schedule takes the pods at night', async () => {
  const controller = { ...CONTROLLER, ...inGroup('system') };
  const seen = await checkAndPlay({ workers, gpu: IDLE, system: SYSTEM }, [WEB, controller], true);
  expect(seen).toEqual({ warned: [], launches: false });
});

it.each([
  ['a range', workers, 'so that workers is older'],
  ['an exact size', group(2, 0), 'ten minutes later'],
])(
  'beside a group with %s, the warning names the pods and two remedies, and changes no exit status',
  async (_, main, remedy) => {
    const { bed } = await startBeforeMorning({ groups: { workers: main, gpu: IDLE }, apps: [PINNED] });
    const { status, out } = await bed.scaler(['check']);
    expect(out).toMatch(new RegExp(`workers could run: kube-system/coredns\\. .*overflow, taint it.*${remedy}`));
    expect(status).toBe(0);
  },
);

it('a self-managed group is told to declare its taint, and the warning then ends', async () => {
  const { bed } = await startBeforeMorning({ groups: { workers: group(2, 0) }, apps: [WEB] });
  bed.world.outside.groups.add({ name: 'gpu', cluster: 'game', zones: ZONES, max: 10, desired: 0 });
  const check = (more: object) => {
    const config = { autoScalingGroup: 'gpu', ...more };
    const spec = { replicas: 0, schedules: IDLE.schedules, sessions: 'none', provider: 'asg', config };
    bed.cluster.content.putGameServerNode({ name: 'gpu', spec });
    return bed.check();
  };
  expect(await check({})).toContain('list the taint in config.taints');
  expect(await check({ taints: 'gpu' })).not.toContain('will launch machines');
});

it.each([
  ['1', false],
  ['0', true],
])('a pod without a nodeSelector requests %s GPUs, so the launch is needless: %s', async (gpus, isNeedless) => {
  const { bed } = await startBeforeMorning({ groups: { workers, gpu: IN_USE }, apps: [{ name: 'model', on: [2] }] });
  const { store, content } = bed.cluster;
  const containers = [{ name: 'model', resources: { requests: { 'nvidia.com/gpu': gpus } } }];
  for (const { metadata } of store.list('pods', 'default'))
    content.change('pods', metadata.name, (pod) => ({ ...pod, spec: { ...pod.spec, containers } }), 'default');
  expect((await bed.check()).includes('will launch machines')).toBe(isNeedless);
});
