import type { AccessEntry, Cluster } from '@aws-sdk/client-eks';
import { haveTicksStopped } from '../../client/stored/ticks.ts';
import type { ClusterSettings } from '../../node-scaler/clusters/cluster-settings.ts';
import type { StoredClusterState } from '../../store/scaler-store.ts';
import { ageText, listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import { additionsOf, describeMissingPermissions, isOptionalPermission, type Manifest } from '../scaler/installed.ts';
import { ok, problem, type Verdict, warning } from './finding.ts';

/** What `berth doctor` makes of the stacks and of the access to a cluster; pure. */

const APPLY = 'berth scaler manifests | kubectl apply -f -';
const GROUP = 'berth:node-scaler';

/** `stacks` has the status by name; undefined for a stack that should exist and does not. */
export function stackVerdicts(stacks: ReadonlyMap<string, string | undefined>): Verdict[] {
  if (stacks.size === 0) {
    return [problem('no stack holds the tables of this prefix', 'check --prefix and AWS_REGION, or deploy Berth')];
  }
  return [...stacks].map(([name, status]) => {
    // Only the CDK app has a second stack that can be missing.
    if (status === undefined) return problem(`${name} does not exist`, 'npx cdk deploy --all');
    const message = `${name} is ${status}`;
    if (/^(CREATE|UPDATE|IMPORT)_COMPLETE$/.test(status)) return ok(message);
    if (status.endsWith('_IN_PROGRESS')) return warning(message, 'wait until it is done, and try again');
    const mend = `aws cloudformation describe-stack-events --stack-name ${name} shows the cause: fix it, and deploy again`;
    return /^(UPDATE|IMPORT)_ROLLBACK_COMPLETE$/.test(status) ? warning(message, mend) : problem(message, mend);
  });
}

/** A function that cannot reach DynamoDB records no tick, so only its log has the cause. `readLog` says how to read it. */
export function missingTicksAdvice(readLog: string): string {
  return `${readLog}. If DynamoDB does not respond there, the function's subnets need a route to a NAT gateway, or VPC endpoints`;
}

export function tickVerdict(
  { lastTick, problem: failure }: StoredClusterState,
  now: EpochMs,
  readLog = "see the node scaler's log",
): Verdict {
  const mend = `check that this prefix is deployed for this cluster, and ${missingTicksAdvice(readLog)}`;
  if (lastTick === undefined) return problem('no tick has run', `wait a minute after deploying. Then ${mend}`);
  const age = `the last tick was ${ageText(now - lastTick)} ago`;
  if (haveTicksStopped(lastTick, now)) return problem(age, mend);
  if (failure === undefined) return ok(`${age}, and read the cluster`);
  return problem(`${age}, and failed: ${failure}`, 'fix the other findings, and wait a minute for the next tick');
}

/** The function's access to a cluster. `isReached`: the last tick has shown that it works. */
export interface ClusterAccess {
  readonly settings: ClusterSettings;
  readonly cluster: Cluster;
  readonly isReached: boolean;
}

export function endpointVerdict({ cluster, isReached }: ClusterAccess): Verdict {
  const { endpointPublicAccess, publicAccessCidrs = [], clusterSecurityGroupId } = cluster.resourcesVpcConfig ?? {};
  if (isReached) return ok('the node scaler can reach it');
  if (!cluster.endpoint) return problem(`the cluster is ${cluster.status}, and has none`, 'wait until it is ACTIVE');
  const admit = `aws ec2 authorize-security-group-ingress --group-id ${clusterSecurityGroupId ?? 'CLUSTER_GROUP'} --protocol tcp --port 443 --source-group FUNCTION_GROUP`;
  const inside = `set "vpc" of the deployment (subnet_ids in Terraform) to subnets with a route to the private endpoint, and allow access from the function: ${admit}`;
  if (endpointPublicAccess === false) return problem('it is private, and no tick has succeeded', inside);
  if (publicAccessCidrs.length === 0 || publicAccessCidrs.includes('0.0.0.0/0')) {
    return ok('it is public. A function in a VPC needs a NAT, or port 443 of the private endpoint');
  }
  return problem(
    `it allows only ${publicAccessCidrs.join(', ')}, and no tick has succeeded: a function outside a VPC has no fixed address`,
    `run the function behind a NAT whose address is listed; or enable private access, ${inside}`,
  );
}

/** `entry` is undefined if the cluster has none for `role`. */
export function accessVerdict(access: ClusterAccess, role: string, entry: AccessEntry | undefined): Verdict {
  const { settings, cluster, isReached } = access;
  if (entry?.kubernetesGroups?.includes(GROUP)) return ok(`${role} is in the group ${GROUP}`);
  if (isReached) return ok('the node scaler has access in another way, such as aws-auth');
  const where = `${settings.name} --region ${settings.region}`;
  const about = `--cluster-name ${where} --principal-arn ${role} --kubernetes-groups`;
  if (entry !== undefined) {
    const groups = [...(entry.kubernetesGroups ?? []), GROUP].join(' ');
    return problem(`the entry of ${role} lacks the group ${GROUP}`, `aws eks update-access-entry ${about} ${groups}`);
  }
  const create = `aws eks create-access-entry ${about} ${GROUP}`;
  if (cluster.accessConfig?.authenticationMode !== 'CONFIG_MAP') return problem(`${role} has none`, create);
  return problem(
    'the authentication mode CONFIG_MAP does not support access entries',
    `aws eks update-cluster-config --name ${where} --access-config authenticationMode=API_AND_CONFIG_MAP (this cannot be undone); then ${create}`,
  );
}

/** Such a definition requires `cron`, so the API server's own error does not say that it is too old. */
function olderDefinition(name: string, added: string, needsCron = false): Verdict {
  const effect = needsCron ? '. Until you update it, the cluster rejects schedules with days, from and to' : '';
  return warning(`${name} is older than this Berth, whose manifest adds the fields ${added}${effect}`, APPLY);
}

/** Compares the objects of this version of Berth with those of the cluster, which are undefined where it has none. */
export function installedVerdicts(
  pairs: readonly (readonly [Manifest, Manifest | undefined])[],
  apply = APPLY,
): Verdict[] {
  const problems: string[] = [];
  const verdicts: Verdict[] = [];
  for (const [wanted, found] of pairs) {
    const name = `${wanted.kind} ${wanted.metadata.name}`;
    const missing = found && additionsOf(wanted, found);
    const optional = describeMissingPermissions(missing?.filter(isOptionalPermission) ?? []);
    if (optional !== undefined) verdicts.push(warning(optional, APPLY));
    const additions = missing?.filter((one) => !isOptionalPermission(one));
    const added = additions && listed(additions, 10);
    if (added === '') continue;
    if (added === undefined) problems.push(`${name} is not installed`);
    else if (wanted.spec?.versions === undefined) problems.push(`${name} lacks ${added}`);
    // Existing objects work with an older definition.
    else verdicts.push(olderDefinition(name, added, additions?.includes('spec.schedules.from')));
  }
  if (problems.length > 0) verdicts.unshift(problem(problems.join('; '), apply));
  return verdicts.length > 0 ? verdicts : [ok('installed and up to date')];
}
