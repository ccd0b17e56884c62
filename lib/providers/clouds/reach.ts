import { type BearerToken, connectToApi, type KubernetesApi } from '../../kubernetes/api.ts';
import type { Endpoint } from '../../kubernetes/exchange.ts';
import { serviceAddress } from '../../kubernetes/services.ts';
import type { ClusterSettings } from '../../node-scaler/clusters/cluster-settings.ts';
import { CLOUD_PROVIDERS, type CloudProvider } from '../../node-scaler/gameservernode/config.ts';
import type { Provider } from '../../node-scaler/state/ports.ts';
import { CustomProvider, type HooksWithoutSize } from '../custom.ts';
import { hookCredentials } from '../hook-credentials.ts';
import { minikube } from '../minikube.ts';
import { misplaced } from '../misplaced.ts';
import { type InspectableCluster, partsOver } from '../reach-cluster.ts';
import { AksPool } from './aks.ts';
import { AZURE_AUDIENCES, AzureApi } from './azure-api.ts';
import type { PoolOf } from './cloud-pool.ts';
import { accessBySecret } from './cluster-secret.ts';
import { type AwsIdentity, entraTokens, googleTokens } from './federation.ts';
import { GkePool } from './gke.ts';
import { GoogleApi } from './google-api.ts';
import { type CloudCall, type CloudLine, connectToCloud, simulatorIn } from './https.ts';
import { cachedToken, type TokenCache, type TokenSource } from './tokens.ts';

/** Reaches clusters outside EKS. Callers import this file only when they have one. */

/** What is kept about a cluster from one tick to the next. */
export interface CloudMemory {
  readonly tokens: TokenCache;
  readonly pauses: Map<string, number>;
}

export interface CloudReach extends Pick<CloudLine, 'clock' | 'signal' | 'onRequest'> {
  readonly settings: ClusterSettings;
  /** The role that the cloud trusts, or the source of a person's own tokens. */
  readonly identity: AwsIdentity | TokenSource;
  /** See `simulatorIn`. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly memory?: CloudMemory;
  /** An existing connection to the API server. Default: a new one, with `identity` or the secret of the settings. */
  readonly api?: KubernetesApi | undefined;
}

interface Cloud {
  readonly name: CloudProvider;
  access(): Promise<{ readonly endpoint: Endpoint; readonly token: BearerToken }>;
  pool(of: PoolOf): Provider;
}

/** Reaches a cluster for one tick. Throws a CallError if its cloud or its secret does not give its endpoint and credentials. */
export async function reachOutsideEks(
  reach: CloudReach,
): Promise<InspectableCluster & { readonly api: KubernetesApi }> {
  const { settings, clock, signal, env, onRequest, memory = { tokens: new Map(), pauses: new Map() } } = reach;
  const line = connectToCloud({ clock, signal, onRequest, simulator: simulatorIn(env), pauses: memory.pauses });
  const cloud = cloudOf(reach, line.call, memory.tokens);
  const direct = await connect(reach, cloud).catch((error: unknown) => {
    line.close();
    throw error;
  });
  const api: KubernetesApi = {
    request(request) {
      onRequest?.();
      return direct.request(request);
    },
    close() {
      direct.close();
      line.close();
    },
  };
  const context = {
    cluster: settings.name,
    clock,
    signal,
    hookCredentials: settings.hooks && hookCredentials(settings.hooks, clock, signal),
    resolveService: (service: Parameters<typeof serviceAddress>[1]) => serviceAddress(api, service),
  };
  const withoutSize: HooksWithoutSize = new Set();
  return {
    ...partsOver(api),
    api,
    cloud: cloud?.name,
    provider(object, spec) {
      if (spec.provider === 'custom') return new CustomProvider(context, object, spec, withoutSize);
      if (spec.provider === 'minikube') return minikube;
      if (spec.provider === cloud?.name) return cloud.pool({ cluster: settings, spec, clock });
      return misplaced(spec.provider, cloud?.name);
    },
    // Only a pool knows its machines here.
    locate: async () => new Map(),
  };
}

async function connect({ settings, api, clock, signal }: CloudReach, cloud: Cloud | undefined): Promise<KubernetesApi> {
  if (api !== undefined) return api;
  const access = await (settings.kubernetes ? accessBySecret(settings.kubernetes, clock, signal) : cloud?.access());
  if (access === undefined) throw new Error(`cluster ${settings.name} is an EKS cluster`);
  return connectToApi(access.endpoint, { token: access.token, signal });
}

/** Returns undefined if the cluster is not in this cloud. */
type ConnectCloud = (reach: CloudReach, call: CloudCall, cache: TokenCache) => Cloud | undefined;

const CLOUDS: Readonly<Record<CloudProvider, ConnectCloud>> = { gke: connectGke, aks: connectAks };

function cloudOf(reach: CloudReach, call: CloudCall, cache: TokenCache): Cloud | undefined {
  const name = CLOUD_PROVIDERS.find((cloud) => reach.settings[cloud] !== undefined);
  return name && CLOUDS[name](reach, call, cache);
}

function connectGke({ settings, identity, clock }: CloudReach, call: CloudCall, cache: TokenCache): Cloud | undefined {
  const { name, region, gke } = settings;
  if (gke === undefined) return undefined;
  const source = typeof identity === 'function' ? identity : googleTokens(gke, identity, call, clock);
  // One token opens Google's APIs and the cluster.
  const token = cachedToken(source, 'google', cache, clock);
  const api = new GoogleApi(call, token, { ...gke, name, region });
  return {
    name: 'gke',
    access: async () => ({ endpoint: await api.endpoint(), token }),
    pool: (of) => new GkePool(api, of),
  };
}

function connectAks({ settings, identity, clock }: CloudReach, call: CloudCall, cache: TokenCache): Cloud | undefined {
  const { name, aks } = settings;
  if (aks === undefined) return undefined;
  const source = typeof identity === 'function' ? identity : entraTokens(aks, identity, call, clock);
  const tokenFor = (audience: string) => cachedToken(source, audience, cache, clock);
  const api = new AzureApi(call, tokenFor(AZURE_AUDIENCES.manager), { ...aks, name });
  return {
    name: 'aks',
    access: async () => ({ endpoint: await api.endpoint(), token: tokenFor(AZURE_AUDIENCES.kubernetes) }),
    pool: (of) => new AksPool(api, of),
  };
}
