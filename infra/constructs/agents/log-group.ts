import { RemovalPolicy } from 'aws-cdk-lib';
import * as logs from 'aws-cdk-lib/aws-logs';
import { Construct } from 'constructs';
import { encryptWith } from '../encryption.ts';

interface LogGroupProps {
  readonly name: string;
  readonly days: logs.RetentionDays;
  readonly keyArn: string | undefined;
}

/** Adds the log group to which the containers of an agent group write. */
export function addLogGroup(parent: Construct, { name, days, keyArn }: LogGroupProps): logs.LogGroup {
  const scope = new Construct(parent, 'Logs');
  // A log group that stayed behind would keep a new agent group from having the same name.
  const removalPolicy = RemovalPolicy.DESTROY;
  const group = new logs.LogGroup(scope, 'Tasks', { logGroupName: name, retention: days, removalPolicy });
  if (keyArn !== undefined) encryptWith(scope, keyArn);
  return group;
}
