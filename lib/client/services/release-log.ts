import type { Definition } from '../../model/definition.ts';
import { isGoodRelease, type SchedulerRecord } from '../../scheduler/record.ts';
import { callerOf } from '../changes/tell.ts';
import type { Connection } from '../connection.ts';
import { systemTime } from '../system-time.ts';

/** When, by whom and with what outcome a service got each of its last releases. */

export type LoggedRelease = NonNullable<Definition['releaseLog']>[number];

/** Earlier releases that are kept besides the targets of rollbacks. */
const KEPT = 3;

/** The scheduler's record only knows how the present release has fared. */
function outcomeOf(definition: Definition, record: SchedulerRecord | undefined): string {
  if (record?.rollout?.template !== definition.template) return 'unfinished';
  if (isGoodRelease(definition, record)) return 'succeeded';
  const isStopped = record.rollout.state !== 'updating' && record.rollout.state !== 'complete';
  const hasCrashed = record.failed.length + record.failing.length > 0 || record.rollout.doubt?.crashed;
  return isStopped || hasCrashed ? 'failed' : 'unfinished';
}

/** The stored log with the present release first. One that an earlier version of Berth applied has only an outcome. */
export function releaseLogOf(definition: Definition, record: SchedulerRecord | undefined): LoggedRelease[] {
  const { template, releaseLog = [] } = definition;
  const own = releaseLog[0]?.template === template ? releaseLog[0] : { template };
  return [{ ...own, outcome: outcomeOf(definition, record) }, ...releaseLog.filter((one) => one.template !== template)];
}

/** The log of a definition that gets `template` now. */
export function logRelease(
  connection: Connection,
  template: string,
  before: Definition | undefined,
  record: SchedulerRecord | undefined,
): Definition['releaseLog'] {
  if (template === before?.template) return before.releaseLog;
  const earlier = (before ? releaseLogOf(before, record) : []).filter((one) => one.template !== template);
  const kept = earlier.filter((one, at) => at < KEPT || [record?.stable, record?.fallback].includes(one.template));
  return [{ template, at: systemTime(connection), caller: callerOf(connection) }, ...kept];
}
