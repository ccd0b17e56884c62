import { hasLasted } from './annotations.ts';
import type { InterruptionNotice, PoolState } from './observation.ts';

/**
 * A machine that is terminated for never joining can still join while a lifecycle hook keeps it running. No event of AWS
 * is newer than its Node, so Berth gives that Node the notice itself.
 */

export const JOINED_TOO_LATE: InterruptionNotice = {
  kind: 'ending',
  what: 'the termination of a machine that was late to join',
};

/**
 * The machines that are being terminated, and were late to join. The ledger still lists one if the tick that terminated it
 * has crashed or got no answer, or if a person has followed the alarm's advice.
 */
export function unjoinedEndingIn(state: Pick<PoolState, 'spec' | 'group' | 'ledger' | 'memory' | 'now'>): string[] {
  const { spec, group, ledger, memory, now } = state;
  const late = (ledger.unjoined ?? []).filter(({ since }) => hasLasted(since, spec.joinSeconds, now));
  const machines = new Set([...(memory?.unjoinedEnding ?? []), ...late.map(({ instance }) => instance)]);
  return [...machines].filter((instance) => group?.instances.get(instance)?.startsWith('Terminating'));
}
