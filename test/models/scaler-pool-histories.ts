import fc from 'fast-check';
import { isBeingDeleted, isCordoned, isReady } from '../../sim/eks/cluster-objects.ts';
import type { Workload } from '../../sim/eks/deployments.ts';
import { IN_POOL, KarpenterBed } from '../beds/scaler-karpenter.ts';

/**
 * Random days and nights of a NodePool with games, and of the group that runs Karpenter's controller. Requests fail and ticks
 * die, and then a quiet night and a quiet morning follow.
 */

/** Longer than the lease of a tick that has died. */
const CALM_MINUTES = 4;
const NIGHT_MINUTES = 40;
const MORNING_MINUTES = 20;
const RULES = { ignoreBudgetsAtZero: true, drainJobsSeconds: 600 };
const WRITES = ['patch nodepools', 'patch nodes', 'create pods/eviction', 'delete nodes'] as const;

const step = fc.record({
  /** `deleted` removes the pool's object. */
  pool: fc.constantFrom('asleep', 'asleep', 'awake', 'deleted'),
  groupSleeps: fc.boolean(),
  gamesOn: fc.array(fc.nat(3), { maxLength: 1 }),
  gamesEnding: fc.nat(1),
  /** The tick dies just before or just after the `nth` such write, or the `nth` request of any kind. */
  death: fc.option(
    fc.oneof(
      fc.record({ operation: fc.constantFrom(...WRITES), nth: fc.constantFrom(1, 1, 2), after: fc.boolean() }),
      fc.record({ nth: fc.integer({ min: 1, max: 40 }), after: fc.boolean() }),
    ),
  ),
  minutes: fc.constantFrom(1, 2, 5, 9),
});

export const poolHistory = fc.record({
  seed: fc.nat(1_000),
  /** The share of requests that fail, or whose response is lost. */
  failing: fc.constantFrom(0, 0.04),
  replicas: fc.integer({ min: 1, max: 3 }),
  minAvailable: fc.constantFrom(undefined, 1, 3),
  /** How long a workflow's step in the pool runs. */
  runSeconds: fc.constantFrom(900, 9000),
  steps: fc.array(step, { minLength: 1, maxLength: 5 }),
});
export type PoolHistory = typeof poolHistory extends fc.Arbitrary<infer T> ? T : never;

/** Returns the promises that were broken. */
export async function playPoolHistory(history: PoolHistory): Promise<string[]> {
  const { replicas, minAvailable, runSeconds } = history;
  const web = { name: 'web', replicas, minAvailable, requests: { cpu: '3' }, nodeSelector: IN_POOL };
  const work: Workload = { name: 'step', kind: 'Workflow', replicas: 1, runSeconds, nodeSelector: IN_POOL };
  const bed = await KarpenterBed.start([web, work]);
  try {
    return await new Days(bed, web).play(history);
  } finally {
    await bed.base.world.close();
  }
}

class Days {
  readonly #bed: KarpenterBed;
  readonly #web: Workload;
  readonly #games: { readonly name: string; readonly node: string }[] = [];
  readonly #broken = new Set<string>();

  constructor(bed: KarpenterBed, web: Workload) {
    this.#bed = bed;
    this.#web = web;
  }

  async play({ seed, failing, steps }: PoolHistory): Promise<string[]> {
    const { faults } = this.#bed.base.world.outside;
    for (const [at, one] of steps.entries()) {
      this.#happen(one);
      if (one.death) {
        const { after, ...rule } = one.death;
        faults.add({ ...rule, fault: { kind: 'meanwhile', after, act: () => this.#bed.base.killTick() } });
      }
      const failures = [
        { kind: 'reject', code: 'InternalError', status: 500 },
        { kind: 'cut', effect: true },
      ] as const;
      faults.addRandom({ seed: seed + at, share: failing, faults: failures });
      await this.#run(one.minutes);
      faults.clear();
    }
    await this.#run(CALM_MINUTES);
    this.#expectLimit(steps.at(-1)?.pool === 'asleep' ? '0' : undefined);
    await this.#sleep();
    await this.#wake();
    return [...this.#bed.base.harm(), ...this.#broken];
  }

  #happen({ pool, groupSleeps, gamesOn, gamesEnding }: PoolHistory['steps'][number]): void {
    const bed = this.#bed;
    const { content } = bed.cluster;
    if (pool !== 'deleted') bed.put(pool === 'awake' ? 1 : 0, RULES);
    else if (bed.cluster.store.get('gameservernodes', 'apps')) content.remove('gameservernodes', 'apps');
    // Without an object for the pool, nothing asks Berth to keep the controller.
    bed.base.put({ ...RULES, replicas: groupSleeps && pool !== 'deleted' ? 0 : 1 });
    this.#endGames(gamesEnding);
    const open = bed.nodes().filter((node) => isReady(node) && !isCordoned(node) && !isBeingDeleted(node));
    for (const { metadata } of gamesOn.flatMap((at) => open[at % open.length] ?? [])) {
      const game = { name: `match-${bed.base.world.now}`, node: metadata.name };
      content.addGameServer({ ...game, state: 'Allocated' });
      this.#games.push(game);
    }
  }

  async #sleep(): Promise<void> {
    const bed = this.#bed;
    bed.put(0, RULES);
    bed.base.put(RULES);
    await this.#run(CALM_MINUTES);
    this.#expectLimit('0');
    const { launches } = bed.karpenter;
    this.#endGames(this.#games.length);
    const machines = (): number => bed.karpenter.machines.size + bed.base.group.instances.size;
    for (let minute = 0; minute < NIGHT_MINUTES && machines() > 0; minute++) await this.#run(1);
    if (machines() > 0) this.#broken.add(`${machines()} machines run at night: ${bed.said('AtTarget')}`);
    if (bed.karpenter.launches > launches) this.#broken.add('a machine was launched at night');
  }

  async #wake(): Promise<void> {
    const bed = this.#bed;
    bed.put(1, RULES);
    bed.base.put({ ...RULES, replicas: 1 });
    const isBack = (): boolean => bed.base.workloads.available(this.#web) === this.#web.replicas;
    for (let minute = 0; minute < MORNING_MINUTES && !isBack(); minute++) await this.#run(1);
    this.#expectLimit(undefined);
    if (!isBack()) this.#broken.add(`the application has not returned: ${bed.said('AtTarget')}`);
  }

  #endGames(count: number): void {
    for (const { name } of this.#games.splice(0, count)) this.#bed.base.world.outside.fleets.endGame(name);
  }

  #expectLimit(expected: string | undefined): void {
    if (this.#bed.limit() !== expected) this.#broken.add(`the limit is ${this.#bed.limit()}, and not ${expected}`);
  }

  async #run(minutes: number): Promise<void> {
    const bed = this.#bed;
    for (let minute = 0; minute < minutes; minute++) {
      await bed.run(1);
      for (const { name, node } of this.#games) {
        if (!bed.karpenter.machines.has(node)) this.#broken.add(`the machine of ${name} has ended`);
      }
      if (bed.said('AtTarget') === 'AtTarget: asleep, with 0 machines' && bed.limit() === '0') {
        if (bed.karpenter.machines.size > 0) this.#broken.add('the pool is said to sleep while a machine runs');
      }
    }
  }
}
