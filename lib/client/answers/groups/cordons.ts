import { CallError } from '../../../errors.ts';
import { cordonsOfDeletedObjects } from '../../../node-scaler/plan/warnings.ts';
import { isExcludedFromLoadBalancers } from '../../../node-scaler/state/annotations.ts';
import type { Ledger, ObservedNode } from '../../../node-scaler/state/observation.ts';
import type { InspectableCluster } from '../../../providers/reach-cluster.ts';

/** Nodes that stay cordoned because the object that cordoned them is gone. */
export interface Cordons {
  /** The nodes, by the deleted object that cordoned them. */
  readonly leftCordoned?: readonly { readonly object: string; readonly nodes: readonly string[] }[];
  /** Those of them that the object had also taken out of their load balancers. */
  readonly leftExcluded?: readonly string[];
  /** Why the nodes could not be listed: a user may be allowed to read only the objects of a cluster. */
  readonly nodesProblem?: string;
}

type Nodes = readonly ObservedNode[] | { readonly nodesProblem: string };

/** Lists the nodes of a cluster; returns the problem if the call fails. */
export async function readClusterNodes({ listNodes }: Pick<InspectableCluster, 'listNodes'>): Promise<Nodes> {
  try {
    return await listNodes();
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    return { nodesProblem: `${error.code}: ${error.message}` };
  }
}

/** The nodes that stay cordoned if `objects` are the only ones that exist. */
export function cordonsIn(
  nodes: Nodes,
  objects: readonly { readonly name: string }[],
  ledgers: ReadonlyMap<string, Ledger>,
): Cordons {
  if ('nodesProblem' in nodes) return nodes;
  const isLeaving = (object: string, { uid }: ObservedNode) =>
    ledgers.get(object)?.pendingDeletions.some((one) => one.uid === uid) ?? false;
  const left = cordonsOfDeletedObjects(nodes, new Set(objects.map(({ name }) => name)), isLeaving);
  if (left.size === 0) return {};
  const excluded = new Set(nodes.filter(isExcludedFromLoadBalancers).map(({ name }) => name));
  const leftExcluded = [...left.values()].flat().filter((name) => excluded.has(name));
  return {
    leftCordoned: [...left].map(([object, names]) => ({ object, nodes: names })),
    ...(leftExcluded.length > 0 && { leftExcluded }),
  };
}
