import type { EpochMs } from '../time.ts';
import { CHANGE_KINDS, type HistoryEvent } from './history.ts';

/** A series of repeated events, represented by the latest. */
export interface FoldedEvent {
  readonly event: HistoryEvent;
  readonly times: number;
  /** The time of the first occurrence. */
  readonly since: EpochMs;
  /** The number of nodes on which the event occurred. */
  readonly nodes: number;
}

/**
 * Collapses repeated events, such as those of a crash loop, into the latest. Input and output are oldest first. Nothing
 * is collapsed across a change that somebody made to the pool, so that before and after stay apart.
 */
export function foldedEvents(events: readonly HistoryEvent[]): FoldedEvent[] {
  const changes = new Map<string | undefined, number>();
  const folded = new Map<string, FoldedEvent>();
  const nodesOf = new Map<string, Set<string>>();
  for (const event of events) {
    const { id, kind, level, pool, cluster, slot, nodeId, taskId, planId, message, omitted } = event;
    const isChange = CHANGE_KINDS.some((one) => one === kind);
    if (isChange) changes.set(pool, (changes.get(pool) ?? 0) + 1);
    const messageWithoutIds = [nodeId && `node ${nodeId}`, taskId, planId].reduce<string>(
      (text, name) => (name ? text.replace(` ${name}`, '') : text),
      message,
    );
    const key =
      FOLDABLE_KINDS.has(kind) && !omitted
        ? JSON.stringify([kind, level, pool, cluster, slot, messageWithoutIds, changes.get(pool)])
        : id;
    const earlier = folded.get(key);
    const nodes = nodesOf.get(key) ?? new Set();
    if (nodeId !== undefined) nodesOf.set(key, nodes.add(nodeId));
    folded.delete(key);
    folded.set(key, { event, times: (earlier?.times ?? 0) + 1, since: earlier?.since ?? event.at, nodes: nodes.size });
  }
  return [...folded.values()];
}

/** The kinds of events whose repeats are collapsed. Other kinds report state changes, whose order matters. */
const FOLDABLE_KINDS: ReadonlySet<HistoryEvent['kind']> = new Set([
  'task-failed',
  'placement-rejected',
  'service-blocked',
  'tasks-moving',
  'message-quarantined',
]);
