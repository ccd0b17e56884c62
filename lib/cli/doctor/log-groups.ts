import {
  CloudFormationClient,
  DescribeStackResourcesCommand,
  type StackResource,
} from '@aws-sdk/client-cloudformation';
import { limitedClient } from '../../aws/requests.ts';
import { configOf, type Env } from '../../client/connection.ts';
import { isLocalEngine } from '../../client/local-engine.ts';
import { type OnWarning, passOver } from '../../client/passed-over.ts';
import { TABLES } from '../../store/tables.ts';

const LOCAL_LOGS = 'see the logs that berth up prints';

/** Part of the logical id of the node scaler's log group, and so of its name. */
const SCALER_LOGS = 'NodeScalerLogs';

/** Says how to read the log of a function. CloudFormation makes up the name of its log group, so the stack is asked. */
export async function logAdvice(
  env: Env,
  functionName: string,
  told: { readonly onWarning?: OnWarning },
): Promise<string> {
  if (isLocalEngine(env)) return LOCAL_LOGS;
  const resources = await resourcesBeside(env, functionName)
    // The advice works without the name too: it then contains the command that looks it up.
    .catch(passOver(told, `the log group of ${functionName} could not be looked up`));
  // The answer has at most 100 resources of the stack.
  const lookUp = `"$(aws lambda get-function-configuration --function-name ${functionName} --query LoggingConfig.LogGroup --output text)"`;
  return `run aws logs tail ${logGroupIn(resources ?? [], functionName) ?? lookUp} --since 1h`;
}

/** Says how to read the log of the node scaler. If it is not in the stack of its table, the advice finds it. */
export async function scalerLogAdvice(env: Env, told: { readonly onWarning?: OnWarning }): Promise<string> {
  if (isLocalEngine(env)) return LOCAL_LOGS;
  const resources = await resourcesBeside(env, env[TABLES.scaler.env] ?? '').catch(
    passOver(told, 'the log group of the node scaler could not be looked up'),
  );
  const name = resources?.find(({ LogicalResourceId }) => LogicalResourceId?.includes(SCALER_LOGS))?.PhysicalResourceId;
  return name === undefined
    ? `read the log that aws logs describe-log-groups --log-group-name-pattern ${SCALER_LOGS} lists`
    : `run aws logs tail ${name} --since 1h`;
}

/** The resources of the stack that has this one. */
async function resourcesBeside(env: Env, PhysicalResourceId: string): Promise<Resource[]> {
  const client = limitedClient(CloudFormationClient, configOf(env, env.AWS_ENDPOINT_URL_CLOUDFORMATION));
  const command = new DescribeStackResourcesCommand({ PhysicalResourceId });
  const { StackResources = [] } = await client.send(command).finally(() => client.destroy());
  return StackResources;
}

type Resource = Pick<StackResource, 'LogicalResourceId' | 'PhysicalResourceId'>;

/** A function and its log group are the children `Function` and `Logs` of one construct. */
export function logGroupIn(resources: readonly Resource[], functionName: string): string | undefined {
  const pathOf = (resource: Resource | undefined) => resource?.LogicalResourceId?.replace(/[0-9A-F]{8}$/, '');
  const path = pathOf(resources.find(({ PhysicalResourceId }) => PhysicalResourceId === functionName));
  const wanted = path?.endsWith('Function') && path.replace(/Function$/, 'Logs');
  return resources.find((resource) => wanted && pathOf(resource) === wanted)?.PhysicalResourceId;
}
