import type { TaskId } from '../ids.ts';
import { DEFAULT_RETENTION, type HistoryLimits, isJob, limitsOf, type Service } from '../model/service.ts';
import { type DesiredState, isAssigned, isPast, isTerminal, type TaskState } from '../model/task-states.ts';
import type { EpochMs } from '../time.ts';

/** The fields of a task that the retention rule uses. */
export interface SlotTask {
  readonly taskId: TaskId;
  /** No task ever reaches the state `remove`, but SwarmKit orders it among the final states. */
  readonly state: TaskState | 'remove';
  readonly desiredState: DesiredState;
  readonly appliedAt?: EpochMs | undefined;
  readonly appliedPlace?: number | undefined;
  readonly stateTimes?: Readonly<Record<string, EpochMs | undefined>> | undefined;
  readonly jobIteration?: number | undefined;
}

/**
 * The service that a slot belongs to. `none`: the task has no service and is attached to a node. `unknown`: the service
 * has no stored settings, so the default limit applies. `malformed`: its record cannot be parsed, so all history is
 * kept. `removed`: the service was removed.
 */
export type SlotService = Service | 'none' | 'unknown' | 'malformed' | 'removed';

/**
 * The rule by which a task is deleted. `removable`: its desired state is `remove`, and no agent has it. `history`: it
 * is old, and its slot has more old tasks than it keeps. `orphaned`: it is attached to a node that is lost.
 * `expired`: it ended longer ago than its service's `ttlSecondsAfterFinished`.
 */
export type ReapRule = 'removable' | 'history' | 'orphaned' | 'expired';

/** The reason why a task stays. */
export type KeepReason =
  /** The task is assigned and has not ended, so an agent may be running it, whatever its desired state. */
  | 'agent'
  /** The task is new or pending, and is still meant to run. */
  | 'wanted'
  /** The task ended although it was meant to run, and no worker has stopped it yet. */
  | 'end-not-dealt-with'
  /** The task is the newest ended one in a slot without live tasks, and so the only evidence that the slot ran. */
  | 'last-trace'
  /** The task completed in its job's current iteration, so it records the job's progress. */
  | 'job-progress'
  | 'within-limit'
  | 'service-malformed'
  /** The task's service is removed, but the task's desired state is not `remove` yet. */
  | 'service-removed'
  /** The task has no service and is not orphaned. Whoever attached it to its node must remove it. */
  | 'attached';

export type Verdict<T extends SlotTask = SlotTask> =
  | { readonly task: T; readonly reap: ReapRule }
  | { readonly task: T; readonly keep: KeepReason };

/** The decision about a whole slot. */
export interface SlotDecision<T extends SlotTask = SlotTask> {
  /** How many old tasks the slot keeps, or `Infinity` for all. Undefined if no limit applies. */
  readonly limit: number | undefined;
  /** The verdict on each task, the oldest first. */
  readonly verdicts: readonly Verdict<T>[];
}

/** True if the task has ended. The state `remove` counts as an end. */
const hasEnded = ({ state }: SlotTask) => state === 'remove' || isTerminal(state);

/** True if no agent has the task yet. */
const isUnassigned = ({ state }: SlotTask) => state !== 'remove' && !isAssigned(state);

/**
 * True if the task will never run: it is neither assigned nor wanted. Tasks of jobs are still wanted for `complete`.
 */
function willNeverRun(task: SlotTask, job: boolean): boolean {
  return isUnassigned(task) && isPast(task.desiredState, job ? 'complete' : 'running');
}

/** True if the task may be deleted at once: its desired state is `remove`, and no agent has it. */
export function isRemovable(task: SlotTask): boolean {
  return task.desiredState === 'remove' && (isUnassigned(task) || hasEnded(task));
}

/** True if the desired state still asks the task to run. If it has ended, its owner has not dealt with the end yet. */
const isMeantToRun = ({ desiredState }: SlotTask) => desiredState === 'ready' || desiredState === 'running';

/**
 * Decides which tasks of one slot are deleted: the one rule of the reaper. `tasks` must hold all tasks of the slot and
 * no others. `clusterLimit` is the number of old tasks that a slot keeps if its service has no limit of its own; by
 * default 5. `sweptAt` is the time of a sweep; without it no task expires.
 *
 * Sources: `api/types.proto`, `taskreaper/task_reaper.go` and `design/tla/Tasks.tla` of SwarmKit, with the answers to
 * moby/swarmkit#2672: the limit is a number of old tasks, and no task is deleted that an agent may have.
 */
export function decideSlot<T extends SlotTask>(
  tasks: readonly T[],
  owner: SlotService,
  clusterLimit: number | undefined,
  sweptAt?: EpochMs,
): SlotDecision<T> {
  const service = owner === 'unknown' ? DEFAULT_RETENTION : owner;
  const ordered = tasks.toSorted(byAge);
  if (typeof service === 'string') {
    return { limit: undefined, verdicts: ordered.map((task) => verdictWithoutService(task, service)) };
  }
  const limits = limitsOf(service, clusterLimit);
  const job = isJob(service.mode);
  const unremovable = ordered.filter((task) => !isRemovable(task));
  const isOld = (task: SlotTask) => hasEnded(task) || willNeverRun(task, job);
  const alive = unremovable.some((task) => !isOld(task));
  const lastTrace = alive ? undefined : unremovable.findLast(hasEnded);
  const headroom = { succeeded: limits.succeeded ?? 0, failed: limits.failed ?? 0, others: limits.others };
  for (const task of unremovable.filter(isOld)) headroom[limitKindOf(task, limits)]--;
  const expiredUpTo =
    (sweptAt ?? Number.NEGATIVE_INFINITY) - (service.ttlSecondsAfterFinished ?? Number.POSITIVE_INFINITY) * 1000;
  const isExpired = (task: T) => hasEnded(task) && task.appliedAt !== undefined && task.appliedAt <= expiredUpTo;

  const reasonToKeep = (task: T): KeepReason | undefined => {
    if (!isOld(task)) return isUnassigned(task) ? 'wanted' : 'agent';
    if (hasEnded(task) && isMeantToRun(task)) return 'end-not-dealt-with';
    if (job && task.state === 'complete' && (task.jobIteration ?? 0) >= service.jobIteration) return 'job-progress';
    if (isExpired(task)) return undefined;
    if (headroom[limitKindOf(task, limits)] >= 0) return 'within-limit';
    return task === lastTrace ? 'last-trace' : undefined;
  };
  const verdicts = ordered.map((task): Verdict<T> => {
    if (isRemovable(task)) return { task, reap: 'removable' };
    const keep = reasonToKeep(task);
    if (keep !== undefined) return { task, keep };
    headroom[limitKindOf(task, limits)]++;
    return { task, reap: isExpired(task) ? 'expired' : 'history' };
  });
  return { limit: limits.others, verdicts };
}

const LIMIT_BY_STATE: Partial<Record<SlotTask['state'], keyof HistoryLimits>> = {
  complete: 'succeeded',
  failed: 'failed',
  rejected: 'failed',
  orphaned: 'failed',
};

/** The limit against which an old task counts. */
function limitKindOf({ state }: SlotTask, limits: HistoryLimits): keyof HistoryLimits {
  const kind = LIMIT_BY_STATE[state] ?? 'others';
  return limits[kind] === undefined ? 'others' : kind;
}

/** True if a limit applies to the old tasks of a slot, so that the verdict on one may depend on the others. */
export function hasHistoryLimit(owner: SlotService, clusterLimit: number | undefined): boolean {
  const service = owner === 'unknown' ? DEFAULT_RETENTION : owner;
  return typeof service !== 'string' && Object.values(limitsOf(service, clusterLimit)).some(Number.isFinite);
}

function verdictWithoutService<T extends SlotTask>(task: T, service: 'none' | 'malformed' | 'removed'): Verdict<T> {
  if (isRemovable(task)) return { task, reap: 'removable' };
  if (service === 'none') return task.state === 'orphaned' ? { task, reap: 'orphaned' } : { task, keep: 'attached' };
  if (!hasEnded(task) && !isUnassigned(task)) return { task, keep: 'agent' };
  return { task, keep: service === 'removed' ? 'service-removed' : 'service-malformed' };
}

/**
 * Sorts tasks oldest first, by the time of their last state change, then by their report's position in its message,
 * then by id.
 */
function byAge(a: SlotTask, b: SlotTask): number {
  const byReportPosition = (a.appliedPlace ?? 0) - (b.appliedPlace ?? 0);
  return (
    stateChangedAt(a) - stateChangedAt(b) ||
    byReportPosition ||
    (a.taskId < b.taskId ? -1 : a.taskId > b.taskId ? 1 : 0)
  );
}

function stateChangedAt({ appliedAt, stateTimes, state }: SlotTask): number {
  const statusAt = stateTimes !== undefined && Object.hasOwn(stateTimes, state) ? stateTimes[state] : undefined;
  return appliedAt ?? statusAt ?? 0;
}

/** Each reason as a sentence for users. */
export const REASONS: Readonly<Record<ReapRule | KeepReason, string>> = {
  removable: 'its desired state is remove, and no agent has it',
  history: 'it is old, and its slot has more old tasks than it keeps',
  orphaned: 'it is attached to a lost node',
  expired: 'its retention period is over, so the next sweep deletes it',
  agent: 'an agent may still be running it',
  wanted: 'it is still meant to run',
  'end-not-dealt-with':
    'it ended although it was meant to run, and no worker has handled that yet: berth task stop confirms the end',
  'last-trace': 'it is the newest task that ran in a slot without live tasks',
  'job-progress': "it is complete in the job's current iteration",
  'within-limit': 'its slot keeps this many old tasks',
  'service-malformed': 'the record of its service cannot be read: set it again with berth service set',
  'service-removed': 'its service is removed: the sweep of the removal, or the next one, handles it',
  attached: 'it is attached to its node, and not orphaned',
};
