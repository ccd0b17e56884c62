import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import { CreateTableCommand } from '@aws-sdk/client-dynamodb';
import { expect, onTestFinished, test } from 'vitest';
import { cronTimes } from '../../../lib/cron/croner.ts';
import { reconcileCluster } from '../../../lib/node-scaler/reconcile-cluster.ts';
import { reachOver } from '../../../lib/providers/reach-cluster.ts';
import { dynamoClient } from '../../../lib/store/dynamo.ts';
import { scalerStore } from '../../../lib/store/scaler-store.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { kubeconfigText } from '../../../sim/kubernetes/kubeconfig.ts';
import { followPage, groupOfPage, OVERRIDE, settingsOfPage } from '../../support/five-steps.ts';
import { clientOf } from '../kubernetes/client.ts';
import { MERGE, NODES, node, PODS, patch, pod, post } from '../kubernetes/objects.ts';
import { scalerApi } from '../kubernetes/real-pool.ts';
import { realServer } from '../kubernetes/servers.ts';
import { autoScaling, createNodegroup, eks } from '../node-groups/moto.ts';

test('the five steps of the page take a group from 0 to 10 and back, without Agones', async () => {
  const [settings] = settingsOfPage('eu-central-1').clusters;
  const wanted = groupOfPage();
  const groupName = await createNodegroup(wanted.name, {
    MinSize: wanted.min,
    MaxSize: wanted.max,
    DesiredCapacity: 0,
  });
  const [dynamo, scaler] = [dynamoClient({}), 'Berth-Scaler'];
  await dynamo.send(
    new CreateTableCommand({
      TableName: scaler,
      KeySchema: [{ AttributeName: 'pool', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'pool', AttributeType: 'S' }],
      BillingMode: 'PAY_PER_REQUEST',
    }),
  );
  const { url, ca, tokens } = realServer();
  const client = clientOf(realServer());
  const folder = mkdtempSync(join(tmpdir(), 'berth-office-hours-'));
  onTestFinished(() => void [client.close(), rmSync(folder, { recursive: true })]);
  // A Thursday, at six in Berlin.
  let now = Date.parse('2036-01-17T05:00:00Z') as EpochMs;
  const kubeconfig = kubeconfigText({ name: 'truth', url, caPem: ca, token: tokens.admin });
  // The endpoint that moto names for a cluster does not exist.
  const more = ['--kubeconfig', join(folder, 'kubeconfig')];
  const page = followPage({ folder, kubeconfig, env: process.env, now: () => now, more });

  const group = async () => {
    const command = new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: [groupName] });
    return (await autoScaling.send(command)).AutoScalingGroups?.[0];
  };
  const joined = new Set<string>();
  const boot = async () => {
    for (const { InstanceId: id = '', AvailabilityZone: zone } of (await group())?.Instances ?? []) {
      if (joined.has(id)) continue;
      joined.add(id);
      const made = node(
        id,
        { labels: { 'eks.amazonaws.com/nodegroup': wanted.name } },
        { providerID: `aws:///${zone}/${id}` },
      );
      await client.ask(post(NODES, { ...made, status: { conditions: [{ type: 'Ready', status: 'True' }] } }));
      await client.ask(patch(`${NODES}/${id}`, MERGE, { spec: { taints: null } }));
    }
  };
  const clock = () => now;
  const api = scalerApi();
  const reach = async () => reachOver(api, { settings, eks, autoScaling, clock });
  const ports = { leases: scalerStore(dynamo, { scaler }), reach, times: cronTimes, clock };
  const pass = async (minutes: number) => {
    for (let minute = 0; minute < minutes; minute++) {
      now = (now + 60_000) as EpochMs;
      const until = (now + 50_000) as EpochMs;
      await reconcileCluster(
        { cluster: 'eu-central-1/live', scheduledAt: now, holder: String(now), until, deadline: until },
        ports,
      );
      await boot();
    }
  };
  const size = async () => [(await group())?.DesiredCapacity, (await client.ask({ path: NODES })).body.items.length];

  await page.step('manifests | kubectl');
  const pools = { path: '/apis/stable.agones.dev/v1alpha1/gameservernodes', as: 'scaler' } as const;
  await expect.poll(async () => (await client.ask(pools)).status).toBe(200);
  expect((await client.ask({ path: '/apis/agones.dev/v1/gameservers' })).status).toBe(404);
  await pass(1);
  await page.step('> office-hours.yaml');
  await pass(1);
  // No stack has made the table, and moto has no access entries.
  const complaints = (await page.complaints()).filter(({ check }) => !['stacks', 'access entry'].includes(check));
  expect([await size(), complaints]).toEqual([[0, 0], []]);

  await page.run(OVERRIDE);
  await pass(3);
  expect(await size()).toEqual([10, 10]);

  // A pod whose budget allows no eviction, as when it has no other node to go to.
  const [nodeName] = joined;
  const web = pod('web', { nodeName });
  await client.ask(post(PODS, { ...web, metadata: { ...web.metadata, labels: { app: 'web' } } }));
  await client.ask(
    patch(`${PODS}/web/status`, MERGE, {
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    }),
  );
  await page.kubectl.say('create', 'poddisruptionbudget', 'web', '--selector', 'app=web', '--min-available', '1');
  const budget = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/web/status';
  await client.ask(patch(budget, MERGE, { status: { observedGeneration: 1, disruptionsAllowed: 0 } }));
  now = (now + 27 * 60_000) as EpochMs;
  // Five of these minutes are the loadBalancerSeconds of the example.
  await pass(11);
  expect(await size(), JSON.stringify((await client.ask(pools)).body.items[0].status)).toEqual([1, 1]);
  await pass(12);
  expect(await size()).toEqual([0, 0]);
}, 300_000);
