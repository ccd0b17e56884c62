import { groupBy } from '../../../group-by.ts';
import { isId, type PoolName, type ServiceId } from '../../../ids.ts';
import type { Pool } from '../../../model/pool.ts';
import { NODE_REJECTION_CODES, PLAN_REJECTION_CODES } from '../../../model/rejection-codes.ts';
import type { ServiceStatus } from '../../../model/service-status.ts';
import { isLive, NO_SERVICE, placeOfSlot, slotKeyOfName, slotNameOf, type Task } from '../../../model/task.ts';
import { InvalidInputError, shown } from '../../../schema.ts';
import { EVENTS } from '../../../settings/stored-events.ts';
import { queryPartition } from '../../../store/pages.ts';
import { ageText, countedNoun, shellWord } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import { AGENTS_CLUSTER_ID } from '../../agent-groups/read.ts';
import type { Connection } from '../../connection.ts';
import type { Scheduled } from '../../services/apply.ts';
import { serviceStatus } from '../../services/status.ts';
import { readDefinition, unlessSchedulerUnreadable } from '../../stored/definitions.ts';
import { tasksIn } from '../../stored/node-tasks.ts';
import { readPool } from '../../stored/pools.ts';
import { retrying } from '../../stored/retrying.ts';
import { systemTime } from '../../system-time.ts';
import type { ExplainedRejection, Explanation } from '../answers.ts';
import { isStartOverdue } from '../checks/late-tasks.ts';
import { isServiceTroubled } from '../checks/service-checks.ts';
import { readUnfinishedReleases, unfinishedReleaseProblem } from '../checks/stack-checks.ts';
import { readEvents } from '../events/events.ts';
import { NO_REJECTIONS, unlessNoHistory } from '../events/events-table.ts';
import { withHolders } from '../inventory/holders.ts';
import { nodesUpIn } from '../inventory/node-summary.ts';
import { nodeItems, readDescribedNodes } from '../inventory/nodes.ts';
import { presentOf, removalTextOf, standingOfTask } from '../inventory/service-summary.ts';
import { newestFirst } from '../inventory/task-items.ts';
import { type UnplacedSlot, unplacedSlots } from '../inventory/unplaced.ts';
import { stalledProblems } from '../status/pool-problems.ts';
import { explanationOf, type Finding, findingOfProblem } from './finding.ts';
import { lastFailureOf } from './last-failure.ts';
import { groupFindings } from './why-group.ts';

/** Most rejections, and most slots with a sentence, of one answer. */
const MOST = 10;

interface Subject {
  readonly pool: PoolName;
  readonly serviceId: ServiceId;
  /** Undefined for the whole service. */
  readonly slot: string | undefined;
}

export interface ServiceExplanation {
  readonly explanation: Explanation;
  /** False if Berth has no definition, no task and no rejection of it. */
  readonly known: boolean;
}

/** Why a service or a slot does not run, whoever places it. A name that no service has may be an agent group's. Throws PoolNotFoundError. */
export async function explainService(client: Scheduled, pool: PoolName, name: string): Promise<ServiceExplanation> {
  const subject = subjectOf(pool, name);
  const { serviceId } = subject;
  const stored = await readPool(client.connection, pool);
  const heldBack = await heldBackFindings(client.connection, subject);
  if (serviceId === NO_SERVICE || !(await isScheduled(client.connection, subject))) {
    const ofTasks = await ofWorker(client, stored, subject);
    if (!ofTasks.known && heldBack.length > 0) return { explanation: explanationOf(heldBack, []), known: true };
    const ofGroup = ofTasks.known ? undefined : await groupFindings(client.connection, pool, name);
    return ofGroup
      ? { explanation: explanationOf(ofGroup, []), known: true }
      : withLastFailure(client.connection, subject, ofTasks);
  }
  const status = await serviceStatus(client, { pool, serviceId });
  const stalled = stalledProblems(pool, [status], systemTime(client.connection)).map(findingOfProblem);
  const warnings = (status.warnings ?? []).map((says) => ({ says }));
  const answer = {
    explanation: explanationOf([...stalled, ...ofScheduler(status, subject), ...heldBack, ...warnings], []),
    known: true,
  };
  return status.condition === 'blocked' ? answer : withLastFailure(client.connection, subject, answer);
}

async function heldBackFindings(connection: Connection, { pool, serviceId }: Subject): Promise<Finding[]> {
  const releases = await readUnfinishedReleases(connection, pool).catch(
    unlessSchedulerUnreadable(connection, 'unfinished releases could not be read'),
  );
  return (releases ?? [])
    .filter(({ notApplied }) => notApplied.includes(serviceId))
    .map((release) => findingOfProblem(unfinishedReleaseProblem(pool, release)));
}

async function withLastFailure(
  connection: Connection,
  { pool, serviceId, slot }: Subject,
  { explanation, known }: ServiceExplanation,
): Promise<ServiceExplanation> {
  const isWanted = known && !explanation.well && serviceId !== NO_SERVICE;
  const lastFailure = isWanted ? await lastFailureOf(connection, pool, slot ?? serviceId) : undefined;
  return { explanation: { ...explanation, ...(lastFailure && { lastFailure }) }, known };
}

function subjectOf(pool: PoolName, name: string): Subject {
  if (isId(name)) return { pool, serviceId: name as ServiceId, slot: undefined };
  const place = typeof name === 'string' ? placeOfSlot(slotKeyOfName(pool, name)) : undefined;
  if (place) return { pool, serviceId: place.serviceId, slot: slotNameOf(place as Parameters<typeof slotNameOf>[0]) };
  const message = `expected a service, service#number, or service@node for a global service, got ${shown(name)}`;
  throw new InvalidInputError('the service or slot', [{ path: '', message }]);
}

async function isScheduled(connection: Connection, { pool, serviceId }: Subject): Promise<boolean> {
  const ifUnreadable = unlessSchedulerUnreadable(connection, 'it is not known whether the scheduler runs the service');
  return (await readDefinition(connection, { pool, serviceId }).catch(ifUnreadable)) !== undefined;
}

function ofScheduler(status: ServiceStatus, subject: Subject): Finding[] {
  const { condition, summary, causeSlot, slots, desired, machines } = status;
  const { pool, serviceId, slot } = subject;
  const trouble = isServiceTroubled(status);
  const events = `berth events --since 12h --pool ${pool} --service ${serviceId}`;
  const logs = `berth logs ${shellWord(slot ?? serviceId)} --pool ${pool}`;
  // A task that finds no node leaves no event, and no output.
  const isBlocked = condition === 'blocked';
  const ofRoom = machines ? `berth scaler status --cluster ${AGENTS_CLUSTER_ID}` : `berth node list --pool ${pool}`;
  const next = [`berth service show ${serviceId} --pool ${pool}`, ...(isBlocked ? [ofRoom] : [events, logs])];
  if (condition === 'paused') next.push(`berth service rollback ${serviceId} --pool ${pool} --dry-run`);
  if (slot === undefined) {
    const told = slots.find((one) => one.slot === causeSlot)?.reason;
    const waiting = slots.filter(({ reason }) => reason !== undefined && reason !== told);
    const others = [...groupBy(waiting, ({ reason }) => reason)].map(([reason, same]) => ({
      says: `${same[0]?.slot}${same.length > 1 ? ` and ${same.length - 1} more` : ''}: ${reason}`,
    }));
    return [
      { says: `${serviceId} is ${condition}: ${summary}`, trouble, next: trouble ? next : [] },
      ...others.slice(0, MOST),
    ];
  }
  const own = slots.find((one) => one.slot === slot);
  if (!own)
    return [{ says: `${serviceId} has no slot ${slot}: it should have ${countedNoun(desired, 'slot')}.`, next }];
  const outlook = machines ? [{ says: machines.message }] : [];
  if (own.reason !== undefined) return [{ says: `${slot}: ${own.reason}`, trouble, next }, ...outlook];
  return [{ says: own.task ? `${slot} is ${own.task.state} on node ${own.task.nodeId}.` : `${slot} is complete.` }];
}

async function ofWorker(client: Scheduled, stored: Pool, subject: Subject): Promise<ServiceExplanation> {
  const { connection } = client;
  const { pool, serviceId, slot } = subject;
  const [tasks, open, rejections] = await Promise.all([
    tasksOf(client, subject),
    unlessNoHistory(connection, () => unplacedSlots(connection, pool, serviceId)),
    unlessNoHistory(connection, () => rejectionsOf(connection, subject)),
  ]);
  const nodes = tasks.some(isLive)
    ? await readDescribedNodes(connection, await nodeItems(connection), stored)
    : undefined;
  const nodesUp = nodes && nodesUpIn(nodes.nodes);
  const now = systemTime(connection);
  const unplaced = (open ?? []).filter((one) => slot === undefined || one.slot === slot);
  const bySlot = [...groupBy(tasks, slotNameOf)].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
  const ofSlots = bySlot.map(([, own]) => ofSlot(own, nodesUp, now));
  const troubles = [...unplaced.map((one) => ofUnplaced(pool, one, now)), ...ofSlots.filter(({ trouble }) => trouble)];
  const findings = troubles.slice(0, MOST);
  if (troubles.length > MOST)
    findings.push({ says: `The same applies to ${countedNoun(troubles.length - MOST, 'more slot')}.` });
  const [latest] = rejections ?? [];
  const name = slot ?? serviceId;
  if (slot !== undefined) findings.push(...ofSlots.filter(({ trouble }) => !trouble));
  else if (tasks.length > 0) {
    const running = new Set(
      tasks.filter((task) => standingOfTask({ nodesUp, now }, task).kind === 'running').map(slotNameOf),
    ).size;
    const origin = removalTextOf(tasks) ?? 'Your own worker places it.';
    findings.push({
      says: `${name} runs in ${running} of ${countedNoun(bySlot.length, 'slot')}. ${origin}`,
    });
  }
  if (tasks.length === 0 && unplaced.length === 0) {
    const last = latest
      ? `The last plan for it was rejected ${ageText(now - latest.at)} ago: ${latest.message}`
      : undefined;
    const none = `Berth has no record of a plan for it${open ? ' that was rejected in the last day' : ''}: check that your worker is running and sends one.`;
    findings.push({ says: `${name} has no task. ${last ?? none}`, trouble: true, next: ['berth status'] });
  }
  if (!open) findings.push({ says: NO_REJECTIONS });
  const known = tasks.length + unplaced.length > 0 || latest !== undefined;
  return { explanation: explanationOf(findings, newestOf(rejections ?? [], unplaced)), known };
}

async function tasksOf(
  { connection, worker }: Scheduled,
  { pool, serviceId, slot }: Subject,
): Promise<readonly Task[]> {
  if (slot === undefined) return (await worker.tasksByService(pool, serviceId)).tasks;
  const key = ['slotKey', slotKeyOfName(pool, slot)] as const;
  return tasksIn(await retrying(() => queryPartition(connection, connection.tables.tasks, key)));
}

async function rejectionsOf(connection: Connection, { pool, serviceId, slot }: Subject): Promise<ExplainedRejection[]> {
  const since = Math.max(0, systemTime(connection) - EVENTS.unplacedSeconds * 1000);
  const query = { since, pool, service: slot ?? serviceId, kinds: ['placement-rejected'], limit: 10 * MOST } as const;
  const { events } = await readEvents(connection, query);
  const rejections = events
    .toReversed()
    .flatMap(({ at, code, planId, nodeId, slot: own, message }) =>
      code && planId && nodeId && own ? [{ at, code, planId, nodeId, slot: own, message }] : [],
    );
  return withHolders(connection, pool, rejections.slice(0, MOST));
}

/** In a storm the latest rejection of a slot may have no event. */
function newestOf(told: readonly ExplainedRejection[], unplaced: readonly UnplacedSlot[]): ExplainedRejection[] {
  const all = [...told, ...unplaced.map(({ rejection }) => rejection)];
  const once = new Map(all.map((one) => [`${one.planId} ${one.slot}`, one]));
  return [...once.values()]
    .sort((a, b) => b.at - a.at)
    .slice(0, MOST)
    .map(withCauseKey);
}

/** Any other code names an exhausted resource. */
const RULES: readonly string[] = [...NODE_REJECTION_CODES, ...PLAN_REJECTION_CODES];

/** The message of a shortage has amounts, which change from plan to plan. */
function withCauseKey(rejection: ExplainedRejection): ExplainedRejection {
  const { code, slot, nodeId } = rejection;
  const isShortage = code === 'max-tasks' || !RULES.includes(code);
  return isShortage ? { ...rejection, causeKey: [slot, nodeId, code].join(' ') } : rejection;
}

function ofUnplaced(
  pool: PoolName,
  { rejection: { message, at, planId, nodeId } }: UnplacedSlot,
  now: EpochMs,
): Finding {
  const says = `${message} That was ${ageText(now - at)} ago. This is shown until your worker places the slot, the service is removed, or a day has passed.`;
  return { says, trouble: true, next: [`berth plan show ${planId}`, `berth why ${nodeId} --pool ${pool}`] };
}

/** A slot stands as its newest live task does, or else as its newest one. */
function ofSlot(tasks: readonly Task[], nodesUp: ReadonlySet<string> | undefined, now: EpochMs): Finding {
  const task = presentOf(tasks.toSorted(newestFirst)) as Task;
  const { pool, nodeId, state, taskId, message, desiredState } = task;
  const slot = slotNameOf(task);
  const { kind: condition, reason } = standingOfTask({ nodesUp, now }, task);
  const trouble = isServiceTroubled({ condition });
  if (trouble && isLive(task))
    return { says: `${slot}: ${reason}`, trouble, next: [`berth why ${nodeId} --pool ${pool}`] };
  if (isStartOverdue(task, now)) {
    const says = `${slot} was placed on node ${nodeId} ${ageText(now - task.createdAt)} ago, but has not started: it is ${state}.`;
    return { says, trouble: true, next: [`berth why ${nodeId} --pool ${pool}`] };
  }
  const isWanted = desiredState !== 'shutdown' && desiredState !== 'remove';
  const stands = `${slot} is ${state} on node ${nodeId}, for ${ageText(now - task.appliedAt)}`;
  if (isWanted && ['failed', 'rejected', 'orphaned'].includes(state)) {
    const says = `${slot} is not running: its task ${taskId} ended as ${state} on node ${nodeId} ${ageText(now - task.appliedAt)} ago${message ? ` (${message})` : ''}, and no plan has replaced it.`;
    return { says, trouble, next: [`berth task history '${slot}' --pool ${pool}`] };
  }
  return { says: `${stands}${isWanted ? '' : '; a plan has stopped it'}.` };
}
