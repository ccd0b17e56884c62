import type { NodeId } from '../ids.ts';
import type { EpochMs } from '../time.ts';
import type { NodeSpec } from './node.ts';
import type { Owners } from './owners.ts';

/** An event in the life of a node, for people to read. The last ten are kept. */
export interface NodeEvent {
  readonly at: EpochMs;
  readonly message: string;
}

/**
 * The description of a node for workers and people. The plan applier does not need it to decide a placement. It is
 * written when the node is registered, is relabelled or gets an event, never by a placement.
 */
export interface Profile extends Pick<NodeSpec, 'addresses' | 'devices' | 'labels' | 'cores' | 'reservedPorts'> {
  readonly nodeId: NodeId;
  /** Increased by every registration and change of labels. The account names the revision that belongs to it. */
  readonly revision: number;
  /** null: no limit. */
  readonly maxTasks: number | null;
  /** Who set each label and reserved port. Read it with `sharesOf`. */
  readonly owners?: Owners;
  readonly registeredAt: EpochMs;
  readonly events: readonly NodeEvent[];
}
