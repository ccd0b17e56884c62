import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import { fromEnv } from '@aws-sdk/credential-provider-env';
import { fromTemporaryCredentials } from '@aws-sdk/credential-providers';
import { limitedClient, providerRequestHandler } from '../../lib/aws/requests.ts';
import { type AgentsConnection, agentTables } from '../../lib/client/registry/agent-tables.ts';
import type { Template } from '../../lib/model/template.ts';
import { type ClusterSettings, clusterIdOf, isOnEks } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import type { CloudMemory } from '../../lib/providers/clouds/reach.ts';
import { reachAgents } from '../../lib/providers/reach-agents.ts';
import { type ConnectedCluster, reachThroughEks } from '../../lib/providers/reach-cluster.ts';
import { requiredEnv } from '../../lib/store/tables.ts';
import type { Clock } from '../../lib/time.ts';

interface Clients {
  readonly eks: EKSClient;
  readonly autoScaling: AutoScalingClient;
}

/**
 * Clients by cluster, kept while the function is warm. This keeps connections open, and the credentials of other
 * accounts until they expire.
 */
const clients = new Map<string, Clients>();

function clientsOf(cluster: ClusterSettings): Clients {
  const id = clusterIdOf(cluster);
  const cached = clients.get(id);
  if (cached) return cached;
  const { region, roleArn, externalId } = cluster;
  const config = { region, requestHandler: providerRequestHandler, maxAttempts: 3 };
  const assumedRole = roleArn === undefined ? {} : { credentials: roleCredentials({ roleArn, externalId }, config) };
  const eks = limitedClient(EKSClient, { ...config, ...assumedRole });
  // Reuse the EKS client's cached credentials, so that both clients share one session of an assumed role.
  const made = {
    eks,
    autoScaling: limitedClient(AutoScalingClient, { ...config, credentials: eks.config.credentials }),
  };
  clients.set(id, made);
  return made;
}

function roleCredentials(
  { roleArn, externalId }: { readonly roleArn: string; readonly externalId: string | undefined },
  clientConfig: { readonly region: string },
) {
  const params = { RoleArn: roleArn, RoleSessionName: 'berth-node-scaler', ExternalId: externalId };
  return fromTemporaryCredentials({ params, clientConfig, masterCredentials: fromEnv() });
}

/** The templates of services, kept while the function is warm. */
const templates = new Map<string, Template>();

/** Connects to the agent groups of the deployment for one tick. They are in the function's own region and account. */
export function reachAgentGroups(connection: AgentsConnection, signal: AbortSignal): ConnectedCluster {
  // No cluster can have this name, so none shares these clients.
  const own = clientsOf({ name: '', region: requiredEnv(process.env, 'AWS_REGION'), groups: [], pools: [] });
  return reachAgents(agentTables(connection, signal, templates), { ...own, clock: connection.clock, signal });
}

/** The tokens of clusters outside EKS, kept while the function is warm. */
const cloudCaches = new Map<string, CloudMemory>();

/** Connects to a cluster for one tick. Throws a CallError if its cloud does not return its endpoint. */
export async function reachCluster(
  settings: ClusterSettings,
  clock: Clock,
  signal: AbortSignal,
): Promise<ConnectedCluster> {
  if (isOnEks(settings)) return reachThroughEks({ settings, ...clientsOf(settings), clock, signal });
  const { reachOutsideEks } = await import('../../lib/providers/clouds/reach.ts');
  const id = clusterIdOf(settings);
  const memory = cloudCaches.get(id) ?? { tokens: new Map(), pauses: new Map() };
  cloudCaches.set(id, memory);
  const identity = { credentials: fromEnv(), region: process.env.AWS_REGION ?? '' };
  return reachOutsideEks({ settings, identity, env: process.env, memory, clock, signal });
}
