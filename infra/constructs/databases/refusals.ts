import { CfnResource, Stack } from 'aws-cdk-lib';
import type * as rds from 'aws-cdk-lib/aws-rds';
import { Construct } from 'constructs';
import { type Problem, shown } from '../../../lib/schema.ts';
import type { BerthDatabase, BerthDatabaseProps } from './props.ts';

/** What `scheduleDatabase` refuses. */

const PROPS: readonly string[] = ['groups', 'scope', 'alarmMinutes'] satisfies (keyof BerthDatabaseProps)[];
/** An event can be a few minutes late, and an alarm with periods of a minute can look back one day. */
const ALARM_MINUTES = { min: 5, max: 1_440 } as const;

/** The mistakes in the arguments, which an app in JavaScript can make with any type. */
export function argumentProblems(plane: Construct, database: unknown, props: BerthDatabaseProps): Problem[] {
  const { instanceIdentifier, clusterIdentifier } = Object(database);
  if (!Construct.isConstruct(database) || !(instanceIdentifier ?? clusterIdentifier))
    return [{ path: 'database', message: 'expected a DatabaseInstance or a DatabaseCluster, which may be imported' }];
  const { groups, scope = plane, alarmMinutes = ALARM_MINUTES.min }: Partial<BerthDatabaseProps> = props ?? {};
  const problems: Problem[] = Object.keys(props ?? {})
    .filter((name) => !PROPS.includes(name))
    .map((path) => ({ path, message: `there is no such prop: expected ${PROPS.join(', ')}` }));
  const refuse = (path: string, message: string): number => problems.push({ path, message });
  if (String(instanceIdentifier ?? clusterIdentifier).startsWith('arn:'))
    refuse('database', 'its identifier is an ARN: import it by its name, which is the last part of the ARN');
  if (!Array.isArray(groups) || groups.length === 0) refuse('groups', 'expected a list of one or more groups');
  const { min, max } = ALARM_MINUTES;
  if (!Number.isInteger(alarmMinutes) || alarmMinutes < min || alarmMinutes > max)
    refuse('alarmMinutes', `expected a whole number from ${min} to ${max}, got ${shown(alarmMinutes)}`);
  const isElsewhere = (one: Construct): boolean => Stack.of(one).environment !== Stack.of(plane).environment;
  const sameEnvironment = "it must be in the control plane's account and region: give both stacks the same env";
  if (isElsewhere(database)) refuse('database', sameEnvironment);
  if (!Construct.isConstruct(scope) || scope.node.scopes.includes(database))
    refuse('scope', "expected a construct outside of the database, such as the database's stack");
  else if (isElsewhere(scope)) refuse('scope', sameEnvironment);
  return problems;
}

type DatabaseResource = CfnResource & Partial<rds.CfnDBInstanceProps & rds.CfnDBClusterProps>;

/**
 * Says why RDS cannot stop a database, as far as the app shows it. An imported database shows nothing. Source: the pages on
 * stopping a database in the guides of RDS and Aurora.
 */
export function reasonsAgainstStop(database: BerthDatabase): string[] {
  const own: DatabaseResource | undefined = [database.node.defaultChild].find(CfnResource.isCfnResource);
  if (own === undefined) return [];
  const kinds = {
    'the source of a replica': hasReplica(own),
    'a read replica': own.sourceDbInstanceIdentifier ?? own.replicationSourceIdentifier,
    'one instance of a cluster: pass the cluster': 'instanceIdentifier' in database && own.dbClusterIdentifier,
    'SQL Server in Multi-AZ': own.multiAz === true && own.engine?.startsWith('sqlserver'),
    'Aurora Serverless v1': own.engineMode === 'serverless',
    'a Multi-AZ DB cluster': own.dbClusterInstanceClass,
  };
  return Object.entries(kinds).flatMap(([kind, applies]) => (applies ? `RDS cannot stop ${kind}` : []));
}

/** True if a replica in the same stack refers to the resource. */
function hasReplica(source: DatabaseResource): boolean {
  const { stack } = source;
  const sources = stack.node.findAll().map((one) => (one as DatabaseResource).sourceDbInstanceIdentifier);
  return JSON.stringify(stack.resolve(sources)).includes(stack.resolve(source.logicalId));
}
