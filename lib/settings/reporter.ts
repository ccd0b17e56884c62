/** The numbers of the task reporter and its queues, each with its reason. */

const DAY = 86_400;
const TIMEOUT = 30;

export const REPORTER = {
  /** Seconds that one invocation may take. A batch takes a fraction of a second; the rest is for retries. */
  timeoutSeconds: TIMEOUT,
  memoryMiB: 512,
  /** No write is started when fewer milliseconds than this are left until the time-out. */
  reserveMs: 8_000,
  /** A running request is aborted when this many milliseconds are left until the time-out. */
  abortMs: 1_500,
  /** Messages of one batch: the most without a batching window, which would hold an end back for a second or more. */
  batchSize: 10,
  /** Batches at the same time. Without a limit, agents could take all invocations of the account from the applier. */
  maxConcurrency: 50,
  /** Visibility time-out of the reports queue in seconds: six time-outs of the function, as for the plan queue. */
  visibilitySeconds: 6 * TIMEOUT,
  /** Seconds until a message that failed comes again. They double with each receive, up to the visibility time-out. */
  firstRetrySeconds: 2,
  /** Receives of a message before it becomes a dead letter: more than an hour of trying. */
  maxReceives: 30,
  /** Seconds that a report may wait. An end that expires would leave its task's resources taken. */
  retentionSeconds: 14 * DAY,
  /** Reports of one message. */
  reportsPerMessage: 100,
  /** Times that a node is read and decided again because a write failed, before its messages go back to the queue. */
  tries: 8,
  /** First pause between two tries, in milliseconds. It doubles with each try, with full jitter. */
  backoffBaseMs: 20,
  /** Writes that are under way at the same time, for one node or in one check of heartbeats. */
  writesAtOnce: 10,
} as const;

/** The end of a failed task's output that is kept with its event: so many lines, and so many characters in all. */
export const LAST_LINES = { lines: 20, length: 2_000 } as const;

export const HEARTBEAT_DEFAULTS = {
  /** Long enough for a machine to restart. */
  downAfterSeconds: 300,
  /** Above a third, so that the loss of one of three zones is acted on, and below a half. */
  maxLostPercent: 40,
} as const;

/** When time does not count as the silence of an agent. Checks run once a minute. */
export const HEARING = {
  /** The queue is stuck if nothing that was sent in so many milliseconds is known to be delivered: the last check's probe is due. */
  lateMs: 90_000,
  /** A check sends a probe if it knows of no delivery this recent, so that the next one does not take a quiet queue for stuck. */
  probeAfterMs: 20_000,
  /** Checks have paused if two are further apart than this. A single one may be dropped. */
  missedMs: 150_000,
  /** Spans of such time that are stored one by one. So many fit into one write unit. */
  gapsKept: 32,
} as const;
