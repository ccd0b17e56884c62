import type { PoolName, ServiceId } from '../ids.ts';
import type { Definition } from '../model/definition.ts';
import type { HistoryEvent } from '../model/history.ts';
import { type EpochMs, isoTime } from '../time.ts';
import type { SchedulerRecord } from './state/record.ts';

interface ServiceEventDetail {
  readonly pool: PoolName;
  readonly serviceId: ServiceId;
  /** Grows with each change of the service. */
  readonly sequence: number;
  readonly appliedAt: string;
}

/** What the scheduler sends to the bus. No event has a cause in words, because that may quote the output of a task. */
export type SchedulerEvent =
  | {
      readonly type: 'Service Health Changed';
      readonly detail: ServiceEventDetail & {
        readonly health: 'healthy' | 'failing' | 'blocked' | 'unknown' | 'paused' | 'removed';
        readonly previous: string;
      };
    }
  | {
      readonly type: 'Rollout Finished' | 'Rollout Paused' | 'Rollout Rolled Back';
      /** `template` is the hash of the release that was applied. */
      readonly detail: ServiceEventDetail & { readonly template: string };
    };

/** Returns when the rollout finished. It counts as finished only once one of its tasks has been healthy. */
function rolloutFinishedAt({ rollout }: SchedulerRecord): number | undefined {
  return rollout?.state === 'complete' && rollout.proven ? rollout.completeAt : undefined;
}

/** Returns the EventBridge events for a change of a service's record. `history` has that change's history events. */
export function busEventsOf(
  { pool, serviceId, removed }: Definition,
  { before, after }: { readonly before: SchedulerRecord; readonly after: SchedulerRecord },
  history: readonly HistoryEvent[],
  now: EpochMs,
): SchedulerEvent[] {
  const about = { pool, serviceId, sequence: after.version, appliedAt: isoTime(now) };
  const { template = '' } = after.rollout ?? {};
  const detail = { ...about, template };
  const events = history.flatMap(({ kind }): SchedulerEvent[] => {
    if (kind === 'rollout-paused') return [{ type: 'Rollout Paused', detail }];
    return kind === 'rolled-back' ? [{ type: 'Rollout Rolled Back', detail }] : [];
  });
  const finish = rolloutFinishedAt(after);
  if (finish !== undefined && finish !== rolloutFinishedAt(before)) events.push({ type: 'Rollout Finished', detail });
  if (before.trouble?.health === after.trouble?.health) return events;
  const health = after.trouble?.health ?? (removed ? 'removed' : 'healthy');
  const previous = before.trouble?.health ?? 'healthy';
  return [...events, { type: 'Service Health Changed', detail: { ...about, health, previous } }];
}
