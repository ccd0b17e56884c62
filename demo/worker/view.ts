import type { NodeView } from '../../lib/client/index.ts';
import { deviceKey, FREE } from '../../lib/model/claims.ts';
import { amountOf, TASKS_RESOURCE, UNLIMITED_TASKS } from '../../lib/model/resources.ts';
import { gpuDevice, gpuResource, MODEL_LABEL } from '../workload/berth-terms.ts';
import { isShare, type TaskNeed, WHOLE_GPU } from '../workload/workload.ts';

/** The resources of a node that a worker believes to be free. Never changed in place. */
export interface NodeRoom {
  /** The node for the planner. */
  readonly node: NodeView;
  readonly nodeId: string;
  readonly model: string;
  /** Thousandths of a core. */
  readonly cpuMilli: number;
  readonly memoryMib: number;
  /** Free thousandths of each GPU; 0 for a GPU that is taken whole or unhealthy. */
  readonly gpus: readonly number[];
  /** Sums over `gpus`. They are stored because a node is compared far more often than it changes. */
  readonly totals: GpuTotals;
}

export interface GpuTotals {
  /** Free thousandths of all GPUs. */
  readonly freeMilli: number;
  /** Number of GPUs that are free as a whole. */
  readonly whole: number;
  /** Number of GPUs that are taken in part. */
  readonly shared: number;
  /** Most free thousandths of one GPU. */
  readonly largest: number;
  /** Most free thousandths of one GPU that is taken in part. */
  readonly largestShared: number;
}

/** A worker's view of a pool: the nodes that take placements. */
export type View = readonly NodeRoom[];

/** Snapshots share the nodes that have not changed. */
const rooms = new WeakMap<NodeView, NodeRoom>();

export function viewOf(nodes: readonly NodeView[]): View {
  return nodes
    .filter(({ schedulable }) => schedulable)
    .map((node) => {
      const room = rooms.get(node) ?? roomOf(withoutTaskLimit(node));
      rooms.set(node, room);
      return room;
    });
}

/** The demo's workers overlook this limit on purpose. Otherwise the planner would avoid the bad nodes, which show the tracker. */
function withoutTaskLimit(node: NodeView): NodeView {
  return { ...node, free: { ...node.free, [TASKS_RESOURCE]: UNLIMITED_TASKS } };
}

export function roomOf(node: NodeView): NodeRoom {
  const { nodeId, capacity, free, claims, withdrawn, labels } = node;
  const gpus: number[] = [];
  for (let gpu = 0; amountOf(capacity, gpuResource(gpu)) > 0; gpu += 1) {
    const key = deviceKey(gpuDevice(gpu));
    const usable = claims.get(key) === FREE && !withdrawn.has(key);
    gpus.push(usable ? amountOf(free, gpuResource(gpu)) : 0);
  }
  const model = labels[MODEL_LABEL] ?? '';
  const [cpuMilli, memoryMib] = [amountOf(free, 'cpu'), amountOf(free, 'memory')];
  return { node, nodeId, model, cpuMilli, memoryMib, gpus, totals: totalsOf(gpus) };
}

function totalsOf(gpus: readonly number[]): GpuTotals {
  const totals = { freeMilli: 0, whole: 0, shared: 0, largest: 0, largestShared: 0 };
  for (const free of gpus) {
    totals.freeMilli += free;
    totals.largest = Math.max(totals.largest, free);
    if (free === WHOLE_GPU) totals.whole += 1;
    else if (free > 0) {
      totals.shared += 1;
      totals.largestShared = Math.max(totals.largestShared, free);
    }
  }
  return totals;
}

/** True if the node is a candidate for the task. The planner can only check a node once its GPUs are chosen. */
export function fitsView(room: NodeRoom, need: TaskNeed): boolean {
  return (
    need.cpuMilli <= room.cpuMilli &&
    need.memoryMib <= room.memoryMib &&
    (need.gpus === 0 || (isShare(need) ? need.gpuMilli <= room.totals.largest : need.gpus <= room.totals.whole)) &&
    (need.models.length === 0 || need.models.includes(room.model))
  );
}

/**
 * The GPUs of a node for a task that fits it. A share gets the GPU with the least room that is enough, so that shared GPUs
 * are filled first. Other tasks get the first whole GPUs.
 */
export function chooseGpus(room: NodeRoom, need: TaskNeed): readonly number[] {
  if (!isShare(need)) {
    const whole: number[] = [];
    for (let gpu = 0; whole.length < need.gpus && gpu < room.gpus.length; gpu += 1) {
      if (room.gpus[gpu] === WHOLE_GPU) whole.push(gpu);
    }
    return whole;
  }
  let best = -1;
  let least = Number.POSITIVE_INFINITY;
  room.gpus.forEach((free, gpu) => {
    if (free >= need.gpuMilli && free < least) [best, least] = [gpu, free];
  });
  return [best];
}
