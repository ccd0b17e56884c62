import { type NodeView, SnapshotPlanner } from '../../lib/client/index.ts';
import type { PoolName } from '../../lib/ids.ts';
import { accountOf } from '../../lib/model/account.ts';
import { type NodeSpec, nodeSpecSchema } from '../../lib/model/node.ts';
import { type BestFit, type BestFitOptions, bestFit } from '../worker/best-fit.ts';
import { type View, viewOf } from '../worker/view.ts';
import { nodeSpecOf } from '../workload/berth-terms.ts';
import type { TaskNeed, WorkloadNode } from '../workload/workload.ts';

/** An empty node as a snapshot has it. */
export function emptyNode(spec: NodeSpec): NodeView {
  const { addresses, devices, labels, cores, reservedPorts } = spec;
  return { ...accountOf(spec), schedulable: true, addresses, devices, labels, cores, reservedPorts };
}

/** A view of empty nodes. */
export function emptyView(nodes: readonly WorkloadNode[]): View {
  return viewOf(nodes.map((node) => emptyNode(nodeSpecSchema.parse(nodeSpecOf(node, 'demo')))));
}

/** `bestFit` with a planner of its own, for tasks that need no names. */
export function bestFitOf(view: View, needs: readonly TaskNeed[], options: BestFitOptions): BestFit {
  const planner = new SnapshotPlanner({ pool: 'demo' as PoolName, index: 0, nodes: view.map(({ node }) => node) });
  const tasks = needs.map((need, slot) => ({ ...need, need, name: `t${slot}`, serviceId: 'demo', slot }));
  const fit = bestFit(planner, view, tasks, options);
  return { ...fit, waiting: fit.waiting.map(({ need }) => need) };
}
