import { setTimeout as sleep } from 'node:timers/promises';
import { Logger } from '@aws-lambda-powertools/logger';
import { EventBridgeClient } from '@aws-sdk/client-eventbridge';
import type { Context, SQSBatchResponse, SQSEvent } from 'aws-lambda';
import { limitedClient, requestHandler } from '../../lib/aws/requests.ts';
import { timeLeft } from '../../lib/aws/time-left.ts';
import { quarantineEvent } from '../../lib/model/history-event.ts';
import type { Pool } from '../../lib/model/pool.ts';
import type { ApplyContext, PoolCache } from '../../lib/plan-applier/apply-plans.ts';
import { historyOfPlans } from '../../lib/plan-applier/history.ts';
import { APPLIER } from '../../lib/settings/settings.ts';
import { countStall, highestRejectionCount, poolsWithOpenPlan } from '../../lib/store/applier-upkeep.ts';
import { dynamoClient } from '../../lib/store/dynamo.ts';
import { formatGate, formatSamplerForNodes } from '../../lib/store/format-gate.ts';
import type { PlanDatabase } from '../../lib/store/plan-items.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { makeVisible, quarantine, queueClient, sendResume } from '../../lib/store/queue.ts';
import { EVENT_BUS_ENV, QUEUE_ENV, requiredEnv, tableNamesFromEnv } from '../../lib/store/tables.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { historyWriter } from '../history.ts';
import { applyRecords, type SideEffects } from './apply-records.ts';
import { logApplied, logFailure } from './log.ts';
import { InvocationMetrics, PoolMetrics } from './measure.ts';
import { Outbox } from './outbox.ts';
import { batchResponse, byGroup, nodesNamedIn, planRecord } from './records.ts';

const logger = new Logger({ serviceName: 'plan-applier' });
const tables = tableNamesFromEnv(process.env, ['nodes', 'tasks', 'plans', 'pools', 'rejections']);
const planQueueUrl = requiredEnv(process.env, QUEUE_ENV.plans);
const quarantineUrl = requiredEnv(process.env, QUEUE_ENV.quarantine);
const outbox = new Outbox(
  limitedClient(EventBridgeClient, {}, requestHandler),
  requiredEnv(process.env, EVENT_BUS_ENV),
  logger,
);
const dynamo = dynamoClient();
const history = historyWriter('plan-applier', dynamo, logger);
const sqs = queueClient();
const checkFormat = formatGate();
const pools: PoolCache = new Map();
/** When this environment last measured the gauge `plan.node_score` of each pool. */
const scoreMeasuredAt = new Map<string, EpochMs>();

/** The event of the applier's schedule. */
interface UpkeepEvent {
  readonly kind: 'PlanUpkeep';
}

export async function handler(event: SQSEvent | UpkeepEvent, context: Context): Promise<SQSBatchResponse> {
  logger.addContext(context);
  const { signal, deadline } = timeLeft(context, APPLIER);
  const db: PlanDatabase = { dynamo, tables, signal };
  const invocationMetrics = new InvocationMetrics();
  try {
    if (!('Records' in event)) return await runScheduledUpkeep(db, deadline, invocationMetrics);
    const store = planStore(dynamo, tables, signal);
    const applyContext: ApplyContext = { store, clock: systemClock, deadline, random: Math.random, pools, sleep };
    const failed = await Promise.all(
      byGroup(event.Records.map(planRecord)).map(async (records) => {
        const poolMetrics = new PoolMetrics(records[0]?.group ?? '');
        const left = await applyRecords(records, applyContext, sideEffectsFor(db, poolMetrics, invocationMetrics));
        poolMetrics.publish();
        return left;
      }),
    );
    return batchResponse(failed.flat());
  } finally {
    invocationMetrics.publish();
  }
}

/**
 * The scheduled run: queues a `Resume` message for each unfinished multi-transaction plan, whose own message may be in
 * the dead-letter queue, and retries unsent events.
 */
async function runScheduledUpkeep(
  db: PlanDatabase,
  deadline: EpochMs,
  invocationMetrics: InvocationMetrics,
): Promise<SQSBatchResponse> {
  await checkFormat(db, async () => []);
  const open = await poolsWithOpenPlan(db);
  const now = systemClock();
  invocationMetrics.recordOpenPlanAge(Math.max(0, ...open.map(({ openedAt }) => (now - openedAt) / 1000)));
  for (const { pool, openedAt } of open) {
    logger.info('open plan resumed', { pool, seconds: Math.round((now - openedAt) / 1000) });
    await sendResume(sqs, planQueueUrl, pool, db.signal);
  }
  await history?.write({ events: [] }, db.signal);
  invocationMetrics.countOverdueEvents(await outbox.sendStored(db, deadline));
  return batchResponse([]);
}

/** The side effects for the records of one pool, besides applying plans. */
function sideEffectsFor(db: PlanDatabase, poolMetrics: PoolMetrics, invocationMetrics: InvocationMetrics): SideEffects {
  return {
    checkFormat: (records) =>
      checkFormat(
        db,
        formatSamplerForNodes(() => nodesNamedIn(records)),
      ),
    async quarantine(record, reason) {
      await quarantine(sqs, quarantineUrl, { ...record, reason }, db.signal);
      logger.error('plan message quarantined', { reason, messageId: record.messageId, pool: record.group });
      poolMetrics.quarantined();
      await history?.write(
        { events: [quarantineEvent('plans', record.messageId, systemClock(), record.group)] },
        db.signal,
      );
    },
    async report(applied) {
      logApplied(logger, applied);
      poolMetrics.applied(applied);
      // Also send the events of results that were already stored, as the invocation that stored them may have crashed.
      const results = [...applied.resumed, ...applied.decided].map(({ result }) => result);
      const gauge = applied.pool && !applied.error && measureHighestNodeScore(db, applied.pool, poolMetrics);
      const written = history?.write(historyOfPlans(applied), db.signal);
      invocationMetrics.countUnsentEvents(await outbox.send(db, results));
      await Promise.all([gauge, written]);
    },
    countStall: ({ messageId }, index) => countStall(db, messageId, index, systemClock()),
    async returnToQueue(records, error, seconds) {
      logFailure(logger, error, records);
      invocationMetrics.countReturned(error, records.length);
      const receiptHandles = records.map(({ receiptHandle }) => receiptHandle);
      // Use a new abort signal, because the invocation's own may already have fired.
      const signal = AbortSignal.timeout(APPLIER.giveBackMs);
      await makeVisible(sqs, planQueueUrl, { receiptHandles, seconds }, signal).catch((cause: Error) => {
        logger.warn('plans are delivered again only after their visibility time-out', {
          pool: records[0]?.group,
          error: cause,
        });
      });
    },
  };
}

async function measureHighestNodeScore(db: PlanDatabase, pool: Pool, poolMetrics: PoolMetrics): Promise<void> {
  const now = systemClock();
  if (!pool.settings.tracker.enabled || now < (scoreMeasuredAt.get(pool.pool) ?? 0) + APPLIER.scoreEveryMs) return;
  scoreMeasuredAt.set(pool.pool, now);
  try {
    poolMetrics.score(await highestRejectionCount(db, pool, now));
  } catch (error) {
    logger.warn('plan.node_score could not be measured', { pool: pool.pool, error: error as Error });
  }
}
