import fc from 'fast-check';
import { isInService, launchMissing } from '../beds/scaler-joins.ts';
import { settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import { Killed } from '../doubles/scaler/faults.ts';

/** Random hours in which new machines join late or never, people delete Nodes, and ticks crash. */

const TARGET = 4;
const HOUR_MS = 3_600_000;

const step = fc.record({
  happens: fc.constantFrom('nothing', 'nothing', 'a machine joins', 'a Node is deleted', 'a crash', 'a pause'),
  minutes: fc.constantFrom(1, 10, 20, 20),
  /** The call of the tick after which a machine joins, or the tick crashes. */
  call: fc.nat(8),
});

export type JoinStep = typeof step extends fc.Arbitrary<infer T> ? T : never;
export const joinHistory = fc.array(step, { minLength: 8, maxLength: 24 });

/** Plays a history, then lets new machines work again, and returns the promises that were broken. */
export async function playJoins(steps: readonly JoinStep[]): Promise<string[]> {
  const play = new Play();
  for (const one of steps) await play.step(one);
  return play.recover();
}

class Play {
  readonly #bed = Object.assign(settledPool(1, TARGET), { memory: {} });
  readonly #broken: string[] = [];
  /** When each machine that has not joined was launched. */
  readonly #starting = new Map<string, number>();
  /** The machines that Berth may leave to their owner. */
  readonly #doubtful = new Set<string>();
  /** The Nodes that a completed tick has seen. The design accepts that Berth misses the deletion of others. */
  #seenNodes: string[] = [];
  #lastCompleted = Number.NEGATIVE_INFINITY;

  async step({ happens, minutes, call }: JoinStep): Promise<string[]> {
    const bed = this.#bed;
    pass(bed, minutes);
    bed.extra = { paused: happens === 'a pause' };
    if (happens === 'a Node is deleted') this.#deleteNode();
    if (bed.now - this.#lastCompleted >= HOUR_MS / 2) for (const [id] of this.#starting) this.#doubtful.add(id);
    const nodes = [...bed.world.nodes.keys()];
    let calls = 0;
    let lists = 0;
    let atLastCheck = new Map<string, number>();
    const outcome = await bed.tick(async ({ operation, subject }, act) => {
      if (operation === 'snapshot' && ++lists > 1) atLastCheck = new Map(this.#starting);
      if (operation === 'providerDelete') this.#judgeTermination(subject, atLastCheck.get(subject));
      const answer = act();
      if (calls++ !== call) return answer;
      if (happens === 'a crash') throw new Killed();
      if (happens === 'a machine joins') this.#join([...this.#starting.keys()].slice(0, 1));
      return answer;
    });
    if (outcome !== undefined) [this.#seenNodes, this.#lastCompleted] = [nodes, bed.now];
    const launched = launchMissing(bed);
    for (const instance of launched) this.#starting.set(instance, bed.now);
    if ((bed.world.group?.desired ?? 0) > TARGET) this.#broken.push('the group has grown above its target');
    return launched;
  }

  async recover(): Promise<string[]> {
    const bed = this.#bed;
    for (let tick = 0; tick < 8; tick++) this.#join(await this.step({ happens: 'nothing', minutes: 20, call: 0 }));
    const left = [...this.#starting.keys()].filter((instance) => !this.#doubtful.has(instance));
    const { status } = (await bed.tick(async (_, act) => act())) ?? {};
    const usable = [...bed.world.nodes.values()].filter(({ providerId }) => isInService(bed, idIn(providerId))).length;
    const isReported = status?.degraded?.includes('NodesNotJoining') === true;
    if (isReported === (usable === TARGET)) this.#broken.push(`with ${usable} nodes, the alarm is ${isReported}`);
    return [...this.#broken, ...left.map((instance) => `${instance} was not replaced`), ...bed.takeLog().violations];
  }

  #judgeTermination(instance: string, launchedAt: number | undefined): void {
    if (launchedAt === undefined) this.#broken.push(`${instance} had joined, or was not checked again`);
    else if (this.#bed.now - launchedAt < HOUR_MS) this.#broken.push(`${instance} had less than an hour`);
    if (this.#bed.extra.paused) this.#broken.push(`${instance} was terminated during a pause`);
    this.#starting.delete(instance);
  }

  #join(instances: readonly string[]): void {
    for (const instance of instances) {
      this.#starting.delete(instance);
      this.#bed.addNode({ grow: false, instance });
    }
  }

  #deleteNode(): void {
    this.#bed.world.nodes.delete(this.#seenNodes.pop() ?? '');
  }
}

function idIn(providerId: string): string {
  return providerId.split('/').at(-1) ?? '';
}
