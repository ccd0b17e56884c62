import fc from 'fast-check';
import type { ClusterOutcome } from '../../lib/node-scaler/reconcile-cluster.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import { isCordoned, isReady } from '../../sim/eks/cluster-objects.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import { kubeTime } from '../../sim/kubernetes/object-store.ts';
import { HttpWorld } from '../beds/scaler-http.ts';

/** Random histories of a node group in several zones, with games and a Deployment, under a spec without any setting. */

const MAX = 7;
const ZONES = ['us-east-1a', 'us-east-1b', 'us-east-1c'] as const;
/** Longer than any wait of a default spec but that for a session, plus the time that its alarm takes. */
const LASTING_MINUTES = 50;

const step = fc.record({
  /** Undefined: the target stays. */
  target: fc.option(fc.nat(MAX + 1), { nil: undefined, freq: 2 }),
  /** A game begins on each node of this zone that takes games. */
  zone: fc.option(fc.nat(2), { nil: undefined, freq: 4 }),
  /** Games begin on these nodes, counted modulo those that take games. */
  begins: fc.array(fc.nat(MAX), { maxLength: 1 }),
  ends: fc.constantFrom(0, 0, 0, 1, 3),
  /** For each tick of the step, the second of its minute at which the schedule delivers it. */
  seconds: fc.array(fc.constantFrom(0, 0, 30, 59), { minLength: 2, maxLength: 6, size: 'max' }),
});

export const defaultHistory = fc.record({
  seed: fc.nat(1_000),
  zones: fc.constantFrom(2, 2, 3),
  nodes: fc.constantFrom(4, 5, 6),
  min: fc.constantFrom(0, 0, 2),
  /** The share of requests that fail, or whose answer is lost. */
  failing: fc.constantFrom(0, 0.04),
  /** True if AWS has no machines to launch from the last step on. */
  isShort: fc.constantFrom(false, false, false, true),
  deployment: fc.record({
    name: fc.constant('web'),
    replicas: fc.constant(4),
    minAvailable: fc.constantFrom(0, 0, 3, 4),
    graceSeconds: fc.constantFrom(30, 200, 900),
  }),
  steps: fc.array(step, { minLength: 3, maxLength: 5 }),
});
export type DefaultHistory = typeof defaultHistory extends fc.Arbitrary<infer T> ? T : never;

export interface Played {
  /** Broken invariants, lost sessions and pods whose grace was cut short. */
  readonly harm: readonly string[];
  /** True if the pool did not reach its last target, although its games were over. */
  readonly missesTarget: boolean;
  /** The outcome of the tick of each minute. */
  readonly outcomes: readonly ClusterOutcome[];
}

/** `quietMinutes`: how long the pool gets for its last target. */
export async function playDefaultHistory(history: DefaultHistory, quietMinutes = LASTING_MINUTES): Promise<Played> {
  const world = await HttpWorld.start(0, 0);
  try {
    return await new Play(world, history).run(quietMinutes);
  } finally {
    await world.close();
  }
}

class Play {
  readonly #world: HttpWorld;
  readonly #history: DefaultHistory;
  readonly #deployments: Deployments;
  readonly #outcomes: ClusterOutcome[] = [];
  readonly #cutShort: string[] = [];
  readonly #games: string[] = [];
  #begun = 0;
  #target: number;

  constructor(world: HttpWorld, history: DefaultHistory) {
    const { nodes, min, zones, deployment } = history;
    const cluster = world.outside.cluster();
    this.#world = world;
    this.#history = history;
    this.#target = nodes;
    cluster.addNodegroup({ name: 'a', min, max: MAX, desired: nodes, zones: [ZONES[0], ...ZONES.slice(1, zones)] });
    this.#deployments = new Deployments(cluster, [deployment]);
    world.outside.groups.listen({ terminating: (_, { id }) => this.#judgeGrace(id) });
    for (let minute = 0; minute < 5; minute++) this.#pass(0);
  }

  async run(quietMinutes: number): Promise<Played> {
    const { outside } = this.#world;
    const { seed, failing, steps, isShort } = this.#history;
    const group = outside.groups.get('eks-a');
    const faults = [
      { kind: 'reject', code: 'InternalError', status: 500 },
      { kind: 'cut', effect: true },
    ] as const;
    outside.faults.addRandom({ seed, share: failing, faults });
    for (const one of steps) {
      if (group && isShort && one === steps.at(-1)) group.shortage = 'InsufficientInstanceCapacity';
      this.#happen(one);
      for (const second of one.seconds) await this.#tick(second);
    }
    outside.faults.clear();
    // A rebalancing that the last step has caused takes this long to end a machine.
    for (let minute = 0; minute < 5; minute++) await this.#tick(0);
    for (const game of this.#games) outside.fleets.endGame(game);
    // The minimum of the group is a limit that the user has set.
    const size = Math.max(this.#target, this.#history.min);
    const isMet = () => group?.instances.size === size && this.#openNodes().length === size;
    for (let minute = 0; minute < quietMinutes && !isMet(); minute++) await this.#tick(0);
    const lost = outside.killedSessions.map(({ server, cause }) => `${server} was lost: ${cause}`);
    const harm = [...outside.violations, ...lost, ...this.#cutShort];
    return { harm, missesTarget: !isMet(), outcomes: this.#outcomes };
  }

  #happen({ target = this.#target, zone, begins, ends }: DefaultHistory['steps'][number]): void {
    const { content, fleets, machines } = this.#world.outside;
    this.#target = target;
    content.putGameServerNode({ name: 'game', spec: { replicas: target, config: { nodegroup: 'a' } } });
    for (const game of this.#games.splice(0, ends)) fleets.endGame(game);
    const open = this.#openNodes();
    const inZone = open.filter((node) => machines.of(node)?.zone === ZONES[(zone ?? Number.NaN) % this.#history.zones]);
    for (const node of [...inZone, ...begins.flatMap((at) => open[at % open.length] ?? [])]) {
      const name = `match-${this.#begun++}`;
      content.addGameServer({ name, state: 'Allocated', node: node.metadata.name });
      this.#games.push(name);
    }
  }

  #openNodes() {
    const { machines, cluster } = this.#world.outside;
    const nodes = cluster().store.list('nodes');
    return nodes.filter((node) => isReady(node) && !isCordoned(node) && machines.of(node)?.ending === undefined);
  }

  /** Moves the clock to that second of the next minute. */
  #pass(second: number): void {
    const world = this.#world;
    world.now = ((Math.floor(world.now / 60_000) + 1) * 60_000 + second * 1000) as EpochMs;
    world.outside.settle();
    this.#deployments.advance(world.now);
    // A kubelet sets the start time when it admits a pod. Set a tick later, it could fall after the node's first eviction.
    const { store } = world.outside.cluster();
    for (const pod of this.#deployments.podsOf(this.#history.deployment)) {
      if (pod.spec.nodeName === undefined || pod.status.startTime !== undefined) continue;
      store.updateStatus('pods', { ...pod, status: { ...pod.status, startTime: kubeTime(world.now) } });
    }
  }

  async #tick(second: number): Promise<void> {
    this.#pass(second);
    this.#outcomes.push((await this.#world.scaler.run().done) as ClusterOutcome);
  }

  /** A machine may end when each ordinary pod on it has had its grace, or `evictionSeconds` since its own eviction. */
  #judgeGrace(instance: string): void {
    const { outside, now } = this.#world;
    const node = outside.machines.get(instance)?.node;
    const { graceSeconds, name } = this.#history.deployment;
    const spared = Math.max(0, graceSeconds - SCALER.evictionSeconds) * 1000;
    for (const { metadata, spec } of outside.cluster().store.list('pods')) {
      if (node === undefined || spec.nodeName !== node || metadata.labels?.app !== name) continue;
      const hasHadIt = now >= Date.parse(metadata.deletionTimestamp ?? '') - spared;
      if (!hasHadIt) this.#cutShort.push(`the grace of ${metadata.name} was cut short by the end of ${instance}`);
    }
  }
}
