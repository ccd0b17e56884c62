import type { PoolName } from '../../lib/ids.ts';
import type { SchedulerStore } from '../../lib/scheduler/ports.ts';

type ReadSnapshot = SchedulerStore['snapshot'];
type SnapshotPromise = ReturnType<ReadSnapshot>;

/** What the callers that share the next read ask for. */
interface SnapshotRequest {
  atLeast: number;
  readonly nodes: Set<string>;
  readonly answer: SnapshotPromise;
}

/**
 * Wraps `read` so that an invocation reads each pool only once at a time. A call without options joins the read in
 * flight, which began after its message was sent. Other calls are merged into the next read.
 */
export function sharedSnapshots(read: ReadSnapshot): ReadSnapshot {
  const running = new Map<PoolName, SnapshotPromise>();
  const waiting = new Map<PoolName, SnapshotRequest>();
  const readNext = async (pool: PoolName): SnapshotPromise => {
    await running.get(pool)?.catch(() => undefined);
    const { atLeast, nodes } = waiting.get(pool) as SnapshotRequest;
    waiting.delete(pool);
    const answer = read(pool, { atLeast, nodes: [...nodes] }).finally(() => running.delete(pool));
    running.set(pool, answer);
    return answer;
  };
  return (pool, { atLeast = 0, nodes = [] } = {}) => {
    const joined = atLeast === 0 && nodes.length === 0 ? running.get(pool) : undefined;
    if (joined) return joined;
    const request = waiting.get(pool) ?? { atLeast, nodes: new Set(), answer: readNext(pool) };
    waiting.set(pool, request);
    request.atLeast = Math.max(request.atLeast, atLeast);
    for (const node of nodes) request.nodes.add(node);
    return request.answer;
  };
}
