import { Stack } from 'aws-cdk-lib';
import * as iam from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { acknowledgeWildcards } from '../attached-policies.ts';
import { allow } from '../berth-function.ts';

/** Adds the role of a group's machines, with their permissions besides those of an agent. */
export function addMachineRole(scope: Construct, agentFileArn: string, logStreamsArn: string): iam.Role {
  const repositories = Stack.of(scope).formatArn({ service: 'ecr', resource: 'repository', resourceName: '*' });
  const channels = ['CreateControlChannel', 'CreateDataChannel', 'OpenControlChannel', 'OpenDataChannel'];
  const statements = [
    allow('DownloadAgent', agentFileArn, ['s3:GetObject']),
    allow('LogInToEcr', '*', ['ecr:GetAuthorizationToken']),
    allow('PullImages', repositories, ['ecr:BatchGetImage', 'ecr:GetDownloadUrlForLayer']),
    allow('WriteLogs', logStreamsArn, ['logs:CreateLogStream', 'logs:PutLogEvents']),
    // AWS's managed policy for this would also let a machine read every parameter of the account.
    allow('SessionManager', '*', ['ssm:UpdateInstanceInformation', ...channels.map((name) => `ssmmessages:${name}`)]),
  ];
  const role = new iam.Role(scope, 'Role', {
    description: 'Berth: permissions of the machines of an agent group',
    assumedBy: new iam.ServicePrincipal('ec2.amazonaws.com'),
    inlinePolicies: { machine: new iam.PolicyDocument({ statements }) },
  });
  acknowledgeWildcards(role, statements, 'A service may name an image of any repository in this account and region.');
  return role;
}
