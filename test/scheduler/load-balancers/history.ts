import { CallError } from '../../../lib/errors.ts';
import { isLive } from '../../../lib/model/task.ts';
import type { Evaluation } from '../../../lib/scheduler/ports.ts';
import { Dice } from '../../models/plan-histories.ts';
import { PORT_80 } from '../services.ts';
import type { ServiceSetup } from '../world.ts';
import { BalancedBed, isAt } from './balanced-bed.ts';

const NODES = ['n1', 'n2', 'n3'];
const SERVICES = ['a', 'b'];
const FOREIGN_PORT = 9_000;

class Killed extends Error {}

/**
 * One random history of two services that share target groups and ports. Evaluations are killed, tasks are stopped and agents
 * act in the middle of them, calls are throttled or lose their answer, and somebody else changes the groups.
 */
export class TargetHistory extends BalancedBed {
  readonly #dice: Dice;
  readonly #arns: readonly string[];
  #isCalm = false;
  #outageUntil = 0;

  constructor(seed: number) {
    super({ nodes: NODES.length, settings: { stopRelease: seed % 5 === 0 ? 'terminal' : 'plan' } });
    const dice = new Dice(seed);
    this.#dice = dice;
    this.#arns = ['instance', 'ip'].map((type) =>
      this.elb.create(type, {
        type,
        initialSeconds: dice.pick([0, 20, 180]),
        drainSeconds: dice.pick([0, 30, 300]),
        fixedState: dice.oneIn(6) ? 'unused' : undefined,
      }),
    );
    for (const arn of this.#arns) this.elb.set(arn, { id: '10.9.9.9', port: FOREIGN_PORT }, true);
    this.elb.lagMs = () => dice.pick([0, 3_000, 9_000]);
    this.elb.around = (call, perform) => {
      if (call === 'register') this.#checkRegistration();
      if (this.#isCalm) return perform();
      if (this.now < this.#outageUntil || dice.oneIn(10)) throw new CallError('throttled', 'Throttling', 'slow down');
      const answer = this.#disturbed(perform);
      if (dice.oneIn(15)) throw new CallError('unknown', 'TimeoutError', 'no answer');
      return answer;
    };
    for (const serviceId of SERVICES) {
      const mode = dice.oneIn(5) ? 'global' : 'replicated';
      const order = mode === 'global' ? 'stop-first' : dice.pick(['stop-first', 'start-first']);
      const ports = dice.oneIn(3) ? { chosenPorts: [{ target: 8080 }] } : { ports: PORT_80 };
      const update = { order, failureAction: dice.pick(['pause', 'rollback', 'continue']) } as const;
      this.define(serviceId, { mode, replicas: 2, update, ...ports, ...this.#someGroups() });
    }
  }

  async play(steps: number): Promise<this> {
    const dice = this.#dice;
    for (let step = 0; step < steps; step++) {
      if (dice.oneIn(3)) dice.pick([this.#user, this.#user, this.#node, this.#accident, this.#drift]).call(this);
      for (const task of this.unended) if (!dice.oneIn(3)) this.tend(task);
      for (const message of this.receive()) await this.#deliver(message);
      this.now += dice.pick([0, 100, 1_000, 5_000, 12_000, 40_000]);
    }
    this.#isCalm = true;
    for (const nodeId of this.terminated) this.removeNode(nodeId);
    for (let minutes = 0; minutes < 90 && !this.#isAtRest(); minutes += 2) await this.run(120);
    await this.run(120);
    this.#checkRest();
    for (const serviceId of SERVICES) this.remove(serviceId);
    await this.run(1_000);
    this.#checkRest();
    if (this.targets.size + this.definitions.size + this.queue.length > 0) this.violations.push('something is left');
    return this;
  }

  #someGroups(): ServiceSetup {
    const [one = '', other = ''] = this.#arns;
    const arns = this.#dice.pick([[one], [one], [other], [one, other], undefined]);
    return { targetGroups: arns?.map((arn) => ({ arn, port: 8080 })) };
  }

  #user(): void {
    const dice = this.#dice;
    const serviceId = dice.pick(SERVICES);
    const image = dice.pick(['v2', 'v3', 'sick', 'bad']);
    if (dice.oneIn(8)) this.remove(serviceId);
    else this.define(serviceId, dice.pick([{ replicas: dice.pick([0, 1, 3]) }, { image }, this.#someGroups()]));
  }

  #node(): void {
    const dice = this.#dice;
    const nodeId = dice.pick(this.nodes)?.nodeId;
    if (!nodeId || dice.oneIn(6)) this.register(`n${this.events.size + 1}`);
    else if (this.terminated.has(nodeId)) this.removeNode(nodeId);
    else if (dice.oneIn(5)) this.terminated.add(nodeId);
    else this.changeNode(nodeId, dice.pick([{ drain: true }, { status: 'down' }, { status: 'ready', drain: false }]));
  }

  #accident(): void {
    const task = this.#dice.pick(this.unended.filter(({ state }) => state === 'running'));
    if (task) this.report(task, 'failed');
    if (this.#dice.oneIn(3)) this.reap();
    if (this.#dice.oneIn(6)) this.#outageUntil = this.now + 120_000;
  }

  #drift(): void {
    const arn = this.#dice.pick(this.#arns);
    const target = this.#dice.pick(this.elb.targets(arn).filter(({ port }) => port !== FOREIGN_PORT));
    if (target) this.elb.set(arn, target, false);
  }

  #disturbed<T>(perform: () => T): T {
    if (this.#dice.oneIn(40)) throw new Killed();
    const answer = perform();
    if (this.#dice.oneIn(40)) throw new Killed();
    return answer;
  }

  /** Somebody stops a task, and its agent acts at once. */
  async #stopTask(): Promise<void> {
    const task = this.#dice.pick(this.unended.filter((one) => isLive(one) && one.state === 'running'));
    if (!task) return;
    const { taskId, serviceId, slot, nodeId } = task;
    await this.apply({ stops: [{ taskId, serviceId, slot, nodeId, desiredState: 'shutdown' }] });
    for (const one of this.unended) this.tend(one);
  }

  async #deliver(message: Evaluation): Promise<void> {
    const dice = this.#dice;
    if (dice.oneIn(8)) return this.send(message, dice.pick([1, 10, 60]));
    if (dice.oneIn(8)) this.send(message, dice.pick([0, 5]));
    const store = Object.entries(this.store()).map(([name, perform]) => [
      name,
      async (...args: unknown[]) => {
        if (name === 'writeTargets' && dice.oneIn(12)) await this.#stopTask();
        return this.#disturbed(() => perform(...args));
      },
    ]);
    await this.evaluate(message, { store: Object.fromEntries(store) }).catch(async (error: unknown) => {
      if (!(error instanceof Killed)) throw error;
      this.send(message, 1);
      await this.plansDone;
    });
  }

  #checkRegistration(): void {
    for (const target of this.elb.calls.at(-1)?.targets ?? []) {
      if (this.unended.some((task) => task.state === 'running' && isAt(task, target))) continue;
      this.violations.push(`${target.id}:${target.port} is registered, but no task runs there`);
    }
  }

  #isAtRest(): boolean {
    const isBusy = [...this.records.values()].some(({ moves }) => moves.length > 0);
    const states = this.#arns.flatMap((arn) => this.states(arn));
    return (
      !isBusy &&
      !states.includes('draining') &&
      !states.includes('initial') &&
      this.queue.every(({ at }) => at > this.now)
    );
  }

  /** The targets are exactly the serving tasks and the foreign ones. */
  #checkRest(): void {
    const isUp = (nodeId: string) => (this.accounts.get(nodeId)?.status ?? 'down') !== 'down';
    const serving = this.unended.filter((task) => isLive(task) && task.state === 'running' && isUp(task.nodeId));
    for (const arn of this.#arns) {
      const tasks = serving.filter((task) =>
        this.templates.get(task.template)?.targetGroups?.some((one) => one.arn === arn),
      );
      const targets = this.elb.targets(arn).filter(({ state }) => state !== 'draining');
      const strays = targets.filter((target) => !tasks.some((task) => isAt(task, target)));
      const missing = tasks.filter((task) => !targets.some((target) => isAt(task, target)));
      if (missing.length > 0) this.violations.push(`${missing[0]?.taskId} is missing from ${arn}`);
      if (`${strays.map(({ port }) => port)}` !== `${FOREIGN_PORT}`) {
        this.violations.push(`besides the tasks, ${arn} has ${JSON.stringify(strays)}`);
      }
    }
  }
}
