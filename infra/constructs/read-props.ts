import { Annotations, Stack, Token } from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { type ClusterSettings, isOnEks, NON_EKS_KEYS } from '../../lib/node-scaler/clusters/cluster-settings.ts';
import { type Problem, problemsOf, shown } from '../../lib/schema.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import { type CommonSettings, commonProblems, commonSchema } from './common-settings.ts';
import { jobsOf } from './job-names.ts';
import type { BerthCluster, BerthControlPlaneProps, BerthVpcIds } from './props.ts';
import { SettingsError } from './settings.ts';
import { vpcSchema } from './vpc-ids.ts';

/** Props that `berth.json` names by an ARN, with their names here. */
const OBJECTS: Readonly<Record<string, string>> = { alarmTopicArn: 'alarmTopic', encryptionKeyArn: 'encryptionKey' };

/**
 * Checks the props of a control plane by the rules of `berth.json`, and fills in the defaults.
 *
 * @throws SettingsError with every problem
 */
export function readProps(scope: Construct, props: BerthControlPlaneProps): CommonSettings {
  const { alarmTopic, encryptionKey, vpc, vpcFunctions, vpcSubnets, securityGroups, ...given } = props;
  const { clusters = [] } = given;
  const targetGroups = Array.isArray(given.targetGroups)
    ? given.targetGroups.map((group): string => group?.targetGroupArn ?? group)
    : undefined;
  const input = {
    ...given,
    clusters: Array.isArray(clusters) ? withStandIns(clusters) : clusters,
    ...(targetGroups && {
      targetGroups: targetGroups.map((arn) => (Token.isUnresolved(arn) ? ANY_TARGET_GROUP : arn)),
    }),
  };
  const outcome = commonSchema.safeParse(input);
  const problems = [
    ...(outcome.success ? commonProblems(outcome.data) : problemsOf(outcome.error, input).map(explained(given))),
    ...objectProblems(Stack.of(scope), props),
    ...vpcProblems(props),
  ];
  if (!outcome.success || problems.length > 0) throw propsError(scope, problems);
  return { ...outcome.data, clusters: clusters.map(withDefaults), ...(targetGroups && { targetGroups }) };
}

/**
 * The errors of a control plane that still has no cluster at synthesis. A node scaler that has nothing to do is only
 * warned of, so that the last schedule can be removed without the table and the role.
 */
export function checkWithoutClusters(scope: Construct, props: BerthControlPlaneProps): string[] {
  const { vpc, jobs } = props;
  if (jobs?.includes('plan-applier') === false) {
    const message =
      'nothing would run without a cluster: call addNodegroup or scheduleNodegroup, add clusters, or add other jobs';
    Annotations.of(scope).addWarningV2('berth:noCluster', message);
  }
  if (vpc === undefined || vpcFunctionsOf(props) === 'all') return [];
  return [
    'vpc: nothing would run in this VPC, because there is no node scaler: call addNodegroup or scheduleNodegroup, add clusters, set vpcFunctions to "all", or remove vpc',
  ];
}

/** The error for problems with the props of a construct. It names the construct, since an app may have several. */
export function propsError(scope: Construct, problems: readonly Problem[]): SettingsError {
  return new SettingsError(
    problems.map(({ path, message }) => [scope.node.path, path, message].filter(Boolean).join(': ')),
  );
}

/** Why a control plane cannot take the agent group `name`. `pools` are those of all its groups, and `namesake` has that name already. */
export function agentGroupProblem(
  settings: CommonSettings,
  pools: readonly string[],
  name: string,
  namesake: Construct | undefined,
): Problem | undefined {
  if (!settings.scheduler) {
    return {
      path: 'berth',
      message: 'agent groups depend on the scheduler: set scheduler: true on the control plane',
    };
  }
  if (!jobsOf(settings).includes('node-scaler')) {
    return {
      path: 'berth',
      message: 'the node scaler starts the machines: add "node-scaler" to the jobs of the control plane',
    };
  }
  if (namesake)
    return { path: '', message: `${namesake.node.path} has the name ${name} too: give one of them another id` };
  if (pools.length <= SCALER.poolsPerCluster) return undefined;
  return {
    path: 'pool',
    message: `the agent groups of a control plane can use at most ${SCALER.poolsPerCluster} pools: use one that another group already uses`,
  };
}

/** The props that have a token at any depth. Constructs are not searched, since they refer to each other in circles. */
export function tokenProblems(given: object): Problem[] {
  const hasToken = (value: unknown): boolean =>
    Token.isUnresolved(value) ||
    ((Array.isArray(value) || isPlainObject(value)) && Object.entries(value).flat().some(hasToken));
  const message = 'the value is needed at synthesis, but this is a token: write the value itself';
  return Object.entries(given).flatMap(([path, value]) => (hasToken(value) ? [{ path, message }] : []));
}

function isPlainObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value));
}

function explained(given: Readonly<Record<string, unknown>>): (problem: Problem) => Problem {
  return (problem) => {
    const { path } = problem;
    if (Object.hasOwn(OBJECTS, path)) return { path, message: `give the object as ${OBJECTS[path]} instead` };
    if (!Token.isUnresolved(given[path])) return problem;
    return { path, message: 'the value is needed at synthesis, but this is a token: write the value itself' };
  };
}

const ANY_TARGET_GROUP = 'arn:aws:elasticloadbalancing:xx-west-1:000000000000:targetgroup/token/0';
const GUID = '00000000-0000-0000-0000-000000000000';
const STAND_INS: Readonly<Record<string, string>> = {
  identityProvider: 'projects/1/locations/global/workloadIdentityPools/token/providers/token',
  serviceAccount: 'token@token.iam.gserviceaccount.com',
  subscription: GUID,
  tenant: GUID,
  clientId: GUID,
  endpoint: 'https://token',
};

/** The clusters with a valid text in place of each token, whose value cannot be checked. Equal tokens get equal texts. */
function withStandIns(clusters: readonly BerthCluster[]): unknown[] {
  const tokens: string[] = [];
  let isOfEks = true;
  const standIn = (field: string, value: unknown): unknown => {
    if (Array.isArray(value)) return value.map((one) => standIn(field, one));
    if (['hooks', ...NON_EKS_KEYS].includes(field)) return ofFields(value);
    if (typeof value !== 'string' || !Token.isUnresolved(value)) return value;
    if (!tokens.includes(value)) tokens.push(value);
    const name = `token-${tokens.indexOf(value)}`;
    if (field === 'region' && isOfEks) return `xx-${'x'.repeat(2 + (tokens.indexOf(value) % 10))}-west-1`;
    if (Object.hasOwn(STAND_INS, field)) return STAND_INS[field];
    if (field === 'address') return `${name}:443`;
    if (field === 'secretArn') return `arn:aws:secretsmanager:xx-west-1:000000000000:secret:${name}-AbCdEf`;
    return field === 'roleArn' ? `arn:aws:iam::000000000000:role/${name}` : name;
  };
  const ofFields = (object: unknown): unknown => {
    if (typeof object !== 'object' || object === null) return object;
    return Object.fromEntries(Object.entries(object).map(([field, value]) => [field, standIn(field, value)]));
  };
  return clusters.map((cluster) => {
    isOfEks = isOnEks(cluster ?? {});
    return ofFields(cluster);
  });
}

function withDefaults({
  name,
  region,
  roleArn,
  externalId,
  groups = [],
  pools = [],
  hooks,
  ...outsideEks
}: BerthCluster): ClusterSettings {
  return {
    name,
    region,
    ...outsideEks,
    roleArn,
    externalId,
    groups: [...groups],
    pools: [...pools],
    ...(hooks && { hooks: [...hooks] }),
  };
}

/** Alarms can only notify topics of their own region, and a table needs a key of its region. */
function objectProblems(stack: Stack, { alarmTopic, encryptionKey }: BerthControlPlaneProps): Problem[] {
  const problems = Object.entries({ alarmTopic, encryptionKey }).flatMap(([path, object]): Problem[] => {
    if (object === undefined) return [];
    const region: string | undefined = object?.env?.region;
    if (region === undefined) return [{ path, message: `expected a CDK construct, got ${shown(object)}` }];
    if (Token.isUnresolved(region) || Token.isUnresolved(stack.region) || region === stack.region) return [];
    return [
      { path, message: `it is in ${region}, but the stack is deployed to ${stack.region}: use one in the same region` },
    ];
  });
  if (encryptionKey instanceof Object && 'aliasName' in encryptionKey) {
    const message = 'a policy cannot name a key by its alias: give the key itself, or use Key.fromLookup';
    problems.push({ path: 'encryptionKey', message });
  }
  return problems;
}

export function isVpcIds(vpc: BerthControlPlaneProps['vpc']): vpc is BerthVpcIds {
  return isPlainObject(vpc) && !('selectSubnets' in vpc);
}

export function vpcFunctionsOf({ vpc, vpcFunctions }: BerthControlPlaneProps): 'node-scaler' | 'all' {
  return vpcFunctions ?? (isVpcIds(vpc) ? vpc.functions : undefined) ?? 'node-scaler';
}

function vpcIdsProblems(
  vpc: BerthVpcIds,
  { vpcFunctions, vpcSubnets, securityGroups }: BerthControlPlaneProps,
): Problem[] {
  const checkable = (ids: unknown, standIn: string): unknown =>
    Array.isArray(ids) ? ids.map((id) => (Token.isUnresolved(id) || Token.isUnresolved([id]) ? standIn : id)) : ids;
  const input = {
    ...vpc,
    subnetIds: checkable(vpc.subnetIds, 'subnet-00000000'),
    securityGroupIds: checkable(vpc.securityGroupIds, 'sg-00000000'),
  };
  const { error } = vpcSchema.safeParse(input);
  const repeated = Object.entries({ vpcSubnets, securityGroups, vpcFunctions: vpc.functions && vpcFunctions });
  return [
    ...(error ? problemsOf(error, input) : []).map(({ path, message }) => ({
      path: path ? `vpc.${path}` : 'vpc',
      message,
    })),
    ...repeated.flatMap(([path, one]) =>
      one === undefined ? [] : [{ path, message: 'vpc already says this: remove it' }],
    ),
  ];
}

function vpcProblems(props: BerthControlPlaneProps): Problem[] {
  const { vpc, vpcFunctions, vpcSubnets, securityGroups } = props;
  if (vpc === undefined) {
    const useless = Object.entries({ vpcFunctions, vpcSubnets, securityGroups }).filter(([, one]) => one !== undefined);
    return useless.map(([path]) => ({ path, message: 'it is only used with vpc: add the VPC, or remove it' }));
  }
  const problems: Problem[] = [];
  if (isVpcIds(vpc)) {
    problems.push(...vpcIdsProblems(vpc, props));
  } else if (typeof vpc?.selectSubnets !== 'function') {
    problems.push({ path: 'vpc', message: `expected a CDK VPC or { subnetIds, securityGroupIds }, got ${shown(vpc)}` });
  }
  if (![undefined, 'node-scaler', 'all'].includes(vpcFunctions)) {
    problems.push({ path: 'vpcFunctions', message: `expected one of node-scaler, all, got ${shown(vpcFunctions)}` });
  }
  if (securityGroups !== undefined && !(securityGroups.length >= 1 && securityGroups.length <= 5)) {
    problems.push({ path: 'securityGroups', message: `expected 1 to 5 groups, got ${shown(securityGroups)}` });
  }
  return problems;
}
