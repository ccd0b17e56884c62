import type { Context, SQSEvent } from 'aws-lambda';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AGENT_LEVEL_LABELS } from '../../../lib/model/template-keys.ts';
import { TARGET_GROUP_TAG_ENV, TARGET_GROUPS_ENV } from '../../../lib/settings/scheduler.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { startBerthBed } from '../../beds/berth.ts';
import { reportMessage } from '../../beds/reporter.ts';
import { keepOutput } from '../../support/output.ts';
import { Boto } from '../aws/boto.ts';

const CONTEXT = { getRemainingTimeInMillis: () => 55_000 } as Context;
const FOREIGN = { Id: '172.31.9.9', Port: 9_000 };

/** An instance, a group of each type with a listener, and a target that is not Berth's. */
async function createInMoto(boto: Boto) {
  type Listed = Record<string, Record<string, string>[]>;
  const first = async (list: string, ...call: [string, string, object]) =>
    (await boto.call<Listed>(...call))[list]?.[0];
  const { Subnets: subnets = [] } = await boto.call<Listed>('ec2', 'describe_subnets', {});
  const { SubnetId, VpcId } = subnets[0] ?? {};
  const machine = { ImageId: 'ami-12c6146b', MinCount: 1, MaxCount: 1, SubnetId };
  const { InstanceId = '', PrivateIpAddress = '' } = (await first('Instances', 'ec2', 'run_instances', machine)) ?? {};
  const balancer = { Name: 'front', Subnets: subnets.slice(0, 2).map((one) => one.SubnetId) };
  const { LoadBalancerArn } = (await first('LoadBalancers', 'elbv2', 'create_load_balancer', balancer)) ?? {};
  const arns: string[] = [];
  for (const TargetType of ['instance', 'ip']) {
    const listening = { Protocol: 'HTTP', Port: 80 + arns.length };
    const group = { Name: TargetType, TargetType, VpcId, ...listening };
    const { TargetGroupArn = '' } = (await first('TargetGroups', 'elbv2', 'create_target_group', group)) ?? {};
    const DefaultActions = [{ Type: 'forward', TargetGroupArn }];
    await boto.call('elbv2', 'create_listener', { LoadBalancerArn, DefaultActions, ...listening });
    arns.push(TargetGroupArn);
  }
  await boto.call('elbv2', 'register_targets', { TargetGroupArn: arns[1], Targets: [FOREIGN] });
  return { nodeId: InstanceId, ip: PrivateIpAddress, arns };
}

it('the scheduler keeps the targets of both types equal to the tasks, and tells of a group that does not exist', async () => {
  vi.stubEnv('AWS_DEFAULT_REGION', 'eu-central-1');
  const [bed, boto] = [await startBerthBed(), new Boto()];
  onTestFinished(() => bed.stop().finally(() => boto.stop()));
  const { nodeId, ip, arns } = await createInMoto(boto);
  const missing = `${arns[0]}`.replace('/instance/', '/missing/');
  await boto.call('elbv2', 'add_tags', { ResourceArns: [arns[1]], Tags: [{ Key: 'ours', Value: 'true' }] });
  const env = {
    ...bed.env,
    AWS_REGION: 'eu-central-1',
    [TARGET_GROUPS_ENV]: [arns[0], missing].join(','),
    [TARGET_GROUP_TAG_ENV]: 'ours',
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  vi.stubEnv('POWERTOOLS_METRICS_NAMESPACE', 'Berth');
  keepOutput();
  // The function reads its environment when it is loaded, and another test of this part loads it too.
  const { handler } = await import(new URL('../../../functions/scheduler/handler.ts?again', import.meta.url).href);
  vi.useFakeTimers({ toFake: ['Date'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const evaluateAfter = async (seconds: number, serviceId = 'web') => {
    vi.setSystemTime(Date.now() + seconds * 1000);
    bed.now = Date.now() as EpochMs;
    const record = { body: JSON.stringify({ pool: 'prod', serviceId, all: true }), attributes: {} };
    let isDone = false;
    const evaluated = handler({ Records: [record] } as SQSEvent, CONTEXT).finally(() => (isDone = true));
    while (!isDone) await bed.applyWaiting();
    expect(await evaluated).toEqual({ batchItemFailures: [] });
  };
  const start = async (serviceId: string, groups: readonly string[]) => {
    const template = {
      image: 'web',
      chosenPorts: [{ target: 80 }],
      targetGroups: groups.map((arn) => ({ arn, port: 80 })),
    };
    await bed.berth.apply('prod', [{ serviceId, template }]);
    await evaluateAfter(0, serviceId);
    const [{ taskId, ports = [] } = {}] = (await bed.berth.tasksByService('prod', serviceId)).tasks;
    const reports = [{ kind: 'task', taskId, serviceId, slot: 1, state: 'running' }];
    await bed.deliver(reportMessage({ pool: 'prod', nodeId, reports }, Date.now()));
    await evaluateAfter(0, serviceId);
    return ports[0]?.value;
  };
  const registered = async () => {
    type Health = { TargetHealthDescriptions: { Target: { Id: string; Port: number } }[] };
    const all = [];
    for (const TargetGroupArn of arns) {
      const { TargetHealthDescriptions } = await boto.call<Health>('elbv2', 'describe_target_health', {
        TargetGroupArn,
      });
      all.push(TargetHealthDescriptions.map(({ Target: { Id, Port } }) => ({ Id, Port })));
    }
    return all;
  };
  await bed.berth.registerPool({ pool: 'prod', shards: 1 });
  const labels = { 'berth.driver.container': 'true', ...AGENT_LEVEL_LABELS };
  await bed.berth.registerNode({ pool: 'prod', nodeId, capacity: {}, labels, addresses: [{ ip }] });

  // A call that times out is repeated by a later evaluation.
  const until = <T>(read: () => Promise<T>, serviceId?: string) =>
    expect.poll(() => evaluateAfter(61, serviceId).then(read));
  const status = (serviceId = 'web') => bed.berth.serviceStatus('prod', serviceId);

  const Port = await start('web', arns);
  expect((await status()).condition).not.toBe('running');
  const healthy = { state: 'healthy', port: Port };
  await until(status).toMatchObject({ condition: 'running', targets: [healthy, healthy] });
  const serving = [[{ Id: nodeId, Port }], [FOREIGN, { Id: ip, Port }]];
  expect(await registered()).toEqual(serving);

  await boto.call('elbv2', 'deregister_targets', { TargetGroupArn: arns[0], Targets: serving[0] });
  await until(registered).toEqual(serving);

  await bed.berth.scaleReplicas('prod', 'web', 0);
  await evaluateAfter(0);
  expect(await bed.berth.serviceTargets('prod', 'web')).toHaveLength(2);
  await until(() => bed.berth.serviceTargets('prod', 'web')).toEqual([]);
  expect(await registered()).toEqual([[], [FOREIGN]]);

  await start('lost', [missing]);
  const cause = expect.stringContaining('that group does not exist');
  await until(() => status('lost'), 'lost').toMatchObject({ condition: 'failing', cause });
  expect(await bed.berth.serviceSummaries('prod')).toMatchObject([
    { serviceId: 'lost', condition: 'failing' },
    { serviceId: 'web' },
  ]);
});
