import { CfnCondition, CfnResource, Fn, Stack } from 'aws-cdk-lib';
import { Construct } from 'constructs';
import { type ClusterSettings, isOwnEks } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import type { CommonSettings } from './common-settings.ts';

/**
 * Puts the node scaler's role into the group that `deploy/kubernetes/rbac.yaml` gives its rights, in each cluster that a
 * stack can reach: CloudFormation makes an entry only in its own account and region. A cluster with `roleArn` is left to
 * the owner of that role.
 */
export function addAccessEntries(scope: Construct, settings: CommonSettings, roleArn: () => string): void {
  if (!settings.accessEntries) return;
  for (const cluster of settings.clusters.filter(isOwnEks)) accessEntryOf(scope, cluster, roleArn());
}

/** The entry for one cluster. It is added to `home`, unless that or `scope` has it. */
export function accessEntryOf(
  scope: Construct,
  { name, region }: ClusterSettings,
  roleArn: string,
  home: Construct = scope,
): Construct {
  const stack = Stack.of(scope);
  // The id follows the cluster, not its place in the list: a moved entry would collide with the one that exists.
  const id = `Access${JSON.stringify(stack.resolve([region, name]))}`;
  const existing = [scope, home]
    .map(({ node }) => node.tryFindChild(id))
    .find((one) => one instanceof Access && one.cluster === name);
  if (existing !== undefined) return existing;
  const parent = new Access(home, id, name);
  const entry = new CfnResource(parent, 'Entry', {
    type: 'AWS::EKS::AccessEntry',
    properties: {
      ClusterName: name,
      PrincipalArn: roleArn,
      Type: 'STANDARD',
      KubernetesGroups: ['berth:node-scaler'],
    },
  });
  if (region === stack.region) return parent;
  const expression = Fn.conditionEquals(Fn.ref('AWS::Region'), region);
  entry.cfnOptions.condition = new CfnCondition(parent, 'IsHere', { expression });
  return parent;
}

class Access extends Construct {
  readonly cluster: string;

  constructor(scope: Construct, id: string, cluster: string) {
    super(scope, id);
    this.cluster = cluster;
  }
}
