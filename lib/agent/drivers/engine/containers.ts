import type { IncomingMessage } from 'node:http';
import { createInterface } from 'node:readline';
import { tryParseJson } from '../../state.ts';
import {
  type ContainerEvent,
  type DaemonInfo,
  type InspectedContainer,
  type ListedContainer,
  type Network,
  type NetworkSettings,
  nameOfListed,
} from './api.ts';
import { type EngineConnection, ignoreStatuses } from './connection.ts';

export interface Container {
  readonly id: string;
  readonly is: 'idle' | 'running' | 'exited';
  readonly isPaused?: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** The container's IP addresses, by network name. */
  readonly addresses: Readonly<Record<string, readonly string[]>>;
  readonly exit?: {
    readonly status: number;
    readonly isOutOfMemory: boolean;
    /** True if somebody other than the agent stopped the container, as with `docker stop`. */
    readonly wasStopped: boolean;
  };
}

/** Facts about the Docker daemon that stay the same until it restarts. */
export interface Daemon {
  readonly bridge: Partial<Network>;
  readonly info: DaemonInfo;
}

interface CacheEntry {
  cached?: Container | undefined;
  /** The number of changes noticed since the container was last inspected. Above 0, `cached` is out of date. */
  changes: number;
  reading?: Promise<void> | undefined;
  /** The numbers of the signals that Docker has sent to the container. `isStopping` is true if the agent asked for one. */
  readonly signals: Set<string>;
  isStopping?: boolean;
  /** Parts of the container's configuration. Undefined until the container has been inspected. */
  setup?: { readonly stopSignal: string | undefined; readonly hasPorts: boolean };
  hasRunOutOfMemory?: boolean;
}

/**
 * Maps the runtime's container states to the agent's. A container that is being removed may never have run, so it does not
 * count as exited. The last two states are Podman's.
 */
const STATES: Readonly<Record<string, Container['is']>> = {
  created: 'idle',
  removing: 'idle',
  dead: 'idle',
  exited: 'exited',
  initialized: 'idle',
  stopped: 'exited',
};

const PROBE_TIMEOUT_MS = 60_000;
/** The Linux numbers of common stop signals, because Docker's events give only the number. */
const STOP_SIGNALS: Readonly<Record<string, string>> = { SIGINT: '2', SIGQUIT: '3', SIGTERM: '15', SIGWINCH: '28' };

/** A cache of the node's containers. Docker's events say which to inspect again, and a periodic listing covers lost events. */
export class Containers {
  readonly #engine: EngineConnection;
  readonly #label: string;
  readonly #onChange: () => void;
  readonly #entries = new Map<string, CacheEntry>();
  #daemon: Promise<Daemon> | undefined;
  #events: IncomingMessage | undefined;

  /** `label` selects the containers, as `NAME=VALUE`. */
  constructor(engine: EngineConnection, label: string, onChange: () => void) {
    this.#engine = engine;
    this.#label = label;
    this.#onChange = onChange;
  }

  /** Returns the facts about the daemon. If there is no connection, it first connects and subscribes to events. */
  daemon(): Promise<Daemon> {
    this.#daemon ??= this.#connect().catch((error: unknown) => {
      this.#disconnect();
      throw error;
    });
    return this.#daemon;
  }

  async probe(): Promise<void> {
    if (this.#daemon === undefined) return void (await this.daemon());
    await this.#daemon;
    await this.#list(true).catch((error: unknown) => {
      this.#disconnect();
      throw error;
    });
  }

  /** Returns the cached state of a container, or undefined if none is known. `isCurrent` says whether it is up to date. */
  lastSeen(name: string): Container | undefined {
    return this.#entries.get(name)?.cached;
  }

  isCurrent(name: string): boolean {
    return !this.#entries.get(name)?.changes;
  }

  /** The names of the containers that are known not to run. */
  get notRunningNames(): string[] {
    return [...this.#entries].flatMap(([name, { cached }]) => (cached && cached.is !== 'running' ? [name] : []));
  }

  noteChange(name: string): void {
    this.#entryOf(name).changes++;
  }

  noteOwnSignal(name: string): void {
    this.#entryOf(name).isStopping = true;
  }

  forget(name: string): void {
    this.#entries.delete(name);
  }

  /** Inspects a container again if its cached state is out of date. */
  async update(name: string): Promise<void> {
    const entry = this.#entries.get(name);
    if (!entry?.changes) return;
    entry.reading ??= this.#read(name, entry).finally(() => {
      entry.reading = undefined;
    });
    await entry.reading;
  }

  #entryOf(name: string): CacheEntry {
    const entry = this.#entries.get(name) ?? { changes: 0, signals: new Set() };
    this.#entries.set(name, entry);
    return entry;
  }

  async #read(name: string, entry: CacheEntry): Promise<void> {
    while (entry.changes > 0) {
      const { changes } = entry;
      const found = await this.#engine
        .json<InspectedContainer>('GET', `/containers/${name}/json`)
        .catch(ignoreStatuses(404));
      entry.cached = found && (await this.#containerOf(found, entry));
      entry.changes -= changes;
    }
    if (!entry.cached && this.#entries.get(name) === entry) this.#entries.delete(name);
    this.#onChange();
  }

  async #containerOf(found: InspectedContainer, entry: CacheEntry): Promise<Container> {
    const { Id, State, Config, HostConfig, NetworkSettings } = found;
    entry.setup = { stopSignal: Config.StopSignal, hasPorts: Object.keys(HostConfig?.PortBindings ?? {}).length > 0 };
    const container = containerOf(Id, State.Status, Config.Labels, NetworkSettings);
    if (container.is !== 'exited') return container;
    const wasStopped = wasStoppedByOthers(entry);
    // A daemon that shuts down also stops its containers. It accepts no new connection by then, which tells the two cases
    // apart.
    if (wasStopped) await this.#reconnectIfRestarted();
    const isOutOfMemory = Boolean(State.OOMKilled || entry.hasRunOutOfMemory);
    return { ...container, exit: { status: State.ExitCode, isOutOfMemory, wasStopped } };
  }

  async #reconnectIfRestarted(): Promise<void> {
    const { bridge } = await this.daemon();
    if ((await this.#bridge(true)).Id !== bridge.Id) this.#disconnect();
  }

  async #bridge(useNewConnection = false): Promise<Partial<Network>> {
    return (
      (await this.#engine.json<Network>('GET', '/networks/bridge', { useNewConnection }).catch(ignoreStatuses(404))) ??
      {}
    );
  }

  async #connect(): Promise<Daemon> {
    await this.#engine.negotiateVersion();
    const filters = {
      type: ['container'],
      event: ['kill', 'oom', 'die', 'destroy', 'pause', 'unpause'],
      label: [this.#label],
    };
    const waiting = new AbortController();
    const timer = setTimeout(() => waiting.abort(new Error('the daemon sends no events')), PROBE_TIMEOUT_MS).unref();
    const stream = {
      query: { filters },
      useNewConnection: true,
      timeoutMs: Number.POSITIVE_INFINITY,
      signal: waiting.signal,
    };
    const events = await this.#engine.open('GET', '/events', stream).finally(() => clearTimeout(timer));
    this.#events = events;
    const lines = createInterface(events).on('error', () => undefined);
    lines.on('line', (line) => this.#handleEvent(tryParseJson<ContainerEvent>(line)));
    events.on('close', () => {
      if (this.#events === events) this.#disconnect();
    });
    const daemon = { bridge: await this.#bridge(), info: await this.#engine.json<DaemonInfo>('GET', '/info') };
    await this.#list(false);
    return daemon;
  }

  #disconnect(): void {
    const events = this.#events;
    this.#daemon = undefined;
    this.#events = undefined;
    events?.destroy();
  }

  #handleEvent(event: ContainerEvent | undefined): void {
    const { name, signal, exitCode } = event?.Actor?.Attributes ?? {};
    if (!name || (event?.Action === 'destroy' && !this.#entries.has(name))) return;
    const entry = this.#entryOf(name);
    if (event?.Action === 'kill') return void entry.signals.add(`${signal}`);
    if (event?.Action === 'oom') {
      entry.hasRunOutOfMemory = true;
      return;
    }
    const exited = event?.Action === 'die' ? exitFromEventAlone(entry, Number(exitCode)) : undefined;
    if (exited) entry.cached = exited;
    else entry.changes++;
    this.#onChange();
  }

  async #list(useNewConnection: boolean): Promise<void> {
    const query = { all: 1, filters: { label: [this.#label] } };
    const all = await this.#engine.json<ListedContainer[]>('GET', '/containers/json', {
      query,
      useNewConnection,
      timeoutMs: PROBE_TIMEOUT_MS,
    });
    const unlisted = new Set(this.#entries.keys());
    const summary = (one: Container | undefined): string =>
      JSON.stringify([one?.id, one?.is, one?.isPaused, one?.addresses]);
    for (const listed of all) {
      const name = nameOfListed(listed);
      const container = containerOf(listed.Id, listed.State, listed.Labels, listed.NetworkSettings);
      const isNew = !unlisted.delete(name);
      const entry = this.#entryOf(name);
      // Mark the container for inspection, because a listing has no exit status and may be older than the cache.
      if (isNew ? container.is === 'exited' : summary(container) !== summary(entry.cached)) entry.changes++;
      if (isNew || container.is === 'exited') entry.cached ??= container;
    }
    for (const name of unlisted) {
      this.noteChange(name);
      // Ignore a failure. If a task needs this container, the next round inspects it again and reports the error.
      this.update(name).catch(() => undefined);
    }
    if ([...this.#entries.values()].some(({ changes, cached }) => changes && cached?.is !== 'exited')) this.#onChange();
  }
}

function wasStoppedByOthers({ setup, signals, isStopping }: CacheEntry): boolean {
  const stopSignal = STOP_SIGNALS[setup?.stopSignal ?? 'SIGTERM'];
  return !isStopping && [...signals].some((signal) => !stopSignal || signal === stopSignal || signal === '15');
}

/**
 * Returns a container's state from its exit event alone, or undefined if it must be inspected. Inspecting blocks until
 * Docker has torn down its network. A container with published ports needs that wait, because they are in use until then.
 */
function exitFromEventAlone(entry: CacheEntry, status: number): Container | undefined {
  const { cached, changes, setup, hasRunOutOfMemory } = entry;
  if (cached?.is !== 'running' || changes > 0 || !setup || !Number.isInteger(status)) return undefined;
  if (setup.hasPorts || hasRunOutOfMemory || wasStoppedByOthers(entry)) return undefined;
  // A SIGKILL that Docker has not sent may be for lack of memory, and containerd can report that after the exit.
  if (status === 137 && !entry.signals.has('9')) return undefined;
  return { ...cached, is: 'exited', exit: { status, isOutOfMemory: false, wasStopped: false } };
}

function containerOf(
  id: string,
  state: string,
  labels: Container['labels'] | null,
  settings: NetworkSettings | null | undefined,
): Container {
  const networks = Object.entries(settings?.Networks ?? {});
  return {
    id,
    is: STATES[state] ?? 'running',
    isPaused: state === 'paused',
    labels: labels ?? {},
    addresses: Object.fromEntries(
      networks.map(([name, { IPAddress, GlobalIPv6Address }]) => [
        name,
        [IPAddress, GlobalIPv6Address].flatMap((address) => address || []),
      ]),
    ),
  };
}
