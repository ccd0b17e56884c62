import { isJob } from '../../model/definition.ts';
import { hasRunLongEnough, hasStayedUp, isOnProbation } from './restart.ts';
import type { Round } from './round.ts';
import { hasExited, mayRun, type SlotTask } from './slot-view.ts';

/**
 * A service that is not restarted after an exit with 0 may be a one-off command or a server. A task that takes the place of
 * a running one is taken for a server. Otherwise a release that only prints its usage would replace every replica.
 */

interface Successor {
  readonly template: string;
  readonly startFirst: boolean;
}

/** True if an early exit of the task after `last` is a failure, even with status 0. */
export function mustRunAfter(round: Round, last: SlotTask | undefined, { template, startFirst }: Successor): boolean {
  const { definition, nodes, now } = round;
  if (!last || isJob(definition.mode) || definition.restart.condition === 'any') return false;
  if (startFirst) return true;
  if (isOneOff(round, template)) return false;
  if (last.mustRun && !hasRunLongEnough(last, definition, now)) return true;
  const isMoved = !hasExited(last) && (mayRun(last, nodes) || last.template !== template);
  const hasRun = last.stateTimes.running !== undefined && hasStayedUp(last, now, definition.update.monitorSeconds);
  return isMoved && hasRun && !isOnProbation(last, now);
}

/** True if the service looks like a one-off command, such as a migration. Its last task may only have been hanging. */
function isOneOff({ definition: { mode, replicas, restart }, templates }: Round, hash: string): boolean {
  const { ports = [], chosenPorts = [] } = templates.get(hash) ?? {};
  return (
    mode === 'replicated' && replicas === 1 && restart.condition === 'none' && ports.length + chosenPorts.length === 0
  );
}
