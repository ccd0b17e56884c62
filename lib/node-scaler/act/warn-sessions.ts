import { attempt, mayBegin, type TickContext } from '../context/tick-context.ts';
import { unwarnedSessionsOn } from '../plan/announcements.ts';
import type { PoolNode } from '../state/node-pool.ts';

/** Annotates the node's GameServers that have a session, to warn them that AWS is about to terminate the machine. */
export async function warnSessions(context: TickContext, node: PoolNode): Promise<void> {
  const what = node.node.announced?.what ?? '';
  for (const server of unwarnedSessionsOn(node, context.spec)) {
    if (!mayBegin(context, 'warnGameServer')) return;
    const { namespace, name } = server;
    const { ok } = await attempt(context, 'warnGameServer', name, () => context.cluster.warnGameServer(server, what));
    if (ok) context.actions.push({ kind: 'session-warned', namespace, name, what });
  }
}
