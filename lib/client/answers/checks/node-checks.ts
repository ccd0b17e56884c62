import { isSchedulable } from '../../../model/account.ts';
import { lastIneligibilityIn } from '../../../model/eligibility-events.ts';
import { isSetByReport, lastSetAt } from '../../../model/field-times.ts';
import type { Pool } from '../../../model/pool.ts';
import { isSilent } from '../../../model/signs-of-life.ts';
import { slotNameOf, type Task } from '../../../model/task.ts';
import { runtimeStatusOf } from '../../../scheduler/placement/constraints.ts';
import { ageText } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import { isEndedByScaler } from '../../agent-groups/nodes.ts';
import { type Avoidance, avoidanceText } from '../inventory/avoided-nodes.ts';
import type { SeenNode } from '../inventory/node-summary.ts';
import { newestFirst } from '../inventory/task-items.ts';
import { isStartOverdue, isStopOverdue, type StopLimits } from './late-tasks.ts';

/** Decides what is wrong with a node. `status`, `why` and the console only put these verdicts into words. */

export interface NodeFacts {
  readonly pool: Pool;
  readonly node: SeenNode;
  readonly tasks: readonly Task[];
  readonly stopLimits?: StopLimits | undefined;
  /** Its last sign of life, or else when the wait for the first one began. */
  readonly quietSince: EpochMs | undefined;
  readonly avoidance: Avoidance | undefined;
  readonly now: EpochMs;
}

interface NodeVerdict {
  /** A phrase that can follow a colon. */
  readonly cause: string;
  readonly since?: EpochMs | undefined;
  /** The tasks that are late, the oldest first. */
  readonly tasks?: readonly Task[];
}

export interface NodeTrouble extends NodeVerdict {
  readonly code: keyof typeof NODE_CHECKS;
  readonly nodeId: string;
}

const NODE_CHECKS = {
  'node-down': (facts) => checkStatus('down', facts),
  'node-disconnected': (facts) => checkStatus('disconnected', facts),
  'node-unresponsive': checkRuntime,
  'node-silent': checkHeartbeat,
  'node-ineligible': checkEligibility,
  'node-avoided': checkAvoidance,
  'tasks-not-started': checkStarts,
  'tasks-not-stopped': checkStops,
} as const satisfies Record<string, (facts: NodeFacts) => NodeVerdict | undefined>;

export const NODE_TROUBLE_CODES = Object.keys(NODE_CHECKS) as readonly NodeTrouble['code'][];

export function nodeTroublesOf(facts: NodeFacts): NodeTrouble[] {
  return NODE_TROUBLE_CODES.flatMap((code) => {
    const verdict = NODE_CHECKS[code](facts);
    return verdict ? [{ ...verdict, code, nodeId: facts.node.nodeId }] : [];
  });
}

function isLost({ status }: SeenNode): boolean {
  return status === 'down' || status === 'disconnected';
}

function checkStatus(status: 'down' | 'disconnected', { node, now }: NodeFacts): NodeVerdict | undefined {
  if (node.status !== status || isEndedByScaler(node)) return undefined;
  const silence = node.agent?.silence;
  // A node that was down before its agent fell silent is not down because of that.
  if (silence && silence.was !== 'down') {
    return { cause: `its agent has been silent for ${ageText(now - silence.heardAt)}`, since: silence.heardAt };
  }
  const byAgent = `its agent reported this status${status === 'down' ? ', as it does when it shuts down' : ''}`;
  const cause = isSetByReport(node, 'status')
    ? byAgent
    : "it was given this status by an operator's command or program";
  return { cause, since: lastSetAt(node, 'status') };
}

function checkRuntime({ node }: NodeFacts): NodeVerdict | undefined {
  const isDead = node.status === 'ready' && (runtimeStatusOf(node, 'container') ?? 'ready') !== 'ready';
  return isDead ? { cause: 'its container runtime is not responding' } : undefined;
}

function checkHeartbeat({ pool, node, now, quietSince = now }: NodeFacts): NodeVerdict | undefined {
  if (!isSilent({ pool, node, now, quietSince })) return undefined;
  return { cause: `no heartbeat has arrived for ${ageText(now - quietSince)}`, since: quietSince };
}

function checkEligibility({ node, now }: NodeFacts): NodeVerdict | undefined {
  const { eligibility, drain, status, events, eligibleAt } = node;
  if (eligibility !== 'ineligible' || drain || status === 'down') return undefined;
  const event = lastIneligibilityIn(events);
  const cause = event?.rejections
    ? `plans for it were rejected ${event.rejections.count} times in ${event.rejections.seconds} seconds`
    : 'an operator or a registration made it ineligible';
  const when = event ? `, ${ageText(now - event.at)} ago` : '';
  const ends = eligibleAt === undefined ? '' : `; it becomes eligible again in ${ageText(eligibleAt - now)}`;
  return { cause: `${cause}${when}${ends}`, since: event?.at };
}

function checkAvoidance({ node, avoidance, now }: NodeFacts): NodeVerdict | undefined {
  return avoidance && isSchedulable(node) ? { cause: avoidanceText(avoidance, now) } : undefined;
}

/** A node that is lost is a problem of its own, so none of its tasks is late. */
function lateTasks({ node, tasks }: NodeFacts, isLate: (task: Task) => boolean): Task[] {
  return isLost(node) ? [] : tasks.filter(isLate).sort((a, b) => newestFirst(b, a));
}

function checkStarts(facts: NodeFacts): NodeVerdict | undefined {
  const tasks = lateTasks(facts, (task) => isStartOverdue(task, facts.now, facts.tasks));
  const [oldest] = tasks;
  if (!oldest) return undefined;
  const { state, appliedAt: since } = oldest;
  return {
    cause: `the task of ${slotNameOf(oldest)} has been ${state} for ${ageText(facts.now - since)}`,
    since,
    tasks,
  };
}

function checkStops(facts: NodeFacts): NodeVerdict | undefined {
  const tasks = lateTasks(facts, (task) => isStopOverdue(task, facts.now, facts.stopLimits));
  const [oldest] = tasks;
  if (!oldest) return undefined;
  const since = oldest.desiredAt;
  return { cause: `the task of ${slotNameOf(oldest)} was told to ${ageText(facts.now - since)} ago`, since, tasks };
}
