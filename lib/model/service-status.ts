import type { EpochMs } from '../time.ts';
import type { ServiceMode } from './definition.ts';
import type { TaskState } from './task-states.ts';

/** How far the scheduler has come with a service. It is plain JSON. */
export interface ServiceStatus {
  readonly pool: string;
  readonly serviceId: string;
  readonly mode: ServiceMode;
  /** The version of the definition. */
  readonly version: number;
  /** The hash of the definition's template. */
  readonly template: string;
  /** The image digest that the service runs or is rolling out. Undefined until an agent has reported one. */
  readonly digest?: string;
  readonly condition: ServiceCondition;
  /**
   * Only for a `failing` service whose crashed slots have been healthy for ten minutes: its condition without those crashes.
   * Releases, and commands that wait, go by it.
   */
  readonly releaseCondition?: ServiceCondition;
  /** Only for a `paused` or `rolled-back` service that has a slot in trouble now. */
  readonly outage?: ServiceOutage;
  /** When a condition began that is not `running` or `complete`, as far as the stored tasks tell. */
  readonly since?: EpochMs;
  /** The condition in a sentence, with its cause. */
  readonly summary: string;
  /** What `summary` says after its counts. Undefined if it has only counts. */
  readonly cause?: string;
  /** The slot whose `reason` the cause gives, if it gives one. */
  readonly causeSlot?: string;
  /**
   * The number of desired replicas, of those running (or complete, for a job), and of those among them with `template`.
   */
  readonly desired: number;
  readonly running: number;
  readonly updated: number;
  /** The number of replicas whose node or container runtime is not responding. They do not count as running. */
  readonly unknown?: number;
  /** Whether machines are being launched for the service. Set only if it is blocked, in a pool with an agent group. */
  readonly machines?: MachineOutlook;
  /** The targets that the service has in load balancers. Undefined if it has none. */
  readonly targets?: readonly TargetStatus[];
  /** Sentences about data that its tasks would lose. Undefined if there are none. */
  readonly warnings?: readonly string[];
  readonly slots: readonly SlotStatus[];
}

/** What is wrong with the slots of a service, apart from the end of its last update. */
export interface ServiceOutage {
  readonly condition: 'blocked' | 'failing' | 'unknown';
  /** The first affected slot, with its reason. */
  readonly cause: string;
  readonly since?: EpochMs;
}

/** True if the service is running or complete, ignoring old crashes, so that a deployment need not wait for it. */
export function isWell({ condition, releaseCondition = condition }: ServiceStatus): boolean {
  return releaseCondition === 'running' || releaseCondition === 'complete';
}

/** A task in a target group, as the scheduler last saw it. */
export interface TargetStatus {
  /** The ARN of the group. */
  readonly targetGroup: string;
  readonly slot: string;
  readonly taskId: string;
  readonly nodeId: string;
  readonly address: string;
  readonly port: number;
  /**
   * A state of Elastic Load Balancing, such as `initial`, `healthy`, `unhealthy`, `unused` or `draining`. It is `unregistered`
   * until the task is registered, and `refused` if the group does not take it.
   */
  readonly state: string;
  /** The group's explanation of the state, or the problem with the group. */
  readonly reason?: string;
  /** True if the task is being replaced, and stays in the group until it ends, because the service has no other target. */
  readonly isLast?: boolean;
}

/** Whether the pool's agent groups will launch machines for a service whose tasks fit on no node. */
export interface MachineOutlook {
  /**
   * `coming`: machines are on their way. `undecided`: the node scaler has not answered yet. `none`: it orders no machine.
   * `idle`: the service is global, and the groups have no nodes because no other work needs any.
   */
  readonly outcome: 'coming' | 'undecided' | 'none' | 'idle';
  /** The outcome with its reason. The `summary` of the service ends with it. */
  readonly message: string;
  /** How long a machine may take to join. */
  readonly joinSeconds: number;
  /** Set if the service has been blocked for longer than `joinSeconds`. */
  readonly overdue?: true;
}

/**
 * `pending`: the scheduler has not seen this version of the definition yet. `starting`, `updating`, `rolling-back` and
 * `removing` end by themselves. `blocked`: a slot has no node. `failing`: a slot waits for a restart, keeps crashing, or has
 * used up its attempts. `unknown`: the node of a slot, or its container runtime, is silent.
 * `running`, `complete`, `paused` and `rolled-back` last.
 */
export type ServiceCondition =
  | 'pending'
  | 'starting'
  | 'updating'
  | 'rolling-back'
  | 'removing'
  | 'running'
  | 'complete'
  | 'blocked'
  | 'failing'
  | 'unknown'
  | 'paused'
  | 'rolled-back';

export interface SlotStatus {
  /** The slot's name, such as `web#3`, or `logs@n1` for a global service. */
  readonly slot: string;
  /** The slot's newest live task, or else its newest task. Undefined if it has none. */
  readonly task?: {
    readonly taskId: string;
    readonly nodeId: string;
    readonly state: TaskState;
    readonly template: string;
    readonly since: EpochMs;
  };
  /** Why the slot is not running the service's template, as a sentence. Undefined if it is. */
  readonly reason?: string;
  /** True if the state of `task` is only the last one that was reported, because its node or runtime is silent. */
  readonly unknown?: boolean;
}
