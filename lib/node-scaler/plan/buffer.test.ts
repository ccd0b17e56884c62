import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  aCordonedNode,
  aGamePod,
  aGroup,
  ago,
  aNode,
  aPoolState,
  aServer,
  aSnapshot,
  aSpec,
} from '../../../test/beds/scaler-plain.ts';
import { cronTimes } from '../../cron/croner.ts';
import type { ObservedGameServer, ObservedPod, PoolState } from '../state/observation.ts';
import { planTick } from './plan.ts';

const many = <T>(count: number, make: (at: number) => T) => Array.from({ length: count }, (_, at) => make(at));
const servers = (count: number, state: string, node = 'n1', more: Partial<ObservedGameServer> = {}) =>
  many(count, (at) => ({ ...aServer(`${state}-${node}-${at}`, node, state), ...more }));
const waiting = (count: number, minutes = 1) =>
  many(count, () =>
    aGamePod('', { nodeName: undefined, waiting: { since: ago(minutes), nodeSelector: {}, tolerations: [] } }),
  );

interface Given {
  readonly servers?: readonly (readonly ObservedGameServer[])[];
  readonly pods?: readonly ObservedPod[];
  readonly spec?: object;
  readonly active?: number;
  readonly state?: Partial<PoolState>;
}

/** Plans for the active nodes n1 and n2 of four places each, and the draining node n0. */
function plan(buffer: object, { servers: all = [], pods = [], spec, active = 2, state }: Given = {}) {
  const nodes = [aCordonedNode('n0'), ...many(active, (at) => aNode(`n${at + 1}`))];
  const poolState = aPoolState({
    spec: aSpec({ replicas: 0, buffer: { placesPerNode: 4, holdDownSeconds: 0, ...buffer }, ...spec }),
    snapshot: aSnapshot({ nodes, pods, gameServers: all.flat() }),
    group: aGroup(nodes.map(({ name }) => name)),
    ...state,
  });
  return planTick(poolState, cronTimes);
}

const played = (count: number) => servers(count, 'Allocated');
const deleted = (minutes: number) => servers(4, 'Shutdown', 'n1', { deleting: true, deletedAt: ago(minutes) });

test.each<[string, object, Given, string]>([
  [
    'a fixed number of spare servers',
    { places: 3 },
    { servers: [played(6), servers(2, 'Ready')] },
    '6 sessions + 3 = 9 places, 4 per node: 3',
  ],
  [
    'a percentage of all servers',
    { percent: 20, placesPerNode: 8 },
    { servers: [played(50)] },
    '50 sessions + 13 = 63 places, 8 per node: 8',
  ],
  ['the larger of places and percent', { places: 8, percent: 20 }, { servers: [played(5)] }, '5 sessions + 8 ='],
  [
    'one spare server if percent has no sessions to apply to',
    { percent: 20 },
    {},
    '0 sessions + 1 = 1 places, 4 per node: 1',
  ],
  [
    'starting servers, but no broken ones',
    { places: 1 },
    { servers: [servers(3, 'Scheduled'), servers(5, 'Unhealthy')] },
    '+ 3 servers',
  ],
  ['pods that have waited for 30 s', { places: 2 }, { pods: [...waiting(4, 0.5), ...waiting(3, 0.4)] }, '+ 4 servers'],
  [
    'no Pending pod that will get the room of a terminating server',
    { places: 2 },
    { servers: [deleted(1.9)], pods: waiting(4) },
    '+ 2 =',
  ],
  [
    'a Pending pod for which no room is about to come free',
    { places: 2 },
    { servers: [deleted(2)], pods: waiting(4) },
    '+ 4 servers',
  ],
  [
    'sessions on draining nodes only for its percentage',
    { percent: 50 },
    { servers: [played(4), servers(3, 'Reserved', 'n0')] },
    '4 sessions + 7 =',
  ],
  [
    'no development server',
    { places: 1 },
    { servers: [servers(4, 'Allocated', 'n1', { development: true })] },
    '0 sessions',
  ],
  [
    'the games of another framework',
    { places: 1 },
    {
      spec: { sessions: { podSelector: 'game', allocatedWhen: 'game=on' } },
      pods: ['on', 'off', 'off'].map((game) => aGamePod('n1', { labels: { game } })),
    },
    '1 sessions + 2 servers',
  ],
])('the buffer counts %s', (_, buffer, given, sum) => {
  expect(plan(buffer, given).buffer?.status.sum).toContain(sum);
});

describe('a buffer that needs five nodes', () => {
  const override = { name: 'o', start: '2026-01-01T00:00:00Z', end: '2027-01-01T00:00:00Z' };
  const window = { name: 'w', timezone: 'UTC', cron: '0 12 * * *', durationMinutes: 5 };

  test.each<[string, object, Given, [number, string, string?]]>([
    ['sets the target', {}, {}, [5, 'buffer']],
    ['does not set the target if replicas is as high', {}, { spec: { replicas: 5 } }, [5, 'base']],
    ['stops at maxReplicas', { maxReplicas: 4 }, {}, [4, 'buffer', 'maxReplicas']],
    ['holds no more than maxReplicas', { maxReplicas: 6, holdDownSeconds: 60 }, { active: 9 }, [6, 'buffer']],
    [
      'does not limit a schedule',
      { maxReplicas: 4 },
      { spec: { schedules: [{ ...window, replicas: 6 }] } },
      [6, 'schedule'],
    ],
    [
      'is not raised by a suspended schedule',
      {},
      { spec: { schedules: [{ ...window, replicas: 6, suspend: true }] } },
      [5, 'buffer'],
    ],
    ['yields to an override', {}, { spec: { overrides: [{ ...override, replicas: 0 }] } }, [0, 'override', 'override']],
    [
      'rises above a floor override',
      {},
      { spec: { overrides: [{ ...override, replicas: 4, floor: true }] } },
      [5, 'buffer'],
    ],
    [
      'yields to a higher floor override',
      {},
      { spec: { overrides: [{ ...override, replicas: 7, floor: true }] } },
      [7, 'override'],
    ],
    [
      'stops at the maximum of the group',
      {},
      { state: { group: aGroup(['n1'], { max: 3 }) } },
      [3, 'buffer', 'provider'],
    ],
    ['is shown while paused', {}, { spec: { paused: true } }, [5, 'buffer', 'paused']],
    [
      'waits for a shrink window',
      {},
      { active: 6, spec: { shrinkWindows: [{ ...window, cron: '0 4 * * *' }] } },
      [5, 'buffer', 'shrinkWindow'],
    ],
    ['is only shown for minikube', {}, { state: { capabilities: { changesSize: false } } }, [0, 'base', 'provider']],
  ])('%s', (_, more, given, [replicas, source, limitedBy]) => {
    const { effectiveTarget, target, buffer } = plan({ places: 20, ...more }, given);
    expect([effectiveTarget.replicas, target.source, buffer?.status.limitedBy]).toEqual([replicas, source, limitedBy]);
  });
});

test('shrinking leaves room for the sessions and the buffer, and its cordons never raise the target', () => {
  const loads = fc.array(fc.tuple(fc.nat(2), fc.nat(2)), { minLength: 1, maxLength: 12 });
  const buffers = fc.record({ places: fc.integer({ min: 1, max: 9 }), percent: fc.integer({ min: 1, max: 60 }) });
  fc.assert(
    fc.property(loads, buffers, (load, buffer) => {
      const all = load.flatMap(([busy, idle], at) => [
        ...servers(busy, 'Allocated', `n${at + 1}`),
        ...servers(idle, 'Ready', `n${at + 1}`),
      ]);
      const before = plan(buffer, { servers: [all], active: load.length });
      const cordoned = before.planned.flatMap((action) => (action.kind === 'cordon' ? [action.node.node.name] : []));
      if (cordoned.length === 0) return;
      const room = 4 * (load.length - cordoned.length);
      const free = room - load.reduce((sum, [busy]) => sum + busy, 0);
      expect(free).toBeGreaterThanOrEqual(Math.max(buffer.places, (room * buffer.percent) / 100));
      // The fleets make the Ready servers of the drained nodes anew.
      const isDrained = ({ nodeName = '' }: ObservedGameServer) => cordoned.includes(nodeName);
      const moved = all.map((one) => ({ ...one, nodeName: isDrained(one) ? 'n0' : 'n1' }));
      const pods = waiting(all.filter((one) => isDrained(one) && one.state === 'Ready').length);
      expect(plan(buffer, { servers: [moved], pods }).target.replicas).toBeLessThanOrEqual(before.target.replicas);
    }),
  );
});
