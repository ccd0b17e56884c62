import fc from 'fast-check';
import { CONTROLLER_LABELS } from '../../sim/eks/agones-controller.ts';
import { isBeingDeleted, isCordoned, isReady, NODEGROUP_LABEL, stateOf } from '../../sim/eks/cluster-objects.ts';
import type { Workload } from '../../sim/eks/deployments.ts';
import { writeState } from '../../sim/eks/game-servers.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import type { SimulatedCluster } from '../../sim/eks/simulated-cluster.ts';
import type { KubeObject } from '../../sim/kubernetes/kube-object.ts';
import { WorkloadBed } from '../beds/scaler-workloads.ts';

/**
 * Random evenings of a cluster whose games compete with DNS, Agones's controller and an application. The games run in
 * group `a`, and the add-ons wherever they fit or in group `b`. Games begin only between the ticks, once the scheduler
 * has placed the evicted pods, so no room vanishes just after Berth has looked.
 */

const NODE_CPU = 3_920;
const GAME_CPU = 1_300;
/** Longer than the evictions, the wait for a replica and an overruled budget together. */
const CLOSING_MINUTES = 45;

/** A budget that needs the only replica would keep its node for good, and rightly. */
const addOn = fc.constantFrom({ replicas: 1 }, { replicas: 2 }, { replicas: 2, minAvailable: 1 });

const step = fc.record({
  a: fc.constantFrom(0, 0, 1, 2, 3),
  b: fc.constantFrom(0, 0, 1),
  /** Games take all the room of these nodes. Indexes count modulo the nodes that take games. */
  filled: fc.array(fc.nat(3), { minLength: 1, maxLength: 3 }),
  gamesEnding: fc.nat(2),
  minutes: fc.constantFrom(2, 5, 9),
});

export const gameHistory = fc.record({
  seed: fc.nat(1_000),
  /** The share of requests that fail, or whose answer is lost. */
  failing: fc.constantFrom(0, 0, 0.04),
  nodes: fc.constantFrom(3, 4),
  layout: fc.constantFrom('one group', 'two groups', 'add-ons apart'),
  dns: addOn,
  agones: addOn,
  app: fc.record({ replicas: fc.nat(2), priority: fc.constantFrom(0, 1_000) }),
  /** What a server does after its game. */
  after: fc.constantFrom('Shutdown', 'Ready'),
  steps: fc.array(step, { minLength: 1, maxLength: 3 }),
});
export type GameHistory = typeof gameHistory extends fc.Arbitrary<infer T> ? T : never;

/** Returns the promises that were broken. */
export async function playGameHistory(history: GameHistory): Promise<string[]> {
  const bed = await WorkloadBed.start(history.nodes, [], 1);
  try {
    return await new Evening(bed, history).play();
  } finally {
    await bed.world.close();
  }
}

class Evening {
  readonly #bed: WorkloadBed;
  readonly #history: GameHistory;
  readonly #cluster: SimulatedCluster;
  readonly #groups = new Map<'a' | 'b', ScalingGroup>();
  readonly #broken = new Set<string>();
  #made = 0;

  constructor(bed: WorkloadBed, history: GameHistory) {
    this.#bed = bed;
    this.#history = history;
    this.#cluster = bed.world.outside.cluster();
    this.#groups.set('a', bed.group);
    if (history.layout === 'one group') return;
    this.#groups.set('b', this.#cluster.addNodegroup({ name: 'b', max: 4, desired: 2 }).group as ScalingGroup);
  }

  async play(): Promise<string[]> {
    const { seed, failing, steps } = this.#history;
    const { faults } = this.#bed.world.outside;
    this.#startWorkloads();
    const kinds = [
      { kind: 'reject', code: 'InternalError', status: 500 },
      { kind: 'cut', effect: true },
    ] as const;
    faults.addRandom({ seed, share: failing, faults: kinds });
    for (const one of steps) {
      this.#happen(one);
      for (let minute = 0; minute < one.minutes; minute++) await this.#tick();
    }
    faults.clear();
    await this.#close(steps.at(-1) ?? { a: 0, b: 0 });
    return [...this.#bed.harm(), ...this.#broken];
  }

  #startWorkloads(): void {
    const { dns, agones, app, layout } = this.#history;
    const nodeSelector = layout === 'add-ons apart' ? { [NODEGROUP_LABEL]: 'b' } : {};
    const small = { requests: { cpu: '100m' }, nodeSelector };
    const workloads: Workload[] = [
      { name: 'dns', priority: 2_000_000_000, ...dns, ...small },
      { name: 'agones', priority: 1_000_000, labels: CONTROLLER_LABELS, ...agones, ...small },
      { name: 'app', ...app, requests: { cpu: '700m' } },
    ];
    for (let minute = 0; minute < 3; minute++) this.#bed.passMinute();
    for (const workload of workloads) this.#bed.workloads.apply(workload);
    this.#bed.passMinute();
  }

  #happen(step: GameHistory['steps'][number]): void {
    const bed = this.#bed;
    bed.passMinute();
    for (const server of this.#games().slice(0, step.gamesEnding)) this.#endGame(server);
    const open = this.#cluster.store
      .list('nodes')
      .filter((node) => node.metadata.labels?.[NODEGROUP_LABEL] === 'a' && isReady(node) && !isCordoned(node));
    if (this.#hasPod('dns') && this.#hasPod('agones'))
      for (const node of step.filled.flatMap((at) => open[at % open.length] ?? [])) this.#fill(node.metadata.name);
    for (const name of this.#groups.keys()) {
      const rules = { ignoreBudgetsAtZero: true, evictionSeconds: 180, ...(name === 'b' && { sessions: 'none' }) };
      bed.put({ replicas: step[name], ...rules }, name);
    }
  }

  #fill(node: string): void {
    const requests = this.#cluster.store
      .list('pods')
      .filter(({ spec }) => spec.nodeName === node)
      .map(({ spec }) => Number.parseInt(spec.containers[0].resources.requests.cpu, 10));
    for (let left = NODE_CPU - requests.reduce((sum, cpu) => sum + cpu, 0); left > 0; left -= GAME_CPU) {
      const game = { name: `match-${++this.#made}`, state: 'Allocated', node };
      this.#cluster.content.addGameServer({ ...game, requests: { cpu: `${Math.min(left, GAME_CPU)}m` } });
    }
  }

  #endGame(server: KubeObject): void {
    writeState(this.#cluster.store, server, this.#history.after);
  }

  #games(): KubeObject[] {
    return this.#cluster.store.list('gameservers').filter((one) => stateOf(one) === 'Allocated');
  }

  /** True if a pod of the workload runs, or is starting on a machine that runs. */
  #hasPod(app: string): boolean {
    return this.#cluster.store
      .list('pods')
      .some(
        (pod) =>
          pod.metadata.labels?.app === app &&
          !isBeingDeleted(pod) &&
          this.#cluster.machines.isRunning(pod.spec.nodeName),
      );
  }

  async #tick(): Promise<void> {
    const bed = this.#bed;
    bed.passMinute();
    for (const app of this.#games().length > 0 ? ['dns', 'agones'] : []) {
      if (!this.#hasPod(app)) this.#broken.add(`games ran without ${app}`);
    }
    await bed.tick();
    if (this.#history.failing > 0) return;
    for (const { metadata, status } of this.#games()) {
      const node = this.#cluster.store.get('nodes', status.nodeName);
      const isLabelled = metadata.labels?.['stable.agones.dev/draining'] === 'true';
      if (node && isCordoned(node) !== isLabelled) this.#broken.add(`the label of ${metadata.name} is wrong`);
    }
  }

  /** Once the sessions have ended, every group reaches its target. */
  async #close(targets: Readonly<Record<'a' | 'b', number>>): Promise<void> {
    for (const server of this.#games()) this.#endGame(server);
    const missed = () => [...this.#groups].filter(([name, group]) => group.desired !== targets[name]);
    // Agones has to keep working for idle servers that outlast the add-ons' own group.
    const isKeptForServers = (name: string): boolean =>
      name === 'b' && this.#history.layout === 'add-ons apart' && this.#cluster.store.list('gameservers').length > 0;
    const isDone = (): boolean => missed().every(([name, { desired }]) => desired === 1 && isKeptForServers(name));
    for (let minute = 0; minute < CLOSING_MINUTES && !isDone(); minute++) await this.#tick();
    if (isDone()) return;
    for (const [name, { desired }] of missed()) {
      const { drains } = this.#cluster.store.get('gameservernodes', name)?.status ?? {};
      this.#broken.add(`group ${name} has ${desired} machines, not ${targets[name]}: ${JSON.stringify(drains)}`);
    }
  }
}
