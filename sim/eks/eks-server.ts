import type { LoopbackServer } from '../loopback-server.ts';
import { type AwsCall, type AwsServerSettings, startAwsServer } from './aws-server.ts';
import type { ScalingGroup } from './scaling-group.ts';
import { ServiceError } from './service-error.ts';

export interface Nodegroup {
  readonly name: string;
  /** CREATING, ACTIVE, UPDATING, DELETING, CREATE_FAILED, DELETE_FAILED or DEGRADED. */
  status: string;
  readonly capacityType: 'ON_DEMAND' | 'SPOT';
  readonly labels: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  issues: readonly { readonly code: string; readonly message: string; readonly resourceIds?: readonly string[] }[];
  /** True if EKS replaces unhealthy nodes. It is only reported. */
  nodeRepair?: boolean;
  /** The desired size as EKS has last seen it, while that lags behind the Auto Scaling group. */
  recordedSize?: number | undefined;
  /** Its updates, as DescribeUpdate shows them. `createdAt` is in seconds since 1970. */
  updates?: readonly {
    readonly id: string;
    readonly status: string;
    readonly createdAt: number;
    readonly errors?: readonly object[];
  }[];
  /** Undefined once the Auto Scaling group has been deleted. */
  readonly group: ScalingGroup | undefined;
}

export interface ScalingConfig {
  readonly minSize?: number;
  readonly maxSize?: number;
  readonly desiredSize?: number;
}

export interface ServedCluster {
  readonly name: string;
  readonly region: string;
  readonly kubernetes: { readonly url: string; readonly caPem: string };
  readonly nodegroups: ReadonlyMap<string, Nodegroup>;
  /** The groups of each access entry, by its role. Only reported. Default: the node scaler of the local engine has one. */
  readonly accessEntries?: ReadonlyMap<string, readonly string[]>;
  /** Begins an update of a node group's sizes, and returns its id. */
  updateScalingConfig?(nodegroup: Nodegroup, config: ScalingConfig): string;
}

const CLUSTER = /^\/clusters\/([^/]+)$/;
const ACCESS_ENTRY = /^\/clusters\/([^/]+)\/access-entries\/([^/]+)$/;
const NODEGROUP = /^\/clusters\/([^/]+)\/node-groups\/([^/]+)$/;
const UPDATE_CONFIG = /^\/clusters\/([^/]+)\/node-groups\/([^/]+)\/update-config$/;
const UPDATES = /^\/clusters\/([^/]+)\/updates(?:\/([^/?]+))?\?.*\bnodegroupName=([^&]+)/;

/** Serves the operations of EKS that Berth uses. */
export function startEksServer(
  clusters: ReadonlyMap<string, ServedCluster>,
  settings: AwsServerSettings,
): Promise<LoopbackServer> {
  return startAwsServer(
    {
      contentType: 'application/json',
      errorHeader: 'x-amzn-errortype',
      deniedCode: 'AccessDeniedException',
      body: (_, __, answer) => JSON.stringify(answer),
      errorBody: ({ code, message }) => JSON.stringify({ __type: code, message }),
      read: ({ method, path, body }) => {
        const config = UPDATE_CONFIG.exec(path);
        if (method === 'POST' && config !== null)
          return configCall(clusters, config.slice(1), JSON.parse(body).scalingConfig);
        const updates = UPDATES.exec(path);
        if (method === 'GET' && updates !== null) return updatesCall(clusters, updates.slice(1));
        const entry = ACCESS_ENTRY.exec(path);
        if (method === 'GET' && entry !== null) return entryCall(clusters, entry.slice(1).map(decodeURIComponent));
        const named = NODEGROUP.exec(path) ?? CLUSTER.exec(path);
        if (method !== 'GET' || named === null) {
          const message = `${method} ${path} is not simulated; available: DescribeCluster, DescribeNodegroup, DescribeAccessEntry, UpdateNodegroupConfig, and DescribeUpdate and ListUpdates of a node group`;
          throw new ServiceError('InvalidRequestException', message);
        }
        const [cluster = '', nodegroup] = named.slice(1).map(decodeURIComponent);
        const about = { service: 'eks', cluster } as const;
        if (nodegroup === undefined) {
          const answer = () => ({ cluster: describeCluster(clusterOf(clusters, cluster)) });
          return { ...about, operation: 'DescribeCluster', subject: cluster, input: { name: cluster }, answer };
        }
        const answer = () => ({ nodegroup: describeNodegroup(clusterOf(clusters, cluster), nodegroup) });
        const input = { clusterName: cluster, nodegroupName: nodegroup };
        return { ...about, operation: 'DescribeNodegroup', subject: nodegroup, input, answer };
      },
    },
    settings,
  );
}

function configCall(
  clusters: ReadonlyMap<string, ServedCluster>,
  [clusterName = '', nodegroupName = '']: readonly string[],
  config: ScalingConfig | undefined,
): AwsCall {
  const answer = () => {
    const cluster = clusterOf(clusters, clusterName);
    const nodegroup = cluster.nodegroups.get(nodegroupName);
    if (nodegroup === undefined) throw notFound(`No node group found for name: ${nodegroupName}.`);
    const id = config && cluster.updateScalingConfig?.(nodegroup, config);
    if (id === undefined) throw new ServiceError('InvalidRequestException', 'only changes of sizes are simulated');
    return { update: { id, status: 'InProgress', type: 'ConfigUpdate' } };
  };
  const about = { service: 'eks', cluster: clusterName, operation: 'UpdateNodegroupConfig' } as const;
  return { ...about, subject: nodegroupName, input: { clusterName, nodegroupName }, answer };
}

function updatesCall(
  clusters: ReadonlyMap<string, ServedCluster>,
  [name = '', id, nodegroupName = '']: readonly string[],
): AwsCall {
  const answer = () => {
    const { updates = [] } = clusterOf(clusters, name).nodegroups.get(nodegroupName) ?? {};
    if (id === undefined) return { updateIds: updates.map((one) => one.id) };
    const update = updates.find((one) => one.id === id);
    if (update === undefined) throw notFound(`No update found for ID: ${id}`);
    return { update };
  };
  const operation = id === undefined ? 'ListUpdates' : 'DescribeUpdate';
  return { service: 'eks', cluster: name, operation, subject: nodegroupName, input: { name, nodegroupName }, answer };
}

function entryCall(
  clusters: ReadonlyMap<string, ServedCluster>,
  [clusterName = '', principalArn = '']: readonly string[],
): AwsCall {
  const answer = () => {
    const { region, accessEntries } = clusterOf(clusters, clusterName);
    const local = new Map([[`arn:aws:iam::000000000000:role/Berth-node-scaler-${region}`, ['berth:node-scaler']]]);
    const kubernetesGroups = (accessEntries ?? local).get(principalArn);
    if (kubernetesGroups === undefined) throw notFound('The specified principalArn could not be found.');
    return { accessEntry: { clusterName, principalArn, kubernetesGroups, type: 'STANDARD' } };
  };
  const about = { service: 'eks', cluster: clusterName, operation: 'DescribeAccessEntry' } as const;
  return { ...about, subject: principalArn, input: { clusterName, principalArn }, answer };
}

function clusterOf(clusters: ReadonlyMap<string, ServedCluster>, name: string): ServedCluster {
  const cluster = clusters.get(name);
  if (cluster === undefined) throw notFound(`No cluster found for name: ${name}.`);
  return cluster;
}

function describeCluster({ name, region, kubernetes }: ServedCluster): object {
  return {
    name,
    arn: `arn:aws:eks:${region}:000000000000:cluster/${name}`,
    version: '1.33',
    status: 'ACTIVE',
    endpoint: kubernetes.url,
    certificateAuthority: { data: Buffer.from(kubernetes.caPem).toString('base64') },
    accessConfig: { authenticationMode: 'API' },
    resourcesVpcConfig: { endpointPublicAccess: true, endpointPrivateAccess: false, publicAccessCidrs: ['0.0.0.0/0'] },
    tags: {},
  };
}

function describeNodegroup(cluster: ServedCluster, name: string): object {
  const nodegroup = cluster.nodegroups.get(name);
  if (nodegroup === undefined) throw notFound(`No node group found for name: ${name}.`);
  const { status, capacityType, labels, tags, issues, group } = nodegroup;
  return {
    nodegroupName: name,
    nodegroupArn: `arn:aws:eks:${cluster.region}:000000000000:nodegroup/${cluster.name}/${name}/0`,
    clusterName: cluster.name,
    status,
    capacityType,
    scalingConfig: group && {
      minSize: group.min,
      maxSize: group.max,
      desiredSize: nodegroup.recordedSize ?? group.desired,
    },
    instanceTypes: group && [group.instanceType],
    resources: { autoScalingGroups: group ? [{ name: group.name }] : [] },
    labels,
    taints: group?.taints.map(({ effect = 'NoSchedule', ...taint }) => ({
      ...taint,
      effect: effect.replace(/\B[A-Z]/g, '_$&').toUpperCase(),
    })),
    tags,
    nodeRepairConfig: { enabled: nodegroup.nodeRepair ?? false },
    health: { issues: issues.map(({ resourceIds = [], ...issue }) => ({ ...issue, resourceIds })) },
  };
}

function notFound(message: string): ServiceError {
  return new ServiceError('ResourceNotFoundException', message, 404);
}
