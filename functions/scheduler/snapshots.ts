import type { PoolName } from '../../lib/ids.ts';
import type { SchedulerStore } from '../../lib/scheduler/ports.ts';

type Snapshot = SchedulerStore['snapshot'];
type Answer = ReturnType<Snapshot>;

/** What the callers that share the next read ask for. */
interface Wish {
  atLeast: number;
  readonly nodes: Set<string>;
  readonly answer: Answer;
}

/**
 * `read` with one read of a pool at a time. Calls that come meanwhile share the next one, which begins after all of them,
 * and so is as new as a read of their own.
 */
export function sharedSnapshots(read: Snapshot): Snapshot {
  const latest = new Map<PoolName, Answer>();
  const waiting = new Map<PoolName, Wish>();
  const readNext = async (pool: PoolName): Answer => {
    await latest.get(pool)?.catch(() => undefined);
    const { atLeast, nodes } = waiting.get(pool) as Wish;
    waiting.delete(pool);
    return read(pool, { atLeast, nodes: [...nodes] });
  };
  return (pool, { atLeast = 0, nodes = [] } = {}) => {
    const wish = waiting.get(pool) ?? { atLeast, nodes: new Set(), answer: readNext(pool) };
    waiting.set(pool, wish);
    latest.set(pool, wish.answer);
    wish.atLeast = Math.max(wish.atLeast, atLeast);
    for (const node of nodes) wish.nodes.add(node);
    return wish.answer;
  };
}
