import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { cronTimes } from '../../lib/cron/croner.ts';
import { reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { EpochMs } from '../../lib/time.ts';
import { systemClock } from '../../lib/time.ts';
import { ROLE, ROLE_REGION } from '../../sim/clouds/identities.ts';
import { startSimulatedEks } from '../../sim/eks/simulated-eks.ts';
import { type LoopbackServer, serveOnLoopback } from '../../sim/loopback-server.ts';
import { CLOUD_SETTINGS, CLOUDS, CloudBed } from '../../test/beds/scaler-clouds.ts';
import { reachCluster } from './reach.ts';

let sts: LoopbackServer | undefined;
afterEach(() => sts?.close());

test('the role of a cluster is assumed with the external id that the settings name', async () => {
  const asked: URLSearchParams[] = [];
  sts = await serveOnLoopback(
    createServer(async (request: IncomingMessage, response) => {
      asked.push(new URLSearchParams(await text(request)));
      response.writeHead(403, { 'content-type': 'text/xml' });
      response.end('<ErrorResponse><Error><Code>AccessDenied</Code><Message>no</Message></Error></ErrorResponse>');
    }),
  );
  vi.stubEnv('AWS_ENDPOINT_URL_STS', sts.url);
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'a');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 's');
  const roleArn = 'arn:aws:iam::444455556666:role/Berth';
  const cluster = { name: 'foreign', region: 'eu-west-1', groups: [], pools: [], roleArn, externalId: 'berth-1' };
  await expect(reachCluster(cluster, systemClock, AbortSignal.timeout(20_000))).rejects.toThrow('no');
  expect(asked.map((one) => [one.get('Action'), one.get('RoleArn'), one.get('ExternalId')])).toEqual([
    ['AssumeRole', roleArn, 'berth-1'],
  ]);
});

/** A simulated cloud, and the environment of a function that reaches it. */
async function inFunction(name: (typeof CLOUDS)[number]): Promise<CloudBed> {
  const bed = await CloudBed[name](1);
  onTestFinished(async () => {
    vi.unstubAllEnvs();
    await bed.close();
  });
  const { accessKeyId, secretAccessKey, sessionToken } = ROLE;
  const role = {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_SESSION_TOKEN: sessionToken,
  };
  for (const [key, value] of Object.entries({ ...bed.env, ...role, AWS_REGION: ROLE_REGION })) vi.stubEnv(key, value);
  return bed;
}

test.each(CLOUDS)(
  "connects to a %s cluster with the function's IAM role, and reuses the tokens while warm",
  async (name) => {
    const bed = await inFunction(name);
    for (const isCold of [true, false]) {
      const reached = await reachCluster(CLOUD_SETTINGS[name], () => bed.now, AbortSignal.timeout(20_000));
      expect(await reached.objects.list()).toEqual([]);
      reached.close();
      expect(bed.takeCalls().some((call) => /token/i.test(call))).toBe(isCold);
    }
  },
);

test('a tick of an EKS cluster calls only EKS, Auto Scaling and the Kubernetes API', async () => {
  const bed = await inFunction('gke');
  const clock = () => bed.now;
  const cluster = {
    name: 'alone',
    access: { secretOf: () => ROLE.secretAccessKey },
    nodegroups: [{ name: 'games', max: 1 }],
  };
  const aws = await startSimulatedEks({ clock, clusters: [cluster] });
  onTestFinished(() => aws.close());
  vi.stubEnv('AWS_ENDPOINT_URL_EKS', aws.endpoints.eks);
  vi.stubEnv('AWS_ENDPOINT_URL_AUTO_SCALING', aws.endpoints.autoScaling);
  aws.content.putGameServerNode({
    name: 'game',
    spec: { replicas: 0, provider: 'eks', config: { nodegroup: 'games' } },
  });
  const settings = { name: 'alone', region: ROLE_REGION, groups: [], pools: [] };
  const reach = () => reachCluster(settings, clock, AbortSignal.timeout(20_000));
  for (const holder of ['first', 'second']) {
    bed.pass(2);
    const [before, until] = [aws.requests.length, (bed.now + 50_000) as EpochMs];
    const tick = { cluster: 'alone', holder, scheduledAt: bed.now, until, deadline: until };
    await reconcileCluster(tick, { leases: bed.leases, reach, times: cronTimes, clock });
    if (holder === 'first') continue;
    expect(
      aws.requests
        .slice(before)
        .map(({ operation }) => operation)
        .sort(),
    ).toEqual([
      'DescribeAutoScalingGroups',
      'DescribeCluster',
      'list gameservernodes',
      'list gameservers',
      'list nodes',
      'list pods',
    ]);
  }
  expect(bed.takeCalls()).toEqual([]);
});
