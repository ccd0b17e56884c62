import type { NodeId } from '../../lib/ids.ts';
import type { HistoryEvent } from '../../lib/model/history.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import { serviceNameSchema } from '../../lib/model/service-names.ts';
import { serviceTargetsSchema } from '../../lib/model/targets.ts';
import { isLive } from '../../lib/model/task.ts';
import type { TaskState } from '../../lib/model/task-states.ts';
import { isTerminal } from '../../lib/model/task-states.ts';
import { reportsUptime } from '../../lib/model/template-keys.ts';
import { unknownVolume, volumeCopiesSchema } from '../../lib/model/volume-copies.ts';
import { evaluate, mergeMessages } from '../../lib/scheduler/evaluate.ts';
import type { Evaluation, SchedulerContext, SchedulerStore } from '../../lib/scheduler/ports.ts';
import type { SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import { blockedSchema, noticeSchema, recordSchema } from '../../lib/scheduler/record.ts';
import { SharedReads } from '../../lib/scheduler/shared-reads.ts';
import type { SchedulerRecord, Trouble } from '../../lib/scheduler/state/record.ts';
import { STAYED_UP_SECONDS } from '../../lib/settings/scheduler.ts';
import type { EpochMs } from '../../lib/time.ts';
import { PROD } from '../support/builders.ts';
import { World } from './world.ts';

export type Call = keyof SchedulerStore;

/** The scheduler in its world, with agents that do at once what their tasks ask for. */
export class Bed extends World {
  /** The calls of the store, with `readSlots` once for each slot. */
  readonly calls: Call[] = [];
  readonly sent: PlanInput[] = [];
  readonly told: HistoryEvent[] = [];
  readonly troubles = new Map<string, Trouble>();
  readonly published: NonNullable<SchedulerRecord['unsent']> = [];
  isBusDown = false;
  /** Nodes whose agents do not report that a task has stayed up, although the nodes are ready. */
  readonly silent = new Set<string>();
  /** Called before a call of the store takes effect. */
  beforeCall: (call: Call) => unknown = () => undefined;
  /** What becomes of a plan. Without a result, the scheduler has waited in vain. */
  transport: (plan: PlanInput) => Promise<PlanResult | undefined> = (plan) => this.apply(plan);
  /** The state that an agent reports next, if any. `usual` is that of a task which behaves. */
  agent: (task: SlotTask, usual: TaskState | undefined) => TaskState | undefined = (task, usual) =>
    usual === 'running' && this.imageOf(task)?.startsWith('bad') ? 'failed' : usual;
  /** Called after each plan and each report. */
  observe: () => void = () => undefined;
  readonly #shared = new SharedReads();
  #ids = 0;
  #chance = 1;
  protected plansDone: Promise<unknown> = Promise.resolve();

  protected store(): SchedulerStore {
    const stored = <T>(value: T): T => JSON.parse(JSON.stringify(value));
    return {
      readService: async ({ serviceId }) => ({
        definition: this.definitions.get(serviceId),
        record: this.records.get(serviceId),
      }),
      readTemplate: async (_pool, hash) => this.templates.get(hash),
      readImageVolumes: async (_pool, hash) => this.imageVolumes.get(this.templates.get(hash)?.image ?? '') ?? [],
      readDefinitions: async () => [...this.definitions.values()],
      readBlocked: async () => [...this.blocked.values()],
      readNotices: async () => [...this.notices.values()],
      readTroubles: async () => [...this.troubles.values()],
      readUnheard: async () => [...this.unheard] as NodeId[],
      readVolumes: async (_pool, names) => names.map((name) => this.volumeCopies.get(name) ?? unknownVolume(name)),
      readAllVolumes: async () => [...this.volumeCopies.values()],
      writeVolume: async (_pool, volume) => {
        if ((this.volumeCopies.get(volume.name)?.version ?? 0) !== volume.version) return false;
        this.volumeCopies.set(
          volume.name,
          volumeCopiesSchema.parse(stored({ ...volume, version: volume.version + 1 })),
        );
        return true;
      },
      writeRecord: async ({ serviceId }, record, before, { blocked, notice, name, trouble } = {}) => {
        if (this.records.get(serviceId)?.version !== before) return false;
        this.records.set(serviceId, recordSchema.parse(stored(record)));
        if (blocked) this.blocked.set(serviceId, blockedSchema.parse(stored(blocked)));
        if (blocked === null) this.blocked.delete(serviceId);
        if (notice) this.notices.set(serviceId, noticeSchema.parse(stored(notice)));
        if (notice === null) this.notices.delete(serviceId);
        if (trouble) this.troubles.set(serviceId, stored(trouble));
        if (trouble === null) this.troubles.delete(serviceId);
        if (name) this.names.set(serviceId, serviceNameSchema.parse(stored(name)));
        if (name === null) this.names.delete(serviceId);
        return true;
      },
      stampNames: async () => {
        this.stampedNames = new Map(this.names);
      },
      readTargets: async ({ serviceId }) => this.targets.get(serviceId),
      readPoolTargets: async () => [...this.targets.values()],
      writeTargets: async ({ serviceId }, targets, before) => {
        if (this.targets.get(serviceId)?.version !== before) return false;
        if (targets) this.targets.set(serviceId, serviceTargetsSchema.parse(stored(targets)));
        else this.targets.delete(serviceId);
        return true;
      },
      deleteService: async ({ serviceId, version }) => {
        if (this.definitions.get(serviceId)?.version !== version) return false;
        for (const items of [this.definitions, this.records, this.blocked, this.notices, this.names, this.troubles])
          items.delete(serviceId);
        return true;
      },
      readSlots: async (_pool, names) =>
        new Map(names.map((name) => [name, this.damaged.has(name) ? 'damaged' : this.slot(name)] as const)),
      readUsedSlots: async ({ serviceId }) =>
        new Set([...this.tasks.values()].flatMap((task) => (task.serviceId === serviceId ? (task.slot ?? []) : []))),
      readTasksOfNode: async (_pool, node) =>
        [...this.tasks.values()].filter(({ nodeId, state }) => nodeId === node && !isTerminal(state)),
      readListedTasks: async (_pool, nodes) =>
        [...this.tasks.values()].filter(({ nodeId, state }) => nodes.includes(nodeId) && !isTerminal(state)),
      snapshot: async () => ({ ...this.item, nodes: this.nodes }),
      submit: (plan, _waitMs, onSent) => {
        this.sent.push(plan);
        onSent?.();
        const result = this.plansDone.then(() => this.transport(plan)).finally(() => this.observe());
        this.plansDone = result.catch(() => undefined);
        return result;
      },
      send: async (evaluation, delaySeconds = 0) => {
        if (!Number.isInteger(delaySeconds) || delaySeconds < 0 || delaySeconds > 900)
          throw new Error('SQS refuses it');
        this.send(evaluation, delaySeconds);
      },
    };
  }

  evaluate(evaluation: Evaluation, more: Partial<SchedulerContext> = {}): Promise<void> {
    const counted = Object.entries(more.store ?? this.store()).map(([name, perform]) => [
      name,
      async (...args: unknown[]) => {
        const times = name === 'readSlots' ? (args[1] as string[]).length : 1;
        this.calls.push(...Array<Call>(times).fill(name as Call));
        await this.beforeCall(name as Call);
        return perform(...args);
      },
    ]);
    return evaluate(evaluation, {
      clock: () => this.now as EpochMs,
      shared: this.#shared,
      deadline: (this.now + 20_000) as EpochMs,
      random: () => {
        this.#chance = (this.#chance * 48_271) % 2_147_483_647;
        return this.#chance / 2_147_483_647;
      },
      newId: () => `id${++this.#ids}`,
      log: () => undefined,
      tell: (events) => this.told.push(...events),
      publish: async (events) => !this.isBusDown && this.published.push(...events) > 0,
      ...more,
      store: Object.fromEntries(counted),
    });
  }

  /** Takes the messages that are due from the queue, merged by group. */
  receive(): Evaluation[] {
    const due = this.queue.filter(({ at }) => at <= this.now);
    this.queue = this.queue.filter(({ at }) => at > this.now);
    return mergeMessages(due.map(({ evaluation }) => evaluation));
  }

  /** Lets the agent of `task` act once. False if it has nothing to do. */
  tend(task: SlotTask): boolean {
    if (this.accounts.get(task.nodeId)?.status !== 'ready') return false;
    const starts = task.desiredState === 'running' && task.state !== 'running' && this.now >= startOf(task);
    const state = this.agent(task, isLive(task) ? (starts ? 'running' : undefined) : 'shutdown');
    if (state === undefined) return false;
    this.report(task, state);
    this.observe();
    return true;
  }

  /** Lets the agents report the tasks that have stayed up. Answers when the others will have. */
  #reportUptime(): number[] {
    return this.unended.flatMap((task) => {
      const { nodeId, state, stayedUp, endsAs, stateTimes } = task;
      if (state !== 'running' || stayedUp || endsAs) return [];
      const at = (stateTimes.running ?? 0) + STAYED_UP_SECONDS * 1000;
      if (at > this.now) return at;
      const isHeard = this.accounts.get(nodeId)?.status === 'ready' && !this.silent.has(nodeId);
      if (isHeard && reportsUptime(this.labelsOf(nodeId))) this.report(task, 'running', undefined, STAYED_UP_SECONDS);
      return [];
    });
  }

  /** Lets everything happen that is due within `seconds`. */
  async run(seconds = 0): Promise<this> {
    const end = this.now + seconds * 1000;
    for (let turns = 0; ; turns++) {
      if (turns > 3_000) throw new Error(`nothing comes to rest: ${JSON.stringify(this.queue)}`);
      const messages = this.receive();
      for (const message of messages) await this.evaluate(message);
      if (this.unended.filter((task) => this.tend(task)).length + messages.length > 0) continue;
      const lasting = this.#reportUptime();
      if (this.queue.some(({ at }) => at <= this.now)) continue;
      const times = [...this.queue.map(({ at }) => at), ...this.unended.map(startOf), ...lasting];
      if (this.now >= end) return this;
      this.now = times.reduce((next, at) => (at > this.now ? Math.min(next, at) : next), end);
    }
  }

  /** The hourly pass. */
  pass(): Promise<this> {
    this.send({ pool: PROD, all: true });
    return this.run();
  }
}

function startOf({ createdAt, delaySeconds }: SlotTask): number {
  return createdAt + delaySeconds * 1000;
}
