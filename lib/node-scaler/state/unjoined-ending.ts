import { hasLasted } from './annotations.ts';
import { instanceOf } from './membership.ts';
import type { InterruptionNotice, PoolState, UnjoinedMachine } from './observation.ts';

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
export function unjoinedEndingIn(state: Omit<PoolState, 'capabilities' | 'replaceIneligible'>): string[] {
  const { spec, group, snapshot, ledger, memory, now } = state;
  // During a pause or an update, the ledger goes on listing machines that have joined in time.
  const isLate = ({ instance, since }: UnjoinedMachine): boolean =>
    hasLasted(since, spec.joinSeconds, snapshot.nodes.find((node) => instanceOf(node) === instance)?.createdAt ?? now);
  const isTerminating = (instance: string): boolean =>
    group?.instances.get(instance)?.startsWith('Terminating') === true;
  const late = (ledger.unjoined ?? []).filter((machine) => isTerminating(machine.instance) && isLate(machine));
  const remembered = memory?.unjoinedEnding?.filter(isTerminating) ?? [];
  return [...new Set([...remembered, ...late.map(({ instance }) => instance)])];
}
