import { expect, onTestFinished, test } from 'vitest';
import { NodegroupApp } from '../beds/nodegroup-app.ts';
import { byType } from '../beds/synthesized.ts';
import { blockWith } from '../support/code-blocks.ts';

test.each([
  { jobs: ['node-scaler'] },
  { jobs: ['plan-applier', 'task-reaper', 'task-reporter', 'node-scaler'] },
] as const)(
  "the guide's test of the mail selects one alarm, which notifies when it fires and when it clears: $jobs",
  ({ jobs }) => {
    const command = blockWith('docs/first-run.md', 'sh', 'set-alarm-state');
    const [, namespace, word = ''] =
      /Namespace=='\$\{BERTH_PREFIX:-(\w+)\}' && contains\(AlarmName, '(\w+)'\)/.exec(command) ?? [];
    const app = new NodegroupApp('aws-eks-v2', {
      berth: { jobs, monitoring: 'minimal', alarmEmail: 'you@example.com' },
    });
    onTestFinished(() => app.close());
    app.berth.addNodegroup(app.cluster, 'Workers', { replicas: 0 });
    // CloudFormation puts the logical id into the name of an alarm that has none of its own.
    const selected = byType(app.templates()[1], 'AWS::CloudWatch::Alarm').filter(
      ([id, { Properties }]) => Properties.Namespace === namespace && String(Properties.AlarmName ?? id).includes(word),
    );
    expect(selected.map(([, { Properties }]) => Properties)).toMatchObject([
      { AlarmActions: [expect.anything()], OKActions: [expect.anything()] },
    ]);
  },
);
