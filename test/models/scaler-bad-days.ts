import fc from 'fast-check';
import type { ClusterOutcome } from '../../lib/node-scaler/reconcile-cluster.ts';
import { isCordoned, isInUse, isReady } from '../../sim/eks/cluster-objects.ts';
import { firingAlarms } from '../beds/scaler-alarms.ts';
import { type FailingCloud, type ProviderName, startFailingCloud } from '../beds/scaler-bad-days.ts';

/** Random days on which the cloud fails. The judge looks at the simulated cloud, and shares no code with the node scaler. */

const FLEET = 'games';
const TICK_MINUTES = 5;
/** What the manual promises, and two ticks: one to notice the change, and one to report it. */
const PROBLEM_MINUTES = 30 + 2 * TICK_MINUTES;
const ALARM_MINUTES = PROBLEM_MINUTES + 15;
const RECOVERY_MINUTES = 90;

const step = fc.record({
  target: fc.nat(5),
  /** Counted modulo the failures that the cloud has, or the name of one. */
  failure: fc.nat(99) as fc.Arbitrary<number | string>,
  /** True if the earlier failures end first. */
  recovers: fc.boolean(),
  games: fc.nat(2),
  gamesEnd: fc.boolean(),
  minutes: fc.constantFrom(10, 25, 70, 70),
});

export const badDay = fc.record({ machines: fc.nat(4), steps: fc.array(step, { minLength: 2, maxLength: 4 }) });
export type BadDay = typeof badDay extends fc.Arbitrary<infer T> ? T : never;

/** Plays a day, and answers the promises that were broken. */
export async function playBadDay(provider: ProviderName, day: BadDay): Promise<string[]> {
  const cloud = await startFailingCloud(provider, day.machines);
  try {
    return await new Play(cloud).run(day);
  } finally {
    await cloud.close();
  }
}

class Play {
  readonly #cloud: FailingCloud;
  readonly #broken: string[] = [];
  /** The outcome of the last tick, for each minute. */
  readonly #outcomes: ClusterOutcome[] = [];
  readonly #alarmIsDue: number[] = [];
  readonly #failures: string[] = [];
  readonly #cordoned = new Set<string>();
  /**
   * The nodes that have waited for a game, or that somebody else has cordoned, since the surplus began. They have not been
   * part of it all along.
   */
  readonly #haveWaited = new Set<string>();
  #away = { below: 0, above: 0 };
  #target = 0;
  #isImageBroken = false;

  constructor(cloud: FailingCloud) {
    this.#cloud = cloud;
    cloud.fleets.add({ name: FLEET, replicas: 3 });
  }

  async run({ steps }: BadDay): Promise<string[]> {
    const cloud = this.#cloud;
    // Berth cancels no order, so the machines that an earlier target lacked may still come.
    let owed = 0;
    for (const { target, failure, recovers, games, gamesEnd, minutes } of steps) {
      if (recovers) this.#recover();
      if (gamesEnd) this.#endGames();
      for (let game = 0; game < games; game++) cloud.fleets.allocate(FLEET);
      if (target !== this.#target) this.#away = { below: 0, above: 0 };
      this.#target = target;
      cloud.retarget(target);
      this.#fail(failure);
      const before = cloud.launches();
      for (let minute = 0; minute < minutes; minute += TICK_MINUTES) await this.#tick();
      // Three rounds, a retry, and two machines that failed or were moved to another zone.
      const launched = cloud.launches() - before;
      if (launched > 3 * target + 3 + owed)
        this.#broken.push(`${launched} machines were launched for a target of ${target}`);
      owed = Math.max(0, owed - launched, target - cloud.running().length);
    }
    this.#recover();
    this.#endGames();
    const isMet = () => this.#usable() === this.#target && cloud.running().length === this.#target;
    for (let minute = 0; minute < RECOVERY_MINUTES && !isMet(); minute += TICK_MINUTES) await this.#tick();
    // Berth leaves a machine without a node to its owner, since it may run games.
    if (!isMet() && !this.#failures.includes('machinesNeverJoin')) this.#broken.push(`no recovery: ${this.#seen()}`);
    const firing = firingAlarms(this.#outcomes);
    // When the cause changes, one alarm ends some ticks before the next fires.
    const lately = (minute: number) => firing.slice(minute - 15, minute + 1).flat();
    const silent = this.#alarmIsDue.find((minute) => lately(minute).every((id) => id.includes('Unobserved')));
    if (silent !== undefined) this.#broken.push(`no alarm fired in minute ${silent}`);
    const broken = [...cloud.harm(), ...this.#broken];
    return broken.length === 0 ? [] : [...broken.slice(0, 3), `after ${this.#failures.join(', ')}`];
  }

  #fail(which: number | string): void {
    const idle = this.#nodes().find((node) => !isCordoned(node) && !this.#busyNodes().has(node.metadata.name));
    const failures: FailingCloud['failures'] = {
      ...this.#cloud.failures,
      brokenImage: () => {
        this.#isImageBroken = true;
      },
      foreignCordon: (node) => {
        this.#cordoned.add(node);
        this.#haveWaited.add(node);
        this.#setCordon(node, true);
      },
      none: () => undefined,
    };
    const names = Object.keys(failures);
    const name = typeof which === 'string' ? which : (names[which % names.length] ?? '');
    this.#failures.push(name);
    failures[name]?.(idle?.metadata.name ?? '');
  }

  #recover(): void {
    this.#cloud.recover();
    this.#isImageBroken = false;
    for (const node of this.#cordoned) this.#setCordon(node, false);
    this.#cordoned.clear();
    for (const node of this.#nodes().filter(hasNoNetwork)) this.#setNetwork(node, true);
  }

  async #tick(): Promise<void> {
    const { store } = this.#cloud;
    const stop = store.onChange(({ resource, type, object }) => {
      if (this.#isImageBroken && resource === 'nodes' && type === 'ADDED') {
        queueMicrotask(() => this.#setNetwork(object, false));
      }
    });
    const before = this.#nodes().map(({ metadata }) => metadata.name);
    const outcome = await this.#cloud.tick(TICK_MINUTES);
    stop();
    if (outcome?.kind !== 'done') throw new Error(`the tick ended with ${JSON.stringify(outcome)}`);
    this.#outcomes.push(...Array<ClusterOutcome>(TICK_MINUTES).fill(outcome));
    const waiting = this.#nodes().filter((node) => isCordoned(node) && this.#busyNodes().has(node.metadata.name));
    const add = (minutes: number, isAway: boolean) => (isAway ? minutes + TICK_MINUTES : 0);
    // If the surplus has gone and another has come within one tick, its time starts again.
    const stayed = this.#cloud.running().filter((name) => !name || before.includes(name));
    for (const { metadata } of waiting) this.#haveWaited.add(metadata.name);
    if (stayed.filter((name) => !name || !this.#haveWaited.has(name)).length <= this.#target) {
      this.#away.above = 0;
      this.#haveWaited.clear();
    }
    this.#away = {
      below: add(this.#away.below, this.#usable() < this.#target),
      above: add(this.#away.above, this.#cloud.running().length - waiting.length > this.#target),
    };
    const away = Math.max(this.#away.below, this.#away.above);
    // A machine that this tick has ended is still shutting down. It counts again if the next tick finds it running.
    const left = this.#cloud.running().filter((name) => !name || !before.includes(name) || store.get('nodes', name));
    const isOver = this.#away.below === 0 && left.length - waiting.length <= this.#target;
    if (away > PROBLEM_MINUTES && !isOver && this.#degraded().status !== 'True') {
      this.#broken.push(`no problem after ${away} minutes: ${this.#seen()}`);
    }
    if (away > ALARM_MINUTES) this.#alarmIsDue.push(this.#outcomes.length - 1);
  }

  #nodes() {
    const running = new Set(this.#cloud.running());
    return this.#cloud.store.list('nodes').filter(({ metadata }) => running.has(metadata.name));
  }

  #usable(): number {
    return this.#nodes().filter((node) => isReady(node) && !isCordoned(node) && !hasNoNetwork(node)).length;
  }

  #games() {
    return this.#cloud.store.list('gameservers').filter(isInUse);
  }

  #busyNodes(): Set<string> {
    return new Set(this.#games().map(({ status }) => status.nodeName));
  }

  #endGames(): void {
    for (const { metadata } of this.#games()) this.#cloud.fleets.endGame(metadata.name);
  }

  #setCordon(name: string, unschedulable: boolean): void {
    const node = this.#cloud.store.get('nodes', name);
    if (node) this.#cloud.store.update('nodes', { ...node, spec: { ...node.spec, unschedulable } });
  }

  #setNetwork({ metadata }: { metadata: { name: string } }, works: boolean): void {
    const node = this.#cloud.store.get('nodes', metadata.name);
    if (node === undefined) return;
    const others = node.status.conditions.filter((one: { type: string }) => one.type !== NO_NETWORK.type);
    const conditions = works ? others : [...others, NO_NETWORK];
    this.#cloud.store.updateStatus('nodes', { ...node, status: { ...node.status, conditions } });
  }

  #degraded(): { status: string; reason: string; message: string } {
    const { conditions } = this.#cloud.store.get('gameservernodes', 'game')?.status ?? {};
    return conditions.find(({ type }: { type: string }) => type === 'Degraded');
  }

  #seen(): string {
    const { reason, message } = this.#degraded();
    return `${this.#usable()} usable nodes and ${this.#cloud.running().length} machines for a target of ${this.#target} (${reason}: ${message})`;
  }
}

const NO_NETWORK = { type: 'NetworkUnavailable', status: 'True' };

function hasNoNetwork({ status }: { status?: { conditions?: { type: string }[] } }): boolean {
  return status?.conditions?.some(({ type }) => type === NO_NETWORK.type) === true;
}
