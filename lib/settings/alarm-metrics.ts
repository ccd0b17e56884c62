/** The metrics of `monitoring: 'minimal'`, which the functions write, the alarms read, and `berth status` explains. */

/** The only dimension of an alarm's metric, since every function writes the same one. */
export const ALARM_DIMENSIONS = { service: 'berth' } as const;

/** The metric of each alarm. A value is the number of minutes of trouble that its writer has seen. No zero is written. */
export const ALARM_METRICS = {
  Failing: 'alarm.failing',
  NeedsAttention: 'alarm.attention',
  NodeGroupsFailing: 'alarm.node_groups',
} as const;

export type SharedAlarm = keyof typeof ALARM_METRICS;

/** Minutes between two runs of the watcher. */
export const WATCH_MINUTES = 5;

/** The age of a stream's record at which its reader is behind. */
export const LATE_STREAM_SECONDS = { reaper: 30 * 60, forwarder: 120 } as const;

/** The metric whose dimensions are the fields of an `AlarmCause`. */
export const CAUSE_METRIC = 'alarm.cause';

/** A trouble that only Lambda or CloudWatch shows, so that `berth status` cannot find it in Berth's tables and queues. */
export interface AlarmCause {
  readonly code:
    | 'function-failing'
    | 'function-throttled'
    | 'function-idle'
    | 'mapping-off'
    | 'queue-late'
    | 'queue-full'
    | 'stream-late'
    | 'schedule-dropped'
    | 'events-unsent'
    | 'events-dead';
  /** The function, queue, mapping or schedule group. */
  readonly subject: string;
  /** The log group that has the details. */
  readonly logGroup?: string | undefined;
}
