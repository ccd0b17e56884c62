import { groupBy } from '../group-by.ts';
import { hasUnnamedVolumes } from '../model/image-volumes.ts';
import { scheduledPayload } from '../model/template.ts';
import { STAYED_UP_SECONDS } from '../settings/scheduler.ts';
import { hasBecomeReady, type TaskRecord } from './record.ts';
import { ranSecondsOf } from './uptime.ts';

/** Decides whose unnamed volumes a restarted task takes over, and what its reports say about them. */

export interface Takeover {
  /** The container that has the volumes. Undefined if the task cannot get them. */
  readonly from?: string;
}

/** True if the task's files are worth keeping. Those of a first start that never became healthy may be half written. */
function hasGoodFiles(record: TaskRecord): boolean {
  return hasBecomeReady(record) || (record.handle !== undefined && record.volumesFrom !== undefined);
}

/** Returns undefined if the task is meant to start from its image. `records` are those of the node, newest first. */
export function takeoverFor(
  { name, task }: Pick<TaskRecord, 'name' | 'task'>,
  records: readonly TaskRecord[],
): Takeover | undefined {
  const first = scheduledPayload(task.payload)?.restartOf;
  if (first === undefined) return undefined;
  const tries = records.filter(
    (record) =>
      record.name !== name &&
      record.task.slotKey === task.slotKey &&
      (scheduledPayload(record.task.payload)?.restartOf ?? record.task.taskId) === first,
  );
  const earlier = tries.find(hasGoodFiles);
  // Without any record of them, the agent has lost its state directory or has cleaned up since.
  if (!earlier) return tries.length > 0 ? undefined : {};
  // With start-first, the scheduler starts a task beside one that it knows to be stopping. Any other task waits for its end.
  const startsBeside = task.desiredState !== 'ready' && !earlier.end && earlier.wanted !== 'gone';
  return startsBeside || earlier.isRemoved ? {} : { from: earlier.name };
}

/** The ended task of each slot whose volumes a restart would take over. The clean-up must spare its container. */
export function findVolumeHolders(records: readonly TaskRecord[]): TaskRecord[] {
  const ended = records.filter((record) => record.end && hasGoodFiles(record));
  return [...groupBy(ended, ({ task }) => task.slotKey).values()]
    .map((slot) => slot.reduce((a, b) => ((b.endedAt ?? 0) > (a.endedAt ?? 0) ? b : a)))
    .filter(({ template, imageVolumes = [], isRemoved }) => {
      return !isRemoved && template && hasUnnamedVolumes(template, imageVolumes);
    });
}

/** What the user must know about a task's unnamed volumes, as the end of its message. */
export function volumeNoteOf(record: TaskRecord): string {
  const { task, handle, end, volumesFrom, hasLostVolumes } = record;
  if (hasLostVolumes && handle !== undefined) return '; it had to start without the unnamed volumes of the task before';
  const hasFailedAgain = end?.state === 'failed' && (ranSecondsOf(record) ?? 0) < STAYED_UP_SECONDS;
  return volumesFrom && hasFailedAgain
    ? `; if its kept files are the cause, \`berth service restart ${task.serviceId}\` starts it from its image, and gives up the data in its unnamed volumes`
    : '';
}
