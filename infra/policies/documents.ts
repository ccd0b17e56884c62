import * as iam from 'aws-cdk-lib/aws-iam';
import {
  ALARM_TOPIC_ID,
  DEFAULT_PREFIX,
  ownAppTopicId,
  queuePhysicalName,
  tablePhysicalName,
} from '../../lib/store/tables.ts';
import {
  agentFileStatement,
  agentStatements,
  alarmTopicStatement,
  databaseTopicStatement,
  doctorStatements,
  migrationStatements,
  operatorStatements,
  scalerOperatorStatements,
  templateStatements,
  workerStatements,
} from '../constructs/client-rights.ts';
import { changing, reading } from '../constructs/cluster-rights.ts';
import { keyPolicyStatements, type Place } from '../constructs/encryption.ts';
import { BERTH_JOBS } from '../constructs/job-names.ts';
import { eventBusPhysicalName, nodeScalerRoleName, type StateArns } from '../constructs/names.ts';
import { alarmCauseStatement, logStatements, statusStatements, viewerStatements } from '../constructs/viewer-rights.ts';

/** The words in capitals are placeholders that users fill in. */
const PLACE: Place = { partition: 'aws', region: 'REGION', account: 'ACCOUNT' };
const JOBS = [...BERTH_JOBS, 'scheduler'] as const;
const POOLS = ['POOL'];
const CLUSTERS = [{ name: 'CLUSTER', region: PLACE.region, groups: ['GROUP'], pools: POOLS }];

const ARNS: StateArns = {
  tableArn: (table) => `arn:aws:dynamodb:REGION:ACCOUNT:table/${tablePhysicalName(DEFAULT_PREFIX, table)}`,
  queueArn: (queue) => `arn:aws:sqs:REGION:ACCOUNT:${queuePhysicalName(DEFAULT_PREFIX, queue)}`,
};

/** The files of `docs/policies` by name, made of the statements that the grants and the deployed roles have. */
export function policyDocuments(): Readonly<Record<string, object>> {
  const trust = new iam.PolicyStatement({
    principals: [new iam.ArnPrincipal(`arn:aws:iam::ACCOUNT:role/${nodeScalerRoleName(DEFAULT_PREFIX, PLACE.region)}`)],
    actions: ['sts:AssumeRole'],
    conditions: { StringEquals: { 'sts:ExternalId': 'EXTERNAL_ID' } },
  });
  // The default policy of a key. Without it, no policy of IAM could allow anything with the key.
  const ofAccount = new iam.PolicyStatement({
    sid: 'PoliciesOfTheAccount',
    principals: [new iam.ArnPrincipal('arn:aws:iam::ACCOUNT:root')],
    actions: ['kms:*'],
    resources: ['*'],
  });
  const logs = logStatements(DEFAULT_PREFIX, PLACE, JOBS);
  return {
    worker: ofIdentity(workerStatements(ARNS, POOLS)),
    agent: ofIdentity([...agentStatements(ARNS, POOLS), ...templateStatements(ARNS, POOLS)]),
    operator: ofIdentity([
      ...operatorStatements(ARNS, JOBS),
      ...statusStatements(ARNS, PLACE, JOBS),
      ...logs,
      alarmCauseStatement(),
    ]),
    viewer: ofIdentity([...viewerStatements(ARNS, PLACE, JOBS, CLUSTERS), ...logs, alarmCauseStatement()]),
    migrate: ofIdentity(migrationStatements(ARNS)),
    'scaler-operator': ofIdentity(scalerOperatorStatements(ARNS, PLACE, CLUSTERS)),
    doctor: ofIdentity([
      ...doctorStatements(PLACE, eventBusPhysicalName(DEFAULT_PREFIX), CLUSTERS),
      agentFileStatement(PLACE),
      databaseTopicStatement(PLACE),
      alarmTopicStatement(PLACE, `*${ALARM_TOPIC_ID}`, ownAppTopicId(DEFAULT_PREFIX)),
    ]),
    'scaler-cluster-role': ofIdentity([...reading(PLACE, CLUSTERS), ...changing(PLACE, CLUSTERS)]),
    'scaler-cluster-role-trust': ofResource([trust]),
    'encryption-key': ofResource([ofAccount, ...keyPolicyStatements(PLACE, eventBusPhysicalName(DEFAULT_PREFIX))]),
  };
}

/** Actions and resources are always lists, so that they are easy to add to. A file is about one region. */
function ofIdentity(statements: readonly iam.PolicyStatement[]): object {
  return documentOf(
    statements.map((statement) => ({
      ...statement.toStatementJson(),
      Sid: statement.sid?.replace(PLACE.region, ''),
      Action: statement.actions,
      Resource: statement.resources,
    })),
  );
}

function ofResource(statements: readonly iam.PolicyStatement[]): object {
  return documentOf(statements.map((statement) => statement.toStatementJson()));
}

function documentOf(statements: readonly Readonly<Record<string, unknown>>[]): object {
  const fields = ['Sid', 'Effect', 'Principal', 'Action', 'Resource', 'Condition'];
  const ordered = statements.map((one) => fields.flatMap((field) => (one[field] ? [[field, one[field]]] : [])));
  return { Version: '2012-10-17', Statement: ordered.map((entries) => Object.fromEntries(entries)) };
}
