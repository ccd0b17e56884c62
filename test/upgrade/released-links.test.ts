import { expect, test } from 'vitest';
import { brokenLinks } from '../architecture/references.ts';
import { read } from '../architecture/repository.ts';

/** The links in the messages, manifests, examples and generated files of 0.8.0 and 0.11.0. Deployments go on printing them. */
const RELEASED = [
  'docs/alarms.md',
  'docs/clouds.md',
  'docs/clouds.md#aks',
  'docs/clouds.md#apply-the-object-on-gke-or-aks',
  'docs/clouds.md#clusters-in-another-account-or-region',
  'docs/clouds.md#gke',
  'docs/clouds.md#other-clusters',
  'docs/clouds.md#running-the-example-hook',
  'docs/clouds.md#your-own-provider',
  'docs/cluster-autoscaler.md',
  'docs/cluster-autoscaler.md#stop-sharing',
  'docs/first-run.md',
  'docs/games.md#keep-games-and-add-ons-apart',
  'docs/games.md#keep-the-backend-awake',
  'docs/getting-started.md',
  'docs/install-node-scaler.md',
  'docs/karpenter.md',
  'docs/karpenter.md#let-the-whole-cluster-sleep',
  'docs/karpenter.md#limits',
  'docs/limits.md',
  'docs/limits.md#speed',
  'docs/node-groups.md',
  'docs/node-groups.md#a-group-that-only-shrinks',
  'docs/node-groups.md#before-you-scale-to-zero',
  'docs/node-groups.md#prerequisites',
  'docs/node-groups.md#several-groups',
  'docs/node-groups.md#volumes-and-zones',
  'docs/prepare-workloads.md',
  'docs/prepare-workloads.md#a-group-that-stays-up',
  'docs/production-groups.md',
  'docs/protocol.md',
  'docs/reference/agents.md#running-the-agent-in-your-own-program',
  'docs/reference/commands.md',
  'docs/reference/commands.md#exit-status',
  'docs/reference/cost.md#at-rest',
  'docs/reference/deployment.md',
  'docs/reference/deployment.md#stacks-and-names',
  'docs/reference/deployment.md#the-construct',
  'docs/reference/deployment.md#vpc-endpoints',
  'docs/reference/early-releases.md',
  'docs/reference/files.md',
  'docs/reference/node-groups.md',
  'docs/reference/node-groups.md#conditions',
  'docs/reference/node-groups.md#pods-that-wait',
  'docs/reference/operations.md',
  'docs/reference/settings.md',
  'docs/reference/tables.md',
  'docs/remove.md#node-groups-and-nodepools',
  'docs/services/README.md',
  'docs/services/README.md#what-berth-promises',
  'docs/services/agent-groups.md',
  'docs/services/agent-groups.md#machines-with-volumes',
  'docs/services/applications.md',
  'docs/services/applications.md#reach-a-service-on-another-node',
  'docs/several-groups.md',
  'docs/several-groups.md#volumes-and-zones',
  'docs/sleeping-database.md',
  'docs/terraform.md',
  'docs/workers.md',
  'docs/workers.md#start-with-the-job-queue',
];

test('the pages and anchors that a release has named still exist', () => {
  expect(RELEASED.flatMap((target) => brokenLinks('message.md', `[](${target})`))).toEqual([]);
});

test.each([
  ['id="a-group-that-only-shrinks"', 'production-groups.md', 'spec.maxReplicas'],
  ['id="several-groups"', 'several-groups.md', 'config.taints'],
  ['id="volumes-and-zones"', 'several-groups.md#volumes-and-zones', 'An EBS volume'],
  ['# Before you scale to zero', 'prepare-workloads.md#webhooks', 'namespaceSelector'],
  ['# Before you scale to zero', 'prepare-workloads.md#a-group-that-stays-up', 'builds and Jobs'],
])('the guide to node groups leads from %s to %s', (anchor, target, words) => {
  const [, rest = ''] = read('docs/node-groups.md').split(anchor);
  expect(rest.split(/^#|<a /m)[0]).toContain(`](${target})`);
  expect(read(`docs/${target.split('#')[0]}`)).toContain(words);
});
