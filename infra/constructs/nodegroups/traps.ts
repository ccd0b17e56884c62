import type { AskedSize } from '../../../lib/node-scaler/gameservernode/asked-sizes.ts';
import type { Problem } from '../../../lib/schema.ts';
import type { ClusterFacts, GroupFacts } from './eks-facts.ts';

/** The settings that CloudFormation would accept, but with which a schedule does not work. Pure. */

export interface Setup {
  readonly cluster: ClusterFacts;
  readonly group: GroupFacts;
  /** The VPC of the node scaler. */
  readonly vpcId: string | undefined;
  readonly needsEntry: boolean;
  readonly omitsDesiredSize: boolean;
  /** True if the object gets the group's generated name from another stack. */
  readonly namesGroupAcrossStacks?: boolean;
  /** True for a group of `addNodegroup` whose name the app has chosen. */
  readonly hasChosenName?: boolean;
  /** True if `group` stands for a NodePool of Karpenter. */
  readonly isNodePool?: boolean;
}

export function* clusterTraps({ cluster, group, vpcId, needsEntry, isNodePool }: Setup): Generator<Problem> {
  const path = 'cluster';
  if (isNodePool && cluster.hasAutoMode && ['general-purpose', 'system'].includes(group.name)) {
    const message =
      'AWS does not let you change a built-in NodePool of Auto Mode: create a NodePool of your own, move the pods to it, and schedule that';
    yield { path: '', message };
  }
  if (needsEntry && cluster.isConfigMap) {
    const message =
      'its authentication mode is CONFIG_MAP, which has no access entries: set authenticationMode to API_AND_CONFIG_MAP, which cannot be undone, or map nodeScalerRole to the group berth:node-scaler in aws-auth and set accessEntry: false';
    yield { path, message };
  }
  if (!cluster.isOfKnownModule) {
    yield {
      path,
      message: 'this release of the CDK has no aws-eks-v2: upgrade it, and use that module instead of the alpha',
    };
  }
  if (!cluster.hasKubectl) {
    const message =
      'it has no kubectl provider, so the CDK cannot apply manifests: set kubectlProviderOptions of the cluster, import it with kubectlProvider, or use berth init --eks';
    yield { path, message };
  }
  if (vpcId === undefined && isClosed(cluster)) {
    const what = cluster.endpoint === 'private' ? 'is private' : 'admits only listed addresses';
    const message = `its endpoint ${what}, so the node scaler cannot reach it: set vpc: cluster.vpc on the control plane. Its subnets need a NAT gateway, or the endpoints in docs/reference/deployment.md#vpc-endpoints`;
    yield { path, message };
  }
}

export function* sizeTraps({ group, omitsDesiredSize }: Setup, asked: readonly AskedSize[]): Generator<Problem> {
  const { minSize = 0, maxSize = Number.POSITIVE_INFINITY } = group;
  const advice =
    omitsDesiredSize || !group.hasDesiredSize
      ? ''
      : '. If the group exists, set omitDesiredSize: true in the same cdk deploy, or the change can terminate its machines';
  for (const { path, size, onlyRaises } of asked) {
    if (size > maxSize) {
      yield {
        path,
        message: `${size} is above the group's maxSize of ${maxSize}: lower it, or raise maxSize${advice}`,
      };
    } else if (size < minSize && !onlyRaises) {
      yield {
        path,
        message: `${size} is below the group's minSize of ${minSize}: raise it, or lower minSize${advice}`,
      };
    }
  }
  if (omitsDesiredSize && group.resource === undefined) {
    const message = 'the node group is imported, so its template is not part of this app: remove the prop';
    yield { path: 'omitDesiredSize', message };
  }
}

/** What may be right, but only the user can know. The id is for `acknowledgeWarning`. */
export function* warningsOf(setup: Setup): Generator<readonly [id: string, message: string]> {
  const { cluster, group, vpcId } = setup;
  if (group.desiredSize === 0) {
    const danger = setup.omitsDesiredSize
      ? 'Removing scheduleNodegroup or omitDesiredSize would put that into the template, and terminate every machine without a drain.'
      : 'If the group exists and that is a change, this cdk deploy terminates every machine without a drain, unless you set omitDesiredSize: true.';
    yield [
      'berth:emptyGroup',
      `The group's desiredSize, which defaults to minSize, is 0. ${danger} Set desiredSize to the size that the group needs without Berth.`,
    ];
  }
  if (group.hasDesiredSize && !setup.omitsDesiredSize) {
    yield [
      'berth:desiredSize',
      `The template sets DesiredSize to ${group.desiredSize ?? 'a parameter'}, which is minSize unless you set desiredSize. A cdk deploy that changes a size can reset the group to that number, and terminate machines with their pods and games. If the group exists, set omitDesiredSize: true in scheduleNodegroup. For a new group, use addNodegroup instead.`,
    ];
  }
  if (setup.namesGroupAcrossStacks) {
    yield [
      'berth:twoStacks',
      'The group and the control plane are in different stacks. A change that replaces the group, such as a new instance type, then either fails or leaves the schedule on the deleted group. Instead of replacing the group, add a new one with addNodegroup.',
    ];
  }
  if (setup.hasChosenName) {
    yield [
      'berth:nodegroupName',
      'CloudFormation cannot replace a group under the same nodegroupName, so a change such as a new instance type fails unless you also change the name. Leave the name out, and select the nodes by their labels.',
    ];
  }
  if (cluster.hasAutoMode && setup.isNodePool) {
    yield [
      'berth:autoModePool',
      "Berth has not been tested with the NodePools of Auto Mode. Check after the first night that the pool's machines have ended, and that no built-in pool has taken its pods.",
    ];
  } else if (cluster.hasAutoMode) {
    yield [
      'berth:autoMode',
      "The cluster runs Auto Mode, which starts its own machines for the pods that Berth evicts, so a sleeping group saves nothing. Give the pods a nodeSelector for one of the group's labels, or take general-purpose out of the cluster's compute.nodePools. To let a NodePool of your own sleep, use scheduleNodePool.",
    ];
  }
  if (isClosed(cluster) && vpcId !== cluster.privateVpcId) {
    yield [
      'berth:endpoint',
      "The cluster's endpoint is not open to all, and the node scaler may run in another VPC. Give it a route to the endpoint, and admit it on port 443.",
    ];
  }
  const unchecked = [
    ...(cluster.endpoint === undefined ? ["the cluster's authentication mode and endpoint"] : []),
    ...(group.minSize === undefined || group.maxSize === undefined ? ["the group's minSize and maxSize"] : []),
  ];
  if (unchecked.length > 0) {
    yield ['berth:unchecked', `Synthesis cannot see ${unchecked.join(', or ')}. Run berth doctor after you deploy.`];
  }
}

function isClosed({ endpoint }: ClusterFacts): boolean {
  return endpoint === 'private' || endpoint === 'limited';
}
