import type { EpochMs } from '../../time.ts';
import type { PoolMemory } from './memory.ts';

export type DemandMemory = NonNullable<PoolMemory['demand']>;

/** What the work of a pool asks of one agent group. Nodes are named as in the snapshot. */
export interface GroupDemand {
  /** The nodes that the work needs, without those in `spare` and `replaced`. */
  readonly nodes: number;
  /** Those of them that have not joined yet. */
  readonly machines: number;
  /** Active nodes that the work has not needed for the idle time. */
  readonly spare: ReadonlySet<string>;
  /** Active nodes that are to go whatever the size, each with the reason. */
  readonly replaced: ReadonlyMap<string, string>;
  /** Draining nodes that the work needs again. */
  readonly returning: ReadonlySet<string>;
  /** Draining nodes that must not come back. */
  readonly retired: ReadonlySet<string>;
  /** When the group was last deployed. Machines that were broken before then say nothing about the next. */
  readonly declaredAt: EpochMs;
  readonly status: DemandStatus;
  readonly memory: PoolMemory['demand'];
}

/** `status.demand` of an agent group. */
export interface DemandStatus {
  readonly pool: string;
  /** The nodes that the work needs. */
  readonly nodes: number;
  /** The services with blocked slots, the first if there are many. */
  readonly blocked: readonly BlockedService[];
  /** Why active nodes stay, the first if there are many. Those that simply run services are left out. */
  readonly kept: readonly { readonly node: string; readonly reason: string }[];
}

export interface BlockedService {
  readonly serviceId: string;
  readonly slots: number;
  /** `coming`: machines of this group are on their way for the slots. Otherwise `reason` says why it orders none. */
  readonly outcome: 'coming' | 'unfit' | 'limited';
  readonly reason?: string | undefined;
  /** Set if each slot can run on one node only. `coming` then means that other replicas make way. */
  readonly isPinned?: true | undefined;
  /** Set if that limit is `maxNodes`. */
  readonly isAtMaximum?: true | undefined;
}

/** True if the nodes are Berth's own agents, and not those of a Kubernetes cluster. */
export function isAgentGroup({
  snapshot,
}: {
  readonly snapshot: { readonly demand?: GroupDemand | undefined };
}): boolean {
  return snapshot.demand !== undefined;
}
