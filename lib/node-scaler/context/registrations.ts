import type { Clock, EpochMs } from '../../time.ts';
import type { Report } from '../state/actions.ts';
import type { ClusterSnapshot, InstanceLocation, Ledger, PoolState } from '../state/observation.ts';
import type { Cluster, LedgerStore, Provider } from '../state/ports.ts';
import type { RegisteredPools } from './tick-context.ts';

/** The interfaces through which a tick registers nodes in Berth's pools, and cleans up after deleted GameServerNodes. */

/** A deleted GameServerNode whose nodes are still registered with Berth. */
export interface RegisteredOrphan {
  readonly object: string;
  readonly ledger: Ledger;
}

export interface OrphanPorts {
  readonly cluster: Cluster;
  ledgerOf(object: string): LedgerStore;
  /** Looks up whether each instance is still in a group. */
  locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>>;
  readonly clock: Clock;
  readonly deadline: EpochMs;
}

/** The result of a tick's cleanup after a deleted GameServerNode. */
export interface OrphanOutcome {
  readonly name: string;
  readonly report: Report;
}

/** A GameServerNode whose spec is valid, and whose provider has been read. */
export interface PreparedPool extends Pick<PoolState, 'spec' | 'group' | 'ledger' | 'memory'> {
  readonly name: string;
  readonly provider: Provider;
}

/** Keeps Kubernetes nodes registered in Berth's pools. A tick uses `registration/` only through this interface. */
export interface Registrations {
  /** Reads the registrations of all `objects` with one request. */
  read(objects: readonly PreparedPool[], snapshot: ClusterSnapshot): Promise<RegisteredPools>;
  /** Unregisters the nodes of deleted GameServerNodes. */
  leave(orphans: readonly RegisteredOrphan[], ports: OrphanPorts): Promise<OrphanOutcome[]>;
}
