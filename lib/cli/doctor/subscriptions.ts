import type { DatabaseView } from '../../client/answers/groups/databases.ts';
import { hasCloudWatch, listAlarms } from '../../client/answers/status/alarms.ts';
import type { Connection } from '../../client/connection.ts';
import { ALARM_TOPIC_ID, ownAppTopicId } from '../../store/tables.ts';
import { shellWord } from '../../text.ts';
import { type Finding, ok, reading, type Verdict, warning } from './finding.ts';
import { signedGet } from './signed-get.ts';

const check = 'subscription';

/** Checks that somebody gets Berth's alarms, if it has made their topic. CloudFormation makes up its name, so the alarms are asked. */
export async function alarmEmailFindings(connection: Connection, subject: string): Promise<Finding[]> {
  if (!hasCloudWatch(connection.env ?? {})) return [];
  const listed = await reading(() => listAlarms(connection));
  if ('unread' in listed) {
    const verdict = warning(
      `the topic of Berth's monitoring could not be checked (${listed.unread})`,
      'check the network, and allow cloudwatch:DescribeAlarms, as docs/policies/operator.json does',
    );
    return [{ check, subject, ...verdict }];
  }
  const { prefix, alarms } = listed.value;
  const topic = alarms.flatMap(({ AlarmActions = [] }) => AlarmActions).find((arn) => isOwnTopic(prefix, arn));
  return topic ? [{ check, subject, ...(await verdictOn(connection, "Berth's monitoring", topic)) }] : [];
}

/** A topic that the user gave may have subscribers of any kind, or lie in another account. */
function isOwnTopic(prefix: string, arn: string): boolean {
  return new RegExp(`:sns:.*(${ALARM_TOPIC_ID}|:${ownAppTopicId(prefix)})[0-9A-F]{8}-`).test(arn);
}

/** Checks that somebody gets the alarm of each database whose stack has its own topic. */
export async function subscriptionFindings(
  connection: Connection,
  databases: readonly DatabaseView[],
  subject: string,
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const { name, ownTopic } of databases) {
    if (ownTopic)
      findings.push({ check, subject, ...(await verdictOn(connection, `the alarm of database ${name}`, ownTopic)) });
  }
  return findings;
}

async function verdictOn(connection: Connection, sender: string, topic: string): Promise<Verdict> {
  const confirmed = await reading(() => countConfirmed(connection, topic));
  // A narrow policy may lack the permission, which is no fault of the deployment.
  if ('unread' in confirmed) {
    return warning(
      `the topic of ${sender} could not be checked (${confirmed.unread})`,
      'check the network, and allow sns:GetTopicAttributes on that topic, as docs/policies/doctor.json does',
    );
  }
  if (confirmed.value > 0) return ok(`${sender} has a confirmed subscription`);
  return warning(
    `${sender} mails nobody, because its topic has no confirmed subscription`,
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
