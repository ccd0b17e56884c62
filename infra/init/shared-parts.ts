import { shown } from '../../lib/schema.ts';
import { EMAIL } from '../../lib/settings/email.ts';
import { InitError } from './init-error.ts';

/** The lines that every app of `berth init` has. */

const TOPIC_ARN = /^arn:aws[a-z-]*:sns:[a-z\d-]+:\d{12}:[\w-]+$/;

/** The import that `sharedProps` needs, with its line break. */
export function snsImport(address: string | undefined): string {
  return TOPIC_ARN.test(address ?? '') ? "import * as sns from 'aws-cdk-lib/aws-sns';\n" : '';
}

/** @throws InitError if the address is neither an email address nor the ARN of a topic */
export function sharedProps(address: string | undefined): string {
  return `  // At most five alarms. 'full' has one for each fault, and a dashboard, and costs about ten dollars a month more.
  monitoring: 'minimal',
  // This is notified when an alarm fires, and when it clears.
  ${notifyProp(address)},

  // For a trial: once this is deployed, cdk destroy also deletes the tables and queues, with all their data.
  // removalPolicy: 'destroy',`;
}

function notifyProp(address: string | undefined): string {
  if (address === undefined) return "// alarmEmail: 'you@example.com'";
  if (TOPIC_ARN.test(address)) return `alarmTopic: sns.Topic.fromTopicArn(stack, 'Alarms', '${address}')`;
  if (EMAIL.test(address)) return `alarmEmail: '${address.replaceAll("'", "\\'")}'`;
  throw new InitError(
    `--notify: expected one email address, or the ARN of a standard SNS topic, got ${shown(address)}`,
  );
}

/** What the user must still do to be notified. */
export function notifyAdvice(address: string | undefined): string {
  if (address === undefined)
    return 'Alarms notify nobody yet, because --notify was not given. Add your email address in app.ts.';
  return TOPIC_ARN.test(address)
    ? 'The topic for alarms must be in the region of the deployment, and allow CloudWatch to publish.'
    : `During cdk deploy, AWS sends an email to ${address}. Confirm it, or no alarm will reach you.`;
}
