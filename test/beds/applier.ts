import type { Context, SQSRecord } from 'aws-lambda';
import { vi } from 'vitest';
import type { PlanInput } from '../../lib/model/plan.ts';
import type { PoolSettingsInput } from '../../lib/model/pool.ts';
import { EVENT_BUS_ENV } from '../../lib/store/tables.ts';
import { type BusEvent, startEventBus } from '../../local/event-bus/server.ts';
import { keepEnvironment } from '../support/environment.ts';
import { sqsRecordOf, startBerthBed } from './berth.ts';

export type ApplierBed = Awaited<ReturnType<typeof startApplierBed>>;

/** The plan applier as it is deployed, with tables, queues and an event bus of its own. Tests invoke it. */
export async function startApplierBed() {
  const bed = await startBerthBed();
  const events: BusEvent[] = [];
  const bus = await startEventBus((event) => {
    if (applier.rejects(event)) throw new Error('not now');
    events.push(event);
  });
  // Not set with vi.stubEnv, which is undone before each test: the SDK reads its endpoints when it first needs them.
  const restoreEnvironment = keepEnvironment();
  Object.assign(process.env, bed.env, {
    [EVENT_BUS_ENV]: 'berth',
    POWERTOOLS_METRICS_NAMESPACE: 'berth',
  });
  let handler: typeof import('../../functions/plan-applier/handler.ts').handler;
  let pools = 0;
  const applier = {
    bed,
    /** The events that the bus has accepted, in order. */
    events,
    /** True for events that the bus rejects. Default: none. */
    rejects: (_event: BusEvent): boolean => false,
    invoke: (records: readonly SQSRecord[], remainingMs = 600_000, awsRequestId = 'request') =>
      handler({ Records: [...records] }, { awsRequestId, getRemainingTimeInMillis: () => remainingMs } as Context),
    /** Invokes the function as its schedule does. */
    upkeep: () => handler({ kind: 'PlanUpkeep' }, { getRemainingTimeInMillis: () => 600_000 } as Context),
    /** Starts a new environment of the function, with `env` in addition, for all further invocations. */
    async startAnew(env: Readonly<Record<string, string>> = {}) {
      Object.assign(process.env, bed.env, { AWS_ENDPOINT_URL_EVENTBRIDGE: bus.url }, env);
      vi.resetModules();
      ({ handler } = await import('../../functions/plan-applier/handler.ts'));
    },
    /** Makes a pool with a node `n1` that has 10 `cpu`. Returns the name of the pool. */
    async newPool(settings: PoolSettingsInput = {}) {
      const pool = `p${pools++}`;
      await bed.berth.registerPool({ pool, shards: 1, settings });
      await bed.berth.registerNode({ pool, nodeId: 'n1', capacity: { cpu: 10 } });
      return pool;
    },
    /** The messages in the quarantine queue: their bodies, and their attributes by name. */
    quarantined: async () =>
      (await bed.received('quarantine')).map(({ body, attributes }) => ({ body, ...attributes })),
    async stop() {
      restoreEnvironment();
      await bus.close();
      await bed.stop();
    },
  };
  await applier.startAnew();
  return applier;
}

/** A message of the plan queue as Lambda passes it on. */
export function recordOf(group: string, body: unknown, receives = 1): SQSRecord {
  return sqsRecordOf(body, { MessageGroupId: group, ApproximateReceiveCount: String(receives) });
}

let plans = 0;
/** A plan that places one task on node `n1`. */
export function planOn(pool: string, cpu: number): PlanInput & { readonly placements: object[] } {
  const planId = `${pool}-plan-${plans++}`;
  const task = { taskId: `${planId}-t`, serviceId: pool, slot: plans, nodeId: 'n1', resources: { cpu } };
  return { planId, pool, placements: [task] };
}
