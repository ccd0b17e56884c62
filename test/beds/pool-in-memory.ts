import type { NodeSpecInput } from '../../lib/model/node.ts';
import type { PlanInput } from '../../lib/model/plan.ts';
import type { Pool, PoolSettingsInput } from '../../lib/model/pool.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import { type Task, taskKeyOf } from '../../lib/model/task.ts';
import { type ApplyContext, applyPlans, type PoolCache } from '../../lib/plan-applier/apply-plans.ts';
import type { Commit, FoundItem, PlanStore } from '../../lib/plan-applier/items.ts';
import type { EpochMs } from '../../lib/time.ts';
import { MemoryState, memoryStore } from '../doubles/memory-store.ts';
import { accountWith, NOW, type PlacementInput } from '../support/builders.ts';
import { deliveryOf, poolOf } from '../support/plans.ts';

/** A rule holds whatever the size of a plan. With one action a transaction, every plan is opened and cut at every place. */
export const SIZES = [
  { size: 'in one transaction', allowance: 100 },
  { size: 'as an open plan', allowance: 1 },
];

export interface PoolSetup {
  /** Each has 10 `cpu` unless it says otherwise. Default: `n1` and `n2`. */
  readonly nodes?: Readonly<Record<string, Partial<NodeSpecInput>>>;
  readonly tasks?: readonly Task[];
  readonly settings?: PoolSettingsInput;
  readonly allowance?: number;
}

/** The pool `prod` at index 1, and an applier whose requests a test can watch and disturb. */
export class PoolInMemory extends MemoryState {
  /** Only pauses and tests move the clock. */
  now: number = NOW;
  /** `pool`, `read KINDS`, `put KIND`, `commit`, or the step of an open plan: `open`, `try`, `decide`, `part`, `end`. */
  readonly requests: string[] = [];
  readonly commits: Commit[] = [];
  readonly pauses: number[] = [];
  readonly cache: PoolCache = new Map();
  /** Items that cannot be parsed, as `KIND KEY`. */
  readonly damaged = new Set<string>();
  /** Called before a request takes effect, and after it. An error is the answer. */
  before: (request: string, commit?: Commit) => unknown = () => undefined;
  after: (request: string) => unknown = () => undefined;
  readonly #allowance: number;
  #plans = 0;

  constructor({ nodes = { n1: {}, n2: {} }, tasks = [], settings = {}, allowance = 100 }: PoolSetup = {}) {
    super(poolOf('prod', { settings }));
    this.#allowance = allowance;
    for (const task of tasks) this.tasks.set(taskKeyOf(task), task);
    for (const [nodeId, spec] of Object.entries(nodes)) {
      const held = tasks.filter((task) => task.nodeId === nodeId && !task.released);
      this.accounts.set(nodeId, accountWith({ nodeId, capacity: { cpu: 10 }, ...spec }, held));
      this.events.set(nodeId, []);
    }
  }

  get item(): Pool {
    return this.pool as Pool;
  }

  task(taskId: string): Task | undefined {
    return this.tasks.get(`web#1 ${taskId}`);
  }

  freeCpu(node = 'n1'): number | undefined {
    return this.accounts.get(node)?.free.cpu;
  }

  /** Lets `action` happen once, before the next request of this name. */
  beforeNext(name: string, action: () => unknown): void {
    this.before = (request) => {
      if (request !== name) return undefined;
      this.before = () => undefined;
      return action();
    };
  }

  /** The context of an invocation that begins now, and has 25 seconds. */
  context(): ApplyContext {
    return {
      store: this.#store(),
      clock: () => this.now as EpochMs,
      deadline: (this.now + 25_000) as EpochMs,
      sleep: async (ms) => {
        this.pauses.push(ms);
        this.now += ms;
      },
      random: () => 0.5,
      pools: this.cache,
      allowance: this.#allowance,
    };
  }

  /** Delivers one batch. Plans without an id are `p1`, `p2`, and so on. */
  deliver(...plans: readonly Partial<PlanInput>[]) {
    const deliveries = plans.map((plan) => deliveryOf({ planId: `p${++this.#plans}`, pool: 'prod', ...plan }));
    return applyPlans(deliveries, this.context());
  }

  /** The results of a batch that must not fail. */
  async results(...plans: readonly Partial<PlanInput>[]): Promise<PlanResult[]> {
    const { decided, error, parked } = await this.deliver(...plans);
    if (decided.length < plans.length) throw error ?? new Error(parked[0]?.reason);
    return decided.map(({ result }) => result);
  }

  /** For each plan of a batch its status, followed by the codes of the nodes that reject it. */
  async verdicts(...plans: readonly Partial<PlanInput>[]): Promise<string[]> {
    const results = await this.results(...plans);
    return results.map(({ status, rejectedNodes }) => [status, ...rejectedNodes.map(({ code }) => code)].join(' '));
  }

  #store(): PlanStore {
    const real = memoryStore(this, (commit) => this.commits.push(commit));
    const send = async <T>(request: string, perform: () => Promise<T>, commit?: Commit) => {
      if (this.requests.push(request) > 5_000) throw new Error('the applier does not come to an end');
      await this.before(request, commit);
      const answer = await perform();
      await this.after(request);
      return answer;
    };
    const shown = ({ kind, key, value }: FoundItem) =>
      ({
        kind,
        key,
        ...(this.damaged.has(`${kind} ${key}`) ? { damage: `${kind} ${key} is damaged` } : { value }),
      }) as FoundItem;
    return {
      readPool: (name) => send('pool', () => real.readPool(name)),
      read: (pool, refs) => {
        const kinds = [...new Set(refs.map(({ kind }) => kind))].sort();
        return send(`read ${kinds.join(' ')}`, async () => (await real.read(pool, refs)).map(shown));
      },
      putDocument: (document, at) => send(`put ${document.kind}`, () => real.putDocument(document, at)),
      commit: (commit) => {
        const found = commit.writes.map(shown).filter(({ damage }) => damage);
        return send(stepOf(commit), async () => (found.length > 0 ? { found } : real.commit(commit)), commit);
      },
    };
  }
}

export function stepOf({ pool, home }: Commit) {
  if (home) return 'part';
  const [before, after] = [pool?.before.open?.phase, pool?.after.open?.phase];
  if (after === 'undecided') return before ? 'try' : 'open';
  if (after === 'decided') return before === after ? 'part' : 'decide';
  return before ? 'end' : 'commit';
}

/** Names a task of the slot `web#1`. */
export const taskRef = (taskId: string, nodeId = 'n1') => ({ taskId, serviceId: 'web', slot: 1, nodeId });

export function placement(taskId: string, cpu = 1, more: Partial<PlacementInput> = {}): PlacementInput {
  return { ...taskRef(taskId), resources: { cpu }, ...more };
}

/** A plan of one placement. */
export const placing = (...wanted: Parameters<typeof placement>) => ({ placements: [placement(...wanted)] });

export function fail(error = new Error('a bug')): never {
  throw error;
}
