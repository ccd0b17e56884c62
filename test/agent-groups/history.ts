import { moveIn } from '../../lib/agent-groups/move-state.ts';
import { isTerminal } from '../../lib/model/task-states.ts';
import { Dice } from '../models/plan-histories.ts';
import { cannotStart, crashAfter, PORT_80 } from '../scheduler/services.ts';
import type { ServiceSetup } from '../scheduler/world.ts';
import { GroupsBed, Killed, type Machine } from './bed.ts';
import { Serving } from './serving.ts';

const SERVICES = ['a', 'b', 'c', 'd'];
const STEP_SECONDS = 30;

/** One random history of node scaler, scheduler and plan applier. `breaches` says what a user would have held against it. */
export class History {
  readonly breaches: string[] = [];
  readonly story: string[] = [];
  readonly bed: GroupsBed;
  readonly #dice: Dice;
  readonly #seen = new Set<string>();
  readonly #serving: Serving;
  readonly #fullDisks = new Set<string>();
  /** Machines that somebody has terminated, whatever they hold. */
  readonly #terminated = new Set<string>();
  readonly #changedAt = new Map<string, number>();
  /** When tasks ended with a stopped machine. The tables learn of that only when it is started again. */
  readonly #stoppedAt = new Map<string, number>();
  #hasFaults = true;
  #versions = 0;

  constructor(seed: number) {
    const dice = new Dice(seed);
    this.#dice = dice;
    const steady = {
      max: dice.pick([2, 6, 20]),
      idleSeconds: dice.pick([60, 300]),
      spec: { replicas: dice.pick([0, 0, 1]) },
    };
    const spot = { max: 4, idleSeconds: 120, capacity: { cpu: 6 }, labels: { 'berth.spot': 'true' } };
    const bed = new GroupsBed(dice.oneIn(2) ? { steady } : { steady, spot });
    this.bed = bed;
    const { agent } = bed;
    const toldAt = new Map<string, number>();
    bed.agent = (task, usual) => {
      const isDone = task.serviceId === 'job' && bed.now > (task.stateTimes.running ?? Infinity) + 20 * 60_000;
      // A task that is slow to stop has given up its room, but still runs.
      if (usual === 'shutdown' && task.serviceId === 'a' && task.state === 'running') {
        toldAt.set(task.taskId, toldAt.get(task.taskId) ?? bed.now);
        if (bed.now < (toldAt.get(task.taskId) ?? 0) + 4 * 60_000) return undefined;
      }
      return !usual && isDone ? 'complete' : agent(task, usual);
    };
    const imageOf = (id: string) => (this.#hasFaults && bed.machines.get(id)?.release) || '';
    cannotStart(bed, ({ nodeId }) => this.#fullDisks.has(nodeId));
    cannotStart(bed, ({ nodeId }) => imageOf(nodeId).startsWith('failing'), 'failed');
    crashAfter(bed, 90, ({ nodeId }) => imageOf(nodeId).startsWith('crashing'));
    this.#serving = new Serving(bed);
    bed.joinDelay = () => dice.pick([0, 5, 40]);
    bed.joins = () => !(this.#hasFaults && dice.oneIn(8));
    bed.observe = () => {
      this.#checkPlacements();
      for (const what of this.#serving.observe()) this.#breach(what);
    };
    bed.onEnding = (machine) => this.#checkEnd(machine);
    let running: Promise<unknown> = Promise.resolve();
    const tick = bed.tick.bind(bed);
    // A tick can be killed in one request while another lets the scheduler run.
    bed.tick = (isScheduled) => tick(isScheduled).finally(() => running);
    bed.beforeRequest = async (name) => {
      if (!this.#hasFaults) return;
      if (dice.oneIn(/^(read|Describe)/.test(name) ? 60 : 8)) throw new Killed();
      // A user acts, and the scheduler answers, between two requests of a tick.
      if (!dice.oneIn(name === 'writeMark' ? 8 : 200)) return;
      this.#changeWork();
      running = running.then(() => bed.run());
      await running;
    };
  }

  async play(): Promise<this> {
    const { bed } = this;
    for (const name of ['a', 'b', 'db']) this.#changeWork(name);
    await bed.elapse(this.#dice.pick([0, 16, 16]), 60);
    for (let step = 0; step < 8; step++) {
      if (this.#dice.oneIn(2)) this.#breakSomething();
      else this.#changeWork();
      await bed.elapse(this.#dice.pick([0.5, 1, 3, 8, 20]), STEP_SECONDS);
    }
    this.#hasFaults = false;
    this.#tell('the faults end');
    // A deployment tries again what has failed. Full disks stay full until the group has had time to replace them.
    await bed.elapse(5, 60);
    for (const name of bed.groups.keys()) bed.declare(name, {});
    if (this.#fullDisks.size > 0) await bed.elapse(30, 120);
    await this.#settle(this.#fullDisks.size === 0);
    this.#checkAllRuns();
    if (this.#fullDisks.size > 0) {
      this.#fullDisks.clear();
      for (const name of bed.groups.keys()) bed.declare(name, {});
      await this.#settle();
    }
    await this.#awaitRetries();
    this.#checkReplaced();
    const size = () => `${bed.machines.size} ordered, ${bed.alive().length} running, ${bed.placed.size} tasks`;
    const before = size();
    // A move that has found no room is tried again after an hour.
    const mayRetry = this.#lacksRoomToMove;
    await bed.elapse(25, 120);
    if (size() !== before && !mayRetry) this.#breach(`steady demand has changed "${before}" to "${size()}"`);
    await this.#checkEndOfWork();
    return this;
  }

  get #lacksRoomToMove(): boolean {
    return [...this.bed.groups.values()].some(({ status }) => /found no room/.test(JSON.stringify(status)));
  }

  /** A move that was only stuck is tried again after an hour. It gets one such try. */
  async #awaitRetries(): Promise<void> {
    const moves = [...this.bed.marks.values()].map(({ annotations }) => moveIn(annotations));
    if (!moves.some((move) => move?.is === 'called-off' && !move.failed)) return;
    await this.bed.elapse(60, 120);
    await this.#settle();
  }

  /** Waits until nothing has happened for longer than any timer, and ordering has not been suspended. */
  async #settle(countsTasks = true): Promise<void> {
    const { bed } = this;
    const state = () =>
      JSON.stringify([
        bed.alive(),
        [...bed.groups.keys()].map((name) => bed.aws.get(name)?.desired),
        countsTasks && bed.placed.size,
        bed.unended.length,
        bed.nodes.map(({ drain, relocations }) => [drain, relocations]),
      ]);
    const isSuspended = () =>
      [...bed.groups.values()].some(({ status }) => /stopped launching them/.test(JSON.stringify(status)));
    // A task that was placed with a volume keeps its machine for an hour, even if it never says that it has started.
    const isClaimed = () =>
      countsTasks && bed.volumeCopies.get('data')?.claims.some(({ at }) => bed.now < at + 65 * 60_000);
    const isAvoided = () =>
      countsTasks &&
      [...bed.notices.values()].some(({ suspects }) => suspects.some(({ at }) => bed.now < at + 45 * 60_000));
    const hasJob = () => bed.serving('job').some(({ nodeId }) => !bed.machines.get(nodeId)?.silentSince);
    for (
      let before = '', rounds = 0;
      before !== state() || isSuspended() || isClaimed() || hasJob() || isAvoided();
      rounds++
    ) {
      if (rounds === 20) return this.#breach('it does not come to rest');
      before = state();
      await bed.elapse(22, 120);
    }
  }

  #changeWork(name = this.#dice.pick([...SERVICES, 'job', 'db', 'logs'])): void {
    const dice = this.#dice;
    const kinds: Record<string, ServiceSetup> = {
      job: { mode: 'replicated-job', replicas: dice.pick([1, 2]), cpu: 3, image: `v${++this.#versions}` },
      db: { cpu: dice.pick([2, 4]), mounts: [{ type: 'volume', source: 'data', target: '/data' }] },
      logs: { mode: 'global', cpu: 1 },
    };
    const order = dice.pick(['stop-first', 'start-first']);
    const setup = kinds[name] ?? {
      replicas: dice.pick([1, 2, 4]),
      cpu: dice.pick([1, 2, 3, 5]),
      ports: name === 'c' ? PORT_80 : [],
      update: { order, parallelism: dice.pick([1, 1, 2]) },
    };
    const isRemoval = dice.oneIn(4);
    this.#tell(isRemoval ? `remove ${name}` : `apply ${name} ${JSON.stringify(setup)}`);
    this.#changedAt.set(name, this.bed.now - 1);
    if (isRemoval) this.bed.remove(name);
    else this.bed.define(name, setup);
  }

  #breakSomething(): void {
    const { bed } = this;
    const dice = this.#dice;
    const id = dice.pick(bed.alive());
    if (id === undefined || dice.oneIn(3)) {
      const release = `${dice.pick(['good', 'failing', 'crashing'])}${++this.#versions}`;
      this.#tell(`deploy ${release}`);
      bed.declare('steady', { release });
      return;
    }
    const fault = dice.pick([
      'interruptSpot',
      'terminate',
      'silence',
      'stop',
      'hang',
      'scheduleMaintenance',
      'fill',
      'fill',
    ] as const);
    this.#tell(`${fault} ${id}`);
    if (fault === 'fill') {
      this.#fullDisks.add(id);
      const task = bed.unended.find(({ nodeId, serviceId }) => nodeId === id && SERVICES.includes(serviceId));
      if (task) bed.report(task, 'failed');
      return;
    }
    for (const { taskId, nodeId } of fault === 'stop' ? bed.unended : []) {
      if (nodeId === id && !this.#stoppedAt.has(taskId)) this.#stoppedAt.set(taskId, bed.now);
    }
    bed[fault](id);
    (fault === 'scheduleMaintenance' ? this.#serving.warned : this.#serving.doomed).add(id);
    if (fault === 'terminate' || fault === 'interruptSpot') this.#terminated.add(id);
    if (fault === 'stop' && dice.oneIn(2)) bed.agenda.after(600, () => bed.start(id));
  }

  #checkPlacements(): void {
    for (const { taskId, nodeId, serviceId } of this.bed.placed.values()) {
      if (this.#seen.has(taskId)) continue;
      this.#seen.add(taskId);
      const machine = this.bed.machines.get(nodeId);
      if (machine?.isEndedByBerth) this.#breach(`${serviceId} was placed on ${nodeId}, which is ending`);
      if (serviceId === 'db' && machine?.group === 'spot') this.#breach('a volume was placed on Spot');
    }
  }

  #checkEnd({ id, silentSince }: Machine): void {
    if (this.#terminated.has(id)) return;
    this.#tell(`${id} ends`);
    if (!this.#fullDisks.has(id)) for (const what of this.#serving.ending(id)) this.#breach(what);
    const tasks = [...this.bed.placed.values()].filter(({ nodeId }) => nodeId === id);
    const running = tasks.find(({ state }) => !isTerminal(state));
    if (running && silentSince === undefined) this.#breach(`${id} was ended under a task of ${running.serviceId}`);
    const isForgotten = this.bed.volumeCopies.get('data')?.forgotten.some(({ nodeId }) => nodeId === id);
    const hasData = tasks.some(({ serviceId, stateTimes }) => serviceId === 'db' && stateTimes.running);
    if (hasData && !isForgotten) this.#breach(`${id} was ended with its volume`);
  }

  /** A slot may stay blocked only by its volume, by maxNodes, or because nearly all agents are silent. */
  #checkAllRuns(): void {
    const { bed } = this;
    const isFull = (bed.aws.get('steady')?.desired ?? 0) >= (bed.aws.get('steady')?.max ?? 0);
    const isOutage = bed.alive().filter((id) => bed.machines.get(id)?.silentSince !== undefined).length > 1;
    if (isFull || isOutage) return;
    for (const [serviceId, { needs }] of bed.blocked) {
      if (needs.some(({ pinned }) => !pinned)) this.#breach(`${serviceId} is still blocked`);
    }
    const hasGivenUp =
      this.#fullDisks.size > 1 && /fail on new machines too/.test(JSON.stringify(bed.groupStatus('steady')));
    // A failure that all machines share counts against none.
    if (bed.alive().length > 1 && bed.alive().every((id) => this.#fullDisks.has(id))) return;
    // Where the only agent falls silent, nobody knows whether its tasks run.
    for (const name of bed.unheard.size === 0 ? SERVICES : []) {
      const { replicas = 0, template } = bed.definitions.get(name) ?? {};
      const hasStayedUp = this.#hasStayedUp(name, template, this.#changedAt.get(name));
      const { length } = bed.serving(name);
      // A paused update can leave slots with an earlier release that has not stayed up. No machine is ordered for that.
      const hopeless = bed
        .live(name)
        .filter((task) => this.#fullDisks.size > 0 && !this.#hasStayedUp(name, task.template));
      if (length < replicas - hopeless.length && (hasStayedUp || this.#fullDisks.size === 0) && !hasGivenUp)
        this.#breach(`${length} of ${replicas} replicas of ${name} serve`);
    }
  }

  /** True if a task of the release that began after `since` has really run for ten minutes. */
  #hasStayedUp(name: string, template: string | undefined, since = 0): boolean {
    const { bed } = this;
    return bed.history(name).some(({ stateTimes: { running = Infinity }, state, appliedAt, ...task }) => {
      const until = Math.min(
        state === 'running' ? bed.now : appliedAt,
        bed.machines.get(task.nodeId)?.silentSince ?? Infinity,
        this.#stoppedAt.get(task.taskId) ?? Infinity,
      );
      return task.template === template && running > since && until - running > 600_000;
    });
  }

  /** Only a volume or maxNodes keeps a machine that must be replaced. */
  #checkReplaced(): void {
    const { bed } = this;
    const homes = bed.volumeCopies.get('data')?.uses.map(({ nodeId }): string => nodeId) ?? [];
    const isStuck =
      bed.alive('steady').length + 1 >= (bed.aws.get('steady')?.max ?? 0) ||
      bed.alive().some((id) => bed.machines.get(id)?.silentSince);
    for (const id of isStuck ? [] : bed.alive()) {
      if (this.#serving.mustGo(id) && !homes.includes(id)) this.#breach(`${id} was not replaced`);
    }
  }

  async #checkEndOfWork(): Promise<void> {
    const { bed } = this;
    this.#tell('all work is removed');
    for (const name of [...SERVICES, 'job', 'db']) bed.remove(name);
    await bed.elapse(10, 120);
    for (const { nodeId } of bed.volumeCopies.get('data')?.uses ?? []) bed.forgetCopy('data', nodeId);
    await this.#settle();
    const least = bed.groups.get('steady')?.declared.spec.replicas;
    if (bed.alive().length !== least) this.#breach(`without work, ${bed.alive().join(', ')} still run`);
    if (bed.nodes.length !== least) this.#breach(`without work, ${bed.nodes.length} nodes are left`);
  }

  #tell(what: string): void {
    this.story.push(`${new Date(this.bed.now).toISOString().slice(11, 19)} ${what}`);
  }

  #breach(what: string): void {
    this.breaches.push(what);
    this.#tell(`BREACH: ${what}`);
  }
}
