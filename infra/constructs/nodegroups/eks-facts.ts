import { CfnResource, aws_eks as eks, aws_eks_v2 as eksV2, Token } from 'aws-cdk-lib';
import type { EksCluster, EksNodegroup } from './props.ts';

/** What synthesis can know about the constructs of `aws-eks` and `aws-eks-v2`. Undefined stands for unknown. */

export interface ClusterFacts {
  /** The name itself if the app has chosen it, and otherwise a token. */
  readonly name: string;
  readonly hasKubectl: boolean;
  readonly isConfigMap: boolean | undefined;
  /** `limited`: it is public for listed addresses only. */
  readonly endpoint: 'public' | 'limited' | 'private' | undefined;
  /** The VPC in which the endpoint's name resolves to private addresses. */
  readonly privateVpcId: string | undefined;
}

export interface GroupFacts {
  readonly name: string;
  /** Undefined for an imported group. */
  readonly resource: eks.CfnNodegroup | undefined;
  readonly minSize: number | undefined;
  readonly maxSize: number | undefined;
  readonly desiredSize: number | undefined;
  /** False if the group is imported, or the app has taken the property out itself. */
  readonly hasDesiredSize: boolean;
}

/** Neither module has a public property for these. If they go away, the cluster is treated like an imported one. */
interface Hidden {
  readonly physicalName?: string;
  readonly endpointAccess?: {
    readonly _config?: { privateAccess: boolean; publicAccess: boolean; publicCidrs?: readonly string[] };
  };
}

/** Where `addPropertyOverride` keeps its values. A deleted property is there as undefined. */
interface Overridden {
  readonly rawOverrides?: { readonly Properties?: { readonly ScalingConfig?: object } };
}

function known<T>(value: T): T | undefined {
  return Token.isUnresolved(value) ? undefined : value;
}

/** Imported clusters have no exported class, but only those of `aws-eks` have this property. */
function isOfFirstModule(cluster: EksCluster): cluster is eks.ICluster | eks.Cluster {
  return 'kubectlRole' in cluster;
}

/** The `KubernetesManifest` of the cluster's module. Both take the same props. */
export function manifestClassOf(cluster: EksCluster): typeof eks.KubernetesManifest {
  return (isOfFirstModule(cluster) ? eks : eksV2).KubernetesManifest as unknown as typeof eks.KubernetesManifest;
}

export function clusterFacts(cluster: EksCluster): ClusterFacts {
  const { physicalName, endpointAccess } = cluster as unknown as Hidden;
  const { kubectlProvider, kubectlRole, authenticationMode = 'CONFIG_MAP' } = cluster as eks.ICluster;
  const access = endpointAccess?._config;
  const cidrs = access?.publicCidrs ?? [];
  const ifPublic = cidrs.length === 0 || cidrs.includes('0.0.0.0/0') ? 'public' : 'limited';
  return {
    name: known(physicalName) ?? cluster.clusterName,
    hasKubectl: (kubectlProvider ?? kubectlRole) !== undefined,
    // `aws-eks` leaves the mode to the API of EKS, whose default is CONFIG_MAP. `aws-eks-v2` always sets API.
    isConfigMap: access && isOfFirstModule(cluster) && authenticationMode === 'CONFIG_MAP',
    endpoint: access && (access.publicAccess ? ifPublic : 'private'),
    privateVpcId: access?.privateAccess ? cluster.vpc.vpcId : undefined,
  };
}

export function groupFacts(nodegroup: EksNodegroup): GroupFacts {
  const { defaultChild } = nodegroup.node;
  // Each module has its own copy of the class.
  const isOwn = CfnResource.isCfnResource(defaultChild) && defaultChild.cfnResourceType === 'AWS::EKS::Nodegroup';
  const resource = isOwn ? (defaultChild as eks.CfnNodegroup) : undefined;
  const sizes = resource?.scalingConfig as eks.CfnNodegroup.ScalingConfigProperty | undefined;
  const { MinSize, MaxSize, DesiredSize } = {
    MinSize: sizes?.minSize,
    MaxSize: sizes?.maxSize,
    DesiredSize: sizes?.desiredSize,
    ...(resource as Overridden | undefined)?.rawOverrides?.Properties?.ScalingConfig,
  };
  return {
    // Without a feature flag, `nodegroupName` of a group of this app is CLUSTER/NAME.
    name: known(resource?.nodegroupName) ?? resource?.attrNodegroupName ?? nodegroup.nodegroupName,
    resource,
    minSize: known(MinSize),
    maxSize: known(MaxSize),
    desiredSize: known(DesiredSize),
    hasDesiredSize: DesiredSize !== undefined,
  };
}
