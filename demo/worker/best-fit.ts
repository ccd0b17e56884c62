import type { SnapshotPlanner } from '../../lib/client/index.ts';
import { takenBy } from '../workload/berth-terms.ts';
import { isShare, type TaskNeed, WHOLE_GPU } from '../workload/workload.ts';
import { chooseGpus, fitsView, type NodeRoom, roomOf, type View } from './view.ts';

interface NamedNeed extends TaskNeed {
  readonly name: string;
  readonly serviceId: string;
  readonly slot: number;
}

/** The node that a task should go to. */
export interface Decision<T extends TaskNeed = TaskNeed> {
  readonly task: T;
  readonly nodeId: string;
  /** Numbers of the node's GPUs that the task takes. */
  readonly gpus: readonly number[];
}

export interface BestFit<T extends TaskNeed = TaskNeed> {
  readonly decisions: readonly Decision<T>[];
  /** Tasks that fit no node of the view. */
  readonly waiting: readonly T[];
  /** The view after the decisions. */
  readonly view: View;
}

export interface BestFitOptions {
  /** The place in the view, from 0 to 1, at which the search for nodes begins. */
  readonly fraction: () => number;
  /**
   * Most nodes with enough room that are compared for one task. Default: all. Schedulers compare a part of the nodes
   * (kube-scheduler's percentageOfNodesToScore, Nomad's candidate limit). That saves time, and workers with the same view
   * choose the same node less often, because each begins at another place.
   */
  readonly candidates?: number;
}

/** Score of taking a share of a GPU that is still whole. It is higher than any difference in the resources left. */
const OPENS_WHOLE_GPU = 3;
/** Score of each shared GPU for a task that takes whole GPUs, so that nodes with shared GPUs are kept for shares. */
const SHARED_NEIGHBOUR = 0.25;

/**
 * Places tasks one after the other on the node with the lowest score. The score is that of the best-fit policy in Weng et
 * al., "Beware of Fragmentation" (USENIX ATC 2023), 6.1: the cpu, memory and GPUs that would be left, each as a part of the
 * largest node's. Two more terms avoid fragmentation: they keep whole GPUs from shares, and shared GPUs from tasks that take
 * whole ones. So a task without a GPU goes to a node without GPUs first. `planner` has the nodes of `view`, and gets the tasks.
 */
export function bestFit<T extends NamedNeed>(
  planner: SnapshotPlanner,
  view: View,
  tasks: readonly T[],
  options: BestFitOptions,
): BestFit<T> {
  const rooms = [...view];
  const scale = scaleOf(view);
  const start = Math.floor(options.fraction() * rooms.length);
  const candidates = options.candidates ?? rooms.length;
  const decisions: Decision<T>[] = [];
  const waiting: T[] = [];
  for (const task of tasks) {
    const at = bestNode(rooms, task, { scale, start, candidates });
    const room = rooms[at];
    const gpus = room ? chooseGpus(room, task) : [];
    const { name: taskId, serviceId, slot } = task;
    const node = room && planner.place({ taskId, serviceId, slot, nodeId: room.nodeId, ...takenBy(task, gpus) });
    if (node === undefined) {
      waiting.push(task);
      continue;
    }
    rooms[at] = roomOf(node);
    decisions.push({ task, nodeId: node.nodeId, gpus });
  }
  return { decisions, waiting, view: rooms };
}

/** The most of each resource that a node of the view has free, and at least 1, so that nothing is divided by zero. */
function scaleOf(view: View) {
  const scale = { cpuMilli: 1, memoryMib: 1, gpuMilli: 1 };
  for (const room of view) {
    scale.cpuMilli = Math.max(scale.cpuMilli, room.cpuMilli);
    scale.memoryMib = Math.max(scale.memoryMib, room.memoryMib);
    scale.gpuMilli = Math.max(scale.gpuMilli, room.gpus.length * WHOLE_GPU);
  }
  return scale;
}

type Scale = ReturnType<typeof scaleOf>;

interface Search {
  readonly scale: Scale;
  /** Index at which the search begins. */
  readonly start: number;
  readonly candidates: number;
}

/** Index of the first candidate with the lowest score; -1 if the task fits no node. */
function bestNode(rooms: readonly NodeRoom[], need: TaskNeed, { scale, start, candidates }: Search): number {
  let best = -1;
  let lowest = Number.POSITIVE_INFINITY;
  let compared = 0;
  for (let step = 0; step < rooms.length && compared < candidates; step += 1) {
    const at = (start + step) % rooms.length;
    const room = rooms[at] as NodeRoom;
    if (!fitsView(room, need)) continue;
    compared += 1;
    const score = scoreOf(room, need, scale);
    if (score >= lowest) continue;
    lowest = score;
    best = at;
  }
  return best;
}

/** The resources that the node would have left, and the terms against fragmentation. */
function scoreOf(room: NodeRoom, need: TaskNeed, scale: Scale): number {
  const { freeMilli, shared, largestShared } = room.totals;
  const left =
    (room.cpuMilli - need.cpuMilli) / scale.cpuMilli +
    (room.memoryMib - need.memoryMib) / scale.memoryMib +
    (freeMilli - need.gpus * need.gpuMilli) / scale.gpuMilli;
  if (need.gpus === 0) return left;
  if (!isShare(need)) return left + shared * SHARED_NEIGHBOUR;
  return need.gpuMilli <= largestShared ? left : left + OPENS_WHOLE_GPU;
}
