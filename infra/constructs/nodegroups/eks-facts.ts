import * as cdk from 'aws-cdk-lib';
import { CfnResource, aws_eks as eks, Token } from 'aws-cdk-lib';
import type { EksCluster, EksNodegroup } from './props.ts';

/** What synthesis can know about the constructs of `aws-eks` and `aws-eks-v2`. Undefined stands for unknown. */

export interface ClusterFacts {
  /** The name itself if the app has chosen it, and otherwise a token. */
  readonly name: string;
  /** False for a cluster of `aws-eks-v2-alpha` under a CDK that is older than `aws-eks-v2`. */
  readonly isOfKnownModule: boolean;
  readonly hasKubectl: boolean;
  readonly isConfigMap: boolean | undefined;
  /** `limited`: it is public for listed addresses only. */
  readonly endpoint: 'public' | 'limited' | 'private' | undefined;
  /** The VPC in which the endpoint's name resolves to private addresses. */
  readonly privateVpcId: string | undefined;
  /** True if Auto Mode starts machines for ordinary pods. */
  readonly hasAutoMode: boolean;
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

interface Access {
  readonly privateAccess: boolean;
  readonly publicAccess: boolean;
  readonly publicCidrs?: readonly string[] | undefined;
}

/** `aws-eks` has no public property for these. If they go away, the cluster is treated like an imported one. */
interface Hidden {
  readonly physicalName?: string;
  readonly endpointAccess?: { readonly _config?: Access };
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

/** The module of a cluster. The classes of both take the same props. */
export function moduleOf(cluster: EksCluster): Pick<typeof eks, 'KubernetesManifest' | 'Nodegroup'> {
  // Older releases of the CDK lack `aws-eks-v2`, so an import by name would fail.
  return isOfFirstModule(cluster) ? eks : (cdk.aws_eks_v2 as unknown as typeof eks);
}

/** What the app has set on a cluster of its own. `aws-eks` creates it through a custom resource, which shows nothing. */
function settingsOf(cluster: EksCluster): {
  name?: string | undefined;
  access?: Access | undefined;
  pools?: string[] | undefined;
} {
  const { defaultChild } = cluster.node;
  if (!(CfnResource.isCfnResource(defaultChild) && defaultChild.cfnResourceType === 'AWS::EKS::Cluster')) {
    const { physicalName, endpointAccess } = cluster as unknown as Hidden;
    return { name: physicalName, access: endpointAccess?._config };
  }
  const { name, resourcesVpcConfig, computeConfig } = defaultChild as eks.CfnCluster;
  const vpc = resourcesVpcConfig as eks.CfnCluster.ResourcesVpcConfigProperty;
  const access = {
    privateAccess: vpc.endpointPrivateAccess === true,
    publicAccess: vpc.endpointPublicAccess !== false,
    publicCidrs: vpc.publicAccessCidrs,
  };
  return { name, access, pools: (computeConfig as eks.CfnCluster.ComputeConfigProperty | undefined)?.nodePools };
}

export function clusterFacts(cluster: EksCluster): ClusterFacts {
  const { name, access, pools = [] } = settingsOf(cluster);
  const { kubectlProvider, kubectlRole, authenticationMode = 'CONFIG_MAP' } = cluster as eks.ICluster;
  const cidrs = access?.publicCidrs ?? [];
  const ifPublic = cidrs.length === 0 || cidrs.includes('0.0.0.0/0') ? 'public' : 'limited';
  return {
    name: known(name) ?? cluster.clusterName,
    isOfKnownModule: moduleOf(cluster) !== undefined,
    hasKubectl: (kubectlProvider ?? kubectlRole) !== undefined,
    // `aws-eks` leaves the mode to the API of EKS, whose default is CONFIG_MAP. `aws-eks-v2` always sets API.
    isConfigMap: access && isOfFirstModule(cluster) && authenticationMode === 'CONFIG_MAP',
    endpoint: access && (access.publicAccess ? ifPublic : 'private'),
    privateVpcId: access?.privateAccess ? cluster.vpc.vpcId : undefined,
    hasAutoMode: pools.includes('general-purpose'),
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
