import { deepStrictEqual, ok } from 'node:assert';
import type { NodeId } from '../../lib/ids.ts';
import type { ReporterEvent } from '../../lib/task-reporter/events.ts';
import { poolOf } from '../support/plans.ts';
import { Dice } from './plan-histories.ts';
import { ModelNode, mayBeSilent, type Said, type Speaker } from './reporter-model.ts';
import { ReporterWorld } from './reporter-world.ts';

/** Agents report once a tick, and a check runs in every third. */
const TICK_MS = 20_000;
const TICKS = 48;
/** Minutes without faults at the end: enough for every wait of the pool. */
const CALM_MINUTES = 12;

/**
 * `unreachable`: agents cannot send. `queue`: nothing is delivered. `slow`: less is delivered than sent. `failing`: every
 * batch fails. `checks`: none runs. `function`: neither batches nor checks run.
 */
const OUTAGES = ['unreachable', 'queue', 'slow', 'failing', 'checks', 'function'] as const;

/** What agents add to a task's report, and what must not cost it. */
const FLAWS = [{}, { message: 'x'.repeat(401) }, { message: null }, { message: '\uD800' }, { reportedAt: 1.5 }];

interface Machine {
  readonly nodeId: NodeId;
  readonly model: ModelNode;
  /** The tick from which its agent sends nothing. */
  readonly diesAt: number;
  readonly tasks: readonly string[];
  ofScaler: boolean;
  /** True if its last message was delayed. A sound agent gets at least every second one through. */
  wasDelayed: boolean;
  /** True if it may lose its tasks although it is sound. */
  givenUp?: boolean;
}

/** Runs the history of `seed`, and throws if the task reporter and the model disagree. Answers what was met in it. */
export async function runReporterHistory(seed: number): Promise<Set<string>> {
  const history = new History(new Dice(seed));
  try {
    await history.run();
  } catch (error) {
    throw new Error(`history ${seed}: ${(error as Error).message}`, { cause: error });
  }
  return history.met;
}

class History {
  readonly met = new Set<string>();
  readonly #dice: Dice;
  readonly #maxLostPercent: number;
  readonly #world: ReporterWorld;
  readonly #machines: Machine[];

  constructor(dice: Dice) {
    this.#dice = dice;
    this.#maxLostPercent = dice.pick([40, 40, 100]);
    const waits = { heartbeatSeconds: 60, downAfterSeconds: dice.pick([180, 300]), orphanAfterSeconds: 180 };
    const settings = { ...waits, maxLostPercent: this.#maxLostPercent };
    this.#world = new ReporterWorld(poolOf('prod', { settings }), dice);
    this.#machines = Array.from({ length: dice.random.integer(1, 5) }, (_, at) => this.#start(`n${at}` as NodeId));
  }

  async run(): Promise<void> {
    const dice = this.#dice;
    const world = this.#world;
    // A pool with 100 has asked to believe every silence that the queue does not explain.
    const kinds = OUTAGES.filter((kind) => kind !== 'unreachable' || this.#maxLostPercent < 100);
    const outage = { kind: '', until: 0 };
    for (let tick = 0; tick < TICKS; tick++) {
      if (tick >= outage.until + 3 && dice.oneIn(10)) {
        Object.assign(outage, { kind: dice.pick(kinds), until: tick + dice.random.integer(1, 30) });
        this.met.add(outage.kind);
      }
      const now = tick < outage.until ? outage.kind : '';
      world.pass(TICK_MS);
      for (const machine of this.#machines) {
        if (tick < machine.diesAt && now !== 'unreachable')
          this.#report(machine, dice.oneIn(6) ? this.#reports(machine) : []);
        if (dice.oneIn(30)) this.#intervene(machine);
      }
      if (now !== 'queue' && now !== 'function') {
        await this.#deliver(tick, { fails: now === 'failing', ...(now === 'slow' ? { limit: tick % 2 } : {}) });
      }
      if (tick % 3 === 0 && now !== 'checks' && now !== 'function') await this.#check(tick);
    }
    this.#judge(await this.#calm());
  }

  /** Delivers all that is left, and lets every wait pass. Answers the events of the last check. */
  async #calm(): Promise<ReporterEvent[]> {
    let events: ReporterEvent[] = [];
    for (let minute = 0; minute < CALM_MINUTES; minute++) {
      this.#world.pass(60_000);
      for (const { nodeId, diesAt } of this.#machines) if (diesAt > TICKS) this.#world.send(bodyOf(nodeId, null));
      for (let tries = 0; tries < 2; tries++)
        await this.#deliver(TICKS + 3 * minute, { until: Number.POSITIVE_INFINITY });
      events = await this.#check(TICKS);
    }
    return events;
  }

  #start(nodeId: NodeId): Machine {
    const dice = this.#dice;
    const by = dice.pick(['agent', 'scaler', 'operator']);
    const diesAt = dice.oneIn(3) ? dice.random.integer(0, TICKS - 1) : Number.POSITIVE_INFINITY;
    const tasks = by === 'agent' ? [] : [`${nodeId}-live`, `${nodeId}-stopped`].slice(dice.pick([0, 1]));
    const machine = { nodeId, model: new ModelNode(), diesAt, tasks, ofScaler: by === 'scaler', wasDelayed: false };
    if (by === 'agent') this.#report(machine, [this.#registration(by)]);
    else this.#act(by, machine, this.#registration(by));
    for (const taskId of tasks) this.#world.place(nodeId, taskId, taskId.endsWith('stopped'));
    return machine;
  }

  #status(): string {
    return this.#dice.pick(['ready', 'ready', 'ready', 'initializing', 'down']);
  }

  #registration(by: Speaker): Said {
    const dice = this.#dice;
    const labels = { [dice.pick(['a', 'b', 'c'])]: by, ...(by === 'scaler' ? { 'berth/registered-by': 'c/o' } : {}) };
    return {
      kind: 'registration',
      status: this.#status(),
      capacity: { cpu: dice.random.integer(1, 99) },
      labels,
      reservedPorts: by === 'scaler' ? '' : dice.pick(['', '22', '53', '80']),
      cores: by === 'scaler' ? [] : [dice.random.integer(0, 9)],
    };
  }

  #reports({ tasks, model }: Machine): Said[] {
    const dice = this.#dice;
    return Array.from({ length: dice.pick([1, 1, 2]) }, (): Said => {
      const kind = dice.pick(['status', 'capacity', 'registration', 'task']);
      if (kind === 'status') return { kind, status: this.#status() };
      if (kind === 'registration') return this.#registration('agent');
      if (kind === 'capacity' || tasks.length === 0)
        return { kind: 'capacity', capacity: { cpu: dice.random.integer(1, 99) } };
      const taskId = dice.pick(tasks);
      const state = model.ends.get(taskId) ?? dice.pick(['running', taskId.endsWith('live') ? 'failed' : 'shutdown']);
      return { kind, taskId, state };
    });
  }

  #report(machine: Machine, reports: readonly Said[]): void {
    const dice = this.#dice;
    const late = () => dice.random.integer(1, 900_000);
    for (const said of reports) machine.model.hear('agent', said);
    machine.wasDelayed = !machine.wasDelayed && dice.oneIn(reports.length > 0 ? 2 : 10);
    const delays = [machine.wasDelayed ? late() : 0, ...(dice.oneIn(8) ? [late()] : [])];
    const flawed = (said: Said) =>
      said.kind === 'task' ? { ...said, serviceId: 'web', slot: 1, ...dice.pick(FLAWS) } : said;
    this.#world.send(bodyOf(machine.nodeId, reports.map(flawed)), delays);
  }

  #intervene(machine: Machine): void {
    const dice = this.#dice;
    const kind = dice.pick(['status', 'label', 'label', 'scaler', 'scaler', 'registration']);
    if (kind === 'status') this.#act('operator', machine, { kind, status: this.#status() });
    if (kind === 'label')
      this.#act('operator', machine, { kind, name: dice.pick(['a', 'b']), value: dice.pick(['x', null]) });
    if (kind === 'scaler' && machine.ofScaler) this.#act('scaler', machine, this.#registration('scaler'));
    if (kind !== 'registration') return;
    this.#act('operator', machine, this.#registration('operator'));
    machine.ofScaler = false;
  }

  #act(by: 'operator' | 'scaler', { nodeId, model }: Machine, said: Said): void {
    if (this.#world.act(by, nodeId, said)) model.hear(by, said);
  }

  async #deliver(tick: number, how: Parameters<ReporterWorld['deliver']>[0]): Promise<void> {
    const { accounts } = this.#world.tables;
    const found = this.#machines.filter(
      ({ nodeId, diesAt }) => diesAt < tick - 3 && accounts.get(nodeId)?.agent?.silence,
    );
    await this.#world.deliver(how);
    for (const { nodeId } of found) ok(accounts.get(nodeId)?.agent?.silence, `a late report has revived ${nodeId}`);
  }

  async #check(tick: number): Promise<ReporterEvent[]> {
    const events = await this.#world.check();
    for (const { type, detail } of events) {
      this.met.add(type);
      const machine = this.#machines.find(({ nodeId }) => 'nodeId' in detail && nodeId === detail.nodeId);
      if (!machine || machine.diesAt <= tick) continue;
      const { accounts } = this.#world.tables;
      const wasSetDown = accounts.get(machine.nodeId)?.agent?.silence?.was === 'down';
      // Somebody has said that it is down, and no node is left in service whose silence would show an outage.
      const noneInService = [...accounts.values()].every(({ status }) => status === 'down');
      machine.givenUp ||= wasSetDown && noneInService && this.met.has('unreachable');
      const isLost = type === 'Tasks Orphaned' ? !machine.givenUp : type === 'Node Down' && !wasSetDown;
      ok(!isLost, `${type} in tick ${tick}, but ${machine.nodeId} is sound`);
    }
    return events;
  }

  #judge(lastEvents: readonly ReporterEvent[]): void {
    const { accounts, profiles, tasks } = this.#world.tables;
    const isSilent = lastEvents.some(({ type }) => type === 'Pool Silent');
    const sound = this.#machines.filter(({ diesAt }) => diesAt > TICKS);
    const isUp = ({ nodeId }: Machine) => accounts.get(nodeId)?.status !== 'down';
    const inService = sound.filter(isUp).length;
    const dead = this.#machines.filter(isUp).length - inService;
    ok(
      !isSilent || mayBeSilent(dead, inService, sound.length, this.#maxLostPercent),
      'the pool is silent for no reason',
    );

    for (const { nodeId, model, diesAt, givenUp, tasks: own } of this.#machines) {
      const [account, profile] = [accounts.get(nodeId), profiles.get(nodeId)];
      ok(account && profile, `${nodeId} is not registered`);
      const isSound = diesAt > TICKS;
      const holding = own.filter((taskId) => !tasks.get(taskId)?.released).length;
      deepStrictEqual(
        {
          status: (isSound ? undefined : account.agent?.silence?.was) ?? account.status,
          cpu: [account.capacity.cpu, account.free.cpu],
          cores: profile.cores,
          labels: profile.labels,
          ports: [...account.withdrawn].map((key) => Number(key.match(/\d+/g)?.at(-1))).sort(),
        },
        {
          status: model.status,
          cpu: [model.cpu, model.cpu - holding],
          cores: model.cores,
          labels: model.labels,
          ports: model.ports,
        },
      );
      ok(isSound || isSilent || account.status === 'down', `${nodeId} is dead, but ${account.status}`);
      for (const taskId of own) {
        const state = tasks.get(taskId)?.state ?? '';
        const end = model.ends.get(taskId);
        const open = isSound || isSilent ? ['assigned', 'running'] : [];
        const allowed = [...(end ? [end] : open), ...(isSound && !givenUp ? [] : ['orphaned'])];
        ok(allowed.includes(state), `task ${taskId} is ${state}, not ${allowed.join(' or ')}`);
      }
    }
  }
}

function bodyOf(nodeId: string, reports: readonly object[] | null): string {
  return JSON.stringify({ pool: 'prod', nodeId, reports });
}
