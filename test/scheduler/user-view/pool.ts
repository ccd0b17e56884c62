import type { PlanInput } from '../../../lib/model/plan.ts';
import type { ServiceStatus } from '../../../lib/model/service-status.ts';
import { type ServiceRef, slotNameOf, taskKeyOf } from '../../../lib/model/task.ts';
import type { Evaluation } from '../../../lib/scheduler/ports.ts';
import { decideSlot } from '../../../lib/task-reaper/retention.ts';
import type { EpochMs } from '../../../lib/time.ts';
import { Dice } from '../../models/plan-histories.ts';
import { NOW } from '../../support/builders.ts';
import { Bed } from '../bed.ts';
import type { Container, Decision, End, Facts, Machine, Release, Service } from './facts.ts';
import { type Fault, NODE_CPU, type Quality, type ServiceSketch, type Story } from './story.ts';

/** Seconds until Berth hears that a machine is silent, and until it counts as down. Those for `off` are of `apply --create`. */
const NOTICED_AFTER: Partial<Record<Fault, { silent: number; down: number }>> = {
  off: { silent: 90, down: 150 },
  'dead-runtime': { silent: 15, down: 120 },
};
const RUNTIME_LABEL = { ready: 'true', silent: 'unresponsive', down: 'down' } as const;
const NODE_STATUS = { ready: 'ready', silent: 'disconnected', down: 'down' } as const;
const REPORTED_AS = {
  finished: 'complete',
  crashed: 'failed',
  rejected: 'rejected',
  vanished: 'shutdown',
  interrupted: 'shutdown',
  stopped: 'shutdown',
} as const;
export const START_SECONDS = 1;
const JOB_SECONDS = 40;
/** The machine whose agent does not say how long its tasks have run. */
const OLDER_AGENT = 'n2';
const STAYED_UP_SECONDS = 600;
/** An agent reports a stop signal only if the grace period is longer than this default. */
const DEFAULT_GRACE_SECONDS = 10;
/** The news about a node goes through the queue twice, and a decision about it may need one more message. */
const HOPS = 3;

class Killed extends Error {}

export interface Listener {
  decided(decision: Decision): void;
  starting(container: Container): void;
  settled(): void;
  note(text: () => string): void;
}

/** The scheduler's bed with machines on which tasks really start, write data and end. It judges nothing. */
export class Pool extends Bed implements Facts {
  readonly machines = new Map<string, Machine>();
  readonly services = new Map<string, Service>();
  readonly copies = new Map<string, Map<Machine, number>>();
  readonly #homes = new Map<string, Machine>();
  readonly #releases = new Map<string, Release>();
  /** Those whose end is not yet both reported and acknowledged. */
  #open: Container[] = [];
  readonly #settings: Pick<Story, 'lag' | 'historyLimit' | 'slowness'>;
  readonly #listener: Listener;
  readonly #turbulence: Dice | undefined;
  readonly #stops: Dice;
  #contested: Machine | undefined;

  constructor(settings: Omit<Story, 'steps'>, listener: Listener) {
    super({ nodes: 0, allowance: settings.turbulence === undefined ? 100 : 5 });
    this.#turbulence = settings.turbulence === undefined ? undefined : new Dice(settings.turbulence);
    this.#stops = new Dice(settings.slowness?.seed ?? 0);
    this.#settings = settings;
    this.#listener = listener;
  }

  get time(): number {
    return (this.now - NOW) / 1000;
  }

  get longestStop(): number {
    const { delay = 0, grace = 0 } = this.#settings.slowness ?? {};
    return delay + grace;
  }

  get alive(): Container[] {
    return this.#open.filter(
      ({ startedAt, goneAt }) => startedAt !== undefined && (goneAt === undefined || this.time < goneAt),
    );
  }

  override send(...[evaluation, delaySeconds = 0]: Parameters<Bed['send']>): void {
    if (evaluation) super.send(evaluation, delaySeconds + this.#settings.lag);
  }

  isKnown(time: number): boolean {
    return time + HOPS * this.#settings.lag < this.time;
  }

  homeOf(slot: string, volume: string | undefined): Machine | undefined {
    return this.#homes.get(`${slot} ${volume}`);
  }

  roomOn({ name }: Machine): number {
    return this.accounts.get(name)?.free.cpu ?? 0;
  }

  shownStatus({ sketch }: Service): ServiceStatus {
    return this.status(sketch.name);
  }

  addMachine(): void {
    const name = `n${this.machines.size + 1}`;
    this.machines.set(name, { name, fault: undefined, brokeAt: undefined, known: 'ready', isDraining: false });
    this.#register(name);
  }

  #register(name: string, labels = {}): void {
    const level = name === OLDER_AGENT ? { 'berth.agent.level': '3' } : {};
    this.register(name, { capacity: { cpu: NODE_CPU }, labels: { ...level, ...labels } });
  }

  setDrain(machine: Machine, drain: boolean): void {
    if (machine.isDraining === drain) return;
    machine.isDraining = drain;
    machine.hasDrained = true;
    this.changeNode(machine.name, { drain });
  }

  /** Ends the machine's fault, and begins another if one is named. */
  setFault(machine: Machine, fault: Fault | undefined): void {
    const before = machine.fault;
    if (fault === before) return;
    machine.fault = undefined;
    const here = this.#open.filter((container) => container.machine === machine);
    for (const container of here) this.#reportEnd(container);
    this.#tellBerth(machine, before, 'ready');
    if (fault === undefined) return;
    Object.assign(machine, { fault, brokeAt: this.time });
    if (!NOTICED_AFTER[fault]) return;
    for (const container of here) {
      if (container.startedAt !== undefined) this.#end(container, 'interrupted');
      Object.assign(container, { dueAt: undefined, isHeldBack: false });
      container.goneAt &&= Math.min(container.goneAt, this.time);
    }
  }

  newRelease(quality: Quality, volume: string | undefined): Release {
    const release = { number: this.#releases.size + 1, quality, volume, appliedAt: this.time };
    this.#releases.set(`r${release.number}`, release);
    return release;
  }

  /** What `berth apply` does. */
  applyService(sketch: ServiceSketch, release: Release): void {
    const { name, mode, replicas, cpu, movable = false, update = {}, avoids } = sketch;
    const { slowness } = this.#settings;
    const before = this.services.get(name);
    const changes = { sketch, release, changedAt: this.time };
    if (before && !before.isRemoved) Object.assign(before, changes);
    else this.services.set(name, { ...changes, isRemoved: false, containers: [] });
    this.define(name, {
      ...{ mode, replicas, cpu, movable, update },
      ...(slowness && { stopDelaySeconds: slowness.delay, stopGraceSeconds: slowness.grace }),
      image: `r${release.number}`,
      mounts: release.volume === undefined ? [] : [{ type: 'volume', source: release.volume, target: '/data' }],
      constraints: avoids === undefined ? [] : [{ key: 'node.id', is: '!=', value: avoids }],
    });
  }

  removeService(service: Service): void {
    service.isRemoved = true;
    this.remove(service.sketch.name);
  }

  /** Lets everything happen that is due within `seconds`, or until `mostTasks` more tasks have been placed. */
  async wait(seconds: number, mostTasks = Number.POSITIVE_INFINITY): Promise<void> {
    const enough = this.placed.size + mostTasks;
    const end = this.now + seconds * 1000;
    for (;;) {
      await this.#settle();
      this.#listener.settled();
      if (this.now >= end || this.placed.size >= enough) return;
      const ofTasks = this.#open.flatMap(({ dueAt, startedAt, signalAt, goneAt }) => [
        dueAt,
        signalAt,
        goneAt,
        startedAt && startedAt + STAYED_UP_SECONDS,
      ]);
      const times = [...ofTasks, ...[...this.machines.values()].map(nextNews)];
      const moments = [...this.queue.map(({ at }) => at), ...times.map((time) => NOW + (time ?? 0) * 1000)];
      this.now = moments.reduce((next, at) => (at > this.now ? Math.min(next, at) : next), end);
    }
  }

  async #settle(): Promise<void> {
    for (const machine of this.machines.values()) {
      if (this.time < (nextNews(machine) ?? Number.POSITIVE_INFINITY)) continue;
      this.#tellBerth(machine, machine.fault, machine.known === 'ready' ? 'silent' : 'down');
    }
    for (let turns = 0; ; turns++) {
      if (turns > 50) throw new Error(`the scheduler does not come to rest: ${JSON.stringify(this.queue.slice(-3))}`);
      for (const container of this.#open) this.#tend(container);
      this.#open = this.#open.filter(({ isEndReported, dismissedAt }) => !isEndReported || dismissedAt === undefined);
      const messages = this.receive();
      if (messages.length === 0) return;
      for (const message of messages) {
        const freeBefore = new Map([...this.machines.values()].map((machine) => [machine, this.roomOn(machine)]));
        this.#contested = undefined;
        await this.#deliver(message);
        if (this.sent.length > 0) this.#takeIn(this.sent.splice(0), freeBefore);
      }
    }
  }

  /** In a turbulent story the first plan may lose a race, or the evaluation be killed at any call and delivered again. */
  async #deliver(message: Evaluation): Promise<void> {
    const dice = this.#turbulence;
    if (!dice) return this.evaluate(message);
    let losesRace = dice.oneIn(2);
    this.transport = (plan) => {
      const nodeId = losesRace ? dice.pick(plan.placements ?? [])?.nodeId : undefined;
      if (!nodeId) return this.apply(plan);
      losesRace = false;
      this.#contested = this.machines.get(nodeId);
      this.#listener.note(() => `a plan loses a race for ${nodeId}`);
      return this.losingRace(nodeId, () => this.apply(plan));
    };
    let calls = dice.oneIn(4) ? dice.random.integer(1, 12) : 0;
    this.beforeCall = (call) => {
      if (--calls !== 0) return;
      this.#listener.note(() => `the evaluation of ${message.serviceId ?? 'the pool'} is killed before ${call}`);
      throw new Killed();
    };
    await this.evaluate(message).catch(async (error: unknown) => {
      if (!(error instanceof Killed)) throw error;
      await this.plansDone;
      await this.evaluate(message);
    });
  }

  /** Finds out what the plans of one evaluation have done. */
  #takeIn(plans: readonly PlanInput[], freeBefore: Decision['freeBefore']): void {
    const placed: Container[] = [];
    for (const { taskId } of plans.flatMap(({ placements = [] }) => placements)) {
      const task = this.placed.get(taskId);
      if (!task || this.#open.some((container) => container.taskId === taskId)) continue;
      const service = this.services.get(task.serviceId) as Service;
      const release = this.#releases.get(this.imageOf(task) ?? '') as Release;
      const slot = slotNameOf(task);
      const container: Container = {
        ...{ taskId, service, slot, release },
        machine: this.machines.get(task.nodeId) as Machine,
        volume: release.volume?.replace('{{.Task.Slot}}', `${task.slot}`),
        placedAt: this.time,
        previous: service.containers.findLast((other) => other.slot === slot),
      };
      for (const list of [placed, service.containers, this.#open]) list.push(container);
    }
    const isStopped = ({ taskId }: Container) =>
      /^(shutdown|remove)$/.test(this.placed.get(taskId)?.desiredState ?? '');
    const dismissed = this.#open.filter((container) => container.dismissedAt === undefined && isStopped(container));
    for (const container of dismissed) {
      container.dismissedAt = this.time;
      container.lostAt ??= this.time;
      if (container.end !== undefined) continue;
      container.signalAt = this.time + (container.startedAt === undefined ? 0 : this.#upTo('delay'));
      this.#note(container, 'is told to stop');
    }
    for (const container of placed) {
      this.#note(container, `is placed, with a delay of ${this.placed.get(container.taskId)?.delaySeconds} s`);
    }
    if (placed.length + dismissed.length > 0)
      this.#listener.decided({ placed, dismissed, freeBefore, contested: this.#contested });
    for (const { slot, service } of placed) this.#trimHistory(slot, service);
  }

  /** What the reaper does after a change in a slot. */
  #trimHistory(slot: string, { sketch }: Service): void {
    const { historyLimit } = this.#settings;
    const tasks = this.slot(slot);
    if (tasks.length <= historyLimit + 1) return;
    const jobIteration = this.definitions.get(sketch.name)?.run ?? 0;
    const retention = { ...(tasks[0] as ServiceRef), mode: sketch.mode, restartMaxAttempts: 0, jobIteration };
    for (const verdict of decideSlot(tasks, retention, historyLimit, this.now as EpochMs).verdicts) {
      if ('reap' in verdict) this.tasks.delete(taskKeyOf(verdict.task));
    }
  }

  /** What the agent of a task does now. */
  #tend(container: Container): void {
    const { machine, startedAt, end } = container;
    const task = this.placed.get(container.taskId);
    if (!task || machine.fault === 'off') return;
    if (end !== undefined) this.#reportEnd(container);
    else if (this.time >= (container.signalAt ?? Number.POSITIVE_INFINITY)) {
      this.#end(container, 'stopped', startedAt === undefined ? 0 : this.#upTo('grace'));
      if (startedAt === undefined) this.#reportEnd(container, true);
    } else if (startedAt !== undefined) {
      if (this.time >= (container.dueAt ?? Number.POSITIVE_INFINITY)) this.#meetFate(container);
      else if (machine.name !== OLDER_AGENT) this.report(task, 'running', undefined, this.time - startedAt);
    } else if (machine.fault !== 'dead-runtime') {
      container.dueAt ??= this.time + task.delaySeconds + START_SECONDS;
      if (this.time >= container.dueAt) this.#start(container, task.desiredState !== 'ready');
    }
  }

  /** Anything from no time to the whole delay or grace period. */
  #upTo(limit: 'delay' | 'grace'): number {
    const most = this.#settings.slowness?.[limit] ?? 0;
    return this.#stops.pick([0, this.#stops.random.integer(0, most), most]);
  }

  #reportsSignals({ name }: Machine): boolean {
    return name !== OLDER_AGENT && (this.#settings.slowness?.grace ?? 0) > DEFAULT_GRACE_SECONDS;
  }

  /** Some crashes are hangs, in which the task fails its health check and is slow to obey its stop signal. */
  #meetFate(container: Container): void {
    const { end } = fateOf(container);
    const hangs = end === 'crashed' && this.#reportsSignals(container.machine) && this.#stops.oneIn(3);
    // An agent reports any exit of a task that was told to stop as a shutdown.
    this.#end(container, container.signalAt === undefined ? end : 'stopped', hangs ? this.#upTo('grace') : 0);
  }

  /** True if a stopping task on its machine has its volume, and no task of its service has used it beside that one. */
  #waitsForVolume({ machine, volume, service }: Container): boolean {
    const hasVolume = (one: Container) => volume !== undefined && one.machine === machine && one.volume === volume;
    const users = service.containers.filter((one) => hasVolume(one) && one.startedAt !== undefined);
    return this.alive.some(
      (other) =>
        hasVolume(other) &&
        (other.dismissedAt ?? other.endedAt) !== undefined &&
        !users.some((one) => one !== other && (one.goneAt ?? Number.POSITIVE_INFINITY) > (other.startedAt ?? 0)),
    );
  }

  #start(container: Container, isReleased: boolean): void {
    const { machine, release, volume, slot } = container;
    const isRejected = machine.fault === 'rejects' || release.quality === 'missing-image';
    container.isHeldBack = !isRejected && !isReleased;
    if (!isRejected && (!isReleased || this.#waitsForVolume(container))) return;
    container.isDoomed = machine.fault !== undefined;
    if (!isRejected) container.startedAt = this.time;
    this.#listener.starting(container);
    if (isRejected) {
      this.#end(container, 'rejected');
      return;
    }
    this.#note(container, 'starts');
    if (volume !== undefined) {
      const copies = this.copies.get(volume) ?? new Map<Machine, number>();
      this.copies.set(volume, copies.set(machine, copies.get(machine) ?? this.time));
      this.#homes.set(`${slot} ${volume}`, machine);
    }
    const { after, end } = fateOf(container);
    container.dueAt = this.time + after;
    this.report(this.placed.get(container.taskId), 'starting');
    if (after > 0) this.report(this.placed.get(container.taskId), 'running');
    else this.#end(container, end);
  }

  /** Its process goes on for `lingers` seconds. */
  #end(container: Container, end: End, lingers = 0): void {
    if (container.end !== undefined) return;
    Object.assign(container, { end, endedAt: this.time, goneAt: this.time + lingers, dueAt: undefined });
    if (lingers > 0) this.#signal(container, lingers);
    if (end !== 'stopped')
      this.#note(container, end === 'rejected' || end === 'interrupted' ? `is ${end}` : `has ${end}`);
    this.#reportEnd(container);
  }

  #signal(container: Container, lingers: number): void {
    this.#note(container, `gets its stop signal, and needs ${lingers} s to end`);
    if (!this.#reportsSignals(container.machine)) return;
    container.isSignalReported = true;
    container.lostAt ??= this.time;
    this.reportSignal(this.placed.get(container.taskId), container.end === 'crashed' ? 'failed' : 'shutdown');
  }

  /** An agent whose runtime is dead can only report the end of a task that never started. */
  #reportEnd(container: Container, needsNoRuntime = false): void {
    const { end, goneAt = 0, isEndReported, machine } = container;
    if (end === undefined || this.time < goneAt || isEndReported || machine.fault === 'off') return;
    if (machine.fault === 'dead-runtime' && !needsNoRuntime) return;
    container.isEndReported = true;
    container.lostAt ??= this.time;
    const { startedAt } = container;
    const hasOlderAgent = machine.name === OLDER_AGENT;
    const ranSeconds = startedAt === undefined || hasOlderAgent ? undefined : goneAt - startedAt;
    this.report(this.placed.get(container.taskId), REPORTED_AS[end], undefined, ranSeconds);
  }

  #tellBerth(machine: Machine, fault: Fault | undefined, known: Machine['known']): void {
    if (machine.known === known) return;
    machine.known = known;
    const { name } = machine;
    this.#listener.note(() => `Berth hears that ${name} is ${known}`);
    if (fault === 'off') this.changeNode(name, { status: NODE_STATUS[known] });
    else this.#register(name, { 'berth.driver.container': RUNTIME_LABEL[known] });
    for (const container of this.#open) {
      if (container.machine === machine && container.end !== undefined) container.lostAt ??= this.time;
    }
  }

  #note({ slot, release, machine }: Container, what: string): void {
    this.#listener.note(() => `${slot} (r${release.number} on ${machine.name}) ${what}`);
  }
}

/** When Berth next hears of the machine's fault. */
function nextNews({ fault, brokeAt = 0, known }: Machine): number | undefined {
  const after = fault && NOTICED_AFTER[fault];
  return after && known !== 'down' ? brokeAt + after[known === 'ready' ? 'silent' : 'down'] : undefined;
}

/** How a task that has started ends if nothing disturbs it, and after how many seconds. */
function fateOf({ isDoomed, release: { quality }, service }: Container): { after: number; end: End } {
  if (isDoomed) return { after: 2, end: 'crashed' };
  if (quality === 'vanishes') return { after: 1, end: 'vanished' };
  const lifetime = typeof quality === 'number' ? quality : Number.POSITIVE_INFINITY;
  const finishes = service.sketch.mode === 'replicated-job' && lifetime > JOB_SECONDS;
  return finishes ? { after: JOB_SECONDS, end: 'finished' } : { after: lifetime, end: 'crashed' };
}
