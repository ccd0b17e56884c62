import { isDeepStrictEqual } from 'node:util';
import type { Pool } from '../../lib/model/pool.ts';
import { isLive, slotNameOf, taskKeyOf } from '../../lib/model/task.ts';
import type {
  CancelledCommit,
  Commit,
  Document,
  FoundItem,
  ItemKind,
  ItemRef,
  PlanStore,
  ValueOf,
  Write,
} from '../../lib/plan-applier/items.ts';
import { conditionallyChanged } from './conditional-account.ts';

/**
 * The state of one pool in memory, with the conditions of a commit evaluated as the database does. It is fast enough
 * for thousands of histories.
 */
export class MemoryState {
  pool: Pool | 'missing';
  readonly accounts = new Map<string, ValueOf<'account'>>();
  /** Events by node. A registered node starts with an empty list. */
  readonly events = new Map<string, ValueOf<'events'>>();
  readonly windows = new Map<string, ValueOf<'window'>>();
  readonly tasks = new Map<string, ValueOf<'task'>>();
  readonly volumes = new Map<string, ValueOf<'volume'>>();
  readonly fences = new Map<string, ValueOf<'fence'>>();
  /** The item of each plan: a placeholder while it is open, and later its result. */
  readonly plans = new Map<string, ValueOf<'result'>>();
  readonly lanes = new Map<string, ValueOf<'lane'>>();
  readonly documents = new Map<string, Document['value']>();

  constructor(pool: Pool | 'missing') {
    this.pool = pool;
  }

  read({ kind, key }: ItemRef): FoundItem {
    if (kind !== 'slot') return { kind, key, value: this.#mapOf(kind).get(key) } as FoundItem;
    return {
      kind,
      key,
      value: [...this.tasks.values()].filter((task) => slotNameOf(task) === key && isLive(task)).map(taskKeyOf),
    };
  }

  commit({ name, pool, writes }: Commit): CancelledCommit | 'committed' {
    const isFenced = pool !== undefined && !isDeepStrictEqual(positionOf(this.pool), positionOf(pool.before));
    const values = writes.map((write) => this.#after(write, name, pool?.after.index));
    const found = writes.filter((_, at) => values[at] === undefined).map((write) => this.read(write));
    if (isFenced) return { found, pool: this.pool };
    if (found.length > 0) return { found };
    if (pool && this.pool !== 'missing') {
      const { index, open, marks, recent, log, crowdedUntil, delayed } = pool.after;
      this.pool = { ...this.pool, index, open, marks, recent, log, crowdedUntil, delayed };
    }
    for (const [at, { kind, key }] of writes.entries()) this.#mapOf(kind).set(key, values[at]);
    return 'committed';
  }

  /** The item after `write`; undefined if its condition fails. */
  #after(write: Write, pool: string, index: number | undefined): unknown {
    if ('change' in write) {
      const account = this.accounts.get(write.key);
      return account && conditionallyChanged(account, write.change, index);
    }
    const stored = this.read(write).value;
    const holds =
      write.kind === 'result'
        ? !stored || ('openIn' in stored && stored.openIn === pool)
        : isDeepStrictEqual(comparedOf(stored), comparedOf(write.before));
    return holds ? write.value : undefined;
  }

  #mapOf(kind: Exclude<ItemKind, 'slot'>): Map<string, unknown> {
    return this[MAPS[kind]];
  }
}

const MAPS = {
  account: 'accounts',
  events: 'events',
  window: 'windows',
  task: 'tasks',
  volume: 'volumes',
  fence: 'fences',
  lane: 'lanes',
  result: 'plans',
  plan: 'documents',
  decision: 'documents',
} as const;

/** The attributes that the condition on a pool compares. */
function positionOf(pool: Pool | 'missing'): unknown {
  if (pool === 'missing') return pool;
  const { index, open } = pool;
  return [index, open?.planId, open?.phase === 'decided' ? open.done : open?.phase];
}

/** The attributes that the condition on an item compares: all of them if it has no version. */
function comparedOf(item: object | undefined): unknown {
  return item && 'version' in item ? [item.version, 'incarnation' in item && item.incarnation] : item;
}

/** A store over `state`. `committed` is called with every commit, in the same step in which that takes effect. */
export function memoryStore(state: MemoryState, committed: (commit: Commit) => void = () => undefined): PlanStore {
  return {
    readPool: async () => state.pool,
    read: async (_pool, refs) => refs.map((ref) => state.read(ref)),
    async putDocument({ key, value }) {
      state.documents.set(key, JSON.parse(JSON.stringify(value)));
    },
    async commit(commit) {
      const outcome = state.commit(commit);
      if (outcome === 'committed') committed(commit);
      return outcome;
    },
  };
}
