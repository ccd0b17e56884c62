import type { DatabaseView } from '../../client/answers/groups/databases.ts';
import type { Connection } from '../../client/connection.ts';
import { shellWord } from '../../text.ts';
import { type Finding, ok, reading, type Verdict, warning } from './finding.ts';
import { signedGet } from './signed-get.ts';

/** Checks that somebody gets the alarm of each database whose stack has its own topic. */
export async function subscriptionFindings(
  connection: Connection,
  databases: readonly DatabaseView[],
  subject: string,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const { name, ownTopic } of databases) {
    if (ownTopic) findings.push({ check: 'subscription', subject, ...(await verdictOn(connection, name, ownTopic)) });
  }
  return findings;
}

async function verdictOn(connection: Connection, name: string, topic: string): Promise<Verdict> {
  const confirmed = await reading(() => countConfirmed(connection, topic));
  // A narrow policy may lack the permission, which is no fault of the deployment.
  if ('unread' in confirmed) {
    return warning(
      `the topic of database ${name} could not be checked (${confirmed.unread})`,
      'check the network, and allow sns:GetTopicAttributes on that topic, as docs/policies/doctor.json does',
    );
  }
  if (confirmed.value > 0) return ok(`the alarm of database ${name} has a confirmed subscription`);
  return warning(
    `the alarm of database ${name} mails nobody, because its topic has no confirmed subscription`,
    `confirm the email from AWS. For a new one, run aws sns subscribe --topic-arn ${shellWord(topic)} --protocol email --notification-endpoint ADDRESS`,
  );
}

/** SNS deletes an unconfirmed subscription after some days, so the number of pending ones would not do. */
async function countConfirmed(connection: Connection, TopicArn: string): Promise<number> {
  const query = { Action: 'GetTopicAttributes', TopicArn, Version: '2010-03-31' };
  const response = await signedGet(connection, 'sns', '/', query);
  const xml = await response.text();
  const count = /<key>SubscriptionsConfirmed<\/key>\s*<value>(\d+)</.exec(xml)?.[1];
  if (count !== undefined) return Number(count);
  const code = /<Code>(\w+)</.exec(xml)?.[1];
  throw Object.assign(new Error(`SNS responded with status ${response.status}`), { code });
}
