import * as z from 'zod/mini';
import { ID_PATTERN } from '../../ids.ts';
import { whyNotJson, withoutMark } from '../../json-syntax.ts';
import { listOf, objectOf, type Problem, problemsOf, shown } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import { CLOUD_PROVIDERS } from '../gameservernode/config.ts';
import { aksSchema, gkeSchema, kubernetesSchema, secretArnSchema } from './cloud-settings.ts';

/** EKS's own pattern for cluster names (CreateCluster). */
const NAME = 'a name of an EKS cluster: 1 to 100 letters, digits, - and _, beginning with a letter or digit';
const REGION = 'a region such as eu-central-1';
/** The last word of every region is a direction, which shows most misspelt names. */
export const REGION_PATTERN =
  /^[a-z]{2,4}(-[a-z]{2,12}){0,2}-(central|east|north|northeast|northwest|south|southeast|southwest|west)-\d{1,2}$/;
const EXPECTED_LOCATION =
  'the location of the cluster, such as europe-west1 (GKE), westeurope (AKS) or a name of your choice, but not an AWS region';
const LOCATION_PATTERN = /^[a-z][a-z0-9-]{0,39}$/;
const ROLE = 'the ARN of a role, such as arn:aws:iam::111122223333:role/BerthScaler';
/**
 * Characters of an Auto Scaling group's name, without those that have a meaning in an IAM policy: `*` and `?` are
 * wildcards, and `$` begins a variable.
 */
const GROUP = 'a name of an Auto Scaling group: 1 to 255 printable ASCII characters without spaces and : * ? $';

const EXTERNAL_ID = 'an external id: 2 to 1224 letters, digits and + = , . @ : / \\ - _';
const POOL = 'the name of a Berth pool, or "*" for all pools';
export const ALL_OR_ONE_POOL = new RegExp(`^\\*$|${ID_PATTERN.source}`);

const ADDRESS = 'the host and port of a hook, such as hook.example.com:8443';
const SERVER_NAME = 'a host name, such as hook.games.svc';
const MAX_HOOKS = 5;

const hookSchema = objectOf({
  /** The only host and port that get the secret: `grpcHook.address`, or the load balancer of `grpcHook.service`. */
  address: z.string({ error: ADDRESS }).check(z.regex(/^[\w.-]{1,253}:[1-9]\d{0,4}$/, { error: ADDRESS })),
  /** For `grpcHook.service`: `NAME.NAMESPACE.svc`. Default: the host of `address`. */
  serverName: z.optional(z.string({ error: SERVER_NAME }).check(z.regex(/^[\w.-]{1,253}$/, { error: SERVER_NAME }))),
  /**
   * A Secrets Manager secret. For a hook, it holds a bearer token, or a client certificate and its key in PEM. For a
   * cluster, it holds `token` and `certificate` as JSON.
   */
  secretArn: secretArnSchema,
});

/** A hook that gets a credential with each call. */
export type HookSettings = z.output<typeof hookSchema>;

const clusterSchema = objectOf({
  /** Name of the cluster. */
  name: z.string({ error: NAME }).check(z.regex(/^[0-9A-Za-z][0-9A-Za-z_-]{0,99}$/, { error: NAME })),
  /**
   * Region of the EKS cluster. Outside EKS its location, such as `europe-west1`, `westeurope` or a name of your choice.
   */
  region: z.string({ error: REGION }),
  /** For a GKE cluster: its project, and the identity of the node scaler there. */
  gke: z.optional(gkeSchema),
  /** For an AKS cluster: its location, and the identity of the node scaler there. */
  aks: z.optional(aksSchema),
  /** For any other cluster: its API server, and the secret with a token for it. */
  kubernetes: z.optional(kubernetesSchema),
  /** Set by `BerthAgents`: this entry represents the agent groups of the deployment, not a Kubernetes cluster. */
  agents: z.optional(z.literal(true)),
  /** Role that the node scaler assumes for this cluster, in any account. Default: its own role. */
  roleArn: z.optional(
    z
      .string({ error: ROLE })
      .check(z.regex(/^arn:aws(-[a-z]{1,8}){0,3}:iam::\d{12}:role\/[A-Za-z0-9_+=,.@/-]{1,512}$/, { error: ROLE })),
  ),
  /** External id that the trust policy of `roleArn` asks for. Only with `roleArn`. */
  externalId: z.optional(
    z.string({ error: EXTERNAL_ID }).check(z.regex(/^[\w+=,.@:/\\-]{2,1224}$/, { error: EXTERNAL_ID })),
  ),
  /**
   * Names of self-managed Auto Scaling groups whose size the node scaler may change, at most 10. It may always change the
   * groups of the cluster's own node groups.
   */
  groups: z._default(
    listOf(
      z.string({ error: GROUP }).check(z.regex(/^[!-#%-)+-9;->@-~]{1,255}$/, { error: GROUP })),
      SCALER.groupsPerCluster,
    ),
    [],
  ),
  /**
   * Berth pools in which objects of this cluster may register their nodes, at most 10; `["*"]` allows all. Default
   * none: then users who can edit objects in the cluster cannot change Berth's tables through them.
   */
  pools: z._default(
    listOf(z.string({ error: POOL }).check(z.regex(ALL_OR_ONE_POOL, { error: POOL })), SCALER.poolsPerCluster),
    [],
  ),
  /** Hooks to which the node scaler proves that it is the caller, at most 5. Default none: hooks get no credential. */
  hooks: z.optional(listOf(hookSchema, MAX_HOOKS)),
}).check(
  regionRule(REGION, true, isAwsRegion),
  regionRule(EXPECTED_LOCATION, false, (region) => LOCATION_PATTERN.test(region) && !isAwsRegion(region)),
);

/** The settings that mark a cluster as not being on EKS, and say how to reach it. */
export const NON_EKS_KEYS = [...CLOUD_PROVIDERS, 'kubernetes', 'agents'] as const;
type AccessSettings = Readonly<Partial<Record<(typeof NON_EKS_KEYS)[number], unknown>>>;

export function isOnEks(cluster: AccessSettings): boolean {
  return NON_EKS_KEYS.every((key) => cluster[key] === undefined);
}

/** True for a cluster of EKS that the node scaler reaches with its own role. */
export function isOwnEks(cluster: ClusterSettings): boolean {
  return isOnEks(cluster) && cluster.roleArn === undefined;
}

/** True for the name of an AWS region. Only EKS clusters may have one, so a cluster's id shows whether it is on EKS. */
export function isAwsRegion(region: string): boolean {
  return REGION_PATTERN.test(region);
}

/** A check of `region` that runs even if other fields are invalid, so that all problems are reported at once. */
function regionRule(expected: string, ofEks: boolean, fits: (region: string) => boolean) {
  return z.refine<AccessSettings & { readonly region: string }>((one) => isOnEks(one) !== ofEks || fits(one.region), {
    path: ['region'],
    error: ({ input }) => `expected ${expected}, got ${shown((input as { region: string }).region)}`,
    when: ({ value }) => typeof (value as { region?: unknown } | null | undefined)?.region === 'string',
  });
}

export const clustersSchema = z
  .array(clusterSchema, { error: 'a list of clusters' })
  .check(z.maxLength(SCALER.maxClusters, { error: `at most ${SCALER.maxClusters} clusters` }));

/**
 * The audience and lifetime of the STS token that the node scaler presents to Microsoft Entra. Its role allows no
 * other.
 */
export const ENTRA_EXCHANGE = { audience: 'api://AzureADTokenExchange', seconds: 300 } as const;

/** A cluster that the node scaler works on. */
export type ClusterSettings = z.output<typeof clusterSchema>;

/**
 * Reads the clusters of a deployment from JSON or from the parsed list. Returns the problems instead if there are
 * any, each with its path in the list (`[0].region`). An empty list means a deployment without a node scaler.
 */
export function readClusters(
  input: unknown,
): { readonly clusters: readonly ClusterSettings[] } | { readonly problems: readonly Problem[] } {
  const list = typeof input === 'string' ? fromJson(input) : { value: input };
  if ('problem' in list) return { problems: [{ path: '', message: list.problem }] };
  const outcome = clustersSchema.safeParse(list.value);
  if (!outcome.success) return { problems: problemsOf(outcome.error, list.value) };
  const problems = [findDuplicateIds, findAliases, idsWithoutRole, findConflictingKeys, checkEnvironmentSize].flatMap(
    (find) => find(outcome.data),
  );
  return problems.length > 0 ? { problems } : { clusters: outcome.data };
}

function fromJson(text: string): { readonly value: unknown } | { readonly problem: string } {
  try {
    return { value: JSON.parse(withoutMark(text)) };
  } catch {
    return { problem: `expected a list of clusters as JSON, got ${shown(text)} (${whyNotJson(text)})` };
  }
}

/**
 * The id of a cluster in metrics, logs and the Scaler table. It omits the account, so that a cluster keeps its stored
 * state when it is reached through another role.
 */
export function clusterIdOf({ region, name }: Pick<ClusterSettings, 'region' | 'name'>): string {
  return `${region}/${name}`;
}

/** The account of a cluster's role. Undefined: the cluster has none, so it is in the account of the deployment. */
export function accountOfCluster({ roleArn }: Pick<ClusterSettings, 'roleArn'>): string | undefined {
  return roleArn?.split(':')[4];
}

/**
 * The clusters as JSON, for the function and the `berth` command. The names of groups are left out: only the permissions
 * of the function's role name them, and they would fill its environment.
 */
export function clustersJson(clusters: readonly ClusterSettings[]): string {
  return JSON.stringify(clusters.map(({ groups: _, ...rest }) => rest));
}

function findDuplicateIds(clusters: readonly ClusterSettings[]): Problem[] {
  const ids = clusters.map(clusterIdOf);
  return ids.flatMap((id, at) => {
    const first = ids.indexOf(id);
    if (first === at) return [];
    const message = `${id} is already listed at [${first}]: remove one. Clusters with the same name and region in two accounts need two deployments, each with its own prefix`;
    return [{ path: `[${at}].name`, message }];
  });
}

/**
 * Finds a non-EKS cluster that is listed twice under different ids. The entries would scale the same groups
 * concurrently.
 */
function findAliases(clusters: readonly ClusterSettings[]): Problem[] {
  const addresses = clusters.map(({ name, aks, kubernetes }) => {
    if (aks !== undefined) return `${aks.subscription}/${aks.resourceGroup}/${name}`.toLowerCase();
    return kubernetes && new URL(kubernetes.endpoint).href.replace(/\/+$/, '');
  });
  const ids = clusters.map(clusterIdOf);
  return addresses.flatMap((address, at) => {
    const first = addresses.indexOf(address);
    if (address === undefined || ids[first] === ids[at]) return [];
    return [
      {
        path: `[${at}]`,
        message: `it is the same cluster as [${first}], so its node groups would be scaled twice: remove one`,
      },
    ];
  });
}

function idsWithoutRole(clusters: readonly ClusterSettings[]): Problem[] {
  return clusters.flatMap(({ externalId, roleArn }, at) =>
    externalId === undefined || roleArn !== undefined
      ? []
      : [{ path: `[${at}].externalId`, message: 'it is only used with roleArn: add the role, or remove the id' }],
  );
}

function findConflictingKeys(clusters: readonly ClusterSettings[]): Problem[] {
  return clusters.flatMap((cluster, at) => {
    const [kind, ...others] = NON_EKS_KEYS.filter((key) => cluster[key] !== undefined);
    if (kind === undefined) return [];
    const ofEks = [...(cluster.roleArn ? ['roleArn'] : []), ...(cluster.groups.length > 0 ? ['groups'] : [])];
    return [...others, ...ofEks].map((key) => ({
      path: `[${at}].${key}`,
      message: `it is not used with ${kind}: remove one of them`,
    }));
  });
}

function checkEnvironmentSize(clusters: readonly ClusterSettings[]): Problem[] {
  const { length } = JSON.stringify(clustersJson(clusters));
  if (length <= SCALER.clustersBytes) return [];
  const message = `without its groups, the list takes ${length} bytes in the environment of a function, which has room for ${SCALER.clustersBytes}: spread the clusters over two deployments, each with its own prefix`;
  return [{ path: '', message }];
}
