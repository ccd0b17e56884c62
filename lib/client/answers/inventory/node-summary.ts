import { type Account, isSchedulable } from '../../../model/account.ts';
import { hasHeartbeats, type Pool } from '../../../model/pool.ts';
import type { Profile } from '../../../model/profile.ts';
import { amountOf, checkOrder, type Resources, TASKS_RESOURCE } from '../../../model/resources.ts';
import type { EpochMs } from '../../../time.ts';
import type { MapNode, PoolSummary } from '../answers.ts';

/** A node's account and profile. */
export type SeenNode = Account &
  Pick<Profile, 'addresses' | 'devices' | 'labels' | 'cores' | 'reservedPorts' | 'events'>;

export interface PoolNodes {
  readonly pool: Pool;
  readonly nodes: readonly SeenNode[];
  /** Nodes whose stored accounts cannot be read. */
  readonly damaged: readonly string[];
}

export interface SignsOfLife {
  /** The last sign of life of each node that has sent one. In a pool without heartbeats, only Berth's agents have one. */
  readonly heard: ReadonlyMap<string, EpochMs>;
  /** For each node that has sent none, when the check for silence has first seen it. */
  readonly awaited: ReadonlyMap<string, EpochMs>;
}

export type HeardNodes = PoolNodes & SignsOfLife;

/** A node's last sign of life, or else when the wait for the first one began. */
export function quietSinceOf({ heard, awaited }: SignsOfLife, nodeId: string): EpochMs | undefined {
  return heard.get(nodeId) ?? awaited.get(nodeId);
}

function reservedOf({ capacity, free }: Account, name: string): number {
  return amountOf(capacity, name) - amountOf(free, name);
}

/** The capacity of `nodes` together, and what their tasks hold of it. */
function amountsOf(nodes: readonly Account[]): { readonly capacity: Resources; readonly reserved: Resources } {
  const sums = new Map<string, readonly [capacity: number, reserved: number]>();
  for (const node of nodes) {
    for (const name of new Set([...Object.keys(node.capacity), ...Object.keys(node.free)])) {
      const [capacity, reserved] = sums.get(name) ?? [0, 0];
      sums.set(name, [capacity + amountOf(node.capacity, name), reserved + reservedOf(node, name)]);
    }
  }
  sums.delete(TASKS_RESOURCE);
  const column = (at: 0 | 1) =>
    Object.fromEntries(checkOrder(sums.keys()).map((name) => [name, sums.get(name)?.[at] ?? 0]));
  return { capacity: column(0), reserved: column(1) };
}

export function mapNodeOf(node: SeenNode, rejections: number, heardAt: EpochMs | undefined): MapNode {
  const { nodeId, status, eligibility, drain, labels } = node;
  return {
    nodeId,
    status,
    eligibility,
    drain,
    schedulable: isSchedulable(node),
    labels,
    ...amountsOf([node]),
    tasks: reservedOf(node, TASKS_RESOURCE),
    rejections,
    ...(heardAt === undefined ? {} : { heardAt }),
  };
}

export function poolSummaryOf({ pool, nodes }: PoolNodes): PoolSummary {
  const count = (is: (node: SeenNode) => boolean) => nodes.filter(is).length;
  return {
    pool: pool.pool,
    nodes: {
      all: nodes.length,
      schedulable: count(isSchedulable),
      ineligible: count(({ eligibility }) => eligibility === 'ineligible'),
      draining: count(({ drain }) => drain),
      down: count(({ status }) => status === 'down'),
    },
    tasks: nodes.reduce((sum, node) => sum + reservedOf(node, TASKS_RESOURCE), 0),
    ...amountsOf(nodes.filter(({ status }) => status !== 'down')),
    heartbeats: hasHeartbeats(pool),
  };
}

export function nodesUpIn(nodes: readonly SeenNode[]): Set<string> {
  return new Set(nodes.filter(({ status }) => status !== 'down').map(({ nodeId }) => nodeId));
}
