import type { Task } from '../client/index.ts';
import { sha256 } from '../hash.ts';
import type { Template } from '../model/template.ts';

export interface End {
  readonly state: 'complete' | 'shutdown' | 'failed' | 'rejected';
  readonly message: string;
  /** Set if the task has exited by itself. */
  readonly exitCode?: number;
  /** The masked end of the output of a task that has failed. */
  readonly lastLines?: string;
}

/** What a driver has settled for a task that its template leaves open. */
export interface Resolved {
  /** The image's own, which take the place of the template's. */
  readonly stopSignal?: string;
  readonly healthcheck?: NonNullable<Template['healthcheck']>;
  readonly imageId?: string;
  /** The digest of its image in the registry. */
  readonly imageDigest?: string;
  /** The `VOLUME` paths of its image whose data no mount keeps. */
  readonly imageVolumes?: readonly string[];
  /** The indexes of the node's GPUs that it has. */
  readonly gpus?: readonly number[];
}

/** How long a stopped task waits for its name to stop leading to it (`withdrawal.ts`). */
export interface Withdrawal {
  /** Counts from `unwantedAt`. */
  readonly holdMs: number;
  /** False while a read of the names may still change that time. */
  readonly isSettled: boolean;
}

/** What an agent remembers of a task, also over its own restart. Times are those of `openClock`. */
export interface TaskRecord extends Pick<Resolved, 'imageId' | 'imageDigest' | 'imageVolumes' | 'gpus'> {
  /** The name of its directory, and of its container. */
  readonly name: string;
  /** The task as Berth last showed it. */
  readonly task: Task;
  /** `gone`: Berth has ended or deleted it. */
  readonly wanted: 'run' | 'stop' | 'gone';
  /** The start delay counts from here. */
  readonly seenAt: number;
  /** True once its start has been late. */
  readonly isLate?: boolean;
  /** What it runs, with the placeholders and the image's defaults filled in. */
  readonly template?: Template;
  /** Stored before the start, so that no crash can lead to a second one. */
  readonly startedAt?: number;
  /** Known once it has started: how people find it on the machine, such as `pid 123`, and the message of its reports. */
  readonly handle?: string;
  /** True after the first success of its health check. */
  readonly healthy?: boolean;
  readonly healthyAt?: number;
  /** When it was last seen running, and could have served. The disk has an earlier time, because it is seldom stored (`uptime.ts`). */
  readonly sightedAt?: number;
  /** When the agent learned that it is not wanted any more. Its stop delay counts from here. */
  readonly unwantedAt?: number;
  readonly withdrawal?: Withdrawal | undefined;
  /** True once it is known to be in no target group any more. */
  readonly isDrained?: boolean;
  /** When it got its stop signal, and the end that it then has, whatever its exit status. */
  readonly stopping?: { readonly at: number; readonly end: End };
  /** Set once nothing of it runs. */
  readonly end?: End;
  readonly endedAt?: number;
  /** True once its container is removed. Its log is then in its directory. */
  readonly isRemoved?: boolean;
}

/** What a driver sees of a task. `absent` is also a container that was made and never started. */
export type ObservedState =
  | { readonly is: 'absent' }
  | {
      readonly is: 'running';
      readonly handle: string;
      readonly resolved?: Resolved | undefined;
      readonly isPaused?: boolean | undefined;
      /** Why it must make way for a new task, through no fault of its own. */
      readonly defect?: string | undefined;
    }
  | {
      readonly is: 'exited';
      readonly status: number;
      readonly isOutOfMemory?: boolean;
      /** What has ended it from outside, such as a restart of the machine. Its status then says nothing about its work. */
      readonly interruption?: string | undefined;
    };

/** True if it has started, and has passed its health check if it has one. */
export function hasServed({ handle, healthy, template }: TaskRecord): boolean {
  return handle !== undefined && (!!healthy || !template?.healthcheck);
}

/** The time of creation is part of the hash, because the id of a deleted task may be used again. */
export function nameOfTask({ slotKey, taskId, createdAt, serviceId, slot }: Task): string {
  const readable = [serviceId.replace(/[^\w.-]/g, '_').slice(0, 30), slot].filter((part) => part || part === 0);
  return ['berth', ...readable, sha256(`${slotKey} ${taskId} ${createdAt}`).toString('hex', 0, 8)].join('-');
}

/** Thrown if this node cannot run a task. The message goes into the report, so it holds no secret. */
export class TaskRejection extends Error {
  override readonly name = 'TaskRejection';
}
