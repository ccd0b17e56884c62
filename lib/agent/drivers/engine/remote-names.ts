import { join } from 'node:path';
import { BugError, type ServiceName, type ServiceNames } from '../../../client/index.ts';
import { serviceNameSchema, stackOfService } from '../../../model/service-names.ts';
import { waitAtMost } from '../../bell.ts';
import { AGENT } from '../../options.ts';
import type { TaskRecord } from '../../record.ts';
import { readJson, writeJson } from '../../state.ts';
import { hasDns } from '../container-words.ts';
import type { DriverDependencies } from '../driver.ts';

const READ_NAMES_OPERATION = 'read the names of services on other nodes';
const ACCESS_DENIED_MESSAGE =
  "the agent's policy does not allow it, so names work only within this node: add the statement ReadNames of docs/policies/agent.json";

/**
 * Returns the Compose stack whose service names a task can resolve. Undefined for a process, and for a container without a
 * user-defined network.
 */
export function stackOfRecord({ task, template }: TaskRecord): string | undefined {
  const isOnNetwork = template?.driver === 'container' && template.networks.some(hasDns);
  return isOnNetwork ? stackOfService(task.serviceId, template) : undefined;
}

/**
 * A cache of the nodes on which the services of this node's stacks and networks run. It is stored on disk, so it survives an
 * outage and a restart of the agent.
 */
export class RemoteNames {
  readonly #deps: Pick<DriverDependencies, 'options' | 'problems' | 'records'>;
  readonly #onChange: () => void;
  readonly #file: string;
  #cached: ServiceNames | undefined;
  /** Reads run one after the other, so that no older answer replaces a newer one. */
  #lastRead: Promise<void> = Promise.resolve();
  #queuedRefresh: Promise<void> | undefined;
  #failure: 'denied' | 'other' | undefined;
  #readAt = Number.NEGATIVE_INFINITY;
  #startedAt = performance.now();
  #stopped = new Set<string>();

  constructor(parts: Pick<DriverDependencies, 'options' | 'problems' | 'records'>, onChange: () => void) {
    const { stateDir, pool } = parts.options;
    this.#deps = parts;
    this.#onChange = onChange;
    this.#file = join(stateDir, 'names.json');
    const stored = readJson<Partial<{ pool: string } & ServiceNames>>(this.#file);
    const { stamp, stacks, names } = stored?.pool === pool ? stored : {};
    const isValid =
      Array.isArray(stacks) && Array.isArray(names) && names.every((name) => serviceNameSchema.safeParse(name).success);
    if (isValid) this.#cached = { stamp, stacks, names };
  }

  /** The cached addresses of each service. A service without any other task resolves to those that are about to be replaced. */
  get names(): readonly ServiceName[] {
    return (this.#cached?.names ?? []).map((name) => (name.leaving ? { ...name, addresses: name.leaving } : name));
  }

  /** True if the last read failed for a reason other than a missing permission, so that the cached addresses may be stale. */
  get isOutdated(): boolean {
    return this.#failure === 'other';
  }

  /**
   * Refreshes the addresses, and is called every `AGENT.namesMs`. It reads less often if access was denied, or if no service
   * is reachable across nodes.
   */
  async poll(): Promise<void> {
    const now = performance.now();
    const isLocal = this.#cached?.stamp === undefined || this.#cached.isLocal;
    const isUnused = isLocal && now - this.#startedAt >= AGENT.unusedNamesMs;
    if ((isUnused || this.#failure === 'denied') && now - this.#readAt < AGENT.unusedNamesMs) return;
    await this.#queueRead(false);
  }

  /** Gets the newest names for a container that is about to start. An outage delays the start only briefly. */
  async refresh(): Promise<void> {
    this.#startedAt = performance.now();
    if (this.#failure) return;
    // Containers that start together share the next read.
    this.#queuedRefresh ??= this.#queueRead(true);
    await waitAtMost(AGENT.namesWaitMs, this.#queuedRefresh);
  }

  /**
   * Refreshes the addresses when a local task has been told to stop, because its replacement may have started elsewhere
   * since the last poll.
   */
  refreshAfterStops(): void {
    const stopped = this.#deps
      .records()
      .filter((record) => record.wanted !== 'run' && !record.end && stackOfRecord(record));
    const hasNew = stopped.some(({ name }) => !this.#stopped.has(name));
    this.#stopped = new Set(stopped.map(({ name }) => name));
    if (hasNew && this.names.length > 0) void this.refresh();
  }

  #queueRead(consistent: boolean): Promise<void> {
    this.#lastRead = this.#lastRead.then(() => {
      if (consistent) this.#queuedRefresh = undefined;
      return this.#read(consistent);
    });
    return this.#lastRead;
  }

  async #read(consistent: boolean): Promise<void> {
    const { options, problems, records } = this.#deps;
    const { berth, pool, signal } = options;
    const stacks = records().flatMap((record) => (record.end ? [] : (stackOfRecord(record) ?? [])));
    if (stacks.length === 0 || !berth.serviceNames) return;
    const networks = records().flatMap(({ template, end }) =>
      end || !template ? [] : template.networks.filter(hasDns).map(({ name }) => name),
    );
    this.#readAt = performance.now();
    try {
      const answer = await berth.serviceNames(pool, stacks, { since: this.#cached, networks, consistent, signal });
      this.#failure = undefined;
      problems.markResolved(READ_NAMES_OPERATION);
      if (JSON.stringify(answer) === JSON.stringify(this.#cached)) return;
      this.#cached = answer;
      this.#onChange();
      await problems.attempt('store the names', async () => writeJson(this.#file, { pool, ...answer }, false));
    } catch (error) {
      this.#failure = error instanceof BugError && error.denied ? 'denied' : 'other';
      if (!signal.aborted)
        problems.warnRetrying(READ_NAMES_OPERATION, this.#failure === 'denied' ? ACCESS_DENIED_MESSAGE : error);
    }
  }
}
