import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { DescribeAutoScalingGroupsCommand } from '@aws-sdk/client-auto-scaling';
import type { CloudFormationCustomResourceEvent, Context, SQSEvent } from 'aws-lambda';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { EpochMs } from '../../../lib/time.ts';
import { serveOnLoopback } from '../../../sim/loopback-server.ts';
import { deployedValue, ROLE_ID, resourceOf, templateWithGroup } from '../../beds/agents-stack.ts';
import { type BerthBed, startBerthBed } from '../../beds/berth.ts';
import { reportMessage } from '../../beds/reporter.ts';
import type { TemplateJson } from '../../beds/synthesized.ts';
import { keepOutput } from '../../support/output.ts';
import { Boto } from '../aws/boto.ts';
import { expectLogs } from './logs.ts';
import { autoScaling } from './moto.ts';

const CONTEXT = { getRemainingTimeInMillis: () => 55_000 } as Context;

async function group() {
  const describe = new DescribeAutoScalingGroupsCommand({ AutoScalingGroupNames: ['workers'] });
  return (await autoScaling.send(describe)).AutoScalingGroups?.[0];
}

const machines = async (): Promise<string[]> => ((await group())?.Instances ?? []).map((one) => one.InstanceId ?? '');

/** Does CloudFormation's part: creates the group of `template` in moto, and calls the real function for the custom resources. */
async function deploy(template: TemplateJson, bed: BerthBed) {
  const answers: { Status: string; Reason?: string; Data: Record<string, string> }[] = [];
  const server = await serveOnLoopback(
    createServer(async (request, response) => {
      answers.push((await json(request)) as never);
      response.end();
    }),
  );
  const boto = new Boto();
  onTestFinished(() => server.close().finally(() => boto.stop()));
  const known: Record<string, string> = { WorkersScalingGroup: 'workers' };
  const propertiesOf = (type: string) => deployedValue<object>(resourceOf(template, type).Properties, bed.env, known);
  const { handler } = await import('../../../functions/agent-group/handler.ts');
  const send = async (RequestType: string, kind: string, changes: object = {}) => {
    const ResourceType = `Custom::BerthAgent${kind}`;
    const ResourceProperties = { ...propertiesOf(ResourceType), ...changes };
    const event = { RequestType, ResourceType, ResourceProperties, ResponseURL: server.url };
    await handler(event as unknown as CloudFormationCustomResourceEvent);
    const last = answers.at(-1);
    if (last?.Status !== 'SUCCESS') throw new Error(last?.Reason);
    return last.Data;
  };

  const { Release: release = '', MaxSize } = (await send('Create', 'Release')) ?? {};
  known.WorkersRelease = release;
  const LaunchTemplateData = { ImageId: 'ami-12c6146b', InstanceType: 't3.small' };
  await boto.call('ec2', 'create_launch_template', { LaunchTemplateName: 'workers', LaunchTemplateData });
  const {
    VPCZoneIdentifier: _,
    MinSize,
    ...rest
  } = propertiesOf('AWS::AutoScaling::AutoScalingGroup') as Record<string, unknown>;
  await boto.call('autoscaling', 'create_auto_scaling_group', {
    ...rest,
    AutoScalingGroupName: 'workers',
    MinSize: Number(MinSize),
    MaxSize: Number(MaxSize),
    LaunchTemplate: { LaunchTemplateName: 'workers', Version: '1' },
    AvailabilityZones: ['eu-central-1a'],
  });
  await send('Create', 'Group');
  return { send, release };
}

it('a group of BerthAgents goes from 0 to 3 and back with its work, has logs, and can be deleted with machines', async () => {
  const bed = await startBerthBed();
  onTestFinished(() => bed.stop());
  const template = templateWithGroup({ maxNodes: 5, idleSeconds: 0 });
  const { Environment } = resourceOf(template, 'AWS::Lambda::Function', 'BerthFunctionsNodeScaler').Properties;
  const { BERTH_CLUSTERS } = (Environment as { Variables: Record<string, string> }).Variables;
  const env = {
    ...bed.env,
    AWS_REGION: 'eu-central-1',
    AWS_DEFAULT_REGION: 'eu-central-1',
    BERTH_CLUSTERS,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
  keepOutput();
  const { send, release } = await deploy(template, bed);
  await expectLogs(
    env,
    String(resourceOf(template, 'AWS::Logs::LogGroup', 'WorkersLogsTasks').Properties.LogGroupName),
  );
  const scaler = await import('../../../functions/node-scaler/handler.ts');
  const scheduler = await import('../../../functions/scheduler/handler.ts');
  const schedule = async () => {
    const record = { body: JSON.stringify({ pool: 'prod', serviceId: 'web', all: true }), attributes: {} };
    let isDone = false;
    const evaluated = scheduler.handler({ Records: [record] } as SQSEvent, CONTEXT).finally(() => (isDone = true));
    while (!isDone) await bed.applyWaiting();
    expect(await evaluated).toEqual({ batchItemFailures: [] });
  };
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const sizeAfterTick = async () => {
    vi.setSystemTime(Date.now() + 10_000);
    bed.now = Date.now() as EpochMs;
    await scaler.handler({ Records: [] }, CONTEXT);
    return (await machines()).length;
  };
  const report = (nodeId: string, reports: object[]) =>
    bed.deliver(reportMessage({ pool: 'prod', nodeId, reports }, Date.now(), `${ROLE_ID}:${nodeId}`));
  const apply = async (replicas: number) => {
    // moto knows that a t3.small has two cores, so each task needs a machine.
    await bed.berth.apply('prod', [
      { serviceId: 'web', replicas, template: { image: 'web', reservations: { cpu: 1500 } } },
    ]);
    await schedule();
  };

  expect(await sizeAfterTick()).toBe(0);
  await apply(3);
  expect([await sizeAfterTick(), await sizeAfterTick()]).toEqual([3, 3]);

  const labels = { 'berth.group': 'workers', 'berth.group.release': release, 'berth.driver.container': 'true' };
  const nodes = await machines();
  for (const node of nodes)
    await report(node, [{ kind: 'registration', capacity: { cpu: 2000, memory: 1900 }, labels }]);
  await schedule();
  const tasks = (await Promise.all(nodes.map((node) => bed.berth.tasksByNode('prod', node)))).flatMap(
    (one) => one.tasks,
  );
  expect([tasks.length, await sizeAfterTick()]).toEqual([3, 3]);

  await apply(0);
  for (const { nodeId, taskId, serviceId, slot } of tasks) {
    await report(nodeId, [{ kind: 'task', taskId, serviceId, slot, state: 'shutdown' }]);
  }
  await expect.poll(sizeAfterTick).toBe(0);
  await expect.poll(() => sizeAfterTick().then(() => bed.berth.snapshot('prod'))).toMatchObject({ nodes: [] });

  await apply(2);
  await expect.poll(sizeAfterTick).toBe(2);
  for (const kind of ['Group', 'Release']) await send('Delete', kind);
  expect(await group()).toMatchObject({ MaxSize: 0, Instances: [] });
  await expect(send('Create', 'Release', { InstanceType: 't3.smal' })).rejects.toThrow(
    'EC2 returned no size for t3.smal',
  );
}, 120_000);
