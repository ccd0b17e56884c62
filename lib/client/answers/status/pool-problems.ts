import { groupBy } from '../../../group-by.ts';
import { isSchedulable } from '../../../model/account.ts';
import { lastIneligibilityIn } from '../../../model/eligibility-events.ts';
import { hasHeartbeats, type Pool } from '../../../model/pool.ts';
import type { ServiceStatus } from '../../../model/service-status.ts';
import { expectsHeartbeats } from '../../../model/signs-of-life.ts';
import type { Task } from '../../../model/task.ts';
import { poolSilence } from '../../../task-reporter/silence.ts';
import { ageText, countedNoun, listed, shellWord } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { StoredTaskKey } from '../../stored/node-tasks.ts';
import type { ServiceSummary, StatusProblem } from '../answers.ts';
import type { StopLimits } from '../checks/late-tasks.ts';
import { NODE_TROUBLE_CODES, type NodeTrouble, nodeTroublesOf } from '../checks/node-checks.ts';
import { isServiceStalled, isServiceTroubled } from '../checks/service-checks.ts';
import type { Avoidance } from '../inventory/avoided-nodes.ts';
import { type HeardNodes, type PoolNodes, quietSinceOf } from '../inventory/node-summary.ts';

/** The problems of a pool, with those that the checks find in its nodes and services. */

/** Problems of one kind that get a line each. More are folded into one. */
const ALIKE = 3;

/** Milliseconds after which an open plan is stuck. A plan of the largest size takes seconds. */
const OPEN_PLAN_MS = 120_000;

function berth(...words: string[]): string {
  return `berth ${words.map(shellWord).join(' ')}`;
}

function sinceOf(since: EpochMs | undefined): Pick<StatusProblem, 'since'> {
  return since === undefined ? {} : { since };
}

/** A problem for each of a few nodes that have the same trouble, or one for all. */
function ofNodes(seen: HeardNodes, troubles: readonly NodeTrouble[], now: EpochMs): StatusProblem[] {
  const [first] = troubles;
  if (!first) return [];
  if (first.tasks) return ofLateTasks(seen, troubles);
  const [{ pool }, { code }] = [seen.pool, first];
  const what = code.slice('node-'.length);
  const effect = code === 'node-silent' ? `. ${silenceEffect(seen, now)}` : '';
  if (troubles.length <= ALIKE) {
    return troubles.map(({ nodeId, cause, since }) => ({
      code,
      subject: { kind: 'node', pool, nodeId },
      message: `Node ${nodeId} of pool ${pool} is ${what}: ${cause}${effect}.`,
      next: berth('why', nodeId, '--pool', pool),
      cause: `It is ${what}: ${cause}${effect}.`,
      ...sinceOf(since),
    }));
  }
  const names = listed(
    troubles.map(({ nodeId }) => nodeId),
    ALIKE,
  );
  const message = `${troubles.length} nodes of pool ${pool} are ${what}: ${names}. Of ${first.nodeId}: ${first.cause}${effect}.`;
  return [{ code, subject: { kind: 'pool', pool }, message, next: berth('node', 'list', '--pool', pool) }];
}

/** Explains why a silent node keeps its status: heartbeats are off, too many nodes are silent, or no check has marked it yet. */
function silenceEffect(seen: HeardNodes, now: EpochMs): string {
  const { pool, nodes, awaited } = seen;
  if (!hasHeartbeats(pool)) {
    return 'Heartbeats are off in this pool, so Berth does not mark the node or move its tasks: start its agent, or remove the node if its machine is gone';
  }
  const all = nodes.map((account) => ({
    account,
    heardAt: quietSinceOf(seen, account.nodeId),
    assumed: awaited.has(account.nodeId),
  }));
  return poolSilence(pool, all, now)
    ? 'More nodes are silent than --max-lost allows, so Berth is not marking nodes or moving tasks: check the agents and their connection to the queue'
    : 'Berth has not marked it disconnected yet';
}

function ofLateTasks({ pool: stored, nodes }: PoolNodes, troubles: readonly NodeTrouble[]): StatusProblem[] {
  const { pool } = stored;
  const isFolded = troubles.length > ALIKE;
  const oldestFirst = troubles.toSorted((a, b) => (a.since ?? 0) - (b.since ?? 0));
  return oldestFirst.slice(0, isFolded ? 1 : ALIKE).map(({ code, nodeId, cause, since, tasks = [] }) => {
    const verb = code === 'tasks-not-started' ? 'start' : 'stop';
    const count = (isFolded ? troubles.flatMap((one) => one.tasks ?? []) : tasks).length;
    const node = nodes.find((one) => one.nodeId === nodeId);
    const unheard = expectsHeartbeats(stored, node)
      ? ''
      : ' Heartbeats are off in this pool, so a failed agent is not detected.';
    const where = isFolded ? `${troubles.length} nodes` : `node ${nodeId}`;
    const next = verb === 'stop' && tasks[0] ? ['task', 'show', tasks[0].taskId] : ['why', nodeId];
    return {
      code,
      subject: isFolded ? { kind: 'pool', pool } : { kind: 'node', pool, nodeId },
      message: `${countedNoun(count, 'task')} on ${where} of pool ${pool} did not ${verb}: ${cause}.${unheard}`,
      next: berth(...next, '--pool', pool),
      ...sinceOf(since),
    };
  });
}

export function openPlanProblems({ pool, open }: Pick<Pool, 'pool' | 'open'>, now: EpochMs): StatusProblem[] {
  if (!open || now - open.openedAt <= OPEN_PLAN_MS) return [];
  const message = `Plan ${open.planId} has been open for ${ageText(now - open.openedAt)}, and all other plans of pool ${pool} are waiting for it.`;
  const next = berth('plan', 'resume', '--pool', pool);
  return [{ code: 'plan-stuck', subject: { kind: 'pool', pool }, message, next, since: open.openedAt }];
}

/** A pool without nodes, or whose nodes all leave, may be meant so. A service that waits for one is a problem of its own. */
export function unschedulableProblems({ pool: { pool }, nodes }: PoolNodes): StatusProblem[] {
  if (nodes.every(({ drain }) => drain) || nodes.some(isSchedulable)) return [];
  const [message, next] = [`No node of pool ${pool} accepts new tasks.`, berth('node', 'list', '--pool', pool)];
  return [{ code: 'pool-unschedulable', subject: { kind: 'pool', pool }, message, next }];
}

/** True if a node that could take tasks is ineligible because of rejections, and not at the request of an operator. */
export function hasNodeClosedByTracker({ nodes }: PoolNodes): boolean {
  return nodes.some(
    (node) =>
      node.eligibility === 'ineligible' &&
      isSchedulable({ ...node, eligibility: 'eligible' }) &&
      lastIneligibilityIn(node.events)?.rejections !== undefined,
  );
}

export function damageProblems(pool: string, damaged: readonly StoredTaskKey[]): StatusProblem[] {
  const ids = damaged.filter(({ slotKey }) => slotKey.split(/[#@]/)[0] === pool).map(({ taskId }) => taskId);
  if (ids.length === 0) return [];
  const message = `Pool ${pool} has damaged tasks, which may still be running: ${listed(ids.sort(), ALIKE)}.`;
  return [{ code: 'task-damaged', subject: { kind: 'pool', pool }, message, next: berth('audit', '--pool', pool) }];
}

interface SchedulerFacts {
  readonly avoidances?: ReadonlyMap<string, Avoidance>;
  readonly stopLimits?: StopLimits | undefined;
}

/** `tasks` may include those of other pools. */
export function nodeProblems(
  seen: HeardNodes,
  now: EpochMs,
  tasks: readonly Task[] = [],
  { avoidances, stopLimits }: SchedulerFacts = {},
): StatusProblem[] {
  const {
    pool: { pool },
    nodes,
    damaged,
  } = seen;
  const ofPool = (code: string, message: string, ...next: string[]): StatusProblem => ({
    code,
    subject: { kind: 'pool', pool },
    message,
    next: berth(...next, '--pool', pool),
  });
  const problems = [...openPlanProblems(seen.pool, now), ...unschedulableProblems(seen)];
  if (damaged.length > 0) {
    const message = `Pool ${pool} has damaged accounts, which no plan can use: ${listed(damaged, ALIKE)}.`;
    problems.push(ofPool('node-damaged', message, 'audit'));
  }
  const byNode = groupBy(
    tasks.filter((task) => task.pool === pool),
    ({ nodeId }) => nodeId,
  );
  const troubles = nodes.flatMap((node) => {
    const { nodeId } = node;
    const quietSince = quietSinceOf(seen, nodeId);
    const avoidance = avoidances?.get(nodeId);
    return nodeTroublesOf({
      pool: seen.pool,
      node,
      tasks: byNode.get(nodeId) ?? [],
      stopLimits,
      quietSince,
      avoidance,
      now,
    });
  });
  const byCode = groupBy(troubles, ({ code }) => code);
  return [...problems, ...NODE_TROUBLE_CODES.flatMap((code) => ofNodes(seen, byCode.get(code) ?? [], now))];
}

/** Services whose change the scheduler has not even seen have one cause between them. */
export function stalledProblems(
  pool: string,
  services: readonly (ServiceSummary | ServiceStatus)[],
  now: EpochMs,
): StatusProblem[] {
  const stalled = services.filter((service) => isServiceStalled(service, now));
  if (stalled.length === 0) return [];
  const since = Math.min(...stalled.map((one) => one.since ?? now)) as EpochMs;
  const names = listed(
    stalled.map(({ serviceId }) => serviceId),
    ALIKE,
  );
  const message = `The scheduler has not acted on a change in pool ${pool} for ${ageText(now - since)}: ${names}.`;
  return [{ code: 'scheduler-stalled', subject: { kind: 'pool', pool }, message, next: berth('doctor'), since }];
}

/** The summary of a rollout names the condition by itself. */
const CONDITION_WORDS: ReadonlyMap<string, string> = new Map([
  ['blocked', ' is blocked'],
  ['failing', ' is failing'],
  ['unknown', ' has replicas whose state is unknown'],
]);

/** Services that get a line each, of one pool. */
const SERVICES_NAMED = 10;

/** An outage is a problem of its own, beside the update that was paused or rolled back. */
function withOutage(service: ServiceSummary): ServiceSummary[] {
  if (!service.outage) return [service];
  const { since: _ofUpdate, outage, ...rest } = service;
  const { cause, ...trouble } = outage;
  return [{ ...rest, ...trouble, summary: `${service.running} of ${service.desired} running. ${cause}` }, service];
}

export function serviceProblems(pool: string, services: readonly ServiceSummary[], now: EpochMs): StatusProblem[] {
  const troubled = services.filter(isServiceTroubled);
  const named = troubled.slice(0, SERVICES_NAMED).flatMap(withOutage);
  const problems = named.map((service): StatusProblem => {
    const { serviceId, condition, summary, remark, placedBy, since } = service;
    const isRejected = placedBy === 'worker' && condition === 'blocked';
    // The cause of a rejection may be gone by now. Only the next plan of the worker shows that.
    const cause = isRejected
      ? `A placement was rejected ${ageText(now - (since ?? now))} ago, and the worker has not placed the slot since. The answer at that time was: ${remark}`
      : summary;
    return {
      code: isRejected ? 'placement-rejected' : `service-${condition}`,
      subject: { kind: 'service', pool, serviceId },
      message: `Service ${serviceId} of pool ${pool}${isRejected ? '' : (CONDITION_WORDS.get(condition) ?? '')}: ${cause}`,
      next: berth('why', serviceId, '--pool', pool),
      cause,
      ...sinceOf(since),
    };
  });
  const others = troubled.slice(SERVICES_NAMED).map(({ serviceId }) => serviceId);
  if (others.length === 0) return problems;
  const message = `More services of pool ${pool} have problems: ${listed(others, ALIKE)}.`;
  const next = berth('service', 'list', '--pool', pool);
  return [...problems, { code: 'services-troubled', subject: { kind: 'pool', pool }, message, next }];
}
