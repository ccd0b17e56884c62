import {
  CloudFormationClient,
  DescribeStackResourcesCommand,
  paginateListStacks,
} from '@aws-sdk/client-cloudformation';
import { DescribeEventBusCommand, EventBridgeClient } from '@aws-sdk/client-eventbridge';
import { limitedClient } from '../../aws/requests.ts';
import { configOf } from '../../client/connection.ts';
import { isLocalEngine } from '../../client/local-engine.ts';
import { QUEUE_ENV, TABLES } from '../../store/tables.ts';
import type { CommandRun } from '../frame/context.ts';
import { type Finding, findingsOf, IN_AWS, ok, problem, reading, skipped, unlessMissing } from './finding.ts';
import { stackVerdicts } from './verdicts.ts';

type Env = CommandRun['env'];

/** Checks the stacks and the event bus. */
export async function deploymentFindings(env: Env, prefix: string): Promise<Finding[]> {
  const [stacks, bus] = [
    { check: 'stacks', subject: prefix },
    { check: 'bus', subject: prefix },
  ];
  if (isLocalEngine(env)) {
    return [stacks, bus].map((about) => ({ ...about, ...skipped('this Berth runs on the local engine') }));
  }
  const hasPlans = Boolean(env[QUEUE_ENV.plans]);
  const table = env[TABLES[hasPlans ? 'pools' : 'scaler'].env] ?? '';
  const ofStacks = findingsOf(stacks, await reading(() => readStacks(env, prefix, table)), IN_AWS, stackVerdicts);
  if (!hasPlans) {
    return [
      ...ofStacks,
      {
        ...bus,
        ...skipped(
          'only the plan applier has a bus, and no plan queue was found: there is none, or sqs:GetQueueUrl is denied',
        ),
      },
    ];
  }
  const ofBus = findingsOf(bus, await reading(() => hasBus(env, prefix)), IN_AWS, (exists) =>
    exists
      ? ok('the event bus exists')
      : problem(
          'the event bus no longer exists, so no events are sent',
          `aws events create-event-bus --name ${prefix}`,
        ),
  );
  return [...ofStacks, ...ofBus];
}

/** The status of each stack by its name. A stack of the user's own has any name, so it is found by one of its tables. */
async function readStacks(env: Env, prefix: string, table: string): Promise<Map<string, string | undefined>> {
  const client = limitedClient(CloudFormationClient, configOf(env, env.AWS_ENDPOINT_URL_CLOUDFORMATION));
  try {
    const { StackResources = [] } = await client
      .send(new DescribeStackResourcesCommand({ PhysicalResourceId: table }))
      .catch((error: Error) => {
        if (error.message.includes('does not exist')) return { StackResources: [] };
        throw error;
      });
    const holder = StackResources[0]?.StackName;
    if (holder === undefined) return new Map();
    const names = holder === `${prefix}State` ? [holder, `${prefix}Functions`] : [holder];
    const stacks = new Map<string, string | undefined>(names.map((name) => [name, undefined]));
    for await (const { StackSummaries = [] } of paginateListStacks({ client }, {})) {
      for (const { StackName = '', StackStatus } of StackSummaries) {
        if (stacks.has(StackName) && StackStatus !== 'DELETE_COMPLETE') stacks.set(StackName, StackStatus);
      }
    }
    return stacks;
  } finally {
    client.destroy();
  }
}

async function hasBus(env: Env, Name: string): Promise<boolean> {
  const client = limitedClient(EventBridgeClient, configOf(env, env.AWS_ENDPOINT_URL_EVENTBRIDGE));
  try {
    return (await client.send(new DescribeEventBusCommand({ Name })).catch(unlessMissing)) !== undefined;
  } finally {
    client.destroy();
  }
}
