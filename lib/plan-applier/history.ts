import { groupBy } from '../group-by.ts';
import type { HistoryEntries, HistoryEvent, RejectedSlot } from '../model/history.ts';
import { historyEvent } from '../model/history-event.ts';
import type { Plan } from '../model/plan.ts';
import type { PlanResult } from '../model/result.ts';
import { SCHEDULER_EVAL_SUFFIX } from '../model/service-kinds.ts';
import { slotNameOf } from '../model/task.ts';
import type { EpochMs } from '../time.ts';
import type { ApplyResult } from './apply-plans.ts';
import type { PlanOutcome } from './decision.ts';

/**
 * Rejection codes that the status does not show as problems: a newer plan has taken over, or the service is removed.
 */
const CODES_HIDDEN_FROM_STATUS: ReadonlySet<string> = new Set(['stale-evaluation', 'service-removed']);

/**
 * Builds the event history of a batch: rejections, preemptions and ineligible nodes. It is derived from the stored
 * results, so a redelivery produces the same entries.
 */
export function historyOfPlans({
  decided,
  resumed,
}: Pick<ApplyResult, 'decided' | 'resumed'>): Required<Omit<HistoryEntries, 'usage'>> {
  const events = [...resumed, ...decided].flatMap(({ result }) => [
    ...ineligibleNodeEvents(result),
    ...preemptionEvents(result),
  ]);
  // Skip `resumed` results here: their placements are known only when their own message is delivered.
  const rejected = decided.flatMap((outcome) => {
    const { content } = outcome.delivery;
    return 'plan' in content && !outcome.differs ? rejectedSlots(outcome, content.plan) : [];
  });
  return {
    events: [...events, ...rejected.map(rejectionEvent)],
    rejected: rejected
      .filter(({ slot, raced }) => !raced && !CODES_HIDDEN_FROM_STATUS.has(slot.code))
      .map(({ slot }) => slot),
  };
}

function timeOf({ appliedAt }: PlanResult): EpochMs {
  return Date.parse(appliedAt) as EpochMs;
}

function ineligibleNodeEvents(result: PlanResult): HistoryEvent[] {
  const { pool, planId } = result;
  return result.ineligibleNodes.map((nodeId) => {
    const cause = result.rejectedNodes.find((node) => node.nodeId === nodeId);
    const last = cause ? `, most recently because ${cause.message || cause.code}` : '';
    const message = `Node ${nodeId} was made ineligible: plans for it were rejected repeatedly${last}.`;
    return historyEvent({
      at: timeOf(result),
      kind: 'node-ineligible',
      level: 'warning',
      message,
      pool,
      nodeId,
      planId,
    });
  });
}

function preemptionEvents(result: PlanResult): HistoryEvent[] {
  const { pool, planId } = result;
  return (result.preempted ?? []).map(({ taskId, serviceId, nodeId, slot: number, preemptedBy }) => {
    const slot = number === undefined ? `${serviceId}@${nodeId}` : `${serviceId}#${number}`;
    const message = `Task ${taskId} of ${slot} on node ${nodeId} was preempted${preemptedBy ? ` for task ${preemptedBy}` : ''}.`;
    const subject = { pool, serviceId, slot, nodeId, taskId, planId };
    return historyEvent({ at: timeOf(result), kind: 'tasks-preempted', level: 'warning', message, ...subject });
  });
}

interface RejectedPlacement {
  readonly slot: RejectedSlot;
  /** True if another plan had taken the room or the slot a moment before. Its worker then plans again. */
  readonly raced: boolean;
}

/** Lists a plan's rejected placements. Plans of Berth's scheduler are skipped, as it retries and reports by itself. */
function rejectedSlots({ result, raced: racedNodes }: PlanOutcome, plan: Plan): RejectedPlacement[] {
  const { pool, planId, evalId, rejectedNodes } = result;
  if (rejectedNodes.length === 0 || evalId?.endsWith(SCHEDULER_EVAL_SUFFIX)) return [];
  const causes = groupBy(rejectedNodes, ({ nodeId }) => nodeId);
  const [at, lost] = [timeOf(result), new Set(racedNodes)];
  const nodesWithIfNew = new Set(plan.placements.flatMap(({ ifNew, nodeId }) => (ifNew ? nodeId : [])));
  return plan.placements.flatMap((placement) => {
    const { taskId, serviceId, nodeId } = placement;
    const nodeRejection = causes.get(nodeId)?.[0];
    const cause = nodeRejection ?? (result.status === 'rejected' ? rejectedNodes[0] : undefined);
    if (!cause) return [];
    const reason = cause.message || cause.code;
    const why = nodeRejection ? reason : `its plan is all-or-nothing, and on node ${cause.nodeId} ${reason}`;
    const isTaken = cause.code === 'slot-taken' || (cause.code === 'task-conflict' && nodesWithIfNew.has(cause.nodeId));
    const raced = lost.has(cause.nodeId) || isTaken;
    const slot = slotNameOf(placement);
    const message = `${slot} was not placed on node ${nodeId}: ${why}.${raced ? ' Another plan was faster.' : ''}`;
    return [{ slot: { pool, serviceId, slot, taskId, at, planId, nodeId, code: cause.code, message }, raced }];
  });
}

function rejectionEvent({ slot, raced }: RejectedPlacement): HistoryEvent {
  return historyEvent({ ...slot, kind: 'placement-rejected', level: raced ? 'info' : 'warning' });
}
