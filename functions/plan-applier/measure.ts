import { Metrics, MetricUnit } from '@aws-lambda-powertools/metrics';
import type { PlanResult } from '../../lib/model/result.ts';
import { type ApplyResult, OutOfTimeError } from '../../lib/plan-applier/apply-plans.ts';
import type { PlanOutcome } from '../../lib/plan-applier/decision.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import { causeInThisFunction, isMinimalMonitoring, publishAlarmMetric } from '../alarm.ts';
import { publishRedeliveryMetrics, type RedeliveryReason, redeliveryReasonOf } from '../returned.ts';

/** The maximum number of rejections that one metrics line lists. They are searchable properties, not dimensions. */
const MAX_LISTED_REJECTIONS = 100;

let shared: Metrics | undefined;

/**
 * Returns the one Metrics instance, as creating one takes 2% of a batch's CPU time. Fill and publish it synchronously.
 */
function sharedMetrics(): Metrics {
  shared ??= new Metrics({ serviceName: 'plan-applier' });
  return shared;
}

/** The plans that got their results in this invocation. */
export function newOutcomes({ resumed, decided }: ApplyResult): PlanOutcome[] {
  return [...resumed, ...decided.filter(({ stored }) => !stored)];
}

/**
 * Nodes that an earlier delivery of the same message has made ineligible. The message came again, so that invocation may
 * have died before it could say so. It is better to report such a node twice than never.
 */
export function redeliveredIneligibleNodes({ decided }: ApplyResult) {
  return decided
    .filter(({ stored, differs, delivery }) => stored && !differs && delivery.redelivered)
    .flatMap(({ result: { pool, planId, ineligibleNodes } }) =>
      ineligibleNodes.map((nodeId) => ({ pool, nodeId, planId })),
    );
}

/** The metrics of one pool in one invocation. */
export class PoolMetrics {
  readonly #pool: string;
  readonly #plans = new Map<PlanResult['status'], number>();
  readonly #rejections: { node: string; code: string }[] = [];
  #rejected = 0;
  #madeIneligible = 0;
  #sparedByRateLimit = 0;
  #quarantined = 0;
  #score: number | undefined;
  /** True if the pool is known to exist, because its item was read or a plan was committed to it. */
  #exists = false;
  /** True after a quarantined message or a result without a pool, so the message group may not be a real pool. */
  #mayNotExist = false;

  constructor(pool: string) {
    this.#pool = pool;
  }

  applied(applied: ApplyResult): void {
    if (applied.pool) this.#exists = true;
    for (const outcome of newOutcomes(applied)) this.#count(outcome);
    this.#madeIneligible += redeliveredIneligibleNodes(applied).length;
  }

  #count({ result, marked, withheld }: PlanOutcome): void {
    this.#madeIneligible += marked.length;
    this.#sparedByRateLimit += withheld.length;
    for (const { score } of [...marked, ...withheld]) this.score(score);
    if (result.index > 0) this.#exists = true;
    else this.#mayNotExist = true;
    this.#plans.set(result.status, (this.#plans.get(result.status) ?? 0) + 1);
    this.#rejected += result.rejectedNodes.length;
    for (const { nodeId, code } of result.rejectedNodes.slice(0, MAX_LISTED_REJECTIONS - this.#rejections.length)) {
      this.#rejections.push({ node: nodeId, code });
    }
  }

  /** Records a node's number of recent rejections. The pool's highest is published as `plan.node_score`. */
  score(score: number): void {
    this.#score = Math.max(this.#score ?? 0, score);
  }

  quarantined(): void {
    this.#quarantined++;
    this.#mayNotExist = true;
  }

  /** Writes one line in embedded metric format. The pool is the only dimension: never a node, a plan or a code. */
  publish(): void {
    const metrics = sharedMetrics();
    // A sender can choose any message group id. Unknown ones share the dimension `none`, to bound the number of
    // metrics.
    const pool = this.#exists || !this.#mayNotExist ? this.#pool : 'none';
    for (const [status, count] of this.#plans) metrics.addMetric(`plan.${status}`, MetricUnit.Count, count);
    const counts = {
      'plan.node_rejected': this.#rejected,
      'plan.node_marked_ineligible': this.#madeIneligible,
      'plan.node_mark_withheld': this.#sparedByRateLimit,
      'plan.quarantined': this.#quarantined,
    };
    for (const [name, value] of Object.entries(counts)) if (value > 0) metrics.addMetric(name, MetricUnit.Count, value);
    if (this.#score !== undefined) metrics.addMetric('plan.node_score', MetricUnit.Count, this.#score);
    if (this.#rejections.length > 0) metrics.addMetadata('rejections', JSON.stringify(this.#rejections));
    if (!metrics.hasStoredMetrics()) return;
    metrics.addDimension('pool', pool);
    if (pool !== this.#pool) metrics.addMetadata('group', this.#pool);
    metrics.publishStoredMetrics();
  }
}

/** The metrics of one invocation for all pools. They have no pool as a dimension, so that an alarm can be set on them. */
export class InvocationMetrics {
  readonly #returned: RedeliveryReason[] = [];
  #unsentEvents = 0;
  #overdueEvents = 0;
  #openSeconds: number | undefined;

  /** Counts `messages` that go back to the queue because of `error`. */
  countReturned(error: Error, messages: number): void {
    const reason = planRedeliveryReason(error);
    for (let count = 0; count < messages; count++) this.#returned.push(reason);
  }

  /** Counts events that were not sent, because the bus did not accept them or sending is paused. */
  countUnsentEvents(events: number): void {
    this.#unsentEvents += events;
  }

  /** Counts events that EventBridge did not accept even in the scheduled retry. */
  countOverdueEvents(events: number): void {
    this.#overdueEvents += events;
    this.countUnsentEvents(events);
  }

  /** Notes for how long the oldest open plan has been open; 0 if none is. */
  recordOpenPlanAge(seconds: number): void {
    if (seconds > 0 || !isMinimalMonitoring()) this.#openSeconds = seconds;
  }

  publish(): void {
    publishRedeliveryMetrics('plan-applier', this.#returned);
    if (this.#unsentEvents === 0 && this.#openSeconds === undefined) return;
    const metrics = sharedMetrics();
    if (this.#openSeconds !== undefined) metrics.addMetric('plan.open_seconds', MetricUnit.Seconds, this.#openSeconds);
    if (this.#unsentEvents > 0) metrics.addMetric('plan.events_unsent', MetricUnit.Count, this.#unsentEvents);
    if (this.#overdueEvents > 0) metrics.addMetric('plan.events_overdue', MetricUnit.Count, this.#overdueEvents);
    metrics.publishStoredMetrics();
    if (this.#overdueEvents > 0)
      publishAlarmMetric('NeedsAttention', APPLIER.upkeepMinutes, [
        causeInThisFunction('events-unsent', 'plan applier'),
      ]);
  }
}

function planRedeliveryReason(error: Error): RedeliveryReason {
  if (!(error instanceof OutOfTimeError)) return redeliveryReasonOf(error);
  if (error.progressed) return 'continues';
  return error.cause === undefined ? 'time' : redeliveryReasonOf(error.cause);
}
