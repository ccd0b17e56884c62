import { rm, writeFile } from 'node:fs/promises';
import type { Drivers, Launch } from './drivers/driver.ts';
import { logFilesOf } from './drivers/process.ts';
import { findDeletableRecords, findRemovableContainers, hasNeverRun } from './leftovers.ts';
import { AGENT } from './options.ts';
import type { Problems } from './problems.ts';
import type { TaskRecord } from './record.ts';
import { taskDir } from './state.ts';

export interface JanitorDependencies {
  readonly stateDir: string;
  readonly drivers: Drivers;
  readonly problems: Problems;
  readonly onContainerRemoved: (name: string) => void;
  readonly onRecordRemoved: (name: string) => void;
  /** Called when a removal is over, so that the next can begin. */
  readonly onIdle: () => void;
}

/**
 * Removes the containers and records of ended tasks. It removes only a few at a time, so that the runtime stays responsive
 * for other tasks.
 */
export class Janitor {
  readonly #deps: JanitorDependencies;
  readonly #underWay = new Map<string, Promise<void>>();
  readonly #retryAt = new Map<string, number>();

  constructor(parts: JanitorDependencies) {
    this.#deps = parts;
  }

  get removals(): Promise<void>[] {
    return [...this.#underWay.values()];
  }

  beginRemovals(records: readonly TaskRecord[], now: number): void {
    const { drivers, problems, onIdle } = this.#deps;
    const surplus = findDeletableRecords(records);
    for (const record of [...surplus, ...(drivers.container ? findRemovableContainers(records, now) : [])]) {
      const { name } = record;
      if (this.#underWay.size >= AGENT.parallelRemovals) return;
      if (this.#underWay.has(name) || now < (this.#retryAt.get(name) ?? now)) continue;
      const remove = async (): Promise<void> => {
        this.#retryAt.set(name, now + AGENT.heartbeatMs);
        await (surplus.includes(record) ? this.#removeRecord(record) : this.#removeContainer(record));
        this.#retryAt.delete(name);
      };
      const done = problems.attempt(`remove ${name}`, remove).finally(() => {
        this.#underWay.delete(name);
        onIdle();
      });
      this.#underWay.set(name, done);
    }
  }

  async #removeContainer(record: TaskRecord): Promise<void> {
    const { stateDir, drivers, problems, onContainerRemoved } = this.#deps;
    const log = hasNeverRun(record) ? undefined : await drivers.container?.logOf(record as Launch, AGENT.savedLogLines);
    // Remove the container even if its log cannot be saved, because that frees space on a full disk.
    if (log)
      await writeFile(logFilesOf(stateDir, record.name)[1], log, { mode: 0o600 }).catch((error: unknown) =>
        problems.warnSkipped('save the log of a removed container', error),
      );
    await drivers.container?.remove(record.name);
    onContainerRemoved(record.name);
  }

  async #removeRecord({ name, template, isRemoved }: TaskRecord): Promise<void> {
    const { stateDir, drivers, onRecordRemoved } = this.#deps;
    if (template && !isRemoved) await drivers[template.driver]?.remove(name);
    await rm(taskDir(stateDir, name), { recursive: true, force: true });
    onRecordRemoved(name);
  }
}
