import type { PoolName, ServiceId, TaskId } from '../../../lib/ids.ts';
import type { SlotKey, Task } from '../../../lib/model/task.ts';
import { needsCleanupWithNode, orphanedTask } from '../../../lib/model/task-report.ts';
import { phaseOf } from '../../../lib/task-reaper/phase.ts';
import { reapSlots, type SlotRequest } from '../../../lib/task-reaper/reap-slots.ts';
import type { SweepPage, SweepReason } from '../../../lib/task-reaper/sweep.ts';
import { runPage } from '../../../lib/task-reaper/sweep-page.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { SlotWorld, type WorldTask, worldStore, worldSweeps } from '../../models/slot-world.ts';
import type { ReaperCase, ReaperEvent } from './case.ts';
import { type CaseRecord, isMark, type ReaperOutcome, recordsOf, viewOf } from './state.ts';

/** Tasks on a page of a sweep. Few, so that a case needs several pages. */
const PAGE = 3;

/** Runs a case of the reaper over tasks in memory. */
export async function runReaperPure(reaperCase: ReaperCase, now: EpochMs): Promise<ReaperOutcome> {
  const run = new PureRun(reaperCase, now);
  const before = viewOf(run.tasks);
  await run.happen(reaperCase.event);
  const done = { markedRemove: [...run.markedRemove], markedOrphaned: run.markedOrphaned };
  return { before, after: viewOf(run.tasks), done, problems: [] };
}

class PureRun {
  readonly markedRemove = new Set<string>();
  readonly markedOrphaned: string[] = [];
  readonly #pool: PoolName;
  readonly #world = new SlotWorld();
  readonly #store = worldStore(this.#world, ({ write }) => {
    if (isMark(write)) this.markedRemove.add(write.task.taskId);
  }).store;

  constructor(reaperCase: ReaperCase, now: EpochMs) {
    const { retentionLimit, service, gone } = reaperCase;
    this.#pool = reaperCase.pool;
    this.#world.now = now;
    this.#world.clusterLimit = retentionLimit ?? undefined;
    for (const id of gone) this.#world.services.set(id, 'removed');
    if (service) this.#world.services.set(service.serviceId, service);
    for (const record of recordsOf(reaperCase, now)) this.#world.put(record as WorldTask);
  }

  get tasks(): CaseRecord[] {
    return this.#world.slotKeys.flatMap((slotKey) => this.#world.slot(slotKey)) as unknown as CaseRecord[];
  }

  async happen(event: ReaperEvent): Promise<void> {
    switch (event.type) {
      case 'task-created':
      case 'task-updated':
        return this.#reap(this.#changedBy([event]));
      case 'batch':
        return this.#reap(this.#changedBy(event.events));
      case 'startup-sweep':
        return this.#sweep('request');
      case 'limit-changed':
        return this.#sweep('limit');
      case 'service-updated':
        return this.#sweep('limit', { serviceId: event.serviceId as ServiceId });
      case 'service-removed': {
        const serviceId = event.serviceId as ServiceId;
        this.#world.services.set(serviceId, 'removed');
        return this.#sweep('service-removed', { serviceId });
      }
      case 'service-scaled-down': {
        const slots = event.removedSlots.map((slot): [number, number] => [slot, slot]);
        return this.#sweep('scaled-away', { serviceId: event.serviceId as ServiceId, slots });
      }
      case 'node-removed':
        return this.#reap(this.#removeNode(event));
    }
  }

  /**
   * The tasks whose change calls the reaper. A created task calls nobody: the end of the last old one in its slot does. For
   * a task that no longer exists, the tasks that are left stand in.
   */
  #changedBy(events: readonly { readonly type: string; readonly taskId: string }[]): CaseRecord[] {
    const { tasks } = this;
    const byId = new Map<string, CaseRecord>(tasks.map((task) => [task.taskId, task]));
    return events.flatMap(({ type, taskId }) => {
      const named = byId.get(taskId);
      if (named === undefined) return tasks;
      return type === 'task-created' ? lastOld(tasks, named) : [named];
    });
  }

  /** Orphans the tasks of a node as `lib/client/operator/remove-node.ts` does. Answers the tasks that were on it. */
  #removeNode({ nodeId, at = this.#world.now }: Extract<ReaperEvent, { type: 'node-removed' }>): CaseRecord[] {
    const on = this.tasks.filter((task) => task.nodeId === nodeId) as readonly Task[];
    for (const task of on.filter(needsCleanupWithNode)) {
      const orphan = orphanedTask(task, at, 'its node was removed');
      if (orphan.state !== task.state) this.markedOrphaned.push(task.taskId);
      this.#world.put(orphan);
    }
    const ids = new Set<TaskId>(on.map(({ taskId }) => taskId));
    return this.tasks.filter(({ taskId }) => ids.has(taskId));
  }

  /** Calls the reaper for the slots of `tasks`, as the filters of the stream let their changes through. */
  async #reap(tasks: readonly CaseRecord[]): Promise<void> {
    const requests = new Map<SlotKey, SlotRequest>();
    for (const task of tasks) {
      const phase = phaseOf(task as Task);
      const removable = phase === 'removable' || requests.get(task.slotKey)?.removable === true;
      if (phase !== undefined) requests.set(task.slotKey, { slotKey: task.slotKey, removable });
    }
    const outcomes = await reapSlots([...requests.values()], { ...this.#context(), store: this.#store });
    for (const { error } of outcomes) if (error) throw error;
  }

  async #sweep(reason: SweepReason, of: Pick<SweepPage, 'serviceId' | 'slots'> = {}): Promise<void> {
    const { pages } = this.#world;
    pages.push({
      apiVersion: 'berth/v1',
      kind: 'SweepPage',
      sweepId: 'sweep',
      reason,
      page: 0,
      pool: of.serviceId && this.#pool,
      ...of,
    });
    const sweeps = worldSweeps(this.#world, this.#store);
    const context = { ...this.#context(), slots: this.#store, sweeps, pageTasks: PAGE, tolerant: false };
    for (let page = pages.shift(); page; page = pages.shift()) await runPage(page, context);
  }

  #context() {
    const { now } = this.#world;
    return { clock: () => now, deadline: now, sleep: async () => undefined, random: () => 0 };
  }
}

/** The last old task in the slot of `created`; empty: there is none. */
export function lastOld(tasks: readonly CaseRecord[], created: CaseRecord): CaseRecord[] {
  const old = tasks.filter((task) => task.slotKey === created.slotKey && phaseOf(task as Task) !== undefined);
  return old.slice(-1);
}
