import { DynamoDBDocumentClient, ScanCommand } from '@aws-sdk/lib-dynamodb';
import type { Context } from 'aws-lambda';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { CallError } from '../../lib/errors.ts';
import type { ClusterSettings } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import type { ReachedCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { GameServerNodeObject } from '../../lib/node-scaler/state/observation.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { scalerStore } from '../../lib/store/scaler-store.ts';
import { tableNamesFromEnv } from '../../lib/store/tables.ts';
import type { EpochMs } from '../../lib/time.ts';
import { awsEvent } from '../../sim/eks/aws-events.ts';
import { type Database, startDatabase } from '../../test/beds/database.ts';
import { ScalerBed } from '../../test/beds/scaler.ts';
import { keepOutput, type Output } from '../../test/support/output.ts';
import type { handler as Handler } from './handler.ts';
import { reachCluster } from './reach.ts';

vi.mock('./reach.ts', () => ({ reachCluster: vi.fn() }));

const TOKEN = 'k8s-aws-v1.secret';
const ROLE = 'arn:aws:iam::111122223333:role/x';
const CLUSTERS = [
  { name: 'game', region: 'eu-central-1' },
  { name: 'other', region: 'eu-west-1', roleArn: ROLE, groups: ['a'], pools: [] },
];

let database: Database;
let handler: typeof Handler;
let output: Output;
/** The connection that each cluster's name leads to. */
let reached: Map<string, () => Promise<ReachedCluster>>;
let statuses: unknown[];
/** Names of the clusters whose connections were closed. */
let closed: string[];
/** Each tick gets a minute of its own, because the table remembers ticks that have run. */
let last = Date.UTC(2026, 0, 1);

beforeAll(async () => {
  database = await startDatabase();
  Object.assign(process.env, database.env, { BERTH_CLUSTERS: JSON.stringify(CLUSTERS) });
  ({ handler } = await import('./handler.ts'));
});
afterAll(() => database.stop());
beforeEach(() => {
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'berth');
  output = keepOutput();
  [reached, statuses, closed] = [new Map(), [], []];
  for (const { name } of CLUSTERS) reached.set(name, async () => clusterWith(new ScalerBed('minikube', 0)));
  vi.mocked(reachCluster).mockReset();
  vi.mocked(reachCluster).mockImplementation(async ({ name }: ClusterSettings) => {
    const reach = reached.get(name);
    if (reach === undefined) throw new Error(name);
    const close = () => void closed.push(name);
    return { ...(await reach()), close };
  });
});

function clusterWith(bed: ScalerBed, more: Partial<ReachedCluster['objects']> = {}): ReachedCluster {
  const createdAt = bed.now;
  const object = { name: 'pool', uid: 'u', resourceVersion: '1', generation: 1, createdAt, status: undefined };
  return {
    objects: {
      list: async (): Promise<GameServerNodeObject[]> => [{ ...object, spec: bed.spec() }],
      writeStatus: async (_, status) => void statuses.push(status),
      createEvent: async () => undefined,
      ...more,
    },
    cluster: bed.world.cluster,
    provider: () => bed.world.provider,
    locate: async () => new Map(),
  };
}

const timeOf = (at: number) => new Date(at).toISOString().replace('.000', '');
const eventAt = (at: number, more: object = {}) => ({
  apiVersion: 'berth/v1',
  kind: 'ScalerTick',
  scheduledTime: timeOf(at),
  ...more,
});
const context = (remaining = 55_000) =>
  ({
    getRemainingTimeInMillis: () => remaining,
    invokedFunctionArn: 'arn:aws:lambda:eu-central-1:000000000000:function:f',
  }) as Context;
const nextMinute = () => {
  last += 60_000;
  return last;
};
const tick = (at = nextMinute(), remaining?: number) => handler(eventAt(at), context(remaining));
const lines = () => output.objects().filter(({ message }) => message !== undefined);
const metric = (name: string) =>
  output.objects().flatMap((line) => (name in line ? [`${line.cluster} ${line.class ?? ''} ${line[name]}`] : []));

describe("the node scaler's handler", () => {
  test('runs a tick of every cluster and returns the result of each', async () => {
    expect(await tick()).toEqual({
      clusters: [
        { cluster: 'eu-central-1/game', outcome: 'done', objects: 1 },
        { cluster: 'eu-west-1/other', outcome: 'done', objects: 1 },
      ],
    });
    const settings = vi.mocked(reachCluster).mock.calls.map(([one]) => one);
    expect(settings.toSorted((a, b) => (a.name < b.name ? -1 : 1))).toEqual([
      { ...CLUSTERS[0], groups: [], pools: [] },
      CLUSTERS[1],
    ]);
    expect(statuses).toHaveLength(2);
    expect(closed.toSorted()).toEqual(['game', 'other']);
    expect(metric('scaler.cluster_unobserved').toSorted()).toEqual(['eu-central-1/game  0', 'eu-west-1/other  0']);
    // Nothing has changed, and nothing is wrong.
    expect(lines()).toEqual([]);
    expect(output.texts()).toEqual([]);
  });

  test('stores the events of a drain', async () => {
    const bed = new ScalerBed('eks', 0);
    bed.addNode();
    reached.set('game', async () => clusterWith(bed));
    await tick();
    const { Items = [] } = await database.client.send(new ScanCommand({ TableName: database.tables.history }));
    expect(Items.map(({ event }) => event)).toContainEqual(
      expect.objectContaining({ kind: 'node-cordoned', cluster: 'eu-central-1/game', group: 'pool', nodeId: 'n1' }),
    );
  });

  test('registers no nodes in a pool that the settings of the cluster do not name', async () => {
    const bed = new ScalerBed('minikube', 0);
    bed.extra = { config: { pool: 'eu' } };
    reached.set('game', async () => clusterWith(bed));
    await tick();
    expect(JSON.stringify(statuses)).toContain('let cluster eu-central-1/game use it: add');
  });

  test('runs a tick once though its event is delivered twice, even at the same time', async () => {
    const at = nextMinute();
    const answers = await Promise.all([tick(at), tick(at)]);
    const outcomes = answers.map(({ clusters }) => clusters[0]?.outcome);
    expect(outcomes.toSorted()).toEqual(['done', 'past']);
    expect((await tick(at)).clusters.map(({ outcome }) => outcome)).toEqual(['past', 'past']);
    expect((await tick(at - 60_000)).clusters.map(({ outcome }) => outcome)).toEqual(['past', 'past']);
    expect(statuses).toHaveLength(2);
  });

  test('runs the other clusters when one fails, and counts its error by class', async () => {
    reached.set('game', async () => {
      throw new CallError('denied', '403', 'no right to');
    });
    expect((await tick()).clusters.map(({ outcome }) => outcome)).toEqual(['unobserved', 'done']);
    expect(metric('scaler.errors')).toEqual(['eu-central-1/game denied 1']);
    expect(metric('scaler.cluster_unobserved').toSorted()).toEqual(['eu-central-1/game  1', 'eu-west-1/other  0']);
    expect(lines()).toMatchObject([
      { level: 'ERROR', cluster: 'eu-central-1/game', error: { kind: 'denied', code: '403' } },
    ]);

    output = keepOutput();
    reached.set('game', async () => {
      throw Object.assign(new TypeError('a bug'), { request: { headers: { authorization: `Bearer ${TOKEN}` } } });
    });
    expect((await tick()).clusters.map(({ outcome }) => outcome)).toEqual(['failed', 'done']);
    expect(metric('scaler.errors')).toEqual(['eu-central-1/game bug 1']);
    const stack = expect.stringContaining('TypeError: a bug');
    expect(lines()).toMatchObject([{ message: 'tick of the cluster failed', error: { name: 'TypeError', stack } }]);
    expect(JSON.stringify(output.objects())).not.toContain(TOKEN);
  });

  test('finishes the other clusters while one hangs', async () => {
    let release: (() => void) | undefined;
    const others = new Promise<void>((resolve) => {
      release = resolve;
    });
    reached.set('game', async () => {
      await others;
      throw new CallError('unknown', 'Timeout', 'late');
    });
    reached.set('other', async () =>
      clusterWith(new ScalerBed('minikube', 0), {
        writeStatus: async () => release?.(),
      }),
    );
    expect((await tick()).clusters.map(({ outcome }) => outcome)).toEqual(['unobserved', 'done']);
  });

  test('begins no action if little time is left, and scales the group in the next tick', async () => {
    const bed = new ScalerBed('eks', 2);
    bed.now = Date.now() as EpochMs;
    reached.set('game', async () => clusterWith(bed));
    await tick(undefined, 11_000);
    expect(bed.world.log.changes).toBe(0);
    expect(lines()).toMatchObject([{ message: 'node group has problems', object: 'pool', outOfTime: true }]);
    output = keepOutput();
    await tick();
    expect(bed.world.group?.desired).toBe(2);
    expect(lines()).toMatchObject([
      { level: 'INFO', message: 'node group changed', object: 'pool', target: 2, actions: { increased: 2 } },
    ]);
  });
});

describe('the event of a tick', () => {
  test.each<[what: string, event: unknown, says: string]>([
    ['of another kind', eventAt(0, { kind: 'SweepPage' }), 'kind: expected "ScalerTick", got "SweepPage"'],
    ['without a time', eventAt(0, { scheduledTime: undefined }), 'scheduledTime: expected an RFC 3339'],
    [
      'whose placeholder was not filled in',
      eventAt(0, { scheduledTime: '<aws.scheduler.scheduled-time>' }),
      'got "<aws',
    ],
    ['that is null', null, 'the event of the schedule'],
  ])('is rejected if it is an event %s', async (_, event, says) => {
    await expect(handler(event, context())).rejects.toThrow(says);
    expect(reachCluster).not.toHaveBeenCalled();
  });

  test('is rejected if its time is far ahead, because no tick could run until then', async () => {
    await expect(tick(Date.now() + 3_600_000)).rejects.toThrow('after this tick no other could run');
  });
});

describe('an EventBridge event', () => {
  const stored = (cluster = 'eu-central-1/game') =>
    scalerStore(dynamoClient(), tableNamesFromEnv(process.env, ['scaler'])).read(cluster);
  const announced = async (id: string) =>
    (await stored()).announcements?.filter(({ instance }) => instance === id) ?? [];
  const interruption = (instance: string, at = Date.now()) => awsEvent('spot-interruption', instance, at as EpochMs);
  /** A pool that a tick has seen, with one machine. A game runs on its node `n1`. */
  const poolWith = async (instance: string) => {
    const bed = new ScalerBed('eks', 1);
    bed.addServer(bed.addNode({ instance }), 'Allocated');
    reached.set('game', async () => clusterWith(bed));
    await tick();
    vi.mocked(reachCluster).mockClear();
    return bed;
  };

  test('is stored once though it comes twice, and its cluster gets a tick at once', async () => {
    const bed = await poolWith('i-a');
    const event = interruption('i-a');
    await handler(event, context());
    expect((await handler(event, context())).clusters).toEqual([
      { cluster: 'eu-central-1/game', outcome: 'done', objects: 1 },
    ]);
    expect(await announced('i-a')).toHaveLength(1);
    expect([bed.world.log.cordoned, bed.world.group?.desired]).toEqual([['n1'], 1]);
  });

  test('costs one read if its machine belongs to no pool, and none if it comes from another account', async () => {
    await poolWith('i-b');
    const send = vi.spyOn(DynamoDBDocumentClient.prototype, 'send');
    await handler(interruption('i-other'), context());
    await handler({ ...interruption('i-b'), account: '999999999999' }, context());
    expect(send.mock.calls.map(([command]) => command.constructor.name)).toEqual(['BatchGetCommand']);
    expect(reachCluster).not.toHaveBeenCalled();
    send.mockRestore();
  });

  test('that comes during a tick is acted on by the run that has the lease', async () => {
    const bed = await poolWith('i-c');
    const outcomes: unknown[] = [];
    reached.set('game', async () => {
      outcomes.push(
        outcomes.length === 0 ? (await handler(interruption('i-c'), context())).clusters[0]?.outcome : 'again',
      );
      return clusterWith(bed);
    });
    await tick();
    expect(outcomes).toEqual(['held', 'again']);
    expect(bed.world.log.cordoned).toEqual(['n1']);
  });

  test('is deleted once it expires, or once its instance with scheduled maintenance is terminating', async () => {
    const bed = await poolWith('i-d');
    const longAgo = (Date.now() - 3_600_000) as EpochMs;
    await handler(interruption('i-d', longAgo), context());
    await handler(awsEvent('scheduled-change', 'i-d', longAgo), context());
    expect(await announced('i-d')).toMatchObject([{ kind: 'scheduled-change' }]);
    bed.world.setInstance('i-d', 'Terminating');
    await tick();
    expect(await announced('i-d')).toEqual([]);
  });

  test("that is a forwarding rule's heartbeat is recorded for the clusters of its account and region", async () => {
    const heartbeat = { ...interruption(''), 'detail-type': 'Scheduled Event', detail: {} };
    await handler({ ...heartbeat, account: '111122223333', region: 'eu-west-1' }, context());
    expect([(await stored('eu-west-1/other')).forwardedAt, (await stored()).forwardedAt]).toEqual([
      expect.any(Number),
      undefined,
    ]);
  });
});
