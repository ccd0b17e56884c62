import { readFileSync } from 'node:fs';
import {
  CloudWatchClient,
  DescribeAlarmsCommand,
  GetMetricDataCommand,
  ListMetricsCommand,
} from '@aws-sdk/client-cloudwatch';
import { mockClient } from 'aws-sdk-client-mock';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { fromPackageRoot } from '../../../installation/root.ts';
import { alarmMark } from '../../../store/tables.ts';
import type { Connection } from '../../connection.ts';
import { Parts } from '../deployment.ts';
import { readAlarms } from './alarms.ts';
import { readScalerPresence } from './scaler-presence.ts';

const cloudWatch = mockClient(CloudWatchClient);
beforeEach(() => void cloudWatch.reset());
afterAll(() => cloudWatch.restore());

const read = (env: object = {}, parts = new Parts()) =>
  readAlarms(
    { env: { BERTH_TABLE_POOLS: 'Prod-Pools', AWS_REGION: 'eu-west-1', ...env } } as unknown as Connection,
    parts,
  );
const LOGS = 'aws logs tail Mine-Logs --since 1h --region eu-west-1';

it('names the ringing alarms of this deployment from every page, and none of another', async () => {
  cloudWatch
    .on(DescribeAlarmsCommand, { StateValue: 'ALARM' })
    .resolvesOnce({
      NextToken: 'more',
      MetricAlarms: [
        {
          AlarmName: 'Mine-BerthFunctionsMonitoringReaperLate0A1B2C3D-x',
          AlarmDescription: `Late. ${alarmMark('Prod')}\n${LOGS}`,
        },
        { AlarmName: 'Other', AlarmDescription: `Late. ${alarmMark('Prod-2')}` },
        { AlarmName: 'Shop' },
      ],
    })
    .resolvesOnce({
      MetricAlarms: [{ AlarmName: 'ProdFunctions-MonitoringPlanBacklog0A1B2C3D-y', AlarmDescription: 'Many.\nrm x' }],
    });
  expect(await read()).toMatchObject([
    { message: 'Alarm PlanBacklog is firing: Many.', next: expect.stringMatching(/^aws cloudwatch describe-alarms/) },
    { message: 'Alarm ReaperLate is firing: Late.', next: LOGS },
  ]);
});

it('reports the alarm of the Terraform example for a database, with the command that reads its log', async () => {
  const module = readFileSync(fromPackageRoot('examples/terraform/database.tf'), 'utf8');
  const values: Record<string, string> = {
    'var.prefix': 'Prod',
    'local.region': 'eu-west-1',
    'aws_cloudwatch_log_group.this.name': 'Mine-Logs',
  };
  const MetricAlarms = [...module.matchAll(/alarm_description += (".*")/g)].map(([, quoted = '']) => ({
    AlarmName: 'shop-switch-failing',
    AlarmDescription: JSON.parse(quoted.replaceAll(/\$\{(.*?)\}/g, (_, name: string) => values[name] ?? '')),
  }));
  cloudWatch.on(DescribeAlarmsCommand).resolves({ MetricAlarms });
  expect(await read()).toMatchObject([
    { message: expect.stringContaining('shop-switch-failing is firing: The database does not follow'), next: LOGS },
  ]);
});

it('stops after a thousand alarms, and says so', async () => {
  cloudWatch.on(DescribeAlarmsCommand).resolves({ NextToken: 'more' });
  const parts = new Parts();
  await read({}, parts);
  expect([cloudWatch.calls().length, parts.unread]).toMatchObject([10, [{ cut: true }]]);
});

it.each([
  ['ProdFunctions-MonitoringPlanBacklog', 'absent', 1],
  ['ProdFunctions-MonitoringNodeScalerErrors', 'deployed', 1],
  ['Mine-BerthMonitoringPlanBacklog', 'absent', 14],
  ['Mine-BerthMonitoringNodeScalerErrors', 'deployed', 14],
])('with %s after 1,200 other alarms, the node scaler is %s', async (AlarmName, kind, requests) => {
  const others = Array.from({ length: 1200 }, (_, at) => ({ AlarmName: `Api-${at}` }));
  const alarms = [...others, { AlarmName, AlarmDescription: alarmMark('Prod') }];
  cloudWatch.on(DescribeAlarmsCommand).callsFake(({ AlarmNamePrefix = '', NextToken = '0' }) => {
    const found = alarms.filter((alarm) => alarm.AlarmName.startsWith(AlarmNamePrefix));
    const end = Number(NextToken) + 100;
    return { MetricAlarms: found.slice(end - 100, end), NextToken: end < found.length ? String(end) : undefined };
  });
  const connection = { env: { BERTH_TABLE_POOLS: 'Prod-Pools', AWS_REGION: 'eu-west-1' } };
  expect(await readScalerPresence(connection as unknown as Connection)).toEqual({ kind });
  expect(cloudWatch.calls()).toHaveLength(requests);
});

it('asks nobody on the local engine', async () => {
  expect(await read({ AWS_ENDPOINT_URL_DYNAMODB: 'http://127.0.0.1:8000' })).toEqual([]);
  expect(cloudWatch.calls()).toEqual([]);
});

it('names the recent causes of a shared alarm, but none that is unknown or unsafe to paste', async () => {
  const alarm = { AlarmName: 'A', AlarmDescription: alarmMark('Prod'), MetricName: 'alarm.failing' };
  cloudWatch.on(DescribeAlarmsCommand).resolves({ MetricAlarms: [alarm] });
  const causes = [
    { code: 'stream-late', subject: 'forwarder', logGroup: 'Mine-Logs' },
    { code: 'constructor', subject: 'forwarder' },
    { code: 'function-failing', subject: 'scheduler', logGroup: '--profile other' },
    { code: 'queue-late', subject: 'plans' },
  ];
  const Metrics = causes.map((one) => ({ Dimensions: Object.entries(one).map(([Name, Value]) => ({ Name, Value })) }));
  cloudWatch.on(ListMetricsCommand).resolves({ Metrics });
  const results = causes.map((_, at) => ({ Id: `m${at}`, StatusCode: 'Complete' as const, Values: at < 3 ? [1] : [] }));
  cloudWatch.on(GetMetricDataCommand).resolves({ MetricDataResults: results });
  const connection = { env: { BERTH_TABLE_POOLS: 'Prod-Pools', AWS_REGION: 'eu-west-1' }, clock: Date.now };
  const readAll = (parts: Parts) => readAlarms(connection as unknown as Connection, parts);
  expect(await readAll(new Parts())).toMatchObject([{ code: 'alarm' }, { code: 'stream-late', next: LOGS }]);

  const parts = new Parts();
  cloudWatch.on(ListMetricsCommand).rejects('not authorized');
  expect([await readAll(parts), parts.unread]).toMatchObject([
    [{ code: 'alarm' }],
    [{ what: 'the causes of the alarms' }],
  ]);
});
