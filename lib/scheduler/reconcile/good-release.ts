import type { Definition } from '../../model/definition.ts';
import { type Progress, progressOf } from '../state/progress.ts';
import type { SchedulerRecord } from '../state/record.ts';

/**
 * The present release, if it is good: its rollout is complete, a task of it was healthy, and no more slots are failing
 * than the service tolerates. Once it has stayed up, later crashes have other causes.
 */
export function goodRelease(
  { rollout, failed, failing, size = 0 }: Progress,
  { update }: Definition,
): string | undefined {
  const isSteady = new Set([...failed, ...failing]).size <= update.maxFailureRatio * size;
  return rollout.state === 'complete' && rollout.proven && (rollout.lasted || isSteady) ? rollout.target : undefined;
}

/** The templates that a user's rollback can go to, the best first. The record may not have seen `definition` yet. */
export function rollbackTargetsOf(definition: Definition, record: SchedulerRecord | undefined): string[] {
  const present = record && goodRelease(progressOf(record, definition.template), definition);
  const all = [present, record?.stable, definition.previousTemplate];
  return all.filter((hash): hash is string => hash !== undefined && hash !== definition.template);
}
