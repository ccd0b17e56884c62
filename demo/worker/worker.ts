import { type PlanResult, SnapshotPlanner } from '../../lib/client/index.ts';
import { BerthError } from '../../lib/errors.ts';
import type { PoolName } from '../../lib/ids.ts';
import { type Random, shuffled } from '../workload/random.ts';
import { type BestFit, bestFit, type Decision } from './best-fit.ts';
import type { DemoClient } from './cluster.ts';
import type { PendingQueue, PendingTask } from './pending.ts';
import type { View } from './view.ts';
import type { PoolWatch, Sight } from './watch.ts';

/** Most placements of one plan. */
const MAX_PLACEMENTS = 16;

/** Time that a worker waits for a result. On a busy machine plans may wait in the queue for minutes. */
const RESULT_TIMEOUT_MS = 300_000;

/** Part of the nodes that are compared for one task, and the least number of them; see BestFitOptions. */
const COMPARED_PART = 0.005;
const COMPARED_LEAST = 8;

/**
 * Most commits that a worker's view may lag behind the last one that it knows of. To read the pool for each plan would cost more
 * than a rejection now and then.
 */
const MAX_LAG = 8;

export interface WorkerOptions {
  readonly name: string;
  readonly pool: string;
  readonly cluster: DemoClient;
  readonly random: Random;
  readonly queue: PendingQueue;
  readonly watch: PoolWatch;
  /** Called with every result before the worker goes on. */
  readonly onResult: (result: PlanResult, placed: readonly Decision<PendingTask>[]) => void;
  readonly signal: AbortSignal;
}

/** Thrown when a result has a status that no plan of the demo can have. */
class UnexpectedResultError extends BerthError {
  static override readonly brand = 'UnexpectedResultError';
  override readonly name = 'UnexpectedResultError';

  constructor({ planId, status, problems }: PlanResult) {
    const why = problems.map(({ path, message }) => `${path}: ${message}`).join('; ');
    super(`plan ${planId} is ${status}, but applied, partial or rejected was expected${why === '' ? '' : `: ${why}`}`);
  }
}

/**
 * A scheduler worker, one of several that place the tasks of one queue. Its view is an older snapshot of the pool with its own
 * placements since then. It learns late about the placements of other workers.
 */
export class Worker {
  readonly #options: WorkerOptions;
  #view: View = [];
  /** The snapshot that the view was made from; undefined: the view must be renewed. */
  #sight: Sight | undefined;
  /** Index of the last commit of this worker. */
  #knownIndex = 0;
  #plans = 0;

  constructor(options: WorkerOptions) {
    this.#options = options;
  }

  /** Places tasks until the queue is empty. Rejected tasks go back to it, and tasks without room wait in it. */
  async drain(): Promise<void> {
    const { queue, signal } = this.#options;
    for (let tasks = queue.take(MAX_PLACEMENTS); tasks.length > 0; tasks = queue.take(MAX_PLACEMENTS)) {
      signal.throwIfAborted();
      await this.#place(tasks);
    }
  }

  async #place(tasks: readonly PendingTask[]): Promise<void> {
    const { name, queue, watch, cluster, signal, onResult } = this.#options;
    const index = Math.max(this.#knownIndex - MAX_LAG, ...tasks.map(({ refreshIndex }) => refreshIndex));
    await this.#look(index);
    let fit = this.#fit(tasks);
    if (fit.waiting.length > 0 && (this.#sight?.releases ?? 0) < watch.releases) {
      await this.#look(index, watch.releases);
      fit = this.#fit(tasks);
    }
    queue.wait(fit.waiting);
    if (fit.decisions.length === 0) return;
    this.#plans += 1;
    const plan = fit.planner.plan({ planId: `${name}-${this.#plans}` });
    const result = await cluster.submit(plan, { signal, timeoutMs: RESULT_TIMEOUT_MS });
    if (result.status === 'invalid' || result.status === 'expired') throw new UnexpectedResultError(result);
    this.#knownIndex = Math.max(this.#knownIndex, result.index);
    const rejected = new Set<string>(result.rejectedNodes.map(({ nodeId }) => nodeId));
    const isPlaced = ({ nodeId }: Decision<PendingTask>) => !rejected.has(nodeId);
    onResult(result, fit.decisions.filter(isPlaced));
    this.#view = fit.view;
    // That view shows rejected tasks as placed, so it cannot be used any more.
    if (rejected.size > 0) this.#sight = undefined;
    const again = fit.decisions.filter((decision) => !isPlaced(decision)).map(({ task }) => task);
    queue.rejected(again, result.refreshIndex);
  }

  /**
   * Renews the view if it is older than `index`. Takes the latest snapshot if it has all placements of this worker, and
   * shuffles its nodes, so that workers begin their searches at different nodes.
   */
  async #look(index: number, releases = 0): Promise<void> {
    const { watch, random } = this.#options;
    const sight = await watch.sight(this.#sight === undefined ? this.#knownIndex : index, releases);
    if (sight === this.#sight || sight.index < this.#knownIndex) return;
    this.#sight = sight;
    this.#view = shuffled(sight.view, random);
  }

  #fit(tasks: readonly PendingTask[]): BestFit<PendingTask> & { readonly planner: SnapshotPlanner } {
    const { pool, random } = this.#options;
    const nodes = this.#view.map(({ node }) => node);
    const planner = new SnapshotPlanner({ pool: pool as PoolName, index: this.#sight?.index ?? 0, nodes });
    const candidates = Math.max(COMPARED_LEAST, Math.ceil(nodes.length * COMPARED_PART));
    return { planner, ...bestFit(planner, this.#view, tasks, { fraction: random.fraction, candidates }) };
  }
}
