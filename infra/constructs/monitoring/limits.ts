import { MOST_DELAY_SECONDS } from '../../../lib/settings/scheduler.ts';
import type { Settings } from '../settings.ts';

/** The limits for queues, which the alarms of full monitoring and the watcher share. */

/**
 * Messages of the plan queue at which the alarm fires. SQS looks for available message groups only among the first
 * 120,000 messages: a backlog of one pool beyond that hides all other pools. A third leaves time to act.
 */
export const PLAN_BACKLOG = 40_000;

/** The age of a queue's oldest message at which its reader is behind. */
export function lateSecondsOf(
  settings: Settings,
): Readonly<Record<'plans' | 'reports' | 'sweep' | 'evaluations' | 'schedulerTimers', number>> {
  return {
    plans: 2 * settings.queues.planVisibilitySeconds,
    reports: 60,
    sweep: 60 * 60,
    evaluations: 120,
    // The age may include the delay with which a timer was sent.
    schedulerTimers: MOST_DELAY_SECONDS + 120,
  };
}
