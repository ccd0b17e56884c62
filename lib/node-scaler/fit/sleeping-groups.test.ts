import { expect, test } from 'vitest';
import { aGroup, ago, anOfficeSpec, aPendingPod, aSpec, NOW } from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import { findSleepingGroups } from './sleeping-groups.ts';

test.each([
  [true, ['younger']],
  [false, []],
])('if a waking group is out of capacity (%s), these groups may take its pods: %j', (outOfCapacity, expected) => {
  const spec = anOfficeSpec();
  const groups = [
    { name: 'older', spec },
    { name: 'waking', spec, group: aGroup([], { outOfCapacity }), memory: { asleep: { at: ago(2) } } },
    { name: 'younger', spec },
    { name: 'exact', spec: anOfficeSpec({ maxReplicas: 1 }) },
    { name: 'always', spec: aSpec({ maxReplicas: 10 }) },
  ];
  expect(findSleepingGroups(groups, NOW, cronTimes)).toMatchObject([{ object: 'waking', ignoredBy: expected }]);
});

test('a pod waits for a sleeping group only if that has the zone of its volume', () => {
  const evening = { name: 'evening', spec: anOfficeSpec({ from: '17:00' }), group: aGroup([], { launchZones: ['a'] }) };
  const [sleeper] = findSleepingGroups([evening, { name: 'day', spec: aSpec() }], NOW, cronTimes);
  expect(['a', 'b'].map((zone) => sleeper?.wouldRun(aPendingPod('db', {}, { volumeZones: [zone] })))).toEqual([
    true,
    false,
  ]);
});

const GPU = 'eks.amazonaws.com/instance-gpu-name';
const naming = (key: string, value: string) => [{ key, operator: 'In', values: [value] }];

test.each([
  ['names that GPU', [], naming(GPU, 'l40s'), 1, false],
  ['names that GPU, but is at zero too', [], naming(GPU, 'l40s'), 0, true],
  ['names another GPU', [], naming(GPU, 't4'), 1, true],
  ['only rules out another GPU', [], [{ key: GPU, operator: 'NotIn', values: ['k80'] }], 1, true],
  ['names no GPU', [], [], 1, true],
  ['names that GPU, as the sleeping one does', naming(GPU, 'l40s'), naming(GPU, 'l40s'), 1, true],
])(
  'whether a pod that selects a GPU waits for a sleeping NodePool, if another %s',
  (_, own, others, replicas, waits) => {
    const poolWith = (requirements: object[]) =>
      ({ template: { labels: {}, taints: [], chosenPrefix: 'eks.amazonaws.com/instance-', requirements } }) as never;
    const groups = [
      { name: 'evening', spec: anOfficeSpec({ from: '17:00' }), karpenter: poolWith(own) },
      { name: 'other', spec: aSpec({ replicas }), karpenter: poolWith(others) },
    ];
    const [sleeper] = findSleepingGroups(groups, NOW, cronTimes);
    expect(sleeper?.wouldRun(aPendingPod('model', {}, { nodeSelector: { [GPU]: 'l40s' } }))).toBe(waits);
  },
);
