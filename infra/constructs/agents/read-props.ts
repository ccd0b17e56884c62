import { Annotations, Stack } from 'aws-cdk-lib';
import * as ec2 from 'aws-cdk-lib/aws-ec2';
import * as logs from 'aws-cdk-lib/aws-logs';
import type { Construct } from 'constructs';
import * as z from 'zod/mini';
import { cronTimes } from '../../../lib/cron/croner.ts';
import { poolName } from '../../../lib/ids.ts';
import { AGENT_GROUP_LABELS, AGENT_GROUP_NAME, DEFAULT_IDLE_SECONDS } from '../../../lib/model/agent-group.ts';
import { MAX_SECONDS, readSpec } from '../../../lib/node-scaler/gameservernode/spec.ts';
import { scheduleWarnings } from '../../../lib/node-scaler/gameservernode/spec-warnings.ts';
import {
  flag,
  integer,
  listOf,
  objectOf,
  type Problem,
  problemsOf,
  recordOf,
  shown,
  text,
} from '../../../lib/schema.ts';
import { BOUNDS, SCALER } from '../../../lib/settings/settings.ts';
import { BerthControlPlane } from '../control-plane.ts';
import { propsError, tokenProblems } from '../read-props.ts';
import type { BerthAgentsProps } from './props.ts';

const label = (least: number) => text(least, BOUNDS.labelLength);

const LOG_DAYS = Object.values(logs.RetentionDays).filter(
  (days): days is logs.RetentionDays => typeof days === 'number' && days <= logs.RetentionDays.TEN_YEARS,
);

const matching = (pattern: RegExp, error: string) => z.string({ error }).check(z.regex(pattern, { error }));
const directory = matching(
  /^(?!.*\.sock$)\/[\w./@+-]{0,200}$/,
  'the absolute path of a directory, such as /mnt/shared',
);
const cachePrefix = matching(/^[a-z0-9]+([._/-][a-z0-9]+)*$/, 'a repository prefix, such as docker-hub');

const schema = objectOf({
  pool: poolName,
  minNodes: z._default(integer(0, SCALER.maxReplicas), 0),
  maxNodes: integer(1, SCALER.maxReplicas),
  // The agent registers labels of its own, and the start-up script must fit into 16 KB.
  labels: z._default(recordOf(label(1), label(0), 20, 'a map of labels'), {}),
  spot: z._default(flag, false),
  schedules: z.optional(z.unknown()),
  idleSeconds: z._default(integer(0, MAX_SECONDS), DEFAULT_IDLE_SECONDS),
  reservedMemoryMiB: z._default(integer(0, 1_048_576), 0),
  diskGiB: z._default(integer(8, 16_384), 30),
  logDays: z._default(z.literal(LOG_DAYS, { error: `one of ${LOG_DAYS.join(', ')}` }), 14),
  associatePublicIpAddress: z.optional(flag),
  pullThroughCachePrefixes: z._default(listOf(cachePrefix, 10), []),
  allowMounts: z._default(listOf(directory, 20), []),
  startUpCommands: z._default(listOf(z.string({ error: 'a command' }), 500), []),
});

/** The props with their defaults. */
export type AgentsSettings = Readonly<z.output<typeof schema>> & {
  readonly name: string;
  readonly subnets: ec2.SelectedSubnets;
};

/** The name of a group follows from the id of its construct: `GpuWorkers` gives `gpu-workers`. */
function groupNameOf(id: string): string {
  return id
    .replace(/([a-z0-9])([A-Z])/g, '$1-$2')
    .replace(/[_ ]/g, '-')
    .toLowerCase();
}

/** @throws SettingsError with every problem */
export function readAgentsProps(scope: Construct, props: BerthAgentsProps): AgentsSettings {
  const { berth, vpc, vpcSubnets, instanceType, machineImage, registryCredentials = {}, ...given } = props ?? {};
  const name = groupNameOf(scope.node.id);
  const tokens = tokenProblems({ ...given, startUpCommands: undefined });
  const outcome = schema.safeParse(given);
  const ofValues = outcome.success
    ? [...sizeProblems(outcome.data), ...labelProblems(outcome.data.labels)]
    : problemsOf(outcome.error, given);
  const problems = [
    ...(tokens.length > 0 ? tokens : ofValues),
    ...berthProblems(Stack.of(scope), berth),
    ...objectProblems({ vpc, instanceType, machineImage }),
    ...registryProblems(registryCredentials),
  ];
  if (!AGENT_GROUP_NAME.test(name)) {
    const message = `the id gives the group its name, and ${shown(name)} is not one: use up to 63 letters, digits and hyphens`;
    problems.push({ path: '', message });
  }
  if (!outcome.success || problems.length > 0) throw propsError(scope, problems);
  if (/\.nano$|^t1\./.test(String(instanceType))) {
    const message = `a ${instanceType} has less than 1 GiB of memory, and may never finish installing Docker: choose a larger instanceType`;
    Annotations.of(scope).addWarningV2('berth:small-machines', message);
  }
  warnOfSchedules(scope, outcome.data);
  const subnets = subnetsOf(scope, props);
  // The CDK does not recognize a public subnet that was imported again by its id.
  const isPublic = vpc.publicSubnets.some(({ subnetId }) => subnets.subnetIds.includes(subnetId));
  const { associatePublicIpAddress = isPublic || undefined } = outcome.data;
  return { ...outcome.data, name, subnets, associatePublicIpAddress };
}

function registryProblems(credentials: NonNullable<BerthAgentsProps['registryCredentials']>): Problem[] {
  if (credentials?.constructor !== Object) {
    return [{ path: 'registryCredentials', message: `expected secrets by host, such as { 'ghcr.io': secret }` }];
  }
  return Object.entries(credentials).flatMap(([host, secret]): Problem[] => {
    const path = `registryCredentials.${host}`;
    if (!/^[a-z0-9][a-z0-9.-]*(:\d+)?$/.test(host)) {
      return [{ path, message: 'expected only the host of a registry, such as ghcr.io or docker.io' }];
    }
    return typeof secret?.secretArn === 'string' ? [] : [{ path, message: 'expected a secret of Secrets Manager' }];
  });
}

function sizeProblems({ minNodes, maxNodes, schedules }: z.output<typeof schema>): Problem[] {
  const read = readSpec({ replicas: minNodes, schedules }, cronTimes);
  if ('problems' in read) return read.problems.map((one) => ({ ...one, path: one.path.replace(/^spec\./, '') }));
  const ranged = read.spec.schedules.findIndex(({ maxReplicas }) => maxReplicas !== undefined);
  if (ranged >= 0) {
    const message = 'an agent group always grows with its work, up to maxNodes: remove it';
    return [{ path: `schedules[${ranged}].maxReplicas`, message }];
  }
  const sizes = read.spec.schedules.map(({ replicas }, at) => ({ path: `schedules[${at}].replicas`, size: replicas }));
  return [{ path: 'minNodes', size: minNodes }, ...sizes]
    .filter(({ size }) => size > maxNodes)
    .map(({ path, size }) => ({ path, message: `${size} is more than maxNodes: lower it, or raise maxNodes` }));
}

function warnOfSchedules(scope: Construct, { minNodes, schedules }: z.output<typeof schema>): void {
  const read = readSpec({ replicas: minNodes, schedules }, cronTimes);
  for (const warning of 'spec' in read ? scheduleWarnings(read.spec) : []) {
    Annotations.of(scope).addWarningV2('berth:schedules', warning);
  }
}

function labelProblems(labels: Readonly<Record<string, string>>): Problem[] {
  return Object.entries(labels).flatMap(([name, value]): Problem[] => {
    const path = `labels.${name}`;
    if (/^(berth|node)\./.test(name) || name === AGENT_GROUP_LABELS.zone) {
      return [
        { path, message: 'Berth sets the zone, and the labels that begin with berth. or node.: use another name' },
      ];
    }
    if (!/^[\w./:-]+$/.test(name)) return [{ path, message: 'a name may have only letters, digits and . / : _ -' }];
    return /\p{Cc}/u.test(value) ? [{ path, message: 'a value may not have control characters' }] : [];
  });
}

function berthProblems(stack: Stack, berth: unknown): Problem[] {
  const problem = (message: string): Problem[] => [{ path: 'berth', message }];
  if (!(berth instanceof BerthControlPlane)) return problem('expected a BerthControlPlane');
  const its = Stack.of(berth);
  if (its.node.root !== stack.node.root) return problem('it is in another app: put both in the same app');
  if (its.environment === stack.environment) return [];
  return problem(
    `it is deployed to ${its.environment}, but this stack is deployed to ${stack.environment}: give both the same env`,
  );
}

function objectProblems({
  vpc,
  instanceType,
  machineImage,
}: Pick<BerthAgentsProps, 'vpc' | 'instanceType' | 'machineImage'>): Problem[] {
  const problems: Problem[] = [];
  if (typeof vpc?.selectSubnets !== 'function') problems.push({ path: 'vpc', message: 'expected a CDK VPC' });
  if (!(instanceType instanceof ec2.InstanceType && /^[a-z]+\d{1,2}[a-z-]*\.[a-z0-9-]+$/.test(String(instanceType)))) {
    const message = `expected an instance type that is known at synthesis, such as new ec2.InstanceType('t4g.small')`;
    problems.push({ path: 'instanceType', message });
  }
  if (machineImage !== undefined && typeof machineImage?.getImage !== 'function') {
    problems.push({ path: 'machineImage', message: 'expected an image from ec2.MachineImage' });
  }
  return problems;
}

function subnetsOf(scope: Construct, { vpc, vpcSubnets }: BerthAgentsProps): ec2.SelectedSubnets {
  // The CDK would prefer isolated subnets to public ones, although a machine reaches no registry from there.
  const isPublic = vpc.privateSubnets.length === 0 && vpc.publicSubnets.length > 0;
  const selected = vpc.selectSubnets(vpcSubnets ?? (isPublic ? { subnetType: ec2.SubnetType.PUBLIC } : {}));
  if (selected.isPendingLookup || selected.subnetIds.length > 0) return selected;
  throw propsError(scope, [{ path: 'vpcSubnets', message: 'it selects no subnet: select at least one' }]);
}
