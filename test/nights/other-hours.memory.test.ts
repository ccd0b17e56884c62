import { expect, it } from 'vitest';
import { ranged, startBeforeMorning } from './mornings.ts';
import { type App, type Group, group, inGroup } from './night.ts';

const WEB: App = { name: 'web', on: [0], cpu: 500 };
const STAYS_UP: Group = { nodes: 1, replicas: 1, maxReplicas: 10 };
const EARLY = ranged(0, { to: '17:00' });
const OFFICE = ranged(1);

async function check(home: Group, other: Group, app = WEB) {
  const { bed } = await startBeforeMorning({ groups: { home, other }, apps: [app] });
  return bed.scaler(['check']);
}

it.each([
  ['closes earlier', OFFICE, EARLY],
  ['stays up', OFFICE, STAYS_UP],
  ['sleeps, unlike their own', STAYS_UP, OFFICE],
  ['sleeps, while their own has an exact size', { nodes: 1, replicas: 1 }, OFFICE],
])(
  'the check names the pods that a shortage would move to a group that %s, and exits with 0',
  async (_, home, other) => {
    const { status, out } = await check(home, other);
    expect(out).toMatch(/home: warning: .*can move pods to other, .*applies to default\/web\. .*nodeSelector.*taint/);
    expect(status).toBe(0);
  },
);

it.each<[string, Group, App?]>([
  ['has the same hours', OFFICE],
  [
    'has them, but is kept awake for a while',
    {
      ...OFFICE,
      overrides: [
        { name: 'late', start: '2026-01-19T00:00:00Z', end: '2026-01-22T00:00:00Z', replicas: 1, floor: true },
      ],
    },
  ],
  ['cannot grow', group(1, 1)],
  ['is tainted', { ...EARLY, taints: [{ key: 'ci', value: 'true', effect: 'NoSchedule' }] }],
  ['does not meet their selector', STAYS_UP, { ...WEB, ...inGroup('home') }],
])('the check is silent about that if the other group %s', async (_, other, app) => {
  const { status, out } = await check(OFFICE, other, app);
  expect([status, out]).toEqual([0, expect.not.stringContaining('can move pods')]);
});
