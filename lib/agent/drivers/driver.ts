import type { Task } from '../../client/index.ts';
import type { Template } from '../../model/template.ts';
import type { Sighting } from '../record.ts';

/** A task whose template is known. */
export interface Launch {
  readonly name: string;
  readonly task: Task;
  readonly template: Template;
}

/** Runs tasks of one kind. A call throws TaskRejection if the task cannot run here; after any other error it is repeated. */
export interface Driver {
  /** What there is of the tasks with these names. A name that is left out is absent. */
  look(names: readonly string[]): Promise<ReadonlyMap<string, Sighting>>;
  /** Does all that can be done before the start. It may be repeated. */
  prepare(launch: Launch, signal: AbortSignal): Promise<void>;
  /** Answers what people find the task by, such as its pid. It is called once for a task. */
  start(launch: Launch): Promise<string>;
  /** Runs the task's health check. */
  isHealthy(launch: Launch, signal: AbortSignal): Promise<boolean>;
  signal(name: string, signal: string): Promise<void>;
  /** Deletes what the driver keeps of a task that has ended, outside of its directory. */
  remove(name: string): Promise<void>;
  close(): void;
}

export interface ContainerDriver extends Driver {
  /** Asks the runtime for its containers. Throws if it does not answer. */
  probe(): Promise<void>;
}
