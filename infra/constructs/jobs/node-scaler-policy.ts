import type * as iam from 'aws-cdk-lib/aws-iam';
import { type ClusterSettings, ENTRA_EXCHANGE, isOwnEks } from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import { BY_NODE_INDEX } from '../../../lib/store/tables.ts';
import { allow, type FunctionResources } from '../berth-function.ts';
import { type AccountPlace, changing, reading, seeingGroups } from '../cluster-rights.ts';

type TableArn = FunctionResources['tableArn'];

/**
 * The permissions of the node scaler for its clusters. `agentGroupStatements` adds those for agent groups, and every
 * function gets those for logs, traces and the History table. For a cluster that has a role of its own, the function
 * may only assume that role; the role has the permissions that are listed here for the other clusters.
 */
export function nodeScalerStatements(
  { tableArn }: Pick<FunctionResources, 'tableArn'>,
  place: AccountPlace,
  clusters: readonly ClusterSettings[],
): iam.PolicyStatement[] {
  const own = clusters.filter(isOwnEks);
  return [
    // One write acquires the lease of a cluster and returns all that is stored. Only events of AWS cause a read.
    allow('Leases', tableArn('scaler'), ['dynamodb:BatchGetItem', 'dynamodb:UpdateItem']),
    ...registering(tableArn, new Set(clusters.flatMap(({ pools }) => pools))),
    ...(own.length > 0 ? [...reading(place, own), ...changing(place, own)] : []),
    ...(own.length === 0 && clusters.some(({ agents }) => agents) ? [seeingGroups()] : []),
    ...assuming(clusters),
    ...hookSecrets(clusters),
    ...outsideEks(clusters),
  ];
}

/**
 * Permissions to register nodes with Berth and to remove them, as `lib/client/registry/node-registry.ts` needs them. There are
 * none if no cluster may use a pool.
 *
 * Keys begin with the pool, except for machines. A node may be removed while it has tasks, which are then orphaned.
 * AWS may judge all keys that a transaction has in one table together, so one statement has to allow them all.
 * `Scan` has no key that a condition could examine, so no other statement may have it.
 */
export function registering(tableArn: TableArn, pools: ReadonlySet<string>): iam.PolicyStatement[] {
  if (pools.size === 0) return [];
  const names = [...pools].toSorted();
  const within = (keys: readonly string[]): iam.Conditions =>
    pools.has('*') ? {} : { 'ForAllValues:StringLike': { 'dynamodb:LeadingKeys': keys } };
  const ofPool = within(names);
  const belowPool = within(names.map((name) => `${name}#*`));
  const nodes = ['BatchGetItem', 'DeleteItem', 'PutItem', 'Query', 'UpdateItem'].map((name) => `dynamodb:${name}`);
  return [
    allow('Pools', tableArn('pools'), ['dynamodb:BatchGetItem', 'dynamodb:GetItem'], ofPool),
    allow(
      'ChangePools',
      tableArn('pools'),
      ['dynamodb:UpdateItem'],
      within(names.flatMap((name) => [name, `${name}#wake`, `${name}#volume/*`])),
    ),
    allow('Rejections', tableArn('rejections'), ['dynamodb:DeleteItem'], ofPool),
    allow('Nodes', tableArn('nodes'), nodes, within([...names.map((name) => `${name}#*`), '#machine/*'])),
    allow('TasksOfNode', `${tableArn('tasks')}/index/${BY_NODE_INDEX}`, ['dynamodb:Query'], belowPool),
    allow(
      'Tasks',
      tableArn('tasks'),
      ['dynamodb:BatchGetItem', 'dynamodb:PutItem'],
      within(names.flatMap((name) => [`${name}#*`, `${name}@*`])),
    ),
    allow('AllTasks', tableArn('tasks'), ['dynamodb:Scan']),
  ];
}

/** The function itself reads the secrets of hooks, also those of clusters with a role. */
function hookSecrets(clusters: readonly ClusterSettings[]): iam.PolicyStatement[] {
  const arns = new Set(clusters.flatMap(({ hooks = [] }) => hooks.map(({ secretArn }) => secretArn)));
  return arns.size === 0 ? [] : [allow('HookSecrets', [...arns], ['secretsmanager:GetSecretValue'])];
}

/** Permissions for clusters outside EKS. GKE needs none: Google only asks STS who has signed a request. */
function outsideEks(clusters: readonly ClusterSettings[]): iam.PolicyStatement[] {
  const secrets = new Set(clusters.flatMap(({ kubernetes }) => kubernetes?.secretArn ?? []));
  const forEntra = {
    'ForAllValues:StringEquals': { 'sts:IdentityTokenAudience': [ENTRA_EXCHANGE.audience] },
    NumericLessThanEquals: { 'sts:DurationSeconds': ENTRA_EXCHANGE.seconds },
  };
  return [
    ...(secrets.size === 0 ? [] : [allow('ClusterSecrets', [...secrets], ['secretsmanager:GetSecretValue'])]),
    ...(clusters.some(({ aks }) => aks) ? [allow('EntraToken', '*', ['sts:GetWebIdentityToken'], forEntra)] : []),
  ];
}

/** Permissions to assume the roles of clusters, each with the external id that its trust policy asks for. */
function assuming(clusters: readonly ClusterSettings[]): iam.PolicyStatement[] {
  const rolesById = new Map<string | undefined, Set<string>>();
  for (const { roleArn, externalId } of clusters) {
    if (roleArn === undefined) continue;
    const roles = rolesById.get(externalId) ?? new Set();
    rolesById.set(externalId, roles.add(roleArn));
  }
  return [...rolesById].map(([externalId, roles], at) => {
    const condition = externalId === undefined ? {} : { StringEquals: { 'sts:ExternalId': externalId } };
    return allow(`AssumeRoles${at === 0 ? '' : at + 1}`, [...roles], ['sts:AssumeRole'], condition);
  });
}
