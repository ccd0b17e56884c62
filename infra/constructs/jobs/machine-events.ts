import { CfnResource, Fn, Stack, Token } from 'aws-cdk-lib';
import * as events from 'aws-cdk-lib/aws-events';
import * as lambda from 'aws-cdk-lib/aws-lambda';
import { Construct } from 'constructs';
import {
  accountOfCluster,
  type ClusterSettings,
  isAwsRegion,
} from '../../../lib/node-scaler/clusters/cluster-settings.ts';
import { chunksOf } from '../../../lib/store/chunks.ts';
import { acknowledge } from '../acknowledge.ts';

/** Only one type of events has each field of the detail. The others pass because they lack it. */
const ABSENT = { exists: false };

/** The events by which AWS announces the end of a machine. `deploy/events/forward.yaml` has the same pattern. */
export const MACHINE_EVENTS = {
  source: ['aws.ec2', 'aws.health', 'aws.autoscaling'],
  'detail-type': [
    'EC2 Spot Instance Interruption Warning',
    'EC2 Instance Rebalance Recommendation',
    'EC2 Instance State-change Notification',
    'EC2 Instance-terminate Lifecycle Action',
    'AWS Health Event',
  ],
  detail: {
    state: ['stopping', 'stopped', 'shutting-down', 'terminated', ABSENT],
    service: ['EC2', ABSENT],
    eventTypeCategory: ['scheduledChange', ABSENT],
  },
};

const HEARTBEAT_SOURCE = 'aws.events';

/** EventBridge allows a pattern 2,048 characters, and the ARN of a rule has up to 128. */
const ARNS_PER_PATTERN = 15;

interface MachineEventsProps {
  readonly prefix: string;
  readonly fn: lambda.IFunction;
  readonly clusters: readonly ClusterSettings[];
}

/** The rules that bring events about machines to the node scaler. AWS sends them to the bus `default` only. */
export class MachineEvents extends Construct {
  constructor(scope: Construct, id: string, { prefix, fn, clusters }: MachineEventsProps) {
    super(scope, id);
    const stack = Stack.of(this);
    this.addRule('Ends', 'Berth: AWS announces that a machine will be terminated', MACHINE_EVENTS, fn);
    for (const [at, resources] of chunksOf(forwardingRules(stack, prefix, clusters), ARNS_PER_PATTERN).entries()) {
      const pattern = { source: [HEARTBEAT_SOURCE], resources };
      this.addRule(`Heartbeats${at || ''}`, 'Berth: heartbeat of a forwarding rule', pattern, fn);
    }
    const accounts = new Set(clusters.flatMap((cluster) => accountOfCluster(cluster) ?? []));
    if (accounts.size === 0) return;
    const properties = {
      StatementId: `${prefix}-machine-events`,
      Statement: {
        Effect: 'Allow',
        Principal: { AWS: [...accounts].map((account) => `arn:${stack.partition}:iam::${account}:root`) },
        Action: 'events:PutEvents',
        Resource: stack.formatArn({ service: 'events', resource: 'event-bus', resourceName: 'default' }),
        // Only AWS can send events whose source begins with `aws.`.
        Condition: {
          'ForAllValues:StringEquals': { 'events:source': [...MACHINE_EVENTS.source, HEARTBEAT_SOURCE] },
        },
      },
    };
    // `CfnEventBusPolicy` reads its own deprecated properties, and so prints warnings in every synth.
    new CfnResource(this, 'Forwarders', { type: 'AWS::Events::EventBusPolicy', properties });
  }

  private addRule(id: string, description: string, eventPattern: object, fn: lambda.IFunction): void {
    const targets = [{ id: 'NodeScaler', arn: fn.functionArn }];
    const scope = new Construct(this, id);
    const rule = new events.CfnRule(scope, 'Resource', { description, eventPattern, targets });
    acknowledge(scope, {
      id: 'Serverless-EventBusDLQ',
      reason:
        'EventBridge retries for a day. An event is of no use after that, and ticks find terminated machines by themselves.',
    });
    new lambda.CfnPermission(scope, 'Permission', {
      action: 'lambda:InvokeFunction',
      functionName: fn.functionName,
      principal: 'events.amazonaws.com',
      sourceArn: rule.attrArn,
    });
  }
}

/** The ARNs that the rule of `deploy/events/forward.yaml` has in the stack's own account and region, and in those of the clusters. */
function forwardingRules(stack: Stack, prefix: string, clusters: readonly ClusterSettings[]): string[] {
  const rule = { service: 'events', resource: 'rule', resourceName: `${prefix}-forward-to-${stack.region}` };
  const ofClusters = clusters
    .filter(({ region }) => Token.isUnresolved(region) || isAwsRegion(region))
    .map(({ region, roleArn }) => {
      const account = roleArn === undefined ? stack.account : Fn.select(4, Fn.split(':', roleArn));
      return stack.formatArn({ ...rule, region, account });
    });
  return [...new Set([stack.formatArn(rule), ...ofClusters])];
}
