import type { GroupSize, HistoryEvent } from '../../model/history.ts';
import type { Eligibility, NodeStatus } from '../../model/node.ts';
import type { Resources } from '../../model/resources.ts';
import type { MachineOutlook, ServiceCondition, ServiceOutage } from '../../model/service-status.ts';
import type { DesiredState, TaskState } from '../../model/task-states.ts';
import type { EpochMs } from '../../time.ts';

/** The answers that the commands print and the console shows. All are plain JSON, and their lists are in a stable order. */

/** What a problem is about. */
export type ProblemSubject =
  | { readonly kind: 'pool'; readonly pool: string }
  | { readonly kind: 'node'; readonly pool: string; readonly nodeId: string }
  | { readonly kind: 'service'; readonly pool: string; readonly serviceId: string }
  | { readonly kind: 'group'; readonly cluster: string; readonly group?: string }
  | { readonly kind: 'queue'; readonly queue: string }
  | { readonly kind: 'deployment' };

/** Something that needs a person. */
export interface StatusProblem {
  /** For scripts, such as `node-ineligible`. */
  readonly code: string;
  readonly subject: ProblemSubject;
  /** What is wrong and why, in a sentence. */
  readonly message: string;
  /** The command to run next. */
  readonly next: string;
  /** `message` without its subject, if that is shorter. */
  readonly cause?: string;
  /** `critical` if work does not run, or cannot be placed. */
  readonly severity?: 'critical' | 'warning';
  /** When it began, if that is known. */
  readonly since?: EpochMs;
  /** Set if it only follows from another problem: the place of that one in the list. */
  readonly causedBy?: number;
}

/** A part that could not be read. */
export interface Unread {
  /**
   * For scripts, what may be missing: the list of all `pools`, one `pool` or its nodes, `services`, node `groups`, a
   * `queue`, or only `details` of what is listed. A pool that is missing takes its services with it. Berth always sets it.
   */
  readonly kind?: 'pools' | 'pool' | 'services' | 'groups' | 'queue' | 'details';
  readonly what: string;
  readonly reason: string;
  /** Set if nothing failed, but there is more than one answer reads. */
  readonly cut?: true;
}

export interface PoolSummary {
  readonly pool: string;
  /** `schedulable` and `down` nodes are among `all`; a node may be both ineligible and draining. */
  readonly nodes: Readonly<Record<'all' | 'schedulable' | 'ineligible' | 'draining' | 'down', number>>;
  /** Tasks that hold something of a node. */
  readonly tasks: number;
  /** Sums over the nodes that are not down. */
  readonly capacity: Resources;
  readonly reserved: Resources;
  readonly heartbeats: boolean;
}

/** The approximate number of messages in a queue. */
export interface QueueBacklog {
  readonly queue: string;
  readonly waiting: number;
  readonly inFlight: number;
  /** True for a queue whose messages wait for a person, such as the quarantine. */
  readonly parked: boolean;
}

export interface ServiceSummary {
  readonly pool: string;
  readonly serviceId: string;
  /** Who places its tasks: Berth's scheduler, or a worker of the user. */
  readonly placedBy: 'scheduler' | 'worker';
  /** Of a worker's service it is told from its tasks and rejections. `idle`: it has no live task, and none is missed. */
  readonly condition: ServiceCondition | 'idle';
  readonly summary: string;
  /** What `summary` says besides the number of slots that run. Undefined if that is nothing. */
  readonly remark?: string;
  /** Slots that run, and those that there are to be. Only the scheduler says the latter. */
  readonly running: number;
  readonly desired?: number;
  /** Slots that have the newest template. Only for the scheduler's services. */
  readonly updated?: number;
  /** Only for a blocked service of the scheduler in a pool with an agent group. */
  readonly machines?: MachineOutlook;
  /** Only for a `paused` or `rolled-back` service that has a slot in trouble now. */
  readonly outage?: ServiceOutage;
  /** When its condition began, if it is not well and that is known. */
  readonly since?: EpochMs;
  /** Slots by the state of their newest task. */
  readonly states: Readonly<Partial<Record<TaskState, number>>>;
}

/** A task, without its payload. */
export interface TaskSummary {
  readonly pool: string;
  readonly taskId: string;
  readonly serviceId: string;
  /** `web#3`, or `logs@n1`. */
  readonly slot: string;
  readonly nodeId: string;
  readonly state: TaskState;
  readonly desiredState: DesiredState;
  readonly resources: Resources;
  /** Set if it has not ended, but its node no longer holds its resources, because a plan has stopped it. */
  readonly released?: true;
  readonly createdAt: EpochMs;
  readonly startedAt?: EpochMs;
  readonly endedAt?: EpochMs;
  /** The agent's message about the current state. */
  readonly message?: string;
  readonly exitCode?: number;
}

export interface SlotDetails {
  readonly slot: string;
  /** Why it does not run as it should, as a sentence. */
  readonly reason?: string;
  /** False if its task runs an earlier template. Only for the scheduler's services. */
  readonly updated?: boolean;
  /** The tasks that it keeps, the newest first. */
  readonly tasks: readonly TaskSummary[];
}

export interface ServiceDetails extends ServiceSummary {
  /** By number, or by node. */
  readonly slots: readonly SlotDetails[];
}

/** A node on the map. */
export interface MapNode {
  readonly nodeId: string;
  readonly status: NodeStatus;
  readonly eligibility: Eligibility;
  readonly drain: boolean;
  readonly schedulable: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** Without the number of tasks, which is `tasks`. */
  readonly capacity: Resources;
  readonly reserved: Resources;
  readonly tasks: number;
  /** Rejections that count against it now. */
  readonly rejections: number;
  /** The last sign of life of its agent, if the pool has heartbeats or the agent is Berth's own. */
  readonly heardAt?: EpochMs;
  /** Set if its heartbeat is overdue, although its status does not show that. */
  readonly silent?: true;
}

export interface NodeMap {
  readonly pool: string;
  readonly heartbeats: boolean;
  readonly nodes: readonly MapNode[];
  /** Nodes whose stored accounts cannot be read. */
  readonly damaged: readonly string[];
}

/** A GameServerNode or an agent group, as its last tick left it. */
export interface GroupSummary {
  /** `REGION/NAME`. */
  readonly cluster: string;
  readonly group: string;
  readonly provider?: string;
  /** The reason of its most important condition. */
  readonly state: string;
  readonly well: boolean;
  /** Set if the node group is paused. `state` shows a problem before the pause. */
  readonly paused?: true;
  /** Set if the group's minimum keeps it from shrinking as far as its timetable asks. That is not a problem. */
  readonly keptAwake?: KeptAwake;
  /** Set while its pods keep it larger than its timetable asks. It says why, and is also one of the `notes`. */
  readonly keptByPods?: string;
  /** Undefined until a tick has seen it. With the provider `karpenter`, a target is 0 for asleep or 1 for awake. */
  readonly size?: GroupSize;
  /** `base`, `demand`, or the schedule, override or buffer that sets the target. */
  readonly targetSource?: string;
  readonly lastTick?: EpochMs;
  /** Draining nodes, each with what holds it, as a phrase. */
  readonly drains: readonly { readonly node: string; readonly since?: EpochMs; readonly heldBy: string }[];
  /** What else `berth scaler status` says of it, one line each. */
  readonly notes: readonly string[];
  /** The lines of `notes` that describe a database in trouble. Left out if there are none. */
  readonly troubledDatabases?: readonly string[];
  /** Its target now, and each change of it in the days that were asked for. Empty unless a tick has accepted the group. */
  readonly ahead: readonly {
    readonly at: EpochMs;
    readonly target: number;
    /** The size up to which it may grow for pods. Left out unless that is above `target`. */
    readonly maxReplicas?: number;
    readonly source: string;
    /** That of the schedule that causes the change, if one does. */
    readonly timezone?: string;
  }[];
  /** The changes of `maxReplicas` alone in those days, which `ahead` does not list. Left out if there are none. */
  readonly maxChanges?: GroupSummary['ahead'];
  /** Each schedule with its name, hours and time zone, one line each. Left out if `ahead` is empty. */
  readonly schedules?: readonly string[];
  /** The entries of each schedule's `except` that fall into the days of `ahead`. Left out if there are none. */
  readonly skipped?: readonly { readonly schedule: string; readonly dates: readonly string[] }[];
  /** The next change that `berth scaler status` shows. If the spec is invalid, it comes from the last valid one. */
  readonly nextChange?: Omit<GroupSummary['ahead'][number], 'source'>;
}

export interface KeptAwake {
  /** The minimum size of the cloud's group. */
  readonly minimum: number;
  /** The smallest size of the timetable. */
  readonly replicas: number;
}

export interface NodeGroups {
  /** False if the deployment has no cluster. */
  readonly deployed: boolean;
  readonly groups: readonly GroupSummary[];
  readonly unread: readonly Unread[];
}

/** Whether all is well. */
export interface BerthStatus {
  readonly at: EpochMs;
  /** The worst first. */
  readonly problems: readonly StatusProblem[];
  readonly pools: readonly PoolSummary[];
  readonly backlog: readonly QueueBacklog[];
  readonly services: readonly ServiceSummary[];
  /** Without `ahead`, which is empty here. */
  readonly groups: readonly GroupSummary[];
  /** Jobs that the deployment lacks, such as `scheduler` and `node scaler`. */
  readonly notDeployed: readonly string[];
  readonly unread: readonly Unread[];
}

/** A rejection of a placement, for people. */
export interface ExplainedRejection {
  readonly at: EpochMs;
  readonly code: string;
  readonly planId: string;
  readonly nodeId: string;
  readonly slot?: string;
  /** The cause as a sentence, with the service and slot of a holder. */
  readonly message: string;
  /** The same for rejections with one cause, whose messages may differ in their amounts. If left out, `message` is. */
  readonly causeKey?: string;
}

/** The answer of `berth why`, for a node, a service or a slot. */
export interface Explanation {
  /** True if nothing is wrong with it. */
  readonly well: boolean;
  /** The answer, a sentence each; the first is the most important. */
  readonly says: readonly string[];
  /** Commands that help. */
  readonly next: readonly string[];
  /** The newest first. */
  readonly rejections: readonly ExplainedRejection[];
  /** Of a service or a slot in trouble: the event of its latest failure, if that has `lastLines`. */
  readonly lastFailure?: HistoryEvent;
}
