import { describe, expect, it } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import type { ObservedGameServer, ObservedPod } from '../../lib/node-scaler/state/observation.ts';
import { afterCall, did, drainingPool, nextTick, removalOf } from '../beds/scaler-pool.ts';
import { registered } from '../beds/scaler-registered.ts';
import type { Intercept } from '../doubles/scaler/world.ts';

const KARPENTER = 'karpenter.sh/do-not-disrupt';
const MARKED = { annotations: { [KARPENTER]: 'true' } };

describe('a do-not-evict pod', () => {
  it.each<Partial<ObservedPod>>([
    MARKED,
    { ...MARKED, deleting: true },
    { annotations: { [KARPENTER]: '1h30m' } },
    { annotations: { 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' } },
    { labels: { 'agones.dev/safe-to-evict': 'false' } },
  ])('keeps its node, and is named: %j', async (fields) => {
    const bed = drainingPool({ drainWarningSeconds: 60 });
    bed.addPod('n2', 'replay', fields);
    expect(await nextTick(bed)).toMatchObject({
      did: [],
      degraded: expect.stringMatching(/^DrainBlocked.*default\/replay/),
    });
  });

  it.each([{ ownerKind: 'DaemonSet' }, { mirror: true }])(
    'does not block a drain if it is a DaemonSet or static pod: %j',
    async (owner) => {
      const bed = drainingPool();
      bed.addPod('n2', 'agent', { ...MARKED, ...owner });
      expect(await did(bed)).toEqual(removalOf('n2'));
    },
  );
});

it('a node with karpenter.sh/do-not-disrupt is neither cordoned nor terminated', async () => {
  const bed = drainingPool();
  bed.replicas = 0;
  for (const name of ['n1', 'n2']) bed.annotate(name, KARPENTER, 'true');
  expect(await did(bed)).toEqual([]);
});

describe('the servers of another framework', () => {
  const sessions = { podSelector: 'game', allocatedWhen: 'state=busy' };

  it.each([
    [sessions, ['pod-evicted idle']],
    [{ podSelector: 'game' }, []],
  ])('keep their node, and are evicted only without a session: %j', async (rule, actions) => {
    const bed = drainingPool({ sessions: rule });
    for (const state of ['idle', 'busy']) bed.addPod('n2', state, { labels: { game: 'a', state } });
    expect(await did(bed)).toEqual(actions);
    bed.removeServer('idle');
    expect(await did(bed)).toEqual([]);
    bed.removeServer('busy');
    expect(await did(bed)).toEqual(removalOf('n2'));
  });

  it('stay if players get them during the tick', async () => {
    const bed = drainingPool({ sessions });
    bed.addPod('n2', 'a', { labels: { game: 'a' }, resourceVersion: '1' });
    const allocate = () => bed.addPod('n2', 'a', { labels: { game: 'a', state: 'busy' }, resourceVersion: '2' });
    expect(await did(bed, afterCall('snapshot', allocate))).toEqual([]);
  });

  it('must be configured in spec.sessions if the cluster has no Agones', async () => {
    const withoutAgones: Intercept = async ({ operation }, act) =>
      operation === 'snapshot' ? { ...act(), withoutAgones: true } : act();
    expect(await nextTick(drainingPool(), withoutAgones)).toMatchObject({
      did: [],
      valid: expect.stringMatching(/^spec.sessions: /),
    });
    expect(await did(drainingPool({ sessions: 'none' }), withoutAgones)).toEqual(removalOf('n2'));
  });
});

const HONOURING = { honourSafeToEvict: true };

it.each<[object, Partial<ObservedGameServer>, boolean]>([
  [{ protectWhile: { counter: 'rooms', above: 1 } }, { counters: { rooms: 2 } }, false],
  [{ protectWhile: { counter: 'rooms', above: 1 } }, { counters: { rooms: 1 } }, true],
  [{ protectWhile: { list: 'names' } }, { lists: { names: 1 } }, false],
  [{}, { evictionSafe: 'Never' }, true],
  [{}, { state: 'Allocated', evictionSafe: 'Always' }, false],
  [HONOURING, { state: 'Allocated', evictionSafe: 'Always' }, true],
  [HONOURING, { state: 'Allocated', evictionSafe: 'OnUpgrade' }, false],
  [HONOURING, { state: 'Reserved', evictionSafe: 'Always' }, false],
  [
    { ...HONOURING, protectWhile: { list: 'names' } },
    { state: 'Allocated', evictionSafe: 'Always', lists: { names: 1 } },
    false,
  ],
])('with the spec %j, a drain deletes a game server with %j: %s', async (rules, fields, isDeleted) => {
  const bed = drainingPool(rules);
  bed.changeServer(bed.addServer('n2', 'Ready'), fields);
  await bed.tick();
  expect(bed.takeLog().gameServersDeleted).toEqual(isDeleted ? ['g3'] : []);
});

describe('the machine of a registered node', () => {
  it('stays for a task that was placed after the tick had read the account', async () => {
    const { bed, registry } = await registered(2, 1);
    await did(bed);
    const { did: actions, status } = await nextTick(
      bed,
      afterCall('podsOn', () => registry.change('eu', 'n1', { tasks: 1 })),
    );
    expect([actions, status.drains?.[0]?.waitsFor]).toEqual([[], '1 task has not ended in Berth']);
  });

  it('stays until the node is drained in Berth', async () => {
    const { bed } = await registered(2, 1);
    bed.drain('n1');
    expect(await did(bed)).toEqual([]);
    expect(await did(bed)).toEqual([...removalOf('n1'), 'unregistered n1']);
  });

  it('stays while its tasks cannot be read', async () => {
    const { bed, registry } = await registered(2, 1);
    await did(bed);
    registry.before = () => {
      throw new CallError('unknown', 'Timeout', 'no answer');
    };
    expect(await did(bed)).toEqual([]);
  });
});
