import { expect, test } from 'vitest';
import {
  aGroup,
  ago,
  anOfficeSpec,
  aPendingPod,
  aPoolState,
  aSnapshot,
  aSpec,
  NOW,
  nodesInZones,
} from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { areProbedByOlderGroups, findPodsOfOlderGroups } from './older-groups.ts';

const OFFICE = anOfficeSpec();
const ALWAYS = aSpec({ maxReplicas: 10 });
const SHORT = { outOfCapacity: true, shortage: 'no capacity' };
const shortAt = (at: number) => ({ podDemand: { asked: [], shortAt: at } });

/** The first of some minutes at which the younger group grows for a pod. `volume` is its zone, or `?` if that is unknown. */
function minutesOfWait({ older = OFFICE, own = OFFICE, cloud = {}, volume = '', zones = 'ab', memory = {} }) {
  const nodes = nodesInZones(zones);
  const group = aGroup(
    nodes.map(({ name }) => name),
    { launchZones: ['a', 'b'], ...cloud },
  );
  return [1, 3, 4, 14, 15].find((minutes) => {
    const volumeZones = /\w/.test(volume) ? [volume] : undefined;
    const pods = [aPendingPod('app', { hasClaim: volume !== '' }, { since: ago(minutes), volumeZones })];
    const state = aPoolState({
      spec: own,
      group: aGroup([], { launchZones: ['a', 'b'] }),
      snapshot: aSnapshot({ nodes, pods }),
      memory: { podsWaitSince: ago(minutes) },
      olderWithMaxReplicas: [{ object: 'older', spec: older, group, memory, ledger: aPoolState().ledger }],
    });
    return findPodsOfOlderGroups([{ pods }], state, cronTimes).size === 0;
  });
}

test.each([
  [15, 'has capacity', {}],
  [1, 'is full', { cloud: { max: 2 } }],
  [1, 'is short, and both sleep tonight', { cloud: SHORT }],
  [4, 'is short, and neither sleeps', { cloud: SHORT, older: ALWAYS, own: ALWAYS }],
  [15, 'is short, and only it stays up', { cloud: SHORT, older: ALWAYS }],
  [15, 'is short, and only it sleeps', { cloud: SHORT, own: ALWAYS }],
  [15, 'has reached a quota', { cloud: { shortage: 'quota' } }],
  [4, 'may miss the zone of a volume', { volume: 'a' }],
  [4, 'may miss it after a shortage', { volume: 'a', memory: shortAt(NOW) }],
  [15, 'has only that zone', { volume: 'a', cloud: { launchZones: ['a'] } }],
  [4, 'has only that zone, but has reached a quota', { volume: 'a', cloud: { launchZones: ['a'], shortage: 'quota' } }],
  [1, 'lacks that zone', { volume: 'b', cloud: { launchZones: ['a'] } }],
])('a group grows for a pod in minute %i if the older group %s', (expected, _, settings) => {
  expect(minutesOfWait(settings)).toBe(expected);
});

test.each([
  [4, 'has capacity', {}],
  [15, 'is short', { cloud: SHORT }],
  [15, 'lists a group that is short', { cloud: { parts: new Map([['spot', aGroup([], SHORT)]]) } }],
  [15, 'was short while the pod waited', { memory: shortAt(ago(2)) }],
  [4, 'was short before that', { memory: shortAt(ago(20)) }],
  [15, 'gets its machines only in other zones', { zones: 'bb' }],
  [15, 'is short, and has every zone that the volume could be in', { cloud: SHORT, volume: '?' }],
  [4, 'is short, and may lack its zone', { cloud: { ...SHORT, launchZones: ['a'] }, volume: '?' }],
])('a group with other hours grows for a database in minute %i if the older group %s', (expected, _, settings) => {
  expect(minutesOfWait({ older: ALWAYS, volume: 'a', ...settings })).toBe(expected);
});

const PROBE = { zones: ['a'], count: 0, at: NOW };

test.each([
  ['stays up longer', true, ALWAYS, PROBE],
  ['sleeps sooner', false, anOfficeSpec({ to: '13:00' }), PROBE],
  ['has the same hours', false, OFFICE, PROBE],
  ['has ended its probes', false, ALWAYS, undefined],
])('a group leaves the probes of a zone to an older one that %s: %s', (_, expected, spec, probe) => {
  const pods = [aPendingPod('db', { hasClaim: true })];
  const memory = { podDemand: { asked: [], givenUp: { count: 1, newest: NOW, most: 10, probe } } };
  const older = { object: 'older', spec, group: aGroup([]), memory, ledger: aPoolState().ledger };
  const state = aPoolState({ spec: OFFICE, snapshot: aSnapshot({ pods }), olderWithMaxReplicas: [older] });
  expect(areProbedByOlderGroups(new Set(pods), state, cronTimes)).toBe(expected);
});
