import {
  DeleteMessageBatchCommand,
  type Message,
  PurgeQueueCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from '@aws-sdk/client-sqs';
import { openConnection } from '../../lib/client/connection.ts';
import { connect } from '../../lib/client/index.ts';
import { readResults } from '../../lib/client/worker/results.ts';
import type { NodeId, PlanId, PoolName } from '../../lib/ids.ts';
import type { Account } from '../../lib/model/account.ts';
import type { Pool, TrackerSettings } from '../../lib/model/pool.ts';
import type { RejectionWindow } from '../../lib/model/rejection-window.ts';
import { scoreOf } from '../../lib/model/rejection-window.ts';
import type { PlanResult } from '../../lib/model/result.ts';
import type { Task } from '../../lib/model/task.ts';
import type { FoundItem, ItemRef, PlanStore, ValueOf } from '../../lib/plan-applier/items.ts';
import { PLATFORM } from '../../lib/settings/settings.ts';
import { planStore } from '../../lib/store/plan-store.ts';
import { taskItem } from '../../lib/store/records.ts';
import { QUEUE_ENV, requiredEnv } from '../../lib/store/tables.ts';
import { type EpochMs, systemClock } from '../../lib/time.ts';
import { type Engine, startEngine } from '../../local/engine.ts';
import { MovableClock } from '../../local/functions/movable-clock.ts';
import { type ClusterState, initialState, keyIn } from './cluster-state.ts';
import { becomesIdle, CASE_MS, putState } from './engine-access.ts';
import type { CaseOutcome, Way } from './outcome.ts';
import { deliveredOf, messagesOf, type PlanCase, planIdOf } from './plan-case.ts';
import type { ReaperCase } from './reaper/case.ts';
import { type Deployed, runReaperInEngine } from './reaper/engine.ts';
import type { ReaperOutcome } from './reaper/state.ts';
import type { ScalerCase } from './scaler/case.ts';
import { type ChangingEks, type ScalerEngine, startChangingEks } from './scaler/engine.ts';
import { type RejectionCounter, windowDifferences } from './window-case.ts';

const APPLIER = 'PlanApplier';

/** Runs cases on the deployed stack, with its bundles, queues and tables. One local engine runs all cases. */
export class EngineWay implements Way {
  readonly name = 'engine';
  readonly #on: Deployed & ScalerEngine & { readonly outside: ChangingEks };
  #messages = 0;
  #windows = 0;

  private constructor(engine: Engine, clock: MovableClock, outside: ChangingEks) {
    const { env } = engine;
    this.#on = { engine, clock, outside, connection: openConnection({ env }), berth: connect({ env }) };
  }

  /** Starts the engine. `onProgress` gets the name of each step before it begins. */
  static async start(onProgress: (step: string) => void = () => undefined): Promise<EngineWay> {
    const clock = new MovableClock();
    const outside = await startChangingEks();
    try {
      const world = { eks: outside.endpoints, onLog: outside.onLog, functionClock: clock };
      return new EngineWay(await startEngine({ paused: [APPLIER], onProgress, ...world }), clock, outside);
    } catch (error) {
      await outside.stop();
      throw error;
    }
  }

  async stop(): Promise<void> {
    this.#on.berth.close();
    this.#on.connection.dynamo.destroy();
    this.#on.connection.sqs.destroy();
    await this.#on.engine.stop();
    await this.#on.outside.stop();
  }

  async run(planCase: PlanCase, now: EpochMs): Promise<CaseOutcome> {
    const before = initialState(planCase, now);
    const seed = { nodes: planCase.nodes, state: before, itemOf: taskItem, now };
    await putState(this.#on.connection, this.#on.engine, seed);
    const { eventSources } = this.#on.engine;
    await eventSources.pause(APPLIER);
    for (const { body, group } of messagesOf(planCase)) await this.#send(body, group);
    eventSources.resume(APPLIER);
    const late = await this.#lateness();
    const quarantined = await this.#emptyQuarantine();
    const results = await this.#results(planCase);
    const delivered = deliveredOf(planCase, results, quarantined, late);
    return { delivered, before, after: await this.#state(planCase, before), endedAt: systemClock() };
  }

  reaper(reaperCase: ReaperCase, now: EpochMs): Promise<ReaperOutcome> {
    return runReaperInEngine(reaperCase, now, this.#on);
  }

  scaler(scalerCase: ScalerCase): Promise<string[]> {
    return this.#on.outside.differences(scalerCase, this.#on);
  }

  async window(content: unknown): Promise<string[]> {
    try {
      return await windowDifferences(content, (tracker, nodes) => this.#counter(tracker, nodes));
    } finally {
      this.#on.clock.set(undefined);
    }
  }

  /** Counts by submitting plans that the nodes reject, in a pool of its own. The clock of the functions is set for each. */
  async #counter(tracker: TrackerSettings, nodes: readonly NodeId[]): Promise<RejectionCounter> {
    const berth = this.#on.berth;
    const name = `windows-${++this.#windows}`;
    const pool = await berth.registerPool({ pool: name, settings: { tracker } });
    await berth.registerNodes(nodes.map((node) => ({ nodeId: node, pool: name, capacity: {} })));
    this.#on.engine.eventSources.resume(APPLIER);
    let plans = 0;
    return {
      reject: async (node, now) => {
        this.#on.clock.set(now);
        const planId = `${name}.${++plans}`;
        const task = { taskId: planId, serviceId: name, slot: plans, nodeId: node, resources: { cpu: 1 } };
        const { ineligibleNodes } = await berth.submit({ planId, pool: name, placements: [task] });
        return ineligibleNodes.includes(node);
      },
      score: async (node, now) => {
        const store = planStore(this.#on.connection.dynamo, this.#on.engine.tables);
        const windows = await existing(store, pool, 'window', [node]);
        return scoreOf(windows.get(node), now, pool.settings.tracker);
      },
      enable: async (node) => {
        await berth.setEligibility(name, node, 'eligible');
      },
    };
  }

  /** Sends a plan. A case may deliver one twice, so each delivery has a deduplication id of its own. */
  async #send(body: string, group: PoolName): Promise<void> {
    const { sqs, planQueueUrl } = this.#on.connection;
    this.#messages++;
    await sqs.send(
      new SendMessageCommand({
        QueueUrl: planQueueUrl,
        MessageBody: body,
        MessageGroupId: group,
        MessageDeduplicationId: `delivery-${this.#messages}`,
      }),
    );
  }

  /** Waits until the queue is empty. If that takes too long, empties it for the next case and answers the problem. */
  async #lateness(): Promise<string | undefined> {
    if (await becomesIdle(this.#on.engine, [APPLIER])) return undefined;
    await this.#on.engine.eventSources.pause(APPLIER);
    const { sqs, planQueueUrl } = this.#on.connection;
    await sqs.send(new PurgeQueueCommand({ QueueUrl: planQueueUrl }));
    return `it was still on the queue after ${CASE_MS / 1000} s`;
  }

  /** Takes all messages out of the quarantine queue. Answers their bodies. */
  async #emptyQuarantine(): Promise<Set<string>> {
    const { sqs } = this.#on.connection;
    const QueueUrl = requiredEnv(this.#on.engine.env, QUEUE_ENV.quarantine);
    const bodies = new Set<string>();
    for (;;) {
      const { Messages = [] } = await sqs.send(
        new ReceiveMessageCommand({ QueueUrl, MaxNumberOfMessages: PLATFORM.fifoBatch }),
      );
      if (Messages.length === 0) return bodies;
      for (const { Body = '' } of Messages) bodies.add(Body);
      const Entries = Messages.map(({ ReceiptHandle }: Message, at) => ({ Id: `${at}`, ReceiptHandle }));
      await sqs.send(new DeleteMessageBatchCommand({ QueueUrl, Entries }));
    }
  }

  async #results({ plans }: PlanCase): Promise<ReadonlyMap<PlanId, PlanResult>> {
    const ids = new Set(plans.flatMap((plan) => planIdOf(plan) ?? []));
    const results = new Map<PlanId, PlanResult>();
    for (let rest = [...ids]; rest.length > 0; rest = rest.slice(PLATFORM.batchGetKeys)) {
      const found = await readResults(this.#on.connection, rest.slice(0, PLATFORM.batchGetKeys));
      for (const result of found) results.set(result.planId, result);
    }
    return results;
  }

  /** Reads the pools of a case: the nodes that the case or its plans name, and every task. */
  async #state({ plans, mainPool }: PlanCase, before: ClusterState): Promise<ClusterState> {
    const store = planStore(this.#on.connection.dynamo, this.#on.engine.tables);
    const pools = new Map<PoolName, Pool>();
    const accounts = new Map<PoolName, Map<NodeId, Account>>();
    const tasks = new Map<string, Task>();
    const windows = new Map<NodeId, RejectionWindow>();
    for (const name of before.pools.keys()) {
      const pool = await store.readPool(name);
      if (pool === 'missing') throw new Error(`pool ${name} is gone`);
      pools.set(name, pool);
      const nodes = new Set([...(before.accounts.get(name)?.keys() ?? []), ...plans.flatMap(nodesIn)]);
      accounts.set(name, await existing(store, pool, 'account', [...nodes]));
      if (name === mainPool)
        for (const [node, window] of await existing(store, pool, 'window', [...nodes])) windows.set(node, window);
      for await (const task of this.#on.berth.tasks(name)) tasks.set(keyIn(name, task), task);
    }
    return { pools, accounts, tasks, windows };
  }
}

/** The items of `nodes` that exist. */
async function existing<K extends 'account' | 'window'>(
  store: PlanStore,
  pool: Pool,
  kind: K,
  nodes: readonly NodeId[],
) {
  const found = (await store.read(
    pool,
    nodes.map((key) => ({ kind, key }) as ItemRef),
  )) as readonly FoundItem<K>[];
  return new Map<NodeId, ValueOf<K>>(found.flatMap(({ key, value }) => (value ? [[key, value]] : [])));
}

/** The nodes that a plan names, even if the plan is invalid. */
function nodesIn(plan: unknown): NodeId[] {
  if (typeof plan !== 'object' || plan === null) return [];
  const entries = Object.values(plan).flatMap((list: unknown) => (Array.isArray(list) ? list : []));
  return entries.flatMap((entry: { readonly nodeId?: unknown } | null) =>
    typeof entry?.nodeId === 'string' && entry.nodeId !== '' ? [entry.nodeId as NodeId] : [],
  );
}
