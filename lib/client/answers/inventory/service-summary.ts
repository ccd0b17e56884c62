import { groupBy } from '../../../group-by.ts';
import { isJob } from '../../../model/definition.ts';
import type { ServiceStatus } from '../../../model/service-status.ts';
import { isLive, isStopping, type ServiceRef, slotNameOf, type Task } from '../../../model/task.ts';
import { isTerminal, TASK_STATES } from '../../../model/task-states.ts';
import { scheduledPayload } from '../../../model/template.ts';
import { describeEnd } from '../../../scheduler/reconcile/slot-view.ts';
import { ageText } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { ServiceDetails, ServiceSummary, SlotDetails } from '../answers.ts';
import { byName } from '../deployment.ts';
import { newestFirst, taskSummaryOf } from './task-items.ts';

/** What is known of a service. */
export interface ServiceFacts extends ServiceRef {
  readonly tasks: readonly Task[];
  /** Only for a service of Berth's scheduler. */
  readonly status: ServiceStatus | undefined;
  /** Why the last placement of a slot was rejected, by the names of the slots that have had none since. */
  readonly unplaced: ReadonlyMap<string, string>;
  /** When each of those placements was rejected. */
  readonly rejectedAt?: ReadonlyMap<string, EpochMs>;
  /** The nodes that are registered and not down. Undefined if that is unknown. */
  readonly nodesUp: ReadonlySet<string> | undefined;
  readonly now: EpochMs;
}

/** Milliseconds for which the failure of a one-off task counts. Nobody is expected to run it again. */
const ONE_OFF_FAILS_MS = 3_600_000;

interface Standing {
  readonly kind: 'blocked' | 'failing' | 'starting' | 'running' | 'complete' | 'idle';
  readonly reason?: string;
}

/** The kinds of slots in the order in which they decide the condition of a worker's service. */
const WORST_FIRST = ['blocked', 'failing', 'starting', 'running', 'complete', 'idle'] as const;

/** The newest live task of a slot, or else its newest one. */
export function presentOf(tasks: readonly Task[]): Task | undefined {
  return tasks.find(isLive) ?? tasks[0];
}

function runs(task: Task, { nodesUp }: Pick<ServiceFacts, 'nodesUp'>): boolean {
  return isLive(task) && task.state === 'running' && nodesUp?.has(task.nodeId) !== false;
}

function standingOf(facts: ServiceFacts, slot: string, task: Task | undefined): Standing {
  const rejected = facts.unplaced.get(slot);
  if (rejected !== undefined) return { kind: 'blocked', reason: rejected };
  return task ? standingOfTask(facts, task) : { kind: 'idle' };
}

/** How a slot of a user's worker stands by its present task. */
export function standingOfTask(facts: Pick<ServiceFacts, 'nodesUp' | 'now'>, task: Task): Standing {
  const { state, desiredState, nodeId, appliedAt } = task;
  if (runs(task, facts)) return { kind: 'running' };
  if (isLive(task)) {
    if (facts.nodesUp?.has(nodeId) === false) return { kind: 'failing', reason: `Its node ${nodeId} is down.` };
    return {
      kind: 'starting',
      reason: `Its task has been ${state} on ${nodeId} for ${ageText(facts.now - appliedAt)}.`,
    };
  }
  if (state === 'complete') return { kind: 'complete' };
  if (state !== 'failed' && state !== 'rejected' && state !== 'orphaned') return { kind: 'idle' };
  const isMissed = desiredState === 'complete' ? facts.now - appliedAt <= ONE_OFF_FAILS_MS : desiredState === 'running';
  return { kind: isMissed ? 'failing' : 'idle', reason: `Its task ${describeEnd(task)}.` };
}

/** The tasks of each slot, the newest first. Slots that only wait have none. */
function slotsOf({ tasks, status, unplaced }: ServiceFacts): [slot: string, tasks: Task[]][] {
  const slots = groupBy(tasks.toSorted(newestFirst), slotNameOf);
  for (const slot of status?.slots.map((one) => one.slot) ?? unplaced.keys()) slots.set(slot, slots.get(slot) ?? []);
  return [...slots].sort(([a], [b]) => byName(a, b));
}

/** The scheduler deletes a removed service before its tasks have ended. Undefined for the tasks of any other service. */
export function removalTextOf(tasks: readonly Task[]): string | undefined {
  const isRemoved = tasks.every(({ desiredState, payload }) => desiredState === 'remove' && scheduledPayload(payload));
  return isRemoved && tasks.some(isStopping) ? 'It was removed, and its tasks are still stopping.' : undefined;
}

export function serviceSummaryOf(facts: ServiceFacts): ServiceSummary {
  const { pool, serviceId, status } = facts;
  const slots = slotsOf(facts).map(([slot, tasks]) => ({ slot, task: presentOf(tasks) }));
  const byState = groupBy(slots, ({ task }) => task?.state);
  const states = Object.fromEntries(
    TASK_STATES.flatMap((state) => (byState.has(state) ? [[state, byState.get(state)?.length]] : [])),
  );
  if (status) {
    const { condition, summary, running, desired, updated, machines, outage, since } = status;
    // A job counts the slots that are complete, and says so.
    const remark = isJob(status.mode) ? summary : status.cause;
    return {
      pool,
      serviceId,
      placedBy: 'scheduler',
      condition,
      summary,
      ...(remark ? { remark } : {}),
      running,
      desired,
      updated,
      ...(machines ? { machines } : {}),
      ...(outage ? { outage } : {}),
      ...(since === undefined ? {} : { since }),
      states,
    };
  }
  const standings = slots.map(({ slot, task }) => ({ slot, ...standingOf(facts, slot, task) }));
  const condition = WORST_FIRST.find((kind) => standings.some((one) => one.kind === kind)) ?? 'idle';
  const worst = standings.find(({ kind, reason }) => kind === condition && reason !== undefined);
  const running = slots.filter(({ task }) => task && runs(task, facts)).length;
  // The sentence of a rejection names its slot.
  const cause = worst
    ? condition === 'blocked'
      ? worst.reason
      : `${worst.slot}: ${worst.reason}`
    : removalTextOf(facts.tasks);
  const failed = condition === 'failing' ? slots.find(({ slot }) => slot === worst?.slot)?.task : undefined;
  const since = failed && isTerminal(failed.state) ? failed.appliedAt : worst && facts.rejectedAt?.get(worst.slot);
  const summary = `${running} running.${cause ? ` ${cause}` : ''}`;
  return {
    pool,
    serviceId,
    placedBy: 'worker',
    condition,
    summary,
    ...(cause ? { remark: cause } : {}),
    ...(since === undefined ? {} : { since }),
    running,
    states,
  };
}

export function serviceDetailsOf(facts: ServiceFacts): ServiceDetails {
  const { status } = facts;
  const reasons = new Map(status?.slots.map(({ slot, reason }) => [slot, reason]));
  const slots = slotsOf(facts).map(([slot, tasks]): SlotDetails => {
    const task = presentOf(tasks);
    const reason = status ? reasons.get(slot) : standingOf(facts, slot, task).reason;
    const isCompared = status !== undefined && task !== undefined && reasons.has(slot);
    return {
      slot,
      ...(reason === undefined ? {} : { reason }),
      ...(isCompared ? { updated: scheduledPayload(task.payload)?.template === status.template } : {}),
      tasks: tasks.map(taskSummaryOf),
    };
  });
  return { ...serviceSummaryOf(facts), slots };
}
