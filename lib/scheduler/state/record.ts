import * as z from 'zod/mini';
import { nodeId, serviceId } from '../../ids.ts';
import { serviceNameSchema } from '../../model/service-names.ts';
import { DRIVERS } from '../../model/template.ts';

/** Slots as `setText` writes them. */
const slots = z._default(z.string().check(z.regex(/^[\d,-]*$/)), '');

/** A slot on its way to a new task. It counts against `parallelism` for as long as it is listed. */
const moveSchema = z.object({
  slot: z.int(),
  /** An `update` belongs to the rollout. A `relocation` leaves a node that drains or breaks a rule of placement. */
  kind: z.enum(['update', 'relocation']),
  template: z.string(),
  /** The new task has this sequence number, or a higher one. */
  sequence: z.int(),
  since: z.number(),
  /** When to look at it even if nothing happens. */
  checkAt: z.number(),
  /** True if it only waits out the delay before the next move, until `checkAt`. */
  ended: z.optional(z.boolean()),
});
export type Move = z.output<typeof moveSchema>;

const rolloutSchema = z.object({
  /** The template of the definition. */
  template: z.string(),
  /** The template that slots move to: another one after a rollback. */
  target: z.string(),
  state: z.enum(['updating', 'complete', 'paused', 'rolling-back', 'rolled-back']),
  /** True once a task of `target` was seen healthy. */
  proven: z.optional(z.boolean()),
  completeAt: z.optional(z.number()),
  /** True once it has lasted, so that later crashes say nothing about it. False if it has finished before that. */
  lasted: z.optional(z.boolean()),
  /** `crashed`: a task of it has crashed, and its slots have not been healthy since. */
  doubt: z.optional(z.object({ since: z.number(), crashed: z.optional(z.boolean()) })),
  /** Only in the records of earlier releases, which lack `lasted: false`: until then crashes can roll it back. */
  judgedUntil: z.optional(z.number()),
  /** True while the slots that have paused it run it after all. */
  recovered: z.optional(z.boolean()),
  /** The failure that has paused it or turned it back. */
  cause: z.optional(z.string()),
});
export type Rollout = z.output<typeof rolloutSchema>;

const exclusionSchema = z.object({
  code: z.optional(z.string()),
  reason: z.string(),
  nodes: z.int(),
  examples: z.array(z.string()),
});
/** One reason why nodes cannot take a task, with their number and up to three of them. */
export type Exclusion = z.output<typeof exclusionSchema>;

/** Slots that are unschedulable for the same reason. */
const needSchema = z.object({
  template: z.string(),
  /** The slots have no task, and would restart with this earlier template if only that one found room. */
  earlier: z.optional(z.string()),
  /** True if each slot can only be on its home. */
  pinned: z.boolean(),
  /** True if each slot has a task on its home, and waits to move. */
  moving: z.boolean(),
  slots,
  /** The key of each numbered slot's home, in the order of `slots`. Empty if they have none. */
  homes: z.array(z.int()),
  exclusions: z.array(exclusionSchema),
});
export type Need = z.output<typeof needSchema>;

/** The last failure on each of some nodes. */
const failures = z._default(z.array(z.object({ nodeId, at: z.number(), template: z.optional(z.string()) })), []);

/** What the evaluations of other services need to know. */
const noticeShape = {
  /** The slots that need room on the node of their data. */
  homes: z._default(z.array(z.object({ slot: z.int(), nodeId })), []),
  /** Nodes that have failed a release which has stayed up before, or runs elsewhere. */
  suspects: failures,
};

/** What is wrong with a service. It is also stored beside the record, for the check behind the alarm. */
export const troubleSchema = z.object({
  serviceId,
  health: z.enum(['failing', 'blocked', 'unknown', 'paused']),
  since: z.number(),
  alarmAt: z.number(),
  /** When the failure stopped. The trouble ends once the service has stayed well. */
  recoveredAt: z.optional(z.number()),
  isUnheard: z.optional(z.boolean()),
});
export type Trouble = z.output<typeof troubleSchema>;

/** What the scheduler remembers of a service between evaluations. Only it writes this. */
export const recordSchema = z.object({
  /** Grows with every write. */
  version: z.int(),
  /** The highest fence that a plan may have been sent with. */
  fence: z._default(z.int(), 0),
  /** The definition that the rest belongs to. `policy` hashes everything but the number of replicas. */
  seen: z.optional(
    z.object({
      version: z.int(),
      policy: z.string(),
      replicas: z.int(),
      global: z.boolean(),
      run: z.int(),
      /** When that run was applied. */
      runAt: z.optional(z.number()),
    }),
  ),
  /** The driver of the rollout's target, by which a global service's status knows its nodes. */
  driver: z.optional(z.enum(DRIVERS)),
  /** The highest slot that the service ever had. */
  extent: z._default(z.int(), 0),
  /** The number of slots that it was to have at the last pass. */
  size: z.optional(z.int()),
  /** Broken slots that a scale-down has given up in place of higher ones. */
  vacated: slots,
  /** Slots with a plan whose result is not known. */
  unsettled: slots,
  /** Slots that are still to be looked at. */
  todo: slots,
  /** Slots that wait for their turn to move, and those that have it before all others. */
  waiting: slots,
  urgent: slots,
  /** Slots whose move has failed in this rollout. */
  failed: slots,
  /** Slots of a job that were seen complete in this run. */
  done: slots,
  /** Slots without a running task, and slots whose task was running when its node or runtime fell silent. */
  down: slots,
  unknown: slots,
  /** Slots whose task has crashed, until a successor has stayed up. */
  failing: slots,
  /** Slots, of a job too, that one restart has not fixed. */
  broken: slots,
  /** True if it has tasks on silent nodes that stay `ready`, and if it is global and none of the pool's nodes can run it. */
  isUnheard: z.optional(z.boolean()),
  isUnmatched: z.optional(z.boolean()),
  trouble: z.optional(troubleSchema),
  /** Events that the bus has not taken yet. */
  unsent: z.optional(z.array(z.object({ type: z.string(), detail: z.looseObject({ appliedAt: z.string() }) }))),
  /** Slots that an update or a relocation has moved, and since when none has moved or been unhealthy. */
  moved: slots,
  calmSince: z.optional(z.number()),
  /** Some healthy slots of each release. The target of a finished rollout is left out. */
  healthyWith: z.optional(z.record(z.string(), z.array(z.int()))),
  moves: z._default(z.array(moveSchema), []),
  rollout: z.optional(rolloutSchema),
  /** The last good release before the present one. */
  stable: z.optional(z.string()),
  /** What takes its place if it crashes after all. Undefined once it has lasted. */
  fallback: z.optional(z.string()),
  needs: z._default(z.array(needSchema), []),
  blockedSince: z.optional(z.number()),
  /** When blocked slots are looked at again, even if nothing wakes them. */
  reviewAt: z.optional(z.number()),
  /** True from a change of the room that it needs until the pool's evaluation is queued. */
  untold: z.optional(z.boolean()),
  /** Evaluations in a row whose plans came to nothing, which sets the back-off, and the last reason. */
  stalls: z._default(z.int(), 0),
  stalledBy: z.optional(z.string()),
  /** The time of a timer that has been sent. */
  wakeAt: z.optional(z.number()),
  /** A copy of the item that agents read. `nameUntold` is true from its change until the pool's names are stamped. */
  serviceName: z.optional(serviceNameSchema),
  nameUntold: z.optional(z.boolean()),
  /** True while the service may have an item with targets of load balancers. */
  hasTargets: z.optional(z.boolean()),
  /** Where a release has failed since it last ran anywhere. */
  outage: failures,
  /** Nodes whose failures up to then do not count, although the payloads of tasks still list them. */
  cleared: failures,
  ...noticeShape,
});
export type SchedulerRecord = z.output<typeof recordSchema>;

/** The slots of a service that have no node, and why. It repeats a part of the record, for the pool's evaluation. */
export const blockedSchema = z.object({
  serviceId,
  since: z._default(z.number(), 0),
  needs: z._default(z.array(needSchema), []),
});
export type Blocked = z.output<typeof blockedSchema>;

/** The homes and suspects of a record, stored where other services read them. A service that has none has no notice. */
export const noticeSchema = z.object({ serviceId, ...noticeShape });
export type Notice = z.output<typeof noticeSchema>;
