import { Stack } from 'aws-cdk-lib';
import * as iam from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { acknowledge } from './acknowledge.ts';
import { dividedByPolicy, IAM_QUOTAS } from './policy-size.ts';
import { SettingsError } from './settings.ts';

/**
 * Attaches statements to a role of another stack, in managed policies: the inline policies of a role have less room. They
 * are deleted with this stack, and the role stays.
 *
 * @throws SettingsError if they need more policies than a role may have
 */
export function attachPolicies(
  scope: Construct,
  roleName: string,
  statements: readonly iam.PolicyStatement[],
): iam.CfnManagedPolicy[] {
  const stack = Stack.of(scope);
  const policies = dividedByPolicy(stack, statements);
  if (policies.length > IAM_QUOTAS.attachedPolicies) {
    throw new SettingsError([
      `clusters: the permissions for their groups take ${policies.length} policies, but IAM allows ${IAM_QUOTAS.attachedPolicies} for a role: name ` +
        'fewer groups, give them shorter names, or spread the clusters over two deployments, each with its own prefix',
    ]);
  }
  return policies.map((some, at) => {
    const policy = new iam.CfnManagedPolicy(scope, `Permissions${at + 1}`, {
      description: `Berth: permissions of the role ${roleName}`,
      policyDocument: new iam.PolicyDocument({ statements: some }),
      roles: [roleName],
    });
    acknowledgeWildcards(
      policy,
      some,
      'AWS adds ids to these ARNs; the names or tags of the resources limit the permission.',
    );
    return policy;
  });
}

/** Accepts cdk-nag's findings about the wildcards in `statements`. `ofArns` is the reason for those inside of an ARN. */
export function acknowledgeWildcards(
  owner: Construct,
  statements: readonly iam.PolicyStatement[],
  ofArns: string,
): void {
  for (const arn of wildcards(Stack.of(owner), statements)) {
    const reason = arn === '*' ? 'These calls support no resources to which they could be limited.' : ofArns;
    acknowledge(owner, { id: `AwsSolutions-IAM5[Resource::${arn}]`, reason });
  }
}

/** The resources with a wildcard, as cdk-nag reports them. */
function wildcards(stack: Stack, statements: readonly iam.PolicyStatement[]): Set<string> {
  const arns = statements.flatMap(({ resources }) => stack.resolve(resources) as unknown[]).map(reportedText);
  return new Set(arns.filter((arn) => arn.includes('*')));
}

function reportedText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value);
  const [name, argument] = Object.entries(value)[0] ?? [];
  if (name === 'Ref' || name === 'Fn::GetAtt') return `<${[argument].flat().join('.')}>`;
  if (name === 'Fn::ImportValue') return reportedText(argument);
  return name === 'Fn::Join' ? argument[1].map(reportedText).join(argument[0]) : JSON.stringify(value);
}
