import { Stack } from 'aws-cdk-lib';
import * as iam from 'aws-cdk-lib/aws-iam';
import * as sns from 'aws-cdk-lib/aws-sns';
import type { Construct } from 'constructs';
import { acknowledge } from '../acknowledge.ts';

/** Subscribes an address to `given`, or to a new topic. Returns the topic that the alarms notify. */
export function addAlarmEmail(scope: Construct, endpoint: string, given: sns.ITopic | undefined): sns.ITopic {
  const topic = given ?? (new sns.Topic(scope, 'Alarms', { enforceSSL: true }) as sns.ITopic);
  if (given === undefined) allowAlarms(topic);
  const email = new sns.Subscription(scope, 'AlarmEmail', {
    topic,
    protocol: sns.SubscriptionProtocol.EMAIL,
    endpoint,
  });
  acknowledge(email, {
    id: 'Serverless-SNSRedrivePolicy',
    reason: 'CloudWatch keeps the history of each alarm, so an undelivered email holds nothing to recover.',
  });
  return topic;
}

/** For all alarms of the account, because a topic's first policy replaces the default one, which allows that. */
export function allowAlarms(topic: sns.ITopic, { account }: Stack = Stack.of(topic)): void {
  topic.addToResourcePolicy(
    new iam.PolicyStatement({
      principals: [new iam.ServicePrincipal('cloudwatch.amazonaws.com')],
      actions: ['sns:Publish'],
      resources: [topic.topicArn],
      conditions: { StringEquals: { 'aws:SourceAccount': account } },
    }),
  );
}
