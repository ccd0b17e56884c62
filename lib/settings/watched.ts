/** What a stack tells its watcher about the deployment. */

export const WATCHED_ENV = 'BERTH_WATCHED';

type WatchedQueue = 'plans' | 'sweep' | 'reports' | 'evaluations' | 'schedulerTimers';

export interface WatchedFunction {
  /** As it is called in messages: `plan applier`. */
  readonly label: string;
  readonly functionName: string;
  readonly logGroup: string;
  /** Minutes between two runs of its schedule, if it has one that runs often. */
  readonly everyMinutes?: number;
  /** The queue that it reads, and the age of a message at which it is behind. */
  readonly queue?: { readonly name: WatchedQueue; readonly lateSeconds: number; readonly mostMessages?: number };
  readonly readsStream?: boolean;
}

export interface Watched {
  readonly prefix: string;
  readonly functions: readonly WatchedFunction[];
  /** Set if the event bus has a queue for the events that it could not encrypt. */
  readonly deadEventsUrl?: string;
}
