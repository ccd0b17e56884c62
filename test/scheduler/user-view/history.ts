import { type Machine, type Service, serves, slotsOf, type Watcher } from './facts.ts';
import { Pool } from './pool.ts';
import { Availability } from './promises/availability.ts';
import { BrokenNodes } from './promises/broken-nodes.ts';
import { Data } from './promises/data.ts';
import { NoStorms } from './promises/no-storms.ts';
import { Serving } from './promises/serving.ts';
import { SlowStops } from './promises/slow-stops.ts';
import { TrueStatus } from './promises/true-status.ts';
import { type Action, FILLER, type Story } from './story.ts';

const WATCHERS = {
  availability: Availability,
  serving: Serving,
  data: Data,
  'broken nodes': BrokenNodes,
  'true status': TrueStatus,
  'no storms': NoStorms,
  'slow stops': SlowStops,
} as const;

export type PromiseName = keyof typeof WATCHERS | 'recovery' | 'no errors';

export interface Outcome {
  /** The first breach of each promise that was broken. */
  readonly breaches: ReadonlyMap<PromiseName, string>;
  /** What has happened, up to the first breach of `promise`. */
  log(promise: PromiseName): string[];
}

/** Longer than the longest restart delay and the progress deadline of an update together. */
const RECOVERY_SECONDS = 1_000;
/** The most replicas of a service, which stop one after the other, and one stop that is under way. */
const STOPS_IN_RECOVERY = 7;
/** The next step follows early after this many new tasks, because the rest of a crash loop takes time and shows nothing new. */
const TASKS_PER_STEP = 8;
const REBOOT_SECONDS = 30;
const REMOVAL_SECONDS = 15;

/** Plays a story, ends all faults, and watches the promises throughout. */
export async function play(story: Story): Promise<Outcome> {
  const history = new History(story);
  try {
    for (const { wait, ...action } of story.steps) {
      history.note(() => `>>> ${JSON.stringify(action)}`);
      await history.perform(action);
      if (wait > 0) await history.pool.wait(wait, TASKS_PER_STEP);
    }
    await history.recover();
  } catch (error) {
    history.breach('no errors', String((error as Error).stack));
  }
  return history;
}

class History implements Outcome {
  readonly breaches = new Map<PromiseName, string>();
  readonly pool: Pool;
  readonly #watchers: (readonly [PromiseName, Watcher])[];
  readonly #notes: { readonly time: number; readonly text: () => string; readonly breaks?: PromiseName }[] = [];

  constructor(story: Story) {
    this.pool = new Pool(story, {
      decided: (decision) => this.#ask((watcher) => watcher.decided?.(decision)),
      starting: (container) => this.#ask((watcher) => watcher.starting?.(container)),
      settled: () => this.#ask((watcher) => watcher.settled?.()),
      note: (text) => this.note(text),
    });
    this.#watchers = Object.entries(WATCHERS).map(([name, Kind]) => [name as PromiseName, new Kind(this.pool)]);
    for (let count = 0; count < story.nodes; count++) this.pool.addMachine();
  }

  note(text: () => string): void {
    this.#notes.push({ time: this.pool.time, text });
  }

  log(promise: PromiseName): string[] {
    const end = this.#notes.findIndex(({ breaks }) => breaks === promise);
    const notes = this.#notes.filter(({ breaks }, at) => at === end || (at < end && !breaks));
    return notes.map(({ time, text }) => `${String(time).padStart(5)} s  ${text()}`);
  }

  /** An action about a service or a machine that a shortened story lacks does nothing. */
  async perform(action: Action): Promise<void> {
    const { pool } = this;
    if ('name' in action) {
      const service = pool.services.get(action.name);
      if (service) await this.#change(service, action);
    } else if ('node' in action) {
      const machine = pool.machines.get(action.node);
      if (machine) await this.#handle(machine, action);
    } else if (action.do === 'create')
      pool.applyService(action.service, pool.newRelease('good', action.service.volume));
    else if (action.do === 'add-node') pool.addMachine();
    else pool.reap();
  }

  async #change(service: Service, action: Extract<Action, { name: string }>): Promise<void> {
    const { pool } = this;
    let { sketch, release } = service;
    if (action.do === 'release')
      release = pool.newRelease(action.quality, action.withoutVolume ? undefined : sketch.volume);
    if (action.do === 'scale') sketch = { ...sketch, replicas: action.replicas };
    if (action.do === 'constrain') sketch = { ...sketch, avoids: action.avoids };
    if (action.do === 'remove-and-apply') {
      pool.removeService(service);
      await pool.wait(REMOVAL_SECONDS);
      pool.reap();
    }
    pool.applyService(sketch, release);
  }

  async #handle(machine: Machine, action: Extract<Action, { node: string }>): Promise<void> {
    const { pool } = this;
    if (action.do === 'drain' || action.do === 'undrain') return pool.setDrain(machine, action.do === 'drain');
    if (action.do === 'reboot') {
      pool.setFault(machine, 'off');
      await pool.wait(REBOOT_SECONDS);
    }
    pool.setFault(machine, action.do === 'break' ? action.fault : undefined);
  }

  /** Does what a user would do to end the trouble. Nothing may need the hourly pass. */
  async recover(): Promise<void> {
    const { pool } = this;
    await pool.wait(0);
    this.note(() => '>>> all faults, drains and constraints end, and good releases replace the bad ones');
    for (const machine of pool.machines.values()) {
      pool.setFault(machine, undefined);
      pool.setDrain(machine, false);
    }
    for (const { sketch, release } of pool.services.values()) {
      const eased = { ...sketch, avoids: undefined, replicas: sketch.name === FILLER ? 0 : sketch.replicas };
      if (release.quality !== 'good') pool.applyService(eased, pool.newRelease('good', sketch.volume));
      else if (sketch.avoids !== undefined || sketch.name === FILLER) pool.applyService(eased, release);
    }
    const seconds = RECOVERY_SECONDS + STOPS_IN_RECOVERY * pool.longestStop;
    await pool.wait(seconds);
    for (const service of pool.services.values()) {
      const { condition } = pool.shownStatus(service);
      if (condition !== 'paused' && condition !== 'rolled-back') continue;
      const { sketch, release } = service;
      this.note(() => `>>> ${sketch.name} is ${condition}, so it is applied again`);
      pool.applyService(sketch, condition === 'paused' ? release : pool.newRelease('good', release.volume));
      await pool.wait(seconds);
    }
    for (const service of pool.services.values()) this.#checkRecovered(service);
  }

  #checkRecovered(service: Service): void {
    const { name, mode, replicas } = service.sketch;
    const isJob = mode === 'replicated-job';
    const wanted = mode === 'global' ? this.pool.machines.size : replicas;
    const current = service.containers.filter(({ release }) => release === service.release);
    const real = slotsOf(current.filter((one) => (isJob ? one.end === 'finished' : serves(one)))).size;
    const serving = service.containers.filter(serves).length;
    const { condition, summary } = this.pool.shownStatus(service);
    if (real >= wanted && serving === (isJob ? 0 : wanted) && condition === (isJob ? 'complete' : 'running')) return;
    this.breach(
      'recovery',
      `${name} ends with ${real} of ${wanted}, ${serving} tasks serve, and it is ${condition}: ${summary}`,
    );
  }

  #ask(question: (watcher: Watcher) => Iterable<string> | undefined): void {
    for (const [name, watcher] of this.#watchers) for (const text of question(watcher) ?? []) this.breach(name, text);
  }

  breach(promise: PromiseName, text: string): void {
    if (this.breaches.has(promise)) return;
    this.breaches.set(promise, text);
    this.#notes.push({ time: this.pool.time, text: () => `BROKEN (${promise}): ${text}`, breaks: promise });
  }
}
