import { createServer } from 'node:http';
import { CloudWatchClient, DescribeAlarmsCommand } from '@aws-sdk/client-cloudwatch';
import { mockClient } from 'aws-sdk-client-mock';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { scalerTemplate } from '../../../infra/terraform/template.ts';
import { isAllowed } from '../../../sim/iam/policy.ts';
import { serveOnLoopback } from '../../../sim/loopback-server.ts';
import { type BerthBed, startBerthBed } from '../../../test/beds/berth.ts';
import { byType, synthesized, type TemplateJson } from '../../../test/beds/synthesized.ts';
import { policyFile } from '../../../test/permissions/policies.ts';
import { berthCommand } from '../../../test/support/command.ts';
import { alarmMark } from '../../store/tables.ts';
import type { Finding } from './finding.ts';

const cloudWatch = mockClient(CloudWatchClient);
let bed: BerthBed;
let sns: Awaited<ReturnType<typeof serveOnLoopback>>;
/** SNS denies a request for any other topic. */
const confirmed = new Map<string, number>();

beforeAll(async () => {
  bed = await startBerthBed('Berth');
  sns = await serveOnLoopback(
    createServer(({ url = '' }, response) => {
      const count = confirmed.get(new URL(url, sns.url).searchParams.get('TopicArn') ?? '');
      if (count === undefined) response.writeHead(403).end('<Error><Code>AuthorizationError</Code></Error>');
      else response.end(`<entry><key>SubscriptionsConfirmed</key><value>${count}</value></entry>`);
    }),
  );
});
beforeEach(() => confirmed.clear());
afterAll(() => Promise.all([bed.stop(), sns.close(), cloudWatch.restore()]));

/** The ARN that CloudFormation makes up. */
const topicArn = (stack: string, id: string): string => `arn:aws:sns:eu-central-1:111122223333:${stack}-${id}-a1B2c3`;
const topicIdIn = (template: object): string => byType(template as TemplateJson, 'AWS::SNS::Topic')[0]?.[0] ?? '';

function serveAlarm(...AlarmActions: string[]): void {
  cloudWatch
    .on(DescribeAlarmsCommand)
    .resolves({ MetricAlarms: [{ AlarmDescription: alarmMark('Berth'), AlarmActions }] });
}

async function findings(): Promise<Finding[]> {
  const env = { ...bed.env, AWS_ENDPOINT_URL_CLOUDWATCH: sns.url, AWS_ENDPOINT_URL_SNS: sns.url };
  const { out } = await berthCommand(env, ['doctor', '--json']);
  return (JSON.parse(out).findings as Finding[]).filter(({ check }) => check === 'subscription');
}

it.each([
  ["Berth's own app", 'BerthFunctions', () => synthesized({ alarmEmail: 'ops@example.com' }).functions],
  ['the construct, as in the template for Terraform', 'Berth', () => scalerTemplate('code.zip')],
])('the topic of %s needs a confirmed subscription', async (_, stack, template) => {
  const topic = topicArn(stack, topicIdIn(template()));
  expect(isAllowed([policyFile('doctor')], { action: 'sns:GetTopicAttributes', resource: topic, keys: {} })).toBe(true);
  serveAlarm(topic);
  confirmed.set(topic, 0);
  const mend = expect.stringContaining(`aws sns subscribe --topic-arn ${topic} `);
  expect(await findings()).toMatchObject([{ outcome: 'warning', message: expect.stringContaining('nobody'), mend }]);
  confirmed.set(topic, 1);
  expect(await findings()).toMatchObject([{ outcome: 'ok' }]);
});

it("a topic of the user's, or none, has no finding", async () => {
  for (const topics of [[topicArn('Mine', 'Alarms0A1B2C3D')], []]) {
    serveAlarm(...topics);
    expect(await findings()).toEqual([]);
  }
});

it('a missing permission is only a warning', async () => {
  const warningOf = (action: string) => [{ outcome: 'warning', mend: expect.stringContaining(action) }];
  serveAlarm(topicArn('Mine', 'BerthFunctionsAlarms0A1B2C3D'));
  expect(await findings()).toMatchObject(warningOf('sns:GetTopicAttributes'));
  cloudWatch.on(DescribeAlarmsCommand).rejects({ name: 'AccessDenied' });
  expect(await findings()).toMatchObject(warningOf('cloudwatch:DescribeAlarms'));
});
