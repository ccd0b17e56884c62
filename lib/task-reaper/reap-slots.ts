import { BerthError, ConflictError, PermanentError } from '../errors.ts';
import type { PoolName, TaskId } from '../ids.ts';
import type { RejectedSlot } from '../model/history.ts';
import {
  NO_SERVICE,
  placeOfSlot,
  type ServiceKey,
  type ServiceRef,
  type SlotKey,
  type SlotPlace,
  serviceKeyOf,
  slotKeyOfName,
} from '../model/task.ts';
import { clip } from '../schema.ts';
import { REAPER } from '../settings/settings.ts';
import type { Clock, EpochMs } from '../time.ts';
import {
  decideSlot,
  hasHistoryLimit,
  isRemovable,
  type ReapRule,
  type SlotService,
  type SlotTask,
} from './retention.ts';

/** A task as the reaper reads it: the fields for the retention rule and for the conditions of its writes. */
export interface StoredSlotTask extends SlotTask {
  readonly slotKey: SlotKey;
  readonly version: number;
  /** True if its resources were released. Otherwise the delete releases them. */
  readonly released: boolean;
  /** When its desired state last changed. */
  readonly desiredAt?: EpochMs | undefined;
  /** When it was placed. */
  readonly createdAt?: EpochMs | undefined;
}

/** A stored item that cannot be read. It is reported and left unchanged. */
export interface Malformed {
  readonly key: string;
  readonly problem: string;
}

export interface SlotContent {
  readonly tasks: readonly StoredSlotTask[];
  readonly malformed: readonly Malformed[];
}

/** The settings that say how much history slots keep. */
export interface RetentionSettings {
  /** The settings of the requested services. A service without a stored record has no entry. */
  readonly services: ReadonlyMap<ServiceKey, Exclude<SlotService, 'none' | 'unknown'>>;
  /** The deployment's default history limit, if one is set. */
  readonly clusterLimit: number | undefined;
  /** For each removed service whose cleanup has finished, the time when it did. */
  readonly cleared?: ReadonlyMap<ServiceKey, EpochMs>;
  /** Settings records that cannot be parsed. The slots that depend on them keep all their history. */
  readonly malformed?: readonly Malformed[];
}

/** A write of one task, carried out only if the task has not changed since it was read. */
export interface SlotWrite {
  readonly task: StoredSlotTask;
  /**
   * The reason to delete the task, or `mark` to set its desired state to `remove`, so that it is deleted once it ends.
   */
  readonly what: ReapRule | 'mark';
}

/**
 * `changed`: the task has changed since it was read, so nothing was written. An error: the write may have been carried
 * out or not. A PermanentError: it can never succeed, because the task is malformed in a field that only this write
 * needs.
 */
export type WriteOutcome = 'done' | 'changed' | Error;

/** The database operations that the reaper needs. */
export interface SlotStore {
  /** Reads all tasks of the slot as they are now. */
  readSlot(slotKey: SlotKey): Promise<SlotContent>;
  readServices(services: ReadonlySet<ServiceKey>): Promise<RetentionSettings>;
  /** Carries out each write on its own, in as few requests as possible. Returns the outcomes in the same order. */
  write(writes: readonly SlotWrite[], now: EpochMs): Promise<readonly WriteOutcome[]>;
}

/** A request to examine one slot, which is one replica of a service with its current and earlier tasks. */
export interface SlotRequest {
  readonly slotKey: SlotKey;
  /** True if one of its tasks may have to be deleted even if the service keeps all its history. */
  readonly removable: boolean;
  /**
   * Which tasks to remove beyond the history limit. `all`: every task, because a scale-down removed the slot.
   * `removed`, used by sweeps: every task if the service is removed, and otherwise the expired ones. Default: none.
   */
  readonly cascade?: 'all' | 'removed' | undefined;
  /** When a scale-down removes the slot, tasks placed after this time are kept. Default: none are kept. */
  readonly placedBefore?: EpochMs | undefined;
}

/** The result for one slot. */
export interface SlotOutcome {
  readonly slotKey: SlotKey;
  readonly deleted: readonly { readonly taskId: TaskId; readonly rule: ReapRule }[];
  /** Tasks whose desired state has become `remove`. */
  readonly marked: readonly TaskId[];
  /** How many tasks are left, without malformed ones; undefined if the slot was skipped or could not be read. */
  readonly remaining: number | undefined;
  /** Writes that were not carried out because the task had changed. */
  readonly conflicts: number;
  readonly malformed: readonly Malformed[];
  /** True if the slot's service has no stored settings. */
  readonly unknown: boolean;
  /** Why the slot must be examined again; undefined if it is done. */
  readonly error: Error | undefined;
}

/** A short-lived cache of retention settings by service, oldest first. Only batches of one slot use it. */
export type SettingsCache = Map<ServiceKey, { readonly settings: RetentionSettings; readonly at: EpochMs }>;

export interface ReapContext {
  readonly store: SlotStore;
  readonly clock: Clock;
  /** No slot is read after this time. */
  readonly deadline: EpochMs;
  readonly sleep: (ms: number) => Promise<void>;
  readonly random: () => number;
  /** A settings cache that is kept between invocations. Without it, the settings are read for every batch. */
  readonly settingsCache?: SettingsCache | undefined;
  /** Marks a pool's rejected placements as resolved, so that the status no longer shows them. Never throws. */
  readonly settleRejections?:
    | ((pool: PoolName, isSettled: (rejected: RejectedSlot) => boolean) => Promise<void>)
    | undefined;
}

/** Longest pause in milliseconds before slots with conflicts are examined again. */
const MAX_RETRY_PAUSE_MS = 200;

/**
 * Applies the retention rule to each slot, with one query for each and batched deletes. It is idempotent, and safe
 * beside other writers: if a task changes meanwhile, its slot is decided again. A failing slot does not stop the
 * others.
 */
export async function reapSlots(
  requests: readonly SlotRequest[],
  context: ReapContext,
): Promise<readonly SlotOutcome[]> {
  const works = requests.map((request) => new SlotWork(request));
  for (let round = 0; ; round++) {
    const pending = works.filter((work) => work.isPending);
    if (pending.length === 0) return works.map((work) => work.outcome);
    if (round === REAPER.tries) {
      for (const work of pending) {
        work.fail(new ConflictError(`its tasks changed during each of ${round} attempts`));
      }
      continue;
    }
    if (round > 0) await context.sleep(context.random() * MAX_RETRY_PAUSE_MS);
    await reapOnce(pending, context);
  }
}

/** Reads, decides and writes the slots once. */
async function reapOnce(works: readonly SlotWork[], context: ReapContext): Promise<void> {
  const { store, clock } = context;
  let settings: RetentionSettings;
  try {
    settings = await readRetentionSettings(works, context);
  } catch (error) {
    for (const work of works) work.fail(error);
    return;
  }
  // Report malformed settings only with the first slot, although all slots may depend on them.
  if (works[0]) works[0].malformedSettings = settings.malformed ?? [];
  const decided: DecidedWrite[] = [];
  await inParallel(works, REAPER.slotsAtOnce, async (work) => {
    try {
      for (const write of await writesOf(work, settings, context)) decided.push({ work, write });
      work.isPending = false;
    } catch (error) {
      work.fail(error);
    }
  });
  const writes = await recheckRemovedServices(decided, settings, store);
  if (writes.length === 0) return;
  await resolveRejectionsBeforeDeletes(writes, context);
  const outcomes = await store.write(
    writes.map(({ write }) => write),
    clock(),
  );
  writes.forEach(({ work, write }, at) => {
    work.recordOutcome(write, outcomes[at] ?? new Error('the store returned no outcome for a write'));
  });
}

/**
 * Marks a slot's earlier rejection as resolved before its newest task is deleted, because that task is the only
 * evidence of a later successful placement.
 */
async function resolveRejectionsBeforeDeletes(
  writes: readonly DecidedWrite[],
  { settleRejections }: ReapContext,
): Promise<void> {
  if (!settleRejections) return;
  const deleted = new Set(writes.flatMap(({ write }) => (write.what === 'mark' ? [] : write.task)));
  const newestTaskDeletes = writes.filter(
    ({ work: { newest }, write }) => write.task === newest[0] && newest.every((task) => deleted.has(task)),
  );
  const tasks = new Map(newestTaskDeletes.map(({ write: { task } }) => [task.slotKey, task]));
  const pools = new Set(newestTaskDeletes.flatMap(({ work }) => work.location?.pool ?? []));
  await inParallel([...pools], REAPER.slotsAtOnce, (pool) =>
    settleRejections(pool, ({ slot, at, taskId }) => {
      const task = tasks.get(slotKeyOfName(pool, slot));
      return task?.taskId === taskId || (task?.createdAt ?? 0) >= at;
    }),
  );
}

interface DecidedWrite {
  readonly work: SlotWork;
  readonly write: SlotWrite;
}

/**
 * Checks that a service is still removed before its tasks are stopped, because its name may have been reused since
 * `settings` was read. If it has changed, the writes of its slots are dropped, and the slots are decided again.
 */
async function recheckRemovedServices(
  writes: DecidedWrite[],
  settings: RetentionSettings,
  store: SlotStore,
): Promise<DecidedWrite[]> {
  const removalMarks = writes.filter(({ work, write }) => write.what === 'mark' && work.request.cascade === 'removed');
  if (removalMarks.length === 0) return writes;
  const current = await store
    .readServices(servicesOf(removalMarks.map(({ work }) => work.request)))
    .catch(() => undefined);
  const isStillRemoved = (key: ServiceKey) =>
    current?.services.get(key) === 'removed' && current.cleared?.get(key) === settings.cleared?.get(key);
  for (const { work } of removalMarks) work.isPending = ![...servicesOf([work.request])].every(isStillRemoved);
  return writes.filter(({ work }) => !work.isPending);
}

/**
 * Reads the settings of the slots' services. A batch of one slot uses cached settings instead if exactly one task
 * would be deleted under them, which is the usual case (docs/contributing/design.md).
 */
async function readRetentionSettings(
  works: readonly SlotWork[],
  { store, clock, deadline, settingsCache }: ReapContext,
): Promise<RetentionSettings> {
  const services = servicesOf(works.map(({ request }) => request));
  const [work] = works;
  if (!settingsCache || works.length > 1 || !work?.location) return store.readServices(services);
  const now = clock();
  for (const [key, { at }] of settingsCache) {
    if (now - at < REAPER.recentSeconds * 1000) break;
    settingsCache.delete(key);
  }
  const key = serviceKeyOf(work.location);
  const cached = settingsCache.get(key)?.settings;
  if (cached && now <= deadline && hasHistoryLimit(serviceOfSlot(cached, work.location), cached.clusterLimit)) {
    work.content = await store.readSlot(work.request.slotKey);
    const { tasks } = work.content;
    const { verdicts } = decideSlot(tasks, serviceOfSlot(cached, work.location, tasks), cached.clusterLimit);
    if (verdicts.filter((verdict) => 'reap' in verdict).length === 1) return cached;
  }
  const settings = await store.readServices(services);
  settingsCache.delete(key);
  settingsCache.set(key, { settings, at: now });
  return settings;
}

/** Reads a slot, and returns the writes that delete its tasks or mark them for removal. */
async function writesOf(
  work: SlotWork,
  settings: RetentionSettings,
  { store, clock, deadline }: Pick<ReapContext, 'store' | 'clock' | 'deadline'>,
): Promise<readonly SlotWrite[]> {
  const { slotKey, removable, cascade, placedBefore = Number.POSITIVE_INFINITY } = work.request;
  if (!work.location) {
    work.malformed = [
      { key: slotKey, problem: 'not the key of a slot: pool#service#number or pool#service@node is expected' },
    ];
    return [];
  }
  const owner = serviceOfSlot(settings, work.location);
  work.isServiceUnknown = owner === 'unknown';
  const keepsAll = owner !== 'none' && !hasHistoryLimit(owner, settings.clusterLimit);
  if (cascade === undefined && !removable && keepsAll) return [];
  const now = clock();
  if (now > deadline) throw new SlotNotStartedError(`no time was left for slot ${slotKey}`);
  const { tasks, malformed } = work.content ?? (await store.readSlot(slotKey));
  const service = serviceOfSlot(settings, work.location, tasks);
  work.isServiceUnknown = service === 'unknown';
  work.content = undefined;
  work.malformed = malformed;
  work.remaining = tasks.length;
  const placedAt = tasks.reduce((newest, { createdAt = 0 }) => Math.max(newest, createdAt), 0);
  work.newest = tasks.filter(({ createdAt }) => createdAt === placedAt);
  if (cascade === 'all' || (cascade === 'removed' && service === 'removed')) {
    return tasks.filter(({ createdAt = 0 }) => createdAt <= placedBefore).flatMap(removalWrites);
  }
  return decideSlot(tasks, service, settings.clusterLimit, cascade && now).verdicts.flatMap((verdict) =>
    'reap' in verdict ? [{ task: verdict.task, what: verdict.reap }] : [],
  );
}

/** Deletes a task that must go at once, or gives it the desired state `remove` until its agent reports its end. */
export function removalWrites(task: StoredSlotTask): SlotWrite[] {
  if (isRemovable({ ...task, desiredState: 'remove' })) return [{ task, what: 'removable' }];
  return task.desiredState === 'remove' ? [] : [{ task, what: 'mark' }];
}

/**
 * Returns the settings of a slot's service. A removed service's name can be reused once its cleanup has finished. The
 * service is then `unknown` if the slot has a newer task, or if `tasks` is not given.
 */
export function serviceOfSlot(
  settings: RetentionSettings,
  ref: ServiceRef,
  tasks?: readonly StoredSlotTask[],
): SlotService {
  if (ref.serviceId === NO_SERVICE) return 'none';
  const clearedAt = settings.cleared?.get(serviceKeyOf(ref));
  const isUsedAgain = clearedAt !== undefined && (tasks?.some(({ createdAt = 0 }) => createdAt > clearedAt) ?? true);
  return isUsedAgain ? 'unknown' : (settings.services.get(serviceKeyOf(ref)) ?? 'unknown');
}

/** The services that these slots belong to. */
export function servicesOf(slots: readonly { readonly slotKey: SlotKey }[]): Set<ServiceKey> {
  const places = slots.flatMap(({ slotKey }) => placeOfSlot(slotKey) ?? []);
  return new Set(places.filter(({ serviceId }) => serviceId !== NO_SERVICE).map(serviceKeyOf));
}

/** The progress of one slot. */
class SlotWork {
  readonly request: SlotRequest;
  readonly location: SlotPlace | undefined;
  /** True while there is something left to do for the slot. */
  isPending = true;
  malformed: readonly Malformed[] = [];
  /** Malformed records of services that this slot and others depend on. */
  malformedSettings: readonly Malformed[] = [];
  remaining: number | undefined;
  /** The tasks that were placed last. */
  newest: readonly StoredSlotTask[] = [];
  isServiceUnknown = false;
  /** The slot's tasks, if they were already read to check the cached settings. It saves a second query. */
  content: SlotContent | undefined;
  readonly #deleted: { taskId: TaskId; rule: ReapRule }[] = [];
  readonly #marked: TaskId[] = [];
  #conflicts = 0;
  #error: Error | undefined;

  constructor(request: SlotRequest) {
    this.request = request;
    this.location = placeOfSlot(request.slotKey);
  }

  fail(error: unknown): void {
    this.#error = error instanceof Error ? error : new Error(String(error));
    this.isPending = false;
  }

  recordOutcome({ task: { taskId }, what }: SlotWrite, outcome: WriteOutcome): void {
    if (outcome instanceof PermanentError) {
      // Report the task as malformed. Retrying would block the stream's shard, or the rest of a sweep.
      const key = `${this.request.slotKey} ${taskId}`;
      this.malformed = [...this.malformed, { key, problem: clip(outcome.message, 400) }];
    } else if (outcome instanceof Error) {
      this.fail(outcome);
    } else if (outcome === 'changed') {
      this.#conflicts++;
      this.isPending = this.#error === undefined;
    } else if (what === 'mark') {
      this.#marked.push(taskId);
    } else {
      this.#deleted.push({ taskId, rule: what });
      this.remaining = Math.max(0, (this.remaining ?? 1) - 1);
    }
  }

  get outcome(): SlotOutcome {
    return {
      slotKey: this.request.slotKey,
      deleted: this.#deleted,
      marked: this.#marked,
      remaining: this.remaining,
      conflicts: this.#conflicts,
      malformed: [...this.malformedSettings, ...this.malformed],
      unknown: this.isServiceUnknown,
      error: this.#error,
    };
  }
}

/** Thrown for a slot that was not started, because the time of the invocation was up. */
export class SlotNotStartedError extends BerthError {
  static override readonly brand = 'SlotNotStartedError';
  override readonly name = 'SlotNotStartedError';
}

/** Runs `run` for each of `items`, at most `concurrency` at the same time. */
async function inParallel<T>(items: readonly T[], concurrency: number, run: (item: T) => Promise<void>): Promise<void> {
  const queue = items.values();
  const worker = async () => {
    for (const item of queue) await run(item);
  };
  await Promise.all(Array.from({ length: Math.min(concurrency, items.length) }, worker));
}
