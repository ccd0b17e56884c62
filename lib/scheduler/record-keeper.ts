import { RetryError } from '../errors.ts';
import { canonicalJson } from '../hash.ts';
import type { Definition } from '../model/definition.ts';
import { EXERCISE_POOL } from '../model/exercise-pool.ts';
import type { HistoryEvent } from '../model/history.ts';
import { busEventsOf } from './events.ts';
import { historyOfRecord } from './history.ts';
import type { SchedulerContext } from './ports.ts';
import { groupBlockedSlots } from './state/needs.ts';
import { type Progress, progressOf, recordOf } from './state/progress.ts';
import { recordSchema, type SchedulerRecord } from './state/record.ts';

const MAX_UNSENT_EVENTS = 20;

/** Holds a service's scheduler state during one evaluation, and saves it when it has changed. */
export class RecordKeeper {
  progress: Progress;
  readonly #context: SchedulerContext;
  readonly #definition: Definition;
  #stored: SchedulerRecord;
  #exists: boolean;

  constructor(context: SchedulerContext, definition: Definition, record: SchedulerRecord | undefined) {
    this.#context = context;
    this.#definition = definition;
    this.#exists = record !== undefined;
    // Versions start at the current time, so that a recreated service never reuses one.
    this.#stored = record ?? recordSchema.parse({ version: context.clock() });
    this.progress = progressOf(this.#stored, definition.template);
  }

  /**
   * Returns the next fencing token. It is at least the current time, so that it is still high enough after a table
   * restore.
   */
  raiseFence(): number {
    this.progress.fence = Math.max(this.progress.fence + 1, this.#context.clock());
    return this.progress.fence;
  }

  get hasNewNeeds(): boolean {
    return !isSame(listedOf(groupBlockedSlots(this.progress.blocked)), listedOf(this.#stored.needs));
  }

  get #hasNewName(): boolean {
    return !isSame(this.progress.serviceName ?? null, this.#stored.serviceName ?? null);
  }

  /** Stores the record if it has changed. Throws RetryError if another evaluation has written it meanwhile. */
  async save(): Promise<void> {
    const { progress, hasNewNeeds } = this;
    const { pool, serviceId } = this.#definition;
    const hasNewHomes = !isSame(progress.homes, this.#stored.homes);
    if (hasNewNeeds || hasNewHomes) progress.untold = true;
    const name = this.#hasNewName ? (progress.serviceName ?? null) : undefined;
    if (name !== undefined) progress.nameUntold = true;
    progress.blockedSince = progress.blocked.size > 0 ? (progress.blockedSince ?? this.#context.clock()) : undefined;
    const record = recordOf(progress);
    if (isSame(record, this.#stored)) return;
    const { blockedSince: since, homes, suspects, version } = record;
    const needs = listedOf(record.needs);
    const blocked = since === undefined || needs.length === 0 ? null : { serviceId, since, needs };
    const notice = homes.length + suspects.length === 0 ? null : { serviceId, homes, suspects };
    const hasNewNotice = hasNewHomes || !isSame(suspects, this.#stored.suspects);
    const next = { ...record, version: version + 1 };
    const history = historyOfRecord(this.#definition, this.#stored, next, this.#context.clock());
    next.unsent = this.#unsentAfter(next, history);
    const trouble = isSame(next.trouble ?? null, this.#stored.trouble ?? null) ? undefined : (next.trouble ?? null);
    const before = this.#exists ? version : undefined;
    const relatedItems = {
      blocked: hasNewNeeds ? blocked : undefined,
      notice: hasNewNotice ? notice : undefined,
      name,
      trouble,
    };
    const isWritten = await this.#context.store.writeRecord({ pool, serviceId }, next, before, relatedItems);
    if (!isWritten) throw new RetryError(`another evaluation of service ${serviceId} has written its record`);
    this.#context.tell?.(history);
    progress.unsent = next.unsent;
    progress.version = next.version;
    this.#stored = next;
    this.#exists = true;
  }

  #unsentAfter(after: SchedulerRecord, history: readonly HistoryEvent[]): SchedulerRecord['unsent'] {
    const { publish, clock, log } = this.#context;
    if (!publish || this.#definition.pool === EXERCISE_POOL) return undefined;
    const added = busEventsOf(this.#definition, { before: this.#stored, after }, history, clock());
    const all = [...(after.unsent ?? []), ...added.map(({ type, detail }) => ({ type, detail: { ...detail } }))];
    if (all.length > MAX_UNSENT_EVENTS)
      log('events are dropped, because the bus takes none', { events: all.slice(0, -MAX_UNSENT_EVENTS) });
    return all.length > 0 ? all.slice(-MAX_UNSENT_EVENTS) : undefined;
  }

  /** Sends the events that were stored with the record, and then deletes them. Returns false if some are left. */
  async sendEvents(): Promise<boolean> {
    const { unsent } = this.progress;
    if (!unsent) return true;
    if ((await this.#context.publish?.(unsent)) === false) return false;
    this.progress.unsent = undefined;
    await this.save();
    return true;
  }

  /**
   * Queues an evaluation of the pool after blocked slots were saved, since capacity may have been freed just before.
   * The stored flag `untold` makes a retry do so after a crash.
   */
  async queuePoolEvaluation(): Promise<void> {
    if (!this.progress.untold) return;
    await this.#context.store.send({ pool: this.#definition.pool });
    this.progress.untold = undefined;
    await this.save();
  }

  /**
   * Saves a changed service discovery record, and then updates the token that agents poll. One transaction for both
   * would make a pool's services conflict. A further evaluation corrects the record after a race with another one.
   */
  async notifyAgents(): Promise<void> {
    if (this.#hasNewName) await this.save();
    if (!this.progress.nameUntold) return;
    const { store, newId } = this.#context;
    const { pool, serviceId } = this.#definition;
    await Promise.all([store.stampNames(pool, newId()), store.send({ pool, serviceId })]);
    this.progress.nameUntold = undefined;
  }
}

/** The blocked slots that the pool's evaluation must know. A member that waits for its group's claim is woken by its holder. */
function listedOf(needs: SchedulerRecord['needs']): SchedulerRecord['needs'] {
  return needs.filter(({ because }) => because !== 'group-claim');
}

function isSame(a: unknown, b: unknown): boolean {
  return canonicalJson(a) === canonicalJson(b);
}
