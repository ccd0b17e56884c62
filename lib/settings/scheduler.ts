/** The numbers of the scheduler's functions and queues, each with its reason. */

const DAY = 86_400;
const TIMEOUT = 50;

export const SCHEDULER = {
  /** Seconds that one invocation may take. */
  timeoutSeconds: TIMEOUT,
  /** CPU comes with memory, and this is one whole core. Placing many replicas is limited by it. */
  memoryMiB: 1_769,
  /** No round begins when fewer milliseconds are left: it may wait ten seconds for a barrier, and ten for its plans. */
  reserveMs: 28_000,
  /** A running request is aborted when this many milliseconds are left until the time-out. */
  abortMs: 1_500,
  /** Invocations at the same time. They wait for the plan applier, so they must leave it room. */
  maxConcurrency: 8,
  /** Little more than one invocation: a service is not looked at while the message of a killed one is hidden. */
  visibilitySeconds: TIMEOUT + 10,
  /** Seconds until an evaluation that failed comes again. They double with each receive, up to the visibility time-out. */
  firstRetrySeconds: 1,
  /** Receives before an evaluation becomes a dead letter, and no longer holds up its service. The hourly pass makes up for it. */
  maxReceives: 10,
  retentionSeconds: 4 * DAY,
} as const;

export const FORWARDER = {
  timeoutSeconds: 10,
  memoryMiB: 256,
  reserveMs: 0,
  abortMs: 500,
  /** Records of a stream in one batch. There is no batching window, which would hold every restart back. */
  batchSize: 500,
  /** Retries of a batch of a stream before it is reported to the dead-letter queue. */
  maxRetries: 20,
  /** Seconds after which a record is dropped. The hourly pass has looked at its slot by then. */
  maxRecordAgeSeconds: 7_200,
  /** Invocations for timers at the same time: the least that Lambda accepts. */
  maxConcurrency: 2,
  visibilitySeconds: 60,
} as const;

/** Minutes between two checks for the alarm of services. With more checks, the alarm could cost over 0.50 dollars a month. */
export const SERVICE_CHECK_MINUTES = 6;

/** The longest delay of SQS, and so of a timer. */
export const MOST_DELAY_SECONDS = 900;

/** The forwarder's filter finds the scheduler's tasks by this start of their payload, so it never changes. */
export const PAYLOAD_PREFIX = '#berth ';

/** The variable that lists the ARNs of the target groups which the deployment allows, with commas between them. */
export const TARGET_GROUPS_ENV = 'BERTH_TARGET_GROUPS';

/** The variable with the key of a tag. The target groups that have it are allowed too. */
export const TARGET_GROUP_TAG_ENV = 'BERTH_TARGET_GROUP_TAG';

/** A task that takes longer than this to start is late. Its agent reports that, and if it is a restart, it counts as a failure. */
export const LATE_START_SECONDS = 300;

/** A task that has been healthy this long has stayed up: it ends a row of failures, and its release has lasted. */
export const STAYED_UP_SECONDS = 600;
