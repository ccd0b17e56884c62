import { SendMessageCommand, SQSClient } from '@aws-sdk/client-sqs';
import { PutCommand, UpdateCommand } from '@aws-sdk/lib-dynamodb';
import { expect, vi } from 'vitest';
import { agentEnvironment } from '../../lib/cli/agent/agent-environment.ts';
import { berthOver } from '../../lib/client/berth.ts';
import { type Berth, type PlanInput, PoolNotFoundError, SweepFailedError } from '../../lib/client/index.ts';
import { withVolumeTable } from '../../lib/client/volumes/stored.ts';
import type { NodeId, PoolName, ServiceId } from '../../lib/ids.ts';
import { freeVolume } from '../../lib/model/pool-volume.ts';
import { unknownVolume, withUse } from '../../lib/model/volume-copies.ts';
import { applyPlans } from '../../lib/plan-applier/apply-plans.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { quarantine } from '../../lib/store/queue.ts';
import { restorePoolCommand } from '../../lib/store/removed-pool.ts';
import { writeVolume } from '../../lib/store/volume-copies.ts';
import { volumeItem } from '../../lib/store/volume-item.ts';
import type { EpochMs } from '../../lib/time.ts';
import type { BerthBed } from '../beds/berth.ts';
import { storeName } from '../beds/service-names.ts';
import { faultyClient } from '../doubles/faulty-client.ts';
import { PROD } from '../support/builders.ts';
import { deliveryOf } from '../support/plans.ts';
import { documentedReads } from '../support/protocol-page.ts';
import type { RequestLog } from './request-log.ts';
import { demandingReports } from './task-reporter.ts';

let plans = 0;

/** Sends every kind of request that workers, agents and operators send. The pool `prod` has the nodes `n0` to `n19`. */
export class ClientCalls {
  readonly #bed: BerthBed;
  readonly #berth: Berth;
  readonly #log: RequestLog;

  constructor(bed: BerthBed, log: RequestLog) {
    this.#bed = bed;
    this.#log = log;
    this.#berth = berthOver({
      ...bed.connection,
      dynamo: log.recorded('dynamodb', bed.connection.dynamo),
      sqs: log.recorded('sqs', bed.connection.sqs),
      // Like a client that has just started.
      shards: new Map(),
    });
  }

  async #placed(wants: object = {}) {
    const plan = newPlan(wants);
    await this.#bed.berth.push(plan);
    await this.#bed.applyWaiting();
    const [task] = plan.placements;
    if (!task) throw new Error('no task');
    const { taskId, serviceId, slot, nodeId } = task;
    return { taskId, serviceId, slot, nodeId };
  }

  async worker(): Promise<void> {
    this.#log.requests.push(...documentedReads());
    await this.#berth.pool('prod');
    const since = await this.#berth.snapshot('prod');
    await this.#placed();
    await this.#bed.berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 999 } });
    await this.#berth.snapshot('prod', { since });
    const plan = newPlan();
    await this.#berth.push(plan);
    await this.#bed.applyWaiting();
    await this.#berth.submit(plan);
    await this.#berth.result(plan.planId);
    await this.#berth.watch('prod', { since }).next();
    await this.#berth.tasksByNode('prod', 'n1');
    await this.#berth.tasksByService('prod', 'web');
  }

  async agent(): Promise<void> {
    await this.#berth.reportTask({ pool: 'prod', ...(await this.#placed()) }, { state: 'running' });
    await this.#berth.tasksOf('prod', 'n1');
    await this.#berth.template('prod', '0'.repeat(32));
    await this.#berth.serviceTargets('prod', 'web');
    await this.#berth.release('prod', '0'.repeat(32));
    await storeName(this.#bed.connection, 'prod', 'shop', []);
    await this.#berth.serviceNames('prod', ['shop']);
    await this.#berth.pool('prod', { node: 'n1' });
    await this.#startWithPrefix();
    await this.#askRemovedPool();
  }

  /** `berth agent --prefix` makes a client of its own. */
  async #startWithPrefix(): Promise<void> {
    const { send } = this.#log.answering<SQSClient>('sqs');
    const spy = vi.spyOn(SQSClient.prototype, 'send').mockImplementation(send);
    await agentEnvironment({}, 'Berth').finally(() => spy.mockRestore());
  }

  /** The policy names the pool `prod`, so this marks that one as removed, and asks as a node that it does not have. */
  async #askRemovedPool(): Promise<void> {
    const { client, tables } = this.#bed.database;
    const marking = { TableName: tables.pools, Key: { pool: 'prod' }, UpdateExpression: 'SET removedIndex = #index' };
    await client.send(new UpdateCommand({ ...marking, ExpressionAttributeNames: { '#index': 'index' } }));
    const dynamo = this.#log.recorded('dynamodb', this.#bed.connection.dynamo);
    const started = berthOver({ ...this.#bed.connection, dynamo, shards: new Map() });
    await expect(started.tasksOf('prod', 'gone')).rejects.toThrow(PoolNotFoundError);
    await expect(started.pool('prod', { node: 'gone' })).rejects.toThrow(PoolNotFoundError);
    // A node that was registered during the removal keeps the pool in place.
    await started.tasksOf('prod', 'n1');
    await client.send(restorePoolCommand(tables, 'prod'));
  }

  async operator(): Promise<void> {
    await this.#berth.registerNode({ pool: 'prod', nodeId: 'n1', capacity: { cpu: 1000 } });
    await this.#berth.setNodeStatus('prod', 'n5', 'disconnected');
    for (const body of await demandingReports(this.#bed, 'redriven')) {
      await this.#bed.sqs.send(
        new SendMessageCommand({ QueueUrl: this.#bed.queues.reportsDead, MessageBody: JSON.stringify(body) }),
      );
    }
    await this.#berth.deadReports.list();
    await this.#berth.deadReports.redrive('all');
    await this.#berth.registerPool({ pool: 'other' });
    await this.#berth.changePool('other', { stopRelease: 'terminal' });
    await this.#berth.registerPool({ pool: 'removed' });
    const volume = withUse(unknownVolume('data'), { nodeId: 'lost' as NodeId, serviceId: 'db' as ServiceId, slot: 1 });
    await withVolumeTable(this.#bed.connection, (db) => writeVolume(db, 'removed' as PoolName, volume));
    await this.#berth.forgetVolume('removed', 'data');
    await storeName(this.#bed.connection, 'removed', 'shop', []);
    await this.#berth.removePool('removed');
    await this.#berth.pools();
    await this.#berth.events({ since: 0 });
    await this.#berth.node('prod', 'n1');
    await this.#berth.setEligibility('prod', 'n2', 'ineligible');
    await this.#berth.setDrain('prod', 'n2', true);
    await this.#placed({ nodeId: 'n3' });
    await this.#berth.removeNode('prod', 'n3', { force: true });
    await this.#berth.check(
      newPlan({ replaces: null, volumes: [{ source: 'v', mode: 'reader-only', scope: 'pool' }] }),
    );
    await this.#berth.planRecord('plan-0');
    const { client, tables } = this.#bed.database;
    const Item = volumeItem(PROD, { ...freeVolume('drifted'), version: 1, writer: 'ghost' });
    await client.send(new PutCommand({ TableName: tables.pools, Item }));
    await this.#berth.audit('prod', { mend: true });
    await this.#discardPlan();
    await quarantine(this.#bed.sqs, this.#bed.queues.quarantine, {
      body: 'x',
      reason: 'r',
      messageId: 'm',
      group: 'prod',
      source: 's',
    });
    const letter = { QueueUrl: this.#bed.queues.plansDead, MessageGroupId: 'prod', MessageBody: '{}' };
    await this.#bed.sqs.send(new SendMessageCommand({ ...letter, MessageDeduplicationId: 'd' }));
    await this.#berth.setService({ pool: 'prod', serviceId: 'web', mode: 'replicated' });
    await this.#berth.services();
    await this.#berth.apply('prod', [{ serviceId: 'kept', stack: 's', template: { image: 'web' } }], { prune: true });
    await this.#berth.scaleService('prod', 'web', [[900, 901]]);
    await this.#berth.removeService('prod', 'web');
    await this.#berth.setHistoryLimit(3);
    const sweepId = await this.#berth.sweep();
    await this.#berth.sweepRecord(sweepId);
    const page = { apiVersion: 'berth/v1', kind: 'SweepPage', reason: 'request', sweepId };
    const failed = { QueueUrl: this.#bed.queues.reaperFailures, MessageBody: JSON.stringify(page) };
    await this.#bed.sqs.send(new SendMessageCommand(failed));
    await expect(this.#berth.waitForSweep(sweepId)).rejects.toThrow(SweepFailedError);
    await this.#berth.taskHistory('prod', 'web#1');
    for (const messages of [this.#berth.quarantine, this.#berth.deadLetters]) {
      await messages.list();
      await messages.redrive('all');
    }
  }

  async viewer(): Promise<void> {
    const { taskId, slot } = await this.#placed({ nodeId: 'n6' });
    await this.#placed({ nodeId: 'n6', resources: { cpu: 1_000_000 } });
    await this.#bed.berth.apply('prod', [{ serviceId: 'seen', stack: 'seen', template: { image: 'web' } }]);
    await this.#berth.status();
    await this.#berth.pools();
    await this.#berth.snapshot('prod');
    await this.#berth.nodeMap('prod');
    await this.#berth.node('prod', 'n6');
    await this.#berth.serviceSummaries('prod');
    await this.#berth.searchTasks(taskId);
    await this.#berth.serviceDetails('prod', 'web');
    await this.#berth.serviceStatuses('prod');
    await this.#berth.volumes('prod');
    await this.#berth.historyLimit();
    await this.#berth.listTasks('prod');
    await this.#berth.findTask('prod', taskId, { slot: `web#${slot}` });
    await this.#berth.taskHistory('prod', `web#${slot}`);
    await this.#berth.events({ since: 0 });
    await this.#berth.explainNode('prod', 'n6');
    await this.#berth.explainService('prod', 'web');
    await this.#berth.explainService('prod', 'seen');
    // `why` reads the result of a rejected plan in the same way.
    await this.#berth.planRecord('plan-0');
  }

  /** Discards a plan that is open. */
  async #discardPlan(): Promise<void> {
    const there = await this.#placed({ nodeId: 'n4' });
    const { planId, placements } = newPlan();
    const [one] = placements;
    const many = Array.from({ length: 210 }, (_, at) => ({ ...one, taskId: `${planId}-${at}`, slot: 10_000 + at }));
    const plan = { planId, pool: 'prod', allAtOnce: true, stops: [there], placements: many };
    const { client, killed } = faultyClient(this.#bed.connection.dynamo, ({ name }) =>
      name === 'TransactWriteItems' ? 'kill-after' : undefined,
    );
    const applied = applyPlans([deliveryOf(plan as PlanInput)], {
      store: planStore(client, this.#bed.database.tables),
      clock: this.#bed.connection.clock,
      deadline: (this.#bed.now + 60_000) as EpochMs,
      sleep: async () => undefined,
      random: () => 0.5,
      pools: new Map(),
    });
    expect(await Promise.race([applied, killed])).toBe('killed');
    const letter = { QueueUrl: this.#bed.queues.plansDead, MessageGroupId: 'prod', MessageBody: JSON.stringify(plan) };
    await this.#bed.sqs.send(new SendMessageCommand({ ...letter, MessageDeduplicationId: planId }));
    expect(await this.#berth.deadLetters.discard('all')).toMatchObject([
      { plans: [{ result: { status: 'rejected' } }] },
    ]);
  }
}

function newPlan(wants: object = {}) {
  const planId = `plan-${plans++}`;
  const task = { taskId: `${planId}-t`, serviceId: 'web', slot: plans, nodeId: 'n1', ...wants };
  return { planId, pool: 'prod', placements: [task] };
}
