/** The settings of the stored events (docs/reference/operations.md). */

/** Environment variable of the functions with the days for which events are kept. */
export const EVENT_DAYS_ENV = 'BERTH_EVENT_DAYS';

/** Environment variable of a client with the name that the events of its changes show. */
export const CALLER_ENV = 'BERTH_CALLER';

export const EVENTS = {
  /** The partition key of all events in the History table. */
  partition: 'events',
  /** Days for which an event is kept, unless the deployment's `eventDays` says otherwise. */
  days: 14,
  /** Seconds for which a rejected slot counts as unplaced, unless it is rejected again. */
  unplacedSeconds: 86_400,
  /** Most characters of a message. */
  messageLength: 600,
  /** Milliseconds that a job waits for the writes of one batch, and for which it tries none after a failure. */
  writeMs: 2_000,
  restMs: 10_000,
  writesAtOnce: 25,
  /** Most items that a function's environment keeps for another try. */
  mostUnwritten: 500,
  /** An event that is written more than this many milliseconds after its time is also filed under the time of the write. */
  lateMs: 20_000,
  /** Milliseconds by which the reads of a follower overlap: `lateMs`, the time of a write, and room for clocks. */
  overlapMs: 45_000,
  /** Milliseconds between two reads of a follower. */
  followMs: 2_000,
  /** Most events of one answer. */
  mostRead: 10_000,
  /** Milliseconds between two summaries of the events that were left out. */
  summaryMs: 60_000,
} as const;

/** A token bucket: `burst` writes at once, and one more after each `everyMs`. */
export interface Rate {
  readonly burst: number;
  readonly everyMs: number;
}

/** The writes that one environment of a function allows itself. */
export const EVENT_RATES = {
  /** Events of one kind and level in one pool or cluster. */
  kind: { burst: 100, everyMs: 1_000 },
  /** Events of one kind about one slot. */
  slot: { burst: 10, everyMs: 300_000 },
  /** Notes of rejected slots in one pool, and of one slot. */
  rejectedSlots: { burst: 100, everyMs: 1_000 },
  rejectedSlot: { burst: 10, everyMs: 10_000 },
} as const satisfies Record<string, Rate>;
