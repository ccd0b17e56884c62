/**
 * What emulators are known to do differently from AWS. Berth follows AWS; nothing in it works around these. A test
 * shows each (`expectGap`), and fails once the emulator does as AWS does.
 */
export const GAPS = {
  'nested exists filter': 'ministack matches {"exists": false} only if the parent of the field is there',
  'metric math': 'ministack rejects alarms over several metrics',
  'PartiQL rights': 'ministack wants the right dynamodb:BatchExecuteStatement, which AWS does not have',
  'scheduled time': 'ministack leaves <aws.scheduler.scheduled-time> in the input of a schedule',
  expiry: 'ministack ignores the TimeToLiveSpecification of a template',
  recovery: 'ministack ignores the PointInTimeRecoverySpecification of a template',
  'cluster group': 'ministack names the security group of a cluster, but does not create it',
  'function in a VPC': 'ministack ignores the VpcConfig of a template',
  boundary: 'ministack ignores the PermissionsBoundary of a role in a template',
  'default egress': 'ministack keeps the rule for all outbound traffic that the provider revokes from a new group',
  'smallest size': 'moto ends machines below the minimum of their group',
} as const;

type Gap = keyof typeof GAPS;

/** Expects that `check`, which holds on AWS, fails because of the gap. */
export async function expectGap(gap: Gap, check: () => Promise<void>): Promise<void> {
  const isThere = await check().then(
    () => false,
    () => true,
  );
  if (isThere) return;
  throw new Error(`"${GAPS[gap]}" is no longer true: take it out of test/truth/gaps.ts, and expect what AWS does`);
}
