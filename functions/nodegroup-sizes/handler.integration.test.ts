import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import type { EpochMs } from '../../sim/clock.ts';
import type { Nodegroup } from '../../sim/eks/eks-server.ts';
import { liveOf, type ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { type SimulatedEks, startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { AccessControl } from '../../sim/iam/access-control.ts';
import { type LoopbackServer, serveOnLoopback } from '../../sim/loopback-server.ts';
import { deployedValue } from '../../test/beds/agents-stack.ts';
import { NodegroupApp, SIZES_RESOURCE } from '../../test/beds/nodegroup-app.ts';
import { byType } from '../../test/beds/synthesized.ts';
import { rolePolicies } from '../../test/permissions/policies.ts';

// The real handler, with the policy and the properties of a synthesized template, against the simulated EKS. Its pauses
// move the simulated clock, and its time is up when the function's 15 minutes are.
const time = vi.hoisted(() => ({ now: Date.parse('2026-01-15T12:00:00Z'), onPause: (): unknown => undefined }));
vi.mock('node:timers/promises', async (original) => ({
  ...(await original<object>()),
  setTimeout: async (ms: number, _: unknown, options?: { signal?: AbortSignal }) => {
    time.now += ms;
    time.onPause();
    options?.signal?.throwIfAborted();
  },
}));

const HOURS = { name: 'day', from: '08:00', to: '19:00', timezone: 'UTC', replicas: 3, maxReplicas: 10 };
type Properties = Record<string, string | number>;
type Answer = { Status: string; Reason?: string; PhysicalResourceId: string };

let eks: SimulatedEks;
let cloudFormation: LoopbackServer;
let handler: typeof import('./handler.ts').handler;
let synthesized: Properties;
let allowed: string[];
let env: Record<string, string>;
let ended: string[] = [];
let groups = 0;
const answers: Answer[] = [];

beforeAll(async () => {
  const app = new NodegroupApp('aws-eks-v2', { cluster: { clusterName: 'game' } });
  app.berth.addNodegroup(app.cluster, 'Workers', { replicas: 0, schedules: [HOURS] });
  const [template] = app.templates();
  app.close();
  synthesized = deployedValue(byType(template, SIZES_RESOURCE)[0]?.[1].Properties, {}, { Cluster: 'game' });
  const withName = deployedValue<typeof template>(
    template,
    { AWS_REGION: 'eu-central-1' },
    { 'AWS::Partition': 'aws', ClusterBerthGroupsSetupHandlerLogs: 'logs', Cluster: 'game' },
  );
  const policies = rolePolicies(withName, 'ClusterBerthGroupsSetup');
  allowed = JSON.stringify(policies).match(/(?<="(eks|autoscaling):)[A-Z]\w+/g) ?? [];
  const accessControl = new AccessControl('111122223333');
  const { accessKeyId, secretAccessKey } = accessControl.add({ role: 'sizes', name: 'sizes', policies });
  eks = await startSimulatedEks({
    clock: () => time.now as EpochMs,
    accessControl,
    clusters: [{ name: 'game' }, { name: 'other' }],
  });
  cloudFormation = await serveOnLoopback(
    createServer(async (put, response) => {
      answers.push(JSON.parse(await text(put)));
      response.end();
    }),
  );
  env = {
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_ENDPOINT_URL_EKS: eks.endpoints.eks,
    AWS_ENDPOINT_URL_AUTO_SCALING: eks.endpoints.autoScaling,
    POWERTOOLS_LOG_LEVEL: 'SILENT',
  };
  stubEnv();
  eks.groups.listen({ terminating: (_, { id }) => void ended.push(id) });
  ({ handler } = await import('./handler.ts'));
}, 120_000);

afterAll(async () => {
  vi.unstubAllEnvs();
  await Promise.all([eks.close(), cloudFormation.close()]);
});

function stubEnv(): void {
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
}

beforeEach(() => {
  stubEnv();
  ended = [];
});

function pass(seconds: number): void {
  time.now += seconds * 1000;
  eks.settle();
}

type Group = Nodegroup & { group: ScalingGroup };

/** A group whose machines run. By default it is one that EKS has created without sizes. */
function groupOf(settings: object = { min: 1, max: 2, desired: 2 }, cluster = 'game'): Group {
  const made = eks.cluster(cluster).addNodegroup({ name: `workers-${++groups}`, max: 10, ...settings });
  pass(120);
  return made as Group;
}

/** Sends a request about `nodegroup`. `id` is the physical id that the resource has so far. */
async function send(
  RequestType: string,
  { name }: { name: string },
  changes: Properties = {},
  id = name,
): Promise<Answer> {
  const values = Object.entries({ ...synthesized, NodegroupName: name, ...changes });
  const ResourceProperties = Object.fromEntries(values.map(([key, value]) => [key, String(value)]));
  const event = {
    RequestType,
    ResourceProperties,
    PhysicalResourceId: id,
    LogicalResourceId: 'Sizes',
    ResponseURL: cloudFormation.url,
  };
  const [timeout, start, count] = [new AbortController(), time.now, answers.length];
  vi.spyOn(AbortSignal, 'timeout').mockImplementationOnce((ms) => {
    time.onPause = () => time.now - start >= ms && timeout.abort();
    return timeout.signal;
  });
  await handler(event as never, { getRemainingTimeInMillis: () => 900_000 } as never);
  expect(answers).toHaveLength(count + 1);
  expect(time.now - start).toBeLessThan(900_000);
  return answers.at(-1) as Answer;
}

const sizesOf = ({ group }: Group) => [group.min, group.desired, group.max];
const succeeded = ({ name }: { name: string }) => ({ Status: 'SUCCESS', PhysicalResourceId: name });
const failed = (says: RegExp, id: string) => ({
  Status: 'FAILED',
  Reason: expect.stringMatching(says),
  PhysicalResourceId: id,
});
const updatesOf = ({ updates = [] }: Group) => updates.length;

describe('a new node group', () => {
  test.each([
    [{}, [0, 2, 10]],
    [{ DesiredSize: 5 }, [0, 5, 10]],
    [{ MinSize: 3, DesiredSize: 3 }, [3, 3, 10]],
    [{ MaxSize: 1 }, [0, 2, 2]],
  ])('with %j gets the sizes %j, also if the request comes twice', async (changes, sizes) => {
    const workers = groupOf();
    for (const _ of [1, 2]) expect(await send('Create', workers, changes)).toMatchObject(succeeded(workers));
    expect([sizesOf(workers), updatesOf(workers), ended]).toEqual([sizes, 1, []]);
  });

  test('that is gone fails the deployment, and its rollback succeeds', async () => {
    expect(await send('Create', { name: 'gone' })).toMatchObject(failed(/gone has been deleted/, 'Sizes'));
    expect(await send('Delete', { name: 'gone' }, {}, 'Sizes')).toMatchObject({ Status: 'SUCCESS' });
  });
});

describe("changing a node group's limits terminates no instance", () => {
  test.each([
    ['a higher maximum', 8, { MaxSize: 20 }, [0, 8, 20], [0, 8, 10]],
    ['a maximum below the size', 8, { MaxSize: 5 }, [0, 8, 8], [0, 8, 10]],
    ['a higher minimum at night', 0, { MinSize: 2 }, [2, 2, 10], [0, 2, 10]],
    ['another desiredSize', 1, { DesiredSize: 5 }, [0, 1, 10], [0, 1, 10]],
  ])('for %s, or for its rollback', async (_, desired, changes, after, rolledBack) => {
    const workers = groupOf({ desired });
    expect(await send('Update', workers, changes)).toMatchObject(succeeded(workers));
    expect(sizesOf(workers)).toEqual(after);
    expect(await send('Update', workers)).toMatchObject(succeeded(workers));
    pass(600);
    expect([sizesOf(workers), ended]).toEqual([rolledBack, []]);
  });

  test('when a higher maximum that the group has grown into is rolled back', async () => {
    const workers = groupOf({ max: 20, desired: 15 });
    expect(await send('Update', workers)).toMatchObject(succeeded(workers));
    expect([sizesOf(workers), ended]).toEqual([[0, 15, 15], []]);
  });

  test.each([0, 10])('while EKS still reports a stale desired size of %i', async (recordedSize) => {
    const workers = Object.assign(groupOf({ desired: 4 }), { recordedSize });
    expect(await send('Update', workers, { MinSize: 1, MaxSize: 6 })).toMatchObject(succeeded(workers));
    expect([sizesOf(workers), ended]).toEqual([[1, 4, 6], []]);
  });

  test('while the node scaler grows the group', async () => {
    const workers = groupOf({ desired: 4 });
    const act = () => eks.groups.setDesiredCapacity(workers.group.name, 9);
    eks.faults.add({ operation: 'UpdateNodegroupConfig', fault: { kind: 'meanwhile', act } });
    expect(await send('Update', workers, { MaxSize: 20 })).toMatchObject(succeeded(workers));
    expect([sizesOf(workers), ended]).toEqual([[0, 9, 20], []]);
  });

  test('if the response from EKS is lost', async () => {
    const workers = groupOf({ desired: 4 });
    eks.faults.add({ operation: 'UpdateNodegroupConfig', fault: { kind: 'cut', effect: true } });
    expect(await send('Update', workers, { MaxSize: 20 })).toMatchObject(succeeded(workers));
    expect([sizesOf(workers), updatesOf(workers), ended]).toEqual([[0, 4, 20], 1, []]);
  });

  test('and succeeds if the group no longer exists, so that a rollback does not fail', async () => {
    expect(await send('Update', { name: 'gone' }, { MaxSize: 20 })).toMatchObject(succeeded({ name: 'gone' }));
  });
});

describe('a group that EKS is updating', () => {
  test('gets its new limits once that update has finished', async () => {
    const workers = groupOf({ desired: 2 });
    eks.cluster().updateNodegroup(workers.name);
    expect(await send('Update', workers, { MaxSize: 20 })).toMatchObject(succeeded(workers));
    expect(workers.updates).toMatchObject([{ status: 'Successful' }, { status: 'Successful' }]);
    expect(sizesOf(workers)).toEqual([0, 2, 20]);
  });

  test('fails the deployment before the Lambda timeout if that update takes too long', async () => {
    const workers = Object.assign(groupOf({ desired: 2 }), { status: 'UPDATING' });
    expect(await send('Update', workers, { MaxSize: 20 })).toMatchObject(
      failed(/time ran out.*UPDATING/, workers.name),
    );
    expect(sizesOf(workers)).toEqual([0, 2, 10]);
  });
});

describe("a node group's replacement", () => {
  const readyNodesOf = ({ group }: Group) =>
    liveOf(group).filter(({ id }) => {
      const node = eks.cluster().store.get('nodes', eks.machines.get(id)?.node ?? '');
      return node?.status.conditions.some(({ type, status }: Properties) => type === 'Ready' && status === 'True');
    }).length;

  test('has as many ready nodes as the old group before that is deleted, and its rollback keeps the old one', async () => {
    const [old, next] = [groupOf({ desired: 7 }), groupOf()];
    for (const _ of [1, 2]) expect(await send('Update', next, {}, old.name)).toMatchObject(succeeded(next));
    expect([sizesOf(next), readyNodesOf(next)]).toEqual([[0, 7, 10], 7]);
    expect(await send('Update', old, {}, next.name)).toMatchObject(succeeded(old));
    expect(await send('Delete', next)).toMatchObject(succeeded(next));
    expect([sizesOf(old), ended]).toEqual([[0, 7, 10], []]);
  });

  test.each([
    ['at night', 0, {}, [0, 2, 10]],
    ['by fewer and larger machines', 9, { MaxSize: 3 }, [0, 3, 3]],
  ])(
    "%s does not copy the old group's size, but keeps its initial size or stops at its own maximum",
    async (_, desired, changes, sizes) => {
      const [old, next] = [groupOf({ desired }), groupOf()];
      expect(await send('Update', next, changes, old.name)).toMatchObject(succeeded(next));
      expect(sizesOf(next)).toEqual(sizes);
    },
  );

  test("fails if its instances do not launch, and its rollback does not wait for the old group's missing instances", async () => {
    const [old, next] = [groupOf({ desired: 5 }), groupOf()];
    for (const { group } of [old, next]) group.shortage = 'no capacity';
    eks.groups.setDesiredCapacity(old.group.name, 7);
    const { PhysicalResourceId: id, ...answer } = await send('Update', next, {}, old.name);
    expect({ ...answer, PhysicalResourceId: id }).toMatchObject(failed(/has 2 of 5: the activities/, old.name));
    expect(await send('Update', old, {}, id)).toMatchObject(succeeded(old));
    expect([sizesOf(old), ended]).toEqual([[0, 7, 10], []]);
  });
});

describe('the deletion of a node group', () => {
  const protectedOf = ({ group }: Group) => liveOf(group).filter((one) => one.protectedFromScaleIn).length;
  const protectedGroup = (desired: number, cluster?: string, name?: string) =>
    groupOf(
      { max: 60, desired, newInstancesProtected: true, ...(name && { name, group: `${cluster}-${name}` }) },
      cluster,
    );

  test("removes scale-in protection from only that group's instances, even if one terminates meanwhile", async () => {
    const workers = protectedGroup(60);
    const others = [protectedGroup(2), protectedGroup(2, 'other', workers.name)];
    const act = () => eks.groups.terminate(liveOf(workers.group)[0]?.id ?? '', true);
    eks.faults.add({ operation: 'SetInstanceProtection', fault: { kind: 'meanwhile', act } });
    for (const _ of [1, 2]) expect(await send('Delete', workers)).toMatchObject(succeeded(workers));
    expect([workers, ...others].map(protectedOf)).toEqual([0, 2, 2]);
    expect(sizesOf(workers)).toEqual([0, 59, 60]);
  });

  test('succeeds if the group is already gone', async () => {
    expect(await send('Delete', { name: 'gone' })).toMatchObject(succeeded({ name: 'gone' }));
  });
});

describe('CloudFormation gets a FAILED response for', () => {
  test('an update that EKS could not finish', async () => {
    const workers = groupOf({ desired: 2 });
    const errors = [{ errorCode: 'Unknown', errorMessage: 'it broke' }];
    const act = () => Object.assign(workers.updates?.[0] ?? {}, { status: 'Failed', errors });
    eks.faults.add({ operation: 'DescribeUpdate', fault: { kind: 'meanwhile', act } });
    expect(await send('Update', workers, { MaxSize: 20 })).toMatchObject(failed(/Unknown: it broke/, workers.name));
  });

  test("a change that EKS keeps refusing, with EKS's reason", async () => {
    const workers = groupOf({ desired: 2, status: 'CREATE_FAILED' });
    const answer = await send('Update', workers, { MaxSize: 20 });
    expect(answer).toMatchObject(failed(/time ran out.*Nodegroup cannot be updated/, workers.name));
  });

  test('a group of another cluster, which the function may not change', async () => {
    const theirs = groupOf({ desired: 2 }, 'other');
    const answer = await send('Update', theirs, { ClusterName: 'other', MaxSize: 20 });
    expect(answer).toMatchObject(failed(/not authorized/, theirs.name));
  });

  test('invalid resource properties', async () => {
    expect(await send('Create', { name: 'any' }, { MaxSize: 'ten' })).toMatchObject(failed(/MaxSize/, 'Sizes'));
  });

  test('a request that hangs until the time is up', async () => {
    const act = () => {
      time.now += 860_000;
      time.onPause();
    };
    eks.faults.add({
      operation: 'DescribeNodegroup',
      fault: { kind: 'late', until: new Promise(() => undefined) },
      onStrike: act,
    });
    expect(await send('Update', { name: 'any' })).toMatchObject(failed(/time ran out/, 'any'));
  });
});

test('creating and deleting a node group uses every IAM permission that the function has', async () => {
  const [workers, before] = [groupOf({ min: 1, desired: 2, newInstancesProtected: true }), eks.requests.length];
  for (const type of ['Create', 'Delete']) expect(await send(type, workers)).toMatchObject(succeeded(workers));
  expect(new Set(eks.requests.slice(before).map(({ operation }) => operation))).toEqual(new Set(allowed));
});
