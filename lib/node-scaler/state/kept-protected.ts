import { shellWord } from '../../text.ts';
import type { Ledger } from './observation.ts';

/** The most instances that one SetInstanceProtection request accepts. */
const MAX_INSTANCE_IDS = 50;

/** Explains why machines that are no longer managed keep their scale-in protection, and how to remove it. */
export function keptProtectedText({ group, instances }: NonNullable<Ledger['keptProtected']>[number]): string {
  const ids = instances.slice(0, MAX_INSTANCE_IDS).join(' ');
  const command = `aws autoscaling set-instance-protection --auto-scaling-group-name ${shellWord(group)} --no-protected-from-scale-in --instance-ids ${ids}`;
  return `machines that it no longer manages stay protected from scale-in, because the zones of group ${group} are uneven or it has more machines than its desired capacity. Without the protection, Auto Scaling would terminate machines regardless of what runs on them. Berth removes the protection when that is resolved. To remove it now, run \`${command}\``;
}
