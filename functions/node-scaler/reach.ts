import { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import { EKSClient } from '@aws-sdk/client-eks';
import { fromEnv } from '@aws-sdk/credential-provider-env';
import { fromTemporaryCredentials } from '@aws-sdk/credential-providers';
import { limitedClient, providerRequestHandler } from '../../lib/aws/requests.ts';
import { type ClusterSettings, clusterIdOf } from '../../lib/node-scaler/cluster-settings.ts';
import { type ConnectedCluster, reachThroughEks } from '../../lib/providers/reach-cluster.ts';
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
  const known = clients.get(id);
  if (known) return known;
  const { region, roleArn, externalId } = cluster;
  const config = { region, requestHandler: providerRequestHandler, maxAttempts: 3 };
  const taken = roleArn === undefined ? {} : { credentials: roleCredentials({ roleArn, externalId }, config) };
  const eks = limitedClient(EKSClient, { ...config, ...taken });
  // Taken from the EKS client, which caches them until they expire. Both clients then share one session of another
  // account's role.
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

/** Connects to an EKS cluster for one tick. Throws a CallError if EKS does not return its endpoint. */
export function reachCluster(settings: ClusterSettings, clock: Clock, signal: AbortSignal): Promise<ConnectedCluster> {
  return reachThroughEks({ settings, ...clientsOf(settings), clock, signal });
}
