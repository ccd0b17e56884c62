/** The pace and the bounds of the console. */
export const CONSOLE = {
  /** Requests a second for reading answers again while no pool changes. With the pulse, that stays below two. */
  quietRate: 1.2,
  /** The same while a pool changes. */
  busyRate: 12,
  /** Milliseconds between two checks whether a pool has changed. Each costs a request for 50 pools. */
  pulseMs: 2_500,
  /** Milliseconds after a change for which the pools count as busy: the tasks of a plan take that long to start. */
  busyMs: 15_000,
  /** Milliseconds for which such a check may go unanswered before Berth counts as unreachable. */
  silentMs: 10_000,
  /** A small installation has at most so many pools and services, and so many nodes, node groups and tasks together. */
  small: { pools: 3, services: 12, things: 60 },
  /** Most milliseconds between two reads of its status. No check sees a new pool, or a service that is blocked. */
  smallMs: 12_000,
  /** No answer is read more often than this, in milliseconds. */
  shortestMs: 1_500,
  /**
   * After a read in which something got no response: milliseconds until the next one, and the factor by which they grow while
   * that lasts. A cluster that can never be reached so costs only about three more reads.
   */
  retry: { firstMs: 5_000, factor: 4 },
  /** An answer shares the requests for so many milliseconds after a page has asked for it. Pages ask every second. */
  shownMs: 3_000,
  /** An answer that no page has asked for in so many milliseconds is forgotten. */
  wantedMs: 20_000,
  /** Milliseconds for which a page waits for a first answer before it is told to ask again. */
  waitMs: 5_000,
  /** Most answers that are kept. */
  answers: 100,
  /** Most events and tasks in one answer. */
  rows: 2_000,
  /** Days of a node group's schedule that are shown. */
  daysAhead: 7,
  /** Milliseconds before now at which the machine hours begin. With today, that makes 30 days. */
  usageMs: 29 * 86_400_000,
} as const;
