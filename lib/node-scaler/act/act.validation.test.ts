import { expect, it } from 'vitest';
import {
  aCordonedNode,
  aDrainingNode,
  aGamePod,
  aGroup,
  ago,
  aServer,
  aSpec,
  NOW,
  OBJECT,
} from '../../../test/beds/scaler-plain.ts';
import type { PoolNode } from '../state/node-pool.ts';
import { type Group, type ObservedNode, POD_ANNOTATIONS } from '../state/observation.ts';
import type { PodsAndServers } from '../state/sessions.ts';
import { rejectClearAnnotations, rejectRemoval, rejectTermination, rejectUncordon } from './validation.ts';

it('a node whose termination has just been announced is not uncordoned', () => {
  const fresh = aCordonedNode('n1', 10, {
    taints: [{ key: 'aws-node-termination-handler/spot-itn', effect: 'NoSchedule' }],
  });
  expect(rejectUncordon(fresh, aDrainingNode('n1'), OBJECT)).toBe('its termination has been announced');
});

it.each<[string, boolean, Partial<PoolNode>, number]>([
  ["somebody else's", true, { ours: false }, 10],
  ["Berth's", false, { ours: true }, 10],
  ['a newer one than planned', false, { ours: false }, 1],
  ['new since the plan', false, { ours: false, node: aCordonedNode('n1', 10, { unschedulable: false }) }, 10],
])('a node whose cordon is %s loses its annotations: %s', (_, isCleared, planned, minutes) => {
  expect(rejectClearAnnotations(aCordonedNode('n1', minutes), aDrainingNode('n1', 10, planned))).toBe(
    isCleared ? undefined : 'it is cordoned',
  );
});

const JOB = { pods: [aGamePod('n1', { labels: {}, ownerKind: 'Job' })] };
const KEPT = { annotations: { ...aCordonedNode('n1').annotations, [POD_ANNOTATIONS.doNotDisrupt]: 'true' } };
const FAILED = { ready: false, conditions: [{ type: 'Ready', status: 'Unknown', since: ago(60) }] };
const STRANDED = { pods: [aGamePod('n1', { name: 'g1' })], servers: [{ ...aServer('g1', 'n1'), deleting: true }] };
const GAMES = 'games are running on it';

it.each<[string, string | undefined, Partial<ObservedNode>, Partial<PodsAndServers>, boolean, object]>([
  ['runs a Job', 'work is running on it', {}, JOB, true, {}],
  ['runs a Job on a machine that is ending', undefined, {}, JOB, false, {}],
  ['has run a Job for drainJobsSeconds', undefined, {}, JOB, true, { drainJobsSeconds: 600 }],
  ['is marked do-not-disrupt', 'it must not be disrupted', KEPT, {}, true, {}],
  ['is marked do-not-disrupt on a machine that is ending', undefined, KEPT, {}, false, {}],
  ['has a session', GAMES, {}, { servers: [aServer('g1', 'n1', 'Allocated')] }, true, {}],
  ['has no session of its own', undefined, {}, { servers: [aServer('g1', 'n2', 'Allocated')] }, true, {}],
  ['has the pod of a deleted server', GAMES, {}, STRANDED, true, { replaceNotReady: true }],
  ['has failed with such a pod', undefined, FAILED, STRANDED, true, { replaceNotReady: true }],
  ['has failed with such a pod, and is not to be replaced', GAMES, FAILED, STRANDED, true, { replaceNotReady: false }],
])('the removal of a node that %s meets the objection: %s', (_, reason, fields, load, live, extra) => {
  const state = { object: OBJECT, spec: aSpec({ drainJobsSeconds: 3600, ...extra }), now: NOW };
  const [fresh, planned] = [aCordonedNode('n1', 10, fields), aDrainingNode('n1', 10, { live })];
  expect(rejectRemoval(fresh, { pods: [], servers: [], ...load }, planned, state)).toBe(reason);
});

const PARTS = {
  parts: new Map([
    ['a', aGroup(['n1'])],
    ['b', aGroup(['n2'], { min: 1 })],
  ]),
};

it.each<[string, string, string | undefined, Partial<Group>]>([
  ['i-1', 'is busy', 'the provider is changing the group', { busy: true }],
  ['i-1', 'has it in a part above its minimum', undefined, PARTS],
  ['i-2', 'has it in a part at its minimum', 'the group is at its minimum of 1', PARTS],
])('the termination of %s in a group that %s meets the objection: %s', (instance, _, reason, fields) => {
  expect(rejectTermination(instance, aGroup(['n1', 'n2'], fields))).toBe(reason);
});
