import type { EpochMs } from '../../time.ts';
import type { PoolMemory } from './memory.ts';

export type DemandMemory = NonNullable<PoolMemory['demand']>;

/** What the tasks of a Berth pool need from one agent group. Nodes are identified by their names in the snapshot. */
export interface GroupDemand {
  /** The number of nodes that the tasks need, not counting those in `spare` and `replaced`. */
  readonly nodes: number;
  /** How many of the needed nodes are new machines that have not joined yet. */
  readonly machines: number;
  /** Active nodes that have been empty, or whose tasks would have fit elsewhere, for the group's idle timeout. */
  readonly spare: ReadonlySet<string>;
  /** Active nodes that have to be replaced whatever the group's size, each with the reason. */
  readonly replaced: ReadonlyMap<string, string>;
  /** Draining nodes to uncordon, because tasks need them again. */
  readonly returning: ReadonlySet<string>;
  /** Draining nodes that must not be uncordoned. */
  readonly retired: ReadonlySet<string>;
  /** When the group was last deployed. Broken machines from before then do not count against new launches. */
  readonly declaredAt: EpochMs;
  readonly status: DemandStatus;
  readonly memory: PoolMemory['demand'];
}

/** `status.demand` of an agent group. */
export interface DemandStatus {
  readonly pool: string;
  /** The number of nodes that the tasks need. */
  readonly nodes: number;
  /** The services with replicas that cannot be placed. A long list is truncated. */
  readonly blocked: readonly BlockedService[];
  /** Why active nodes are not removed, except those that simply run services. A long list is truncated. */
  readonly kept: readonly KeptNode[];
}

interface KeptNode {
  readonly node: string;
  readonly reason: string;
  /** Set if the machine is outdated, and Berth will not replace it because of its data. */
  readonly needsUpgrade?: boolean | undefined;
}

export interface BlockedService {
  readonly serviceId: string;
  readonly slots: number;
  /**
   * `coming` means that this group is launching machines or uncordoning nodes for the replicas. Otherwise `reason` says
   * why it is not.
   */
  readonly outcome: 'coming' | 'unfit' | 'limited';
  readonly reason?: string | undefined;
  /** Set if each replica can run on only one node. `coming` then means that other replicas are moved to make room. */
  readonly isPinned?: true | undefined;
  /** Set if the outcome is `limited` because the group is at `maxNodes`. */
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
