import { SCALER } from '../../settings/settings.ts';
import { attempt, type TickContext } from '../context/tick-context.ts';
import { cordonerOf, isOnHold } from '../state/annotations.ts';
import type { ClusterSnapshot, ObservedGameServer, ObservedNode } from '../state/observation.ts';
import { nodeOf } from '../state/sessions.ts';

/** Agones's allocator never looks at nodes. A label lets an allocation avoid the servers on those that are draining. */

interface LabelChange {
  readonly server: ObservedGameServer;
  readonly isDraining: boolean;
  /** The context of the GameServerNode that reports a failed patch. */
  readonly context: TickContext;
}

/**
 * Labelling continues after a failed patch, but only up to this many, so that a hanging webhook cannot use up the tick.
 */
const MAX_FAILURES = 3;

/** Updates the draining label of GameServers, in the time that is left after scaling. The next tick does the rest. */
export async function labelDrainingServers(snapshot: ClusterSnapshot, contexts: readonly TickContext[]): Promise<void> {
  let failures = 0;
  for (const { server, isDraining, context } of findLabelChanges(snapshot, contexts).slice(0, SCALER.labelsPerTick)) {
    if (failures === MAX_FAILURES || context.clock() >= context.deadline) return;
    if (context.halted || context.throttled.has('labelGameServer')) continue;
    const { ok } = await attempt(context, 'labelGameServer', server.name, () =>
      context.cluster.labelGameServer(server, isDraining),
    );
    if (!ok) failures += 1;
  }
}

/** Lists the labels to change. Removals come first, because a stale label keeps players away from a usable server. */
function findLabelChanges({ nodes, gameServers }: ClusterSnapshot, contexts: readonly TickContext[]): LabelChange[] {
  const changed = new Map(contexts.flatMap((context) => [...context.changed]));
  const drainers = new Map(nodes.map((node) => [node.name, drainerOf(changed.get(node.name) ?? node)]));
  const unpaused = new Map(contexts.filter(({ spec }) => !spec.paused).map((context) => [context.object, context]));
  const changes = gameServers.flatMap((server): LabelChange[] => {
    const drainer = drainers.get(nodeOf(server) ?? '');
    const isDraining = drainer !== undefined;
    const needsPatch = isDraining ? server.state === 'Allocated' && !server.draining : server.draining;
    // Any GameServerNode may remove a label, because the one that set it may have been deleted.
    const context = isDraining ? unpaused.get(drainer) : contexts[0];
    return needsPatch && !server.deleting && context !== undefined ? [{ server, isDraining, context }] : [];
  });
  return changes.sort((a, b) => Number(a.isDraining) - Number(b.isDraining));
}

/** The name of the GameServerNode that is draining a node, if any. */
function drainerOf(node: ObservedNode): string | undefined {
  return node.unschedulable && !isOnHold(node) ? cordonerOf(node) : undefined;
}
