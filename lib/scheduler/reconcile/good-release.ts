import type { Definition } from '../../model/definition.ts';
import { type Progress, progressOf } from '../state/progress.ts';
import type { SchedulerRecord } from '../state/record.ts';
import { isHealthyElsewhere } from './blame.ts';

/**
 * Returns the current template if it is safe to roll back to: its rollout is complete, a task was healthy, and it is
 * not crashing. Crashes are ignored once a task has run for ten minutes.
 */
function goodRelease(progress: Progress, { update }: Definition): string | undefined {
  const { rollout, failed, failing, size = 0 } = progress;
  const { state, target, proven, lasted, doubt } = rollout;
  const isSteady = new Set([...failed, ...failing]).size <= update.maxFailureRatio * size;
  const isHealthy = isSteady && (!doubt?.crashed || isHealthyElsewhere(progress, target));
  return state === 'complete' && proven && (lasted || isHealthy) ? target : undefined;
}

/**
 * Makes the current release the rollback target, if it is good. An earlier target is kept as a fallback until a task of
 * the current release has run for ten minutes.
 */
export function promoteRelease(progress: Progress, definition: Definition): void {
  const good = goodRelease(progress, definition);
  if (good === undefined) return;
  progress.fallback = progress.rollout.lasted ? undefined : (progress.fallback ?? progress.stable);
  progress.stable = good;
}

/** The templates that a user's rollback can go to, the best first. The record may not have seen `definition` yet. */
export function rollbackTargetsOf(definition: Definition, record: SchedulerRecord | undefined): string[] {
  const present = record && goodRelease(progressOf(record, definition.template), definition);
  const all = [present, record?.stable, definition.previousTemplate];
  return all.filter((hash): hash is string => hash !== undefined && hash !== definition.template);
}

export function isGoodRelease(definition: Definition, record: SchedulerRecord): boolean {
  return goodRelease(progressOf(record, definition.template), definition) === definition.template;
}
