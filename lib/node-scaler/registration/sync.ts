import type { Registrations } from '../context/registrations.ts';
import type { TickContext } from '../context/tick-context.ts';
import type { GroupNodes } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import type { NodeRegistry } from '../state/ports.ts';
import { isAllowed, notAllowed } from './allowed-pools.ts';
import { unregisterDeletedObjects } from './deleted-objects.ts';
import { registrationFailure } from './plan.ts';
import { hasTime, PoolSync } from './pool-sync.ts';
import { type RegistryView, readRegistry, reasonToKeepMachine, withEligibility } from './read.ts';

/**
 * Registers nodes in `registry`. If that is undefined, a GameServerNode with `config.pool` reports RegistrationFailed.
 */
export function registrationsIn(registry: NodeRegistry | undefined): Registrations {
  return {
    leave: (orphans, ports) => unregisterDeletedObjects(orphans, { ...ports, registry }),
    read: async (objects, snapshot) => {
      const view = await readRegistry(registry, objects, snapshot);
      return {
        snapshotFor: (spec) => withEligibility(snapshot, spec, view),
        reasonToKeepMachine: (context, node) => reasonToKeepMachine(context, node, registry),
        sync: (context, poolState, pool) => syncRegistration(context, { poolState, pool, view, registry }),
      };
    },
  };
}

const POOL_CHANGED_REASON = 'the object now names another pool or none, and the nodes must leave this one first';

/** The state that registrations are updated from, after the actions of a tick. */
interface SyncInput {
  readonly poolState: PoolState;
  readonly pool: GroupNodes;
  /**
   * The registrations as they were before the actions. Undefined if no object of the cluster names a pool that it may
   * use.
   */
  readonly view: RegistryView | undefined;
  /** Undefined if this process has no connection to Berth's node registry. */
  readonly registry: NodeRegistry | undefined;
}

/**
 * Updates the registrations of a pool's nodes after the actions of a tick. A failure becomes a finding, stops no
 * other action, and is corrected by the next tick.
 *
 * Nodes that are gone can only be found by reading the whole pool in Berth. To read it only when a node came or went,
 * the ledger holds a digest of all registered nodes. The digest is deleted before registrations change, so the pool
 * is read again if the tick dies in between.
 */
async function syncRegistration(context: TickContext, input: SyncInput): Promise<void> {
  const wanted = input.poolState.spec.config.pool;
  const last = context.ledger.registration;
  if (wanted === undefined && last === undefined) return;
  if (input.registry === undefined) {
    context.findings.push(
      registrationFailure('nodes cannot be registered with Berth, because this process has no connection to it'),
    );
    return;
  }
  if (!hasTime(context)) return;
  const { snapshot, group } = input.poolState;
  const locate = (instances: readonly string[]) => context.provider.locate(instances);
  const sources = { snapshot, locate, group };
  const poolSync = new PoolSync(context, sources, input.registry);
  if (last !== undefined && last.pool !== wanted && !(await poolSync.leave(last.pool, POOL_CHANGED_REASON))) return;
  if (wanted === undefined) return;
  if (!isAllowed(input.registry, wanted)) context.findings.push(notAllowed(input.registry, wanted));
  else if (input.view !== undefined) await poolSync.update(wanted, input.pool, input.view);
}
