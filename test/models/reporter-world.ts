import { RetryError } from '../../lib/errors.ts';
import type { NodeId } from '../../lib/ids.ts';
import { withResourceChange } from '../../lib/model/account.ts';
import { decideNodeChange } from '../../lib/model/change-node.ts';
import { withFieldTimes } from '../../lib/model/field-times.ts';
import { holdingOf } from '../../lib/model/holding.ts';
import { decideLabels } from '../../lib/model/label-node.ts';
import { type NodeStatus, nodeSpecSchema } from '../../lib/model/node.ts';
import type { Pool } from '../../lib/model/pool.ts';
import { descriptionOf, registeredByOperator, registeredByScaler } from '../../lib/model/registration.ts';
import { applyReports } from '../../lib/task-reporter/apply-reports.ts';
import { checkHeartbeats } from '../../lib/task-reporter/check-heartbeats.ts';
import type { ReporterEvent } from '../../lib/task-reporter/events.ts';
import type { ReporterContext } from '../../lib/task-reporter/ports.ts';
import type { ReportMessage } from '../../lib/task-reporter/report-message.ts';
import type { EpochMs } from '../../lib/time.ts';
import { memoryReportStore } from '../doubles/memory-report-store.ts';
import { NOW, taskOf } from '../support/builders.ts';
import type { Dice } from './plan-histories.ts';
import type { Said } from './reporter-model.ts';

/** The real task reporter over tables in memory and a queue without order, with an operator and the node scaler. */
export class ReporterWorld {
  now = NOW;
  readonly tables: ReturnType<typeof memoryReportStore>;
  readonly #pool: Pool;
  readonly #dice: Dice;
  #queue: { readonly message: ReportMessage; readonly visibleAt: number }[] = [];
  #messages = 0;

  constructor(pool: Pool, dice: Dice) {
    this.#pool = pool;
    this.#dice = dice;
    this.tables = memoryReportStore(pool);
  }

  pass(ms: number): void {
    this.now = (this.now + ms) as EpochMs;
  }

  /** Sends a message that the queue delivers once after each of `delays`, in milliseconds. */
  send(body: string, delays: readonly number[] = [0]): void {
    this.pass(1);
    const message = { messageId: `m${this.#messages++}`, sender: 'agent', sentAt: this.now, body };
    for (const delay of delays) this.#queue.push({ message, visibleAt: this.now + delay });
  }

  /** Delivers at most `limit` messages in any order and any batches. Those that fail come again later. */
  async deliver({ limit = Number.POSITIVE_INFINITY, fails = false, until = this.now as number } = {}): Promise<void> {
    const { random } = this.#dice;
    const due = this.#queue.filter(({ visibleAt }) => visibleAt <= until);
    this.#queue = this.#queue.filter(({ visibleAt }) => visibleAt > until);
    const away = () => Promise.reject(new RetryError('the database is away'));
    const base = this.#context(() => undefined);
    const context = fails ? { ...base, deadline: 0 as EpochMs, store: { ...base.store, readPool: away } } : base;
    for (let left = limit; left > 0 && due.length > 0; ) {
      const size = Math.min(random.integer(1, 10), left, due.length);
      const batch = Array.from({ length: size }, () => due.splice(random.integer(0, due.length - 1), 1)).flat();
      const messages = batch.map(({ message }) => message);
      const { failed } = await applyReports(messages, context);
      for (const message of messages.filter(({ messageId }) => failed.has(messageId))) {
        const visibleAt = this.now + random.integer(2_000, 180_000);
        this.#queue.push({ message: { ...message, redelivered: true }, visibleAt });
      }
      left -= size;
    }
    this.#queue.push(...due);
  }

  async check(): Promise<ReporterEvent[]> {
    const events: ReporterEvent[] = [];
    await checkHeartbeats(this.#context((event) => events.push(event)));
    return events;
  }

  /** Does what an operator or the node scaler says. Answers false if that needs a node which is not registered yet. */
  act(by: 'operator' | 'scaler', nodeId: NodeId, said: Said): boolean {
    this.pass(1);
    const { accounts, profiles, register } = this.tables;
    const account = accounts.get(nodeId);
    const description = descriptionOf(profiles.get(nodeId));
    if (said.kind === 'registration') {
      const { kind: _kind, ...fields } = said;
      const spec = nodeSpecSchema.parse({ ...fields, pool: this.#pool.pool, nodeId });
      const registered = by === 'scaler' ? registeredByScaler : registeredByOperator;
      register(registered({ account, description, incarnation: 'first' }, spec, this.now));
      return true;
    }
    if (!account || !description) return false;
    if (said.kind === 'status') {
      const decision = decideNodeChange(account, { kind: 'status', status: said.status as NodeStatus }, this.now);
      accounts.set(nodeId, withFieldTimes(decision.kind === 'write' ? decision.image : account, ['status'], this.now));
    } else if (said.kind === 'label') {
      const decision = decideLabels(description, { [said.name]: said.value });
      const image = { ...account, profile: account.profile + 1 };
      if (decision.kind === 'write') register({ account: image, description: decision.description });
    }
    return true;
  }

  /** Places a task of one cpu. One that is `stopped` holds nothing. */
  place(nodeId: NodeId, taskId: string, stopped: boolean): void {
    const { accounts, tasks } = this.tables;
    const state = stopped ? ({ desiredState: 'shutdown', released: true } as const) : {};
    const task = taskOf(taskId, { resources: { cpu: 1 } }, { ...state, nodeId, state: 'assigned' });
    const account = accounts.get(nodeId);
    tasks.set(taskId, task);
    if (account && !stopped) accounts.set(nodeId, withResourceChange(account, { gives: [], takes: [holdingOf(task)] }));
  }

  #context(tell: ReporterContext['tell']): ReporterContext {
    return {
      store: this.tables.store,
      queue: {
        backlog: async () => {
          const waiting = this.#queue.filter(({ visibleAt }) => visibleAt <= this.now).length;
          return { waiting, inFlight: this.#queue.length - waiting };
        },
        send: async (body) => this.send(body),
      },
      clock: () => this.now,
      deadline: Number.POSITIVE_INFINITY as EpochMs,
      sleep: async () => undefined,
      random: () => 0,
      newIncarnation: () => 'first',
      tell,
      count: () => undefined,
    };
  }
}
