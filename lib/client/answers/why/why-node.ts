import type { NodeId, PlanId, PoolName } from '../../../ids.ts';
import { holderName, holderOf } from '../../../model/claims.ts';
import { lastIneligibilityIn } from '../../../model/eligibility-events.ts';
import { heldClaimIn, heldText } from '../../../model/held-text.ts';
import { hasHeartbeats, type Pool } from '../../../model/pool.ts';
import type { CountedRejection } from '../../../model/rejection-window.ts';
import { isLive, slotNameOf, type Task } from '../../../model/task.ts';
import { compareStates } from '../../../model/task-states.ts';
import { startDueAt } from '../../../model/template.ts';
import { ageText, countedNoun } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import { isEndedByScaler } from '../../agent-groups/nodes.ts';
import type { Connection } from '../../connection.ts';
import { inspectNode, type NodeDetails, readPlanRecord } from '../../operator/inspect.ts';
import { heartbeatsCommand } from '../../services/apply.ts';
import { readPool } from '../../stored/pools.ts';
import { systemTime } from '../../system-time.ts';
import type { ExplainedRejection, Explanation } from '../answers.ts';
import { mayWaitForStop, readStopLimits } from '../checks/late-tasks.ts';
import { type NodeTrouble, nodeTroublesOf } from '../checks/node-checks.ts';
import { readAvoidance } from '../inventory/avoided-nodes.ts';
import { taskWords } from '../inventory/holders.ts';
import { readSignOfLife } from '../inventory/nodes.ts';
import { damageProblems } from '../status/pool-problems.ts';
import { explanationOf, type Finding, findingOfProblem } from './finding.ts';
import { membershipOf } from './why-group.ts';

/** Tasks that a sentence names. */
const NAMED = 3;

interface Seen extends NodeDetails {
  readonly pool: Pool;
  readonly now: EpochMs;
  readonly heardAt: EpochMs | undefined;
  /** The newest first. */
  readonly explained: readonly CausedRejection[];
}

interface CausedRejection extends CountedRejection {
  readonly cause: string;
}

function rejectionText(task: 'A task' | 'The last task', { serviceId, cause }: CausedRejection): string {
  return `${task}${serviceId ? ` of ${serviceId}` : ''} was rejected: ${cause}.`;
}

/** Why a node takes no tasks, rejects plans, or does not start its tasks. Throws PoolNotFoundError, NodeNotFoundError. */
export async function explainNode(
  connection: Connection,
  name: PoolName,
  node: NodeId,
  known?: NodeDetails,
): Promise<Explanation> {
  const [details, pool] = await Promise.all([known ?? inspectNode(connection, name, node), readPool(connection, name)]);
  const [{ heardAt, quietSince }, explained, member, avoidance, stopLimits] = await Promise.all([
    readSignOfLife(connection, pool, details.profile),
    explainRejections(connection, details),
    membershipOf(connection, name, details),
    readAvoidance(connection, name, node),
    readStopLimits(connection, name, details.tasks),
  ]);
  const { account, profile, events, tasks } = details;
  const now = systemTime(connection);
  const seen: Seen = { ...details, pool, now, heardAt, explained };
  const troubles = nodeTroublesOf({
    pool,
    node: { ...profile, ...account, events },
    tasks,
    stopLimits,
    quietSince,
    avoidance,
    now,
  });
  const has = (code: NodeTrouble['code']): boolean => troubles.some((one) => one.code === code);
  const isOpen = details.schedulable && troubles.every((one) => one.tasks);
  const notes = isEndedByScaler({ ...account, labels: profile.labels })
    ? member.findings
    : [
        isOpen && { says: `Node ${node} accepts new tasks.` },
        account.status === 'initializing' && { says: `Node ${node} is initializing and accepts no tasks yet.` },
        ...member.findings,
        member.isLeaving ? tasksLeft(seen) : drain(seen),
        !has('tasks-not-started') && unstarted(seen),
        rejecting(seen),
        !has('node-silent') && heartbeat(seen),
      ];
  const findings = troubles.map((one) => ({ ...WORDS[one.code](seen, one), trouble: true }));
  const rejections = explained.map((one): ExplainedRejection => {
    const { at, code, planId, serviceId, holder } = one;
    const causeKey = [serviceId, code, holder].join(' ');
    return { at, code, planId, nodeId: details.account.nodeId, message: rejectionText('A task', one), causeKey };
  });
  const damage = damageProblems(name, details.damagedTasks ?? []).map(findingOfProblem);
  return explanationOf([...findings, ...damage, ...notes.flatMap((note) => note || [])], rejections);
}

/** A window has only codes. The result of the last plan has the words, which fit all rejections of the same cause. */
async function explainRejections(connection: Connection, { account, rejections, tasks }: NodeDetails) {
  const { nodeId } = account;
  const last = rejections.latest.at(-1);
  const record = last && (await readPlanRecord(connection, last.planId as PlanId));
  const told = record?.kind === 'ended' ? record.result.rejectedNodes.find((one) => one.nodeId === nodeId) : undefined;
  const causeOf = ({ code, holder, planId }: CountedRejection): string => {
    if (code === 'agent-rejected') return 'its agent rejected the task';
    const isSame = code === last?.code && (holder === undefined ? planId === last.planId : holder === last.holder);
    const words = isSame && told?.code === code ? told.message : '';
    if (holder === undefined) return words || `it did not fit (${code})`;
    const task = tasks.find((one) => holderOf(one) === holder);
    const what = heldClaimIn(words) ?? `what it asked for (${code})`;
    return task ? heldText(what, taskWords(task)) : `${what} was held by task ${holderName(holder)}`;
  };
  return rejections.latest.toReversed().map((one): CausedRejection => ({ ...one, cause: causeOf(one) }));
}

/** What is said of each trouble that the checks find. */
const WORDS: Readonly<Record<NodeTrouble['code'], (seen: Seen, trouble: NodeTrouble) => Finding>> = {
  'node-down': status,
  'node-disconnected': status,
  'node-unresponsive': (_seen, { nodeId, cause }) => ({
    says: `Node ${nodeId} cannot run containers because ${cause}: check Docker on that node.`,
  }),
  'node-silent': silent,
  'node-ineligible': eligibility,
  'node-avoided': ({ pool: { pool } }, { nodeId, cause }) => ({
    says: `Node ${nodeId} is avoided: ${cause}.`,
    next: [`berth events --node ${nodeId} --pool ${pool}`],
  }),
  'tasks-not-started': (seen, { tasks = [] }) => notStarted(seen, tasks),
  'tasks-not-stopped': ({ pool: { pool } }, { nodeId, cause, tasks = [] }) => ({
    says: `Node ${nodeId} did not stop ${listed(tasks)}, although ${cause}: check its agent's log.`,
    next: tasks.slice(0, 1).map(({ taskId }) => `berth task show ${taskId} --pool ${pool}`),
  }),
};

function status({ account: { status: value, agent }, pool: { pool } }: Seen, { nodeId, cause }: NodeTrouble): Finding {
  const outlook = agent?.silence?.was === 'ready' ? ' It recovers when its agent reports again.' : '';
  const says = `Node ${nodeId} is ${value} and accepts no new tasks: ${cause}.${outlook}`;
  return { says, next: [`berth node show ${nodeId} --pool ${pool}`] };
}

function eligibility({ account: { nodeId, eligibleAt }, events, pool: { pool }, explained, now }: Seen): Finding {
  const event = lastIneligibilityIn(events);
  const count = event?.rejections && `${event.rejections.count} times in ${event.rejections.seconds} seconds`;
  const when = event ? `, ${ageText(now - event.at)} ago` : '';
  const cause = count
    ? `, because plans for it were rejected ${count}`
    : event
      ? ', because someone made it ineligible'
      : '';
  const last = count && explained[0] ? ` ${rejectionText('The last task', explained[0])}` : '';
  const end = eligibleAt === undefined ? '' : ` It becomes eligible again in ${ageText(eligibleAt - now)}.`;
  const advice = count ? ' Fix the cause, or the next plans will be rejected too.' : '';
  const says = `Node ${nodeId} is ineligible${cause}${when}.${last}${advice}${end}`;
  const restore = [`berth node eligibility ${nodeId} eligible --pool ${pool}`];
  if (!count) return { says, next: restore };
  return { says, next: [`berth node show ${nodeId} --pool ${pool}`, ...restore] };
}

function drain({ account: { nodeId, drain: isDraining }, tasks, pool: { pool } }: Seen): Finding | undefined {
  if (!isDraining) return undefined;
  const left = tasks.length === 0 ? 'No task is left on it' : `It still has ${listed(tasks)}`;
  const says = `Node ${nodeId} is draining and accepts no new tasks. ${left}.`;
  return { says, next: [`berth node drain ${nodeId} off --pool ${pool}`] };
}

function tasksLeft({ tasks }: Seen): Finding | undefined {
  return tasks.length === 0 ? undefined : { says: `It still has ${listed(tasks)}.` };
}

/** Tasks that are due to start, and are not late yet. */
function unstarted(seen: Seen): Finding | undefined {
  const due = seen.tasks.filter((task) => isLive(task) && startDueAt(task) <= Math.max(seen.now, task.createdAt));
  const waiting = due.filter(
    (task) =>
      task.desiredState !== 'ready' && compareStates(task.state, 'running') < 0 && !mayWaitForStop(task, seen.tasks),
  );
  return waiting.length === 0 ? undefined : notStarted(seen, waiting);
}

function notStarted({ account: { nodeId }, now }: Seen, waiting: readonly Task[]): Finding {
  const age = ageText(now - waiting.reduce((oldest, { createdAt }) => Math.min(oldest, createdAt), now as number));
  const isUnseen = waiting.every(({ state }) => state === 'assigned');
  const hint = isUnseen ? " No agent has accepted any: check that the node's agent is running." : '';
  const says = `Node ${nodeId} has not started ${listed(waiting)}. The oldest was placed ${age} ago.${hint}`;
  return { says };
}

function rejecting({ rejections, schedulable, pool, explained }: Seen): Finding | undefined {
  const { times, threshold, windowSeconds, enabled } = rejections;
  if (!schedulable) return undefined;
  if (!enabled) return { says: "Its rejections are not counted: the pool's rejection tracker is off." };
  const races = pool.countRaces ? '' : ' Rejections caused by competing plans are not counted.';
  const counted = `${countedNoun(times.length, 'rejection')} in the last ${windowSeconds} s; ${threshold} make it ineligible.`;
  const last = times.length > 0 && explained[0] ? ` ${rejectionText('The last task', explained[0])}` : '';
  return { says: `It has ${counted}${races}${last}` };
}

function heartbeat(seen: Seen): Finding {
  const { pool } = seen.pool;
  if (hasHeartbeats(seen.pool)) return { says: `${heardText(seen)}.` };
  const says =
    seen.heardAt === undefined
      ? `Heartbeats are off in pool ${pool}, so Berth does not notice if the agent of this node dies.`
      : `${heardText(seen)}. Heartbeats are off in pool ${pool}, so Berth reports a silent agent, but does not mark its node or move its tasks.`;
  return { says, next: [heartbeatsCommand(pool)] };
}

function silent(seen: Seen, { nodeId, cause }: NodeTrouble): Finding {
  const { pool, settings } = seen.pool;
  if (!hasHeartbeats(seen.pool)) {
    // Turning heartbeats on is no cure: it marks the nodes of agents that send none, and no node of a pool that is all silent.
    return {
      says: `Node ${nodeId} is silent: ${cause}. Heartbeats are off in pool ${pool}, so Berth does not mark the node or move its tasks. Check that its agent is running and can reach the queue. If its machine is gone, remove the node, which orphans its tasks.`,
      next: [`berth node list --pool ${pool}`, `berth node remove ${nodeId} --force --pool ${pool}`],
    };
  }
  const says = `${heardText(seen)}, and one is due every ${settings.heartbeatSeconds} s: check that its agent is running. Berth does not mark nodes while more of them are silent than --max-lost allows.`;
  return { says, next: [`berth node list --pool ${pool}`] };
}

function heardText({ account, heardAt, now }: Seen): string {
  if (heardAt === undefined) return 'Its agent has sent no heartbeat yet';
  return `The last heartbeat of node ${account.nodeId} arrived ${ageText(now - heardAt)} ago`;
}

/** `4 tasks: web#1 (assigned), web#2 (assigned), db#1 (preparing) and 1 more`. */
function listed(tasks: readonly Task[]): string {
  const names = tasks.slice(0, NAMED).map((task) => `${slotNameOf(task)} (${task.state})`);
  const more = tasks.length > NAMED ? ` and ${tasks.length - NAMED} more` : '';
  return `${countedNoun(tasks.length, 'task')}: ${names.join(', ')}${more}`;
}
