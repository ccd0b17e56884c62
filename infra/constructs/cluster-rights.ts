import { Token } from 'aws-cdk-lib';
import type * as iam from 'aws-cdk-lib/aws-iam';
import { AGENT_GROUP_TAG } from '../../lib/model/agent-group.ts';
import type { ClusterSettings } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import { DISCOVERY_TAG } from '../../lib/node-scaler/state/shared-group.ts';
import { allow } from './berth-function.ts';

/** The partition and the account of the deployment. */
export interface AccountPlace {
  readonly partition: string;
  readonly account: string;
}

/** Permissions to see clusters and their groups. */
export function reading(place: AccountPlace, clusters: readonly ClusterSettings[]): iam.PolicyStatement[] {
  const arns = (resource: (cluster: ClusterSettings) => string) =>
    clusters.map((cluster) => `arn:${place.partition}:eks:${cluster.region}:${place.account}:${resource(cluster)}`);
  return [
    // AWS's reference requires the cluster for the updates of a node group too.
    allow(
      'Clusters',
      arns(({ name }) => `cluster/${name}`),
      ['eks:DescribeCluster', 'eks:DescribeUpdate', 'eks:ListUpdates'],
    ),
    // The wildcards stand for the names of node groups, and for ids that EKS gives them.
    allow(
      'NodeGroups',
      arns(({ name }) => `nodegroup/${name}/*/*`),
      ['eks:DescribeNodegroup', 'eks:DescribeUpdate', 'eks:ListUpdates'],
    ),
    seeingGroups(),
  ];
}

/** These calls do not support resources. */
export function seeingGroups(): iam.PolicyStatement {
  return allow('SeeGroups', '*', [
    'autoscaling:DescribeAutoScalingGroups',
    'autoscaling:DescribeAutoScalingInstances',
    'autoscaling:DescribeScalingActivities',
  ]);
}

const CHANGES = [
  'autoscaling:SetDesiredCapacity',
  'autoscaling:SetInstanceProtection',
  'autoscaling:TerminateInstanceInAutoScalingGroup',
];

const TAGGING = ['autoscaling:CreateOrUpdateTags', 'autoscaling:DeleteTags'];

/** The permission to change the agent groups of the deployment with `prefix`. They are found by a tag, since another stack may hold them. */
export function changingAgentGroups(place: AccountPlace, region: string, prefix: string): iam.PolicyStatement {
  const tagged = { StringEquals: { [`aws:ResourceTag/${AGENT_GROUP_TAG}`]: prefix } };
  return allow('ChangeAgentGroups', groupArn(place, region, '*'), CHANGES, tagged);
}

/** Groups of one statement. So many with the longest names fit into a managed policy. */
const GROUPS_PER_STATEMENT = 15;

/** Permissions to change groups in each region: those of node groups by the tag of EKS, others by name. */
export function changing(place: AccountPlace, clusters: readonly ClusterSettings[]): iam.PolicyStatement[] {
  const regions = [...new Set(clusters.map(({ region }) => region))];
  return regions.flatMap((region, index) => {
    const there = clusters.filter((cluster) => cluster.region === region);
    const change = (sid: string, groups: readonly string[], conditions?: iam.Conditions, actions = CHANGES) =>
      allow(
        `${sid}${Token.isUnresolved(region) ? `InRegion${index + 1}` : sidOf(region)}`,
        groups.map((group) => groupArn(place, region, group)),
        actions,
        conditions,
      );
    const tagged = { StringEquals: { 'aws:ResourceTag/eks:cluster-name': there.map(({ name }) => name) } };
    const named = [...new Set(there.flatMap(({ groups }) => groups))];
    const oneTag = { ...tagged, 'ForAllValues:StringEquals': { 'aws:TagKeys': [DISCOVERY_TAG] } };
    const statements = [change('ChangeNodeGroups', ['*'], tagged), change('ShareNodeGroups', ['*'], oneTag, TAGGING)];
    for (let at = 0; at < named.length; at += GROUPS_PER_STATEMENT) {
      const number = at === 0 ? '' : String(at / GROUPS_PER_STATEMENT + 1);
      statements.push(change(`ChangeNamedGroups${number}`, named.slice(at, at + GROUPS_PER_STATEMENT)));
    }
    return statements;
  });
}

/** The ARN of a group by its name. The wildcard stands for an id before the name that is unknown beforehand. */
export function groupArn({ partition, account }: AccountPlace, region: string, group: string): string {
  return `arn:${partition}:autoscaling:${region}:${account}:autoScalingGroup:*:autoScalingGroupName/${group}`;
}

/** `EuCentral1`: a Sid may have only letters and digits. */
function sidOf(region: string): string {
  return region.replace(/(^|-)(\w)/g, (_, _hyphen, letter: string) => letter.toUpperCase());
}
