import * as z from 'zod/mini';
import { ELIGIBILITIES, NODE_STATUSES } from '../../../lib/model/node.ts';
import { planResultSchema } from '../../../lib/model/result.ts';
import { DESIRED_STATES, TASK_STATES } from '../../../lib/model/task-states.ts';

/**
 * The attributes of items that docs/reference/tables.md promises, as JSON has them: a set is a list, and bytes are base64. They are
 * written down apart from the schemas of the store, so that a change of the store cannot change a promise unnoticed.
 */

const texts = z.array(z.string());
const amounts = z.record(z.string(), z.int());
const changes = z.object({ index: z.int(), nodes: texts, preempting: z.optional(texts) });
const page = z.optional(z.object({ planId: z.string(), index: z.int() }));

export const ITEMS = {
  result: z.object({
    planId: z.string(),
    result: z.optional(planResultSchema),
    resultPacked: z.optional(z.string()),
    fingerprint: z.optional(z.string()),
    changes: z.optional(z.object({ pool: z.string(), commits: z.array(changes), previous: page })),
  }),
  pool: z.object({
    pool: z.string(),
    index: z.int(),
    shards: z.int(),
    open: z.optional(z.object({ phase: z.enum(['undecided', 'decided']), index: z.optional(z.int()) })),
    recent: z.optional(z.array(changes)),
    log: z.optional(z.object({ page, commits: z.int(), reads: z.int() })),
    settings: z.object({ stopRelease: z.enum(['plan', 'terminal']) }),
  }),
  changes,
  'wake-up': z.object({ count: z.int(), recent: z.array(z.nullable(texts)) }),
  account: z.object({
    nodeId: z.string(),
    schedulable: z.boolean(),
    status: z.enum(NODE_STATUSES),
    eligibility: z.enum(ELIGIBILITIES),
    eligibleAt: z.optional(z.int()),
    drain: z.boolean(),
    capacity: amounts,
    free: amounts,
    claims: z.record(z.string(), z.string()),
    withdrawn: z.optional(texts),
    reservedRanges: z.optional(z.record(z.string(), z.array(z.array(z.int())))),
    index: z.int(),
    incarnation: z.string(),
    version: z.int(),
    profile: z.int(),
  }),
  profile: z.object({
    nodeId: z.string(),
    revision: z.int(),
    labels: z.record(z.string(), z.string()),
    addresses: z.array(z.object({ ip: z.string() })),
    devices: z.array(z.object({ id: z.string(), healthy: z.boolean() })),
    cores: z.array(z.int()),
  }),
  task: z.object({
    slotKey: z.string(),
    taskId: z.string(),
    pool: z.string(),
    serviceId: z.optional(z.string()),
    slot: z.optional(z.int()),
    nodeId: z.string(),
    state: z.enum(TASK_STATES),
    desiredState: z.enum(DESIRED_STATES),
    released: z.boolean(),
    resources: amounts,
    ports: z.array(z.object({ ip: z.string(), value: z.int(), label: z.string(), protocol: z.optional(z.string()) })),
    cores: z.array(z.int()),
    devices: texts,
    volumes: z.array(z.object({ source: z.string(), mode: z.string() })),
    payload: z.optional(z.string()),
    toleratesDrain: z.optional(z.boolean()),
    jobIteration: z.int(),
    priority: z.int(),
    planId: z.string(),
    preemptedBy: z.optional(z.string()),
    message: z.optional(z.string()),
    exitCode: z.optional(z.int()),
    createdAt: z.int(),
    appliedAt: z.int(),
  }),
};
