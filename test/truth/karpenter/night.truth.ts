import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { objectsIn } from '../../../lib/installation/manifest-objects.ts';
import { manifestText } from '../../../lib/installation/manifests.ts';
import { kubeconfigText } from '../../../sim/kubernetes/kubeconfig.ts';
import { Kubectl } from '../../support/kubectl.ts';
import { temporaryFolder } from '../command.ts';
import { clientOf } from '../kubernetes/client.ts';
import { PODS, POOLS } from '../kubernetes/objects.ts';
import { realServer } from '../kubernetes/servers.ts';
import { DNS, INJECTOR, JOB, NETWORK, template, workload } from '../workloads/applications.ts';
import { appOf, isReady } from '../workloads/kubelets.ts';
import { openOffice } from '../workloads/office.ts';

const folder = temporaryFolder();
const client = clientOf(realServer());
const kubectl = new Kubectl(folder);
const { url, ca, tokens } = realServer();
kubectl.use(kubeconfigText({ name: 'truth', url, caPem: ca, token: tokens.admin }));
afterAll(() => void [client.close(), rmSync(folder, { recursive: true })]);

async function apply(...objects: readonly unknown[]): Promise<void> {
  const file = join(folder, 'manifest.json');
  writeFileSync(file, objects.map((one) => JSON.stringify(one)).join(''));
  await kubectl.say('apply', '-f', file);
}

const NODE_POOL = '/apis/karpenter.sh/v1/nodepools/apps';
const NODE_CLASS = { group: 'karpenter.kwok.sh', kind: 'KWOKNodeClass', name: 'default' };
const requirements = Object.entries({
  'karpenter.kwok.sh/instance-cpu': '4',
  'kubernetes.io/os': 'linux',
  'kubernetes.io/arch': 'amd64',
}).map(([key, value]) => ({ key, operator: 'In', values: [value] }));

/** It does not consolidate, so every machine that ends is ended for Berth. */
const POOL = {
  apiVersion: 'karpenter.sh/v1',
  kind: 'NodePool',
  metadata: { name: 'apps' },
  spec: {
    limits: { cpu: '100' },
    disruption: { consolidateAfter: 'Never' },
    template: { spec: { nodeClassRef: NODE_CLASS, requirements } },
  },
};

/** It stands for the controller, which runs outside the cluster here. */
const CONTROLLER = workload('Deployment', 'kube-system/karpenter', {
  replicas: 1,
  template: template('karpenter', '100m', {
    priorityClassName: 'system-cluster-critical',
    nodeSelector: { 'eks.amazonaws.com/nodegroup': 'workers' },
  }),
});

const APPLICATIONS = [
  workload('Deployment', 'default/api', { replicas: 5, template: template('api', '1500m') }),
  {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name: 'api' },
    spec: { minAvailable: 4, selector: { matchLabels: { app: 'api' } } },
  },
  JOB,
  {
    apiVersion: 'v1',
    kind: 'Pod',
    ...template('match', '100m'),
    metadata: { name: 'match', labels: { app: 'match' } },
  },
];

function officeHours(name: string, spec: object): object {
  const schedules = [
    {
      name: 'day',
      timezone: 'Europe/Berlin',
      days: 'Mon-Fri',
      from: '08:00',
      to: '19:00',
      replicas: name === 'workers' ? 2 : 1,
    },
  ];
  const rules = { sessions: { podSelector: 'app=match' }, ignoreBudgetsAtZero: true, drainJobsSeconds: 3600 };
  const kind = { apiVersion: 'stable.agones.dev/v1alpha1', kind: 'GameServerNode' };
  return { ...kind, metadata: { name }, spec: { replicas: 0, schedules, ...rules, ...spec } };
}

test('the whole cluster sleeps after its Job and its session, and the applications return in the morning', async () => {
  await apply(...objectsIn(manifestText('crd', 'rbac', 'examples/rbac-karpenter')));
  await expect.poll(() => client.ask({ path: POOLS, as: 'scaler' })).toMatchObject({ status: 200 });
  await apply(
    { apiVersion: `${NODE_CLASS.group}/v1alpha1`, kind: NODE_CLASS.kind, metadata: { name: NODE_CLASS.name } },
    POOL,
    NETWORK,
    CONTROLLER,
    officeHours('workers', { provider: 'eks', config: { nodegroup: 'workers' } }),
    officeHours('apps', { provider: 'karpenter', config: { nodepool: 'apps' } }),
  );
  const office = await openOffice(client);
  const { kubelets, jumpTo } = office;
  const claims = async () =>
    (await kubelets.list('/apis/karpenter.sh/v1/nodeclaims')).map(({ metadata }) => metadata.name);
  const podsOf = async (app: string) => (await kubelets.pods()).filter((pod) => appOf(pod) === app && isReady(pod));
  const launched = new Set<string>();
  const alarms = new Set<string>();

  /** Karpenter works in real time, so the clock waits until it has counted its machines and ended the deleted ones. */
  async function karpenterIsBusy(): Promise<boolean> {
    const [names, nodes, pool] = [await claims(), await kubelets.poolNodes(), await client.ask({ path: NODE_POOL })];
    for (const name of names) launched.add(name);
    const counts = [names.length, Number(pool.body.status?.resources?.nodes)];
    return nodes.some(({ metadata }) => metadata.deletionTimestamp) || counts.some((count) => count !== nodes.length);
  }
  async function pass(minutes: number): Promise<void> {
    for (let minute = 0; minute < minutes; minute++) {
      await office.pass(1);
      for (const { status } of await kubelets.list(POOLS)) {
        for (const one of status.conditions)
          if (one.type === 'Degraded' && one.status === 'True') alarms.add(one.message);
      }
      await expect.poll(karpenterIsBusy).toBe(false);
    }
  }
  async function passEvening(): Promise<void> {
    for (let minute = 0; minute < 45 && office.machines().length > 0; minute++) {
      if ((await claims()).length > 0) {
        expect(await podsOf('karpenter'), 'the controller, while it has machines').toHaveLength(1);
        expect(await podsOf('coredns'), 'DNS, while the controller needs it').not.toEqual([]);
      }
      await pass(1);
    }
    expect(await claims(), "the pool's machines at night").toEqual([]);
    expect(office.machines(), "the controller's group at night").toEqual([]);
  }
  /** The kubelets go on while the clock stands still. */
  const untilReady = (expected: object) =>
    expect.poll(() => kubelets.play(office.machines()).then(office.ready)).toMatchObject(expected);

  jumpTo(18);
  await pass(5);
  // Everything but the controller starts in the pool, including the cluster's DNS.
  const hosts = office.machines().map(({ node }) => node);
  expect(hosts, 'the system nodes').toHaveLength(2);
  await kubectl.say('cordon', ...hosts);
  await apply(
    ...DNS,
    INJECTOR,
    workload('Deployment', 'kube-system/policy', { replicas: 2, template: template('policy', '100m') }),
  );
  await untilReady({ injector: 1, policy: 2 });
  await apply(...office.webhooks);
  await apply(...APPLICATIONS);
  await untilReady({ api: 5, report: 1 });
  await kubectl.say('uncordon', ...hosts);
  await pass(2);
  const byDay = [...launched];
  expect(byDay.length, 'machines by day').toBeGreaterThanOrEqual(3);

  jumpTo(19);
  await pass(15);
  await apply(POOL);
  expect((await client.ask({ path: NODE_POOL })).body.spec.limits).toEqual({ cpu: '100', pods: '0' });
  const working = [...(await podsOf('report')), ...(await podsOf('match'))];
  expect(working, 'the Job and the session').toHaveLength(2);
  for (const pod of working) await kubelets.setPhase(pod, 'Succeeded');
  await passEvening();
  expect(await kubelets.list('/apis/batch/v1/jobs')).toMatchObject([{ status: { succeeded: 1 } }]);
  expect([...launched], 'all launches').toEqual(byDay);
  expect([...office.unanswered], 'what the webhooks have missed').toEqual([]);

  jumpTo(24 + 8);
  await pass(5);
  await untilReady({ api: 5, injector: 1, policy: 2 });
  await pass(2);
  expect((await client.ask({ path: NODE_POOL })).body.spec.limits).toEqual({ cpu: '100' });
  const withSidecar = (await kubelets.list(PODS)).filter((pod) => isReady(pod) && pod.metadata.labels?.injected);
  expect(withSidecar).toHaveLength(5);

  // On Friday DNS runs only on the system node without the controller, and on Monday only on the controller's.
  for (const [day, isBesideController] of [
    [1, false],
    [4, true],
  ] as const) {
    jumpTo(24 * day + 18);
    await pass(5);
    await untilReady({ api: 5 });
    const controllerNode = (await podsOf('karpenter'))[0]?.spec.nodeName;
    const host = office.machines().find(({ node }) => (node === controllerNode) === isBesideController)?.node;
    const others = `--selector=kubernetes.io/hostname!=${host}`;
    await kubectl.say('cordon', others);
    await kubectl.say('delete', 'pods', '--namespace=kube-system', '--selector=app=coredns', '--force');
    const dnsNodes = async () => (await podsOf('coredns')).map(({ spec }) => spec.nodeName);
    await expect.poll(() => kubelets.play(office.machines()).then(dnsNodes)).toEqual([host, host]);
    await kubectl.say('uncordon', others);
    expect(await claims(), "the pool's machines by day").not.toEqual([]);
    jumpTo(24 * day + 19);
    await passEvening();
  }
  expect([...alarms]).toEqual([]);
});
