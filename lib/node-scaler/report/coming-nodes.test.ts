import { expect, test } from 'vitest';
import {
  aGroup,
  ago,
  aPendingPod,
  aPoolState,
  aSnapshot,
  aSpec,
  instanceOn,
  nodesInZones,
} from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { planTick, type TickPlan } from '../plan/plan.ts';
import type { Group, Ledger, ObservedNode, ObservedPod } from '../state/observation.ts';
import { reportPods } from './pending-pods.ts';

interface Scene {
  /** One letter for the zone of each machine. The first three have nodes. */
  readonly zones?: string;
  readonly fourthNode?: Partial<ObservedNode>;
  readonly group?: Partial<Group>;
  readonly spec?: object;
  readonly pod?: ObservedPod;
  readonly ledger?: Partial<Ledger>;
  readonly plan?: (plan: TickPlan) => Partial<TickPlan>;
}

const waitsFor = (volumeZones: string[] | undefined, fields: Partial<ObservedPod> = {}) =>
  aPendingPod('db', { hasClaim: true, ...fields }, { volumeZones, since: ago(30) });

/** The message of `PodsPending`. By default, a group of exactly three nodes has none in zone c, for which a pod waits. */
function message({ zones = 'aab', pod = waitsFor(['c']), ...scene }: Scene): string | undefined {
  const all = nodesInZones(zones).map((node, at) => ({ ...node, ...(at === 3 && scene.fourthNode) }));
  const names = all.map(({ name }) => name);
  const enabled = ['a', 'b', 'c'];
  const ofInstances = new Map(names.map((name, at) => [instanceOn(name), zones.charAt(at)]));
  const state = aPoolState({
    spec: aSpec({ replicas: 3, ...scene.spec }),
    group: aGroup(names, { launchZones: enabled, zones: { enabled, ofInstances }, ...scene.group }),
    ledger: { version: 1, pendingDeletions: [], ...scene.ledger },
    memory: { podsWaitSince: ago(30) },
    snapshot: aSnapshot({ nodes: scene.fourthNode ? all : all.slice(0, 3), pods: [pod] }),
  });
  const plan = planTick(state, cronTimes);
  return reportPods(state, { ...plan, ...scene.plan?.(plan) }, new Map()).findings[0]?.message;
}

const drainOfFourth =
  (getsSuccessor: boolean) =>
  ({ pool }: TickPlan): Partial<TickPlan> => ({
    planned: pool.nodes.slice(3).map((node) => ({ kind: 'remove', node, getsSuccessor })),
  });
const DRAINS = { zones: 'aabc', fourthNode: { unschedulable: true }, plan: drainOfFourth(true) };
const RELEASED = { plan: () => ({ rebalancing: { released: 'i-2', count: 0, at: ago(1), awaitedAt: ago(1) } }) };
const unjoinedFor = (minutes: number): Scene => ({
  zones: 'aabc',
  ledger: { unjoined: [{ instance: 'i-4', since: ago(minutes) }] },
});

test('PodsPending says that a successor follows the drain of the node in the zone', () => {
  expect(message(DRAINS)).toMatch(/The volume is in c\. Berth is draining a node there, .* its successor$/);
});

test.each<[string, Scene]>([
  ['it has been ordered', { group: { desired: 4 } }],
  ['it has been launched', unjoinedFor(14)],
  ['its node is not ready yet', { zones: 'aabc', fourthNode: { ready: false, createdAt: ago(1) } }],
  ['its node has room, and has only just joined', { zones: 'aabc', fourthNode: { createdAt: ago(1) } }],
  ['Auto Scaling does not say in which zone', { zones: 'aabc', group: { zones: undefined } }],
  ['the pod could also use another zone', { zones: 'aabc', pod: waitsFor(['b', 'c']) }],
])('PodsPending says that a successor is on its way if %s', (_, scene) => {
  expect(message(scene)).toMatch(/c\. A successor or another node is on its way$/);
});

test.each<[string, Scene]>([
  ['the pod waits for the emptiest zone', RELEASED],
  ['the zone of its volume is no longer read', { ...RELEASED, pod: waitsFor(undefined) }],
])('PodsPending names the released machine if %s', (_, scene) => {
  expect(message(scene)).toMatch(/\. Berth has released machine i-2 from scale-in protection, .* has capacity$/);
});

test.each<[string, Scene, string?]>([
  ['nothing is under way', {}],
  ['the drained node gets no successor', { ...DRAINS, plan: drainOfFourth(false) }],
  ['the successor has started in another zone', { zones: 'aabb' }],
  ['it has not joined within joinSeconds', unjoinedFor(15)],
  [
    'the node in its zone has just come under DiskPressure',
    { zones: 'aabc', fourthNode: { conditions: [{ type: 'DiskPressure', status: 'True', since: ago(6) }] } },
  ],
  ['launches are failing', { group: { desired: 4, shortage: 'no capacity' } }],
  ['launches are suspended', { group: { desired: 4, replacementSuspended: ['Launch'] } }],
  ['the group has only one zone', { zones: 'cccc', group: { launchZones: ['c'] } }],
  ['the rebalancing is for another zone', { ...RELEASED, pod: waitsFor(['b']) }],
  ['it is for a pod with a volume, and this has none', { ...RELEASED, pod: waitsFor(undefined, { hasClaim: false }) }],
  [
    'the pod fits on no node',
    { ...RELEASED, pod: waitsFor(['c'], { requests: { cpu: 9000, memory: 0 } }) },
    'too small',
  ],
])('PodsPending gives its usual advice if %s', (_, scene, advice = 'raise replicas') => {
  expect(message(scene)).toContain(advice);
});
