import type { OrphanOutcome, OrphanPorts, RegisteredOrphan } from '../context/registrations.ts';
import { type ObjectContext, recordError, tryCall } from '../context/tick-context.ts';
import type { NodeRegistry } from '../state/ports.ts';
import { registrationFailure } from './plan.ts';
import { hasTime, PoolSync } from './pool-sync.ts';

type Ports = OrphanPorts & { readonly registry: NodeRegistry | undefined };

/**
 * Removes the nodes of deleted GameServerNodes from Berth, in the same way as when an object names another pool: they
 * are drained, then removed once they hold no task or their machine has been terminated. The registration is then
 * deleted from the ledger. Makes no calls if there are no such objects, and changes nothing without a complete snapshot
 * of the cluster.
 */
export async function unregisterDeletedObjects(
  orphans: readonly RegisteredOrphan[],
  ports: Ports,
): Promise<OrphanOutcome[]> {
  if (orphans.length === 0) return [];
  const contexts = orphans.map((orphan) => contextOf(orphan, ports));
  await unregisterAll(contexts, ports);
  return contexts.map(({ object, actions, errors, findings, outOfTime }) => ({
    name: object,
    report: { actions, errors, findings, outOfTime },
  }));
}

async function unregisterAll(contexts: readonly ObjectContext[], { cluster, registry, locate }: Ports): Promise<void> {
  if (registry === undefined) {
    for (const { findings } of contexts)
      findings.push(
        registrationFailure('nodes cannot be removed from Berth, because this process has no connection to it'),
      );
    return;
  }
  // `hasTime` records a timeout, so it is called for every object.
  const withTimeLeft = contexts.filter(hasTime);
  if (withTimeLeft.length === 0) return;
  const snapshot = await tryCall(() => cluster.snapshot());
  for (const context of withTimeLeft) {
    const { registration } = context.ledger;
    if (!snapshot.ok) recordError(context, 'read', 'cluster', snapshot.error);
    else if (registration !== undefined && hasTime(context)) {
      const sources = { snapshot: snapshot.value, locate };
      await new PoolSync(context, sources, registry).leave(registration.pool, 'their GameServerNode was deleted');
    }
  }
}

function contextOf({ object, ledger }: RegisteredOrphan, ports: OrphanPorts): ObjectContext {
  const { cluster, clock, deadline } = ports;
  return {
    object,
    cluster,
    clock,
    deadline,
    ledger,
    ledgerStore: ports.ledgerOf(object),
    actions: [],
    errors: [],
    findings: [],
    throttled: new Set(),
    halted: false,
    outOfTime: false,
  };
}
