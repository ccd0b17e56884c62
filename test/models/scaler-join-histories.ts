import fc from 'fast-check';
import { isInService, launchMissing } from '../beds/scaler-joins.ts';
import { settledPool } from '../beds/scaler-pool.ts';
import { pass } from '../beds/scaler-registered.ts';
import { Killed } from '../doubles/scaler/faults.ts';

/**
 * Random hours in which new machines join late, never, under a former machine's id or while a lifecycle hook delays
 * their termination. People delete Nodes, and ticks crash.
 */

const TARGET = 4;
const HOUR_MS = 3_600_000;
const HOOK_MS = HOUR_MS / 2;

const step = fc.record({
  happens: fc.constantFrom(
    'nothing',
    'nothing',
    'a machine joins',
    'a terminated machine joins',
    'a machine takes over a Node',
    'the ids are corrected',
    'a Node is deleted',
    'a crash',
    'a pause',
  ),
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
  /** When each machine that a hook keeps without a Node was terminated. */
  readonly #inHook = new Map<string, number>();
  /** The Nodes of terminated machines. */
  readonly #tooLate: string[] = [];
  /** The machine behind each Node that has a former machine's id. */
  readonly #takenOver = new Map<string, string>();
  /** The machines that a tick has terminated since the last completed one. */
  #unrecorded: string[] = [];
  #lastCompleted = Number.NEGATIVE_INFINITY;

  async step({ happens, minutes, call }: JoinStep): Promise<string[]> {
    const bed = this.#bed;
    pass(bed, minutes);
    bed.extra = { paused: happens === 'a pause' };
    if (happens === 'a Node is deleted') this.#deleteNode();
    if (happens === 'a terminated machine joins') this.#joinInHook();
    if (happens === 'a machine takes over a Node') this.#takeOverNode();
    if (happens === 'the ids are corrected') this.#correctIds();
    if (bed.now - this.#lastCompleted >= HOUR_MS / 2) for (const [id] of this.#starting) this.#doubtful.add(id);
    const nodes = [...bed.world.nodes.keys()].filter((node) => !this.#takenOver.has(node));
    const unrecorded = [...this.#unrecorded];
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
    if (outcome === undefined) {
      // The design accepts that two crashes in a row lose the record of a termination.
      for (const instance of unrecorded) this.#inHook.delete(instance);
      if (unrecorded.length > 0) this.#tooLate.length = 0;
    } else {
      [this.#seenNodes, this.#lastCompleted, this.#unrecorded] = [nodes, bed.now, []];
      if (happens !== 'a pause') this.#judgeLateNodes();
    }
    const launched = launchMissing(bed);
    for (const instance of launched) this.#starting.set(instance, bed.now);
    if ((bed.world.group?.desired ?? 0) > TARGET) this.#broken.push('the group has grown above its target');
    return launched;
  }

  async recover(): Promise<string[]> {
    const bed = this.#bed;
    this.#correctIds();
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
    if (this.#starting.delete(instance)) this.#inHook.set(instance, this.#bed.now);
    this.#unrecorded.push(instance);
  }

  /** Players must find no server on a machine that is about to end. */
  #judgeLateNodes(): void {
    const { nodes, servers } = this.#bed.world;
    for (const node of this.#tooLate.filter((name) => nodes.has(name))) {
      const hasServer = [...servers.values()].some(({ nodeName, deleting }) => nodeName === node && !deleting);
      if (hasServer || !nodes.get(node)?.unschedulable) this.#broken.push(`${node} takes players while it ends`);
    }
  }

  #joinInHook(): void {
    const bed = this.#bed;
    const [instance] = [...this.#inHook].find(([, since]) => bed.now - since < HOOK_MS) ?? [];
    if (instance === undefined) return;
    this.#inHook.delete(instance);
    const node = bed.addNode({ grow: false, instance });
    bed.world.setInstance(instance, 'Terminating:Wait');
    bed.addServer(node, 'Ready');
    this.#tooLate.push(node);
  }

  #takeOverNode(): void {
    const [instance] = this.#starting.keys();
    if (instance === undefined) return;
    this.#starting.delete(instance);
    const node = this.#bed.addNode({ grow: false, instance });
    this.#bed.changeNode(node, { providerId: `aws:///eu-west-1a/i-former${node}` });
    this.#takenOver.set(node, instance);
  }

  /** The owner deletes those Nodes, and restarts their kubelets. */
  #correctIds(): void {
    for (const node of this.#takenOver.keys()) this.#bed.world.nodes.delete(node);
    this.#join([...this.#takenOver.values()]);
    this.#takenOver.clear();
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
