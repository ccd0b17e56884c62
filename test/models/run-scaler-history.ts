import type { EpochMs } from '../../lib/time.ts';
import type { Invariant } from '../../sim/invariants/node-scaler.ts';
import { LeaseBed } from '../beds/scaler-lease.ts';
import { countsOf, seenIn } from './scaler-counts.ts';
import { FunctionRun } from './scaler-function-run.ts';
import { happen } from './scaler-happenings.ts';
import type { Run, ScalerHistory, ScalerStep } from './scaler-histories.ts';

const MINUTE_MS = 60_000;

/**
 * Invariants that two runs at once keep only with a lease: one may change the cordon of a node, or how close the group is
 * to its limits, after the other has checked it. The provider enforces the limits itself.
 */
const NEEDS_LEASE: readonly Invariant[] = ['draining', 'limits'];

/** If a call of one run fails, it may also take back an intent that the other has found and relies on. */
const NEEDS_LEASE_AFTER_FAULT: readonly Invariant[] = [...NEEDS_LEASE, 'intent'];

/** Runs a history. Returns the violations of all invariants but `ignored`. */
export async function runHistory(
  history: ScalerHistory,
  ...ignored: readonly Invariant[]
): Promise<{ readonly bed: LeaseBed; readonly violations: string[] }> {
  const { isLeased } = history;
  const bed = bedOf(history);
  const functions = new Functions(bed);
  const violations: string[] = [];
  for (const [index, step] of history.steps.entries()) {
    for (const one of step.events) happen(bed, one);
    bed.now = (bed.now + step.minutes * MINUTE_MS) as EpochMs;
    await functions.step(step);
    const isFaulty = step.runs.some(({ faults }) => faults.length > 0);
    const isAlone = isLeased || step.runs.length === 1;
    const allowed = isAlone ? ignored : isFaulty ? NEEDS_LEASE_AFTER_FAULT : NEEDS_LEASE;
    const broken = bed.takeLog().violationsBut(...allowed);
    violations.push(...broken.map((violation) => `step ${index}: ${violation}`));
  }
  if (!isLeased) violations.push(...(await runTwice(bed, functions)));
  await functions.wakeAll();
  const broken = bed.takeLog().violationsBut(...ignored);
  violations.push(...broken.map((violation) => `at last: ${violation}`));
  return { bed, violations };
}

/** A bed in the initial state of a history. */
function bedOf({ isLeased, kind, replicas, nodes, min, span, limit, servers, rules }: ScalerHistory): LeaseBed {
  const bed = new LeaseBed(kind, replicas, isLeased);
  bed.limit = limit;
  bed.extra = rules ?? {};
  const names = Array.from({ length: nodes }, () => bed.addNode());
  for (const { node, state } of servers) {
    const name = names[node % Math.max(1, nodes)];
    if (name !== undefined) bed.addServer(name, state);
  }
  const { group } = bed.world;
  if (group) bed.world.group = { ...group, min: Math.min(min, nodes), max: Math.max(min + span, nodes) };
  return bed;
}

/**
 * Runs the same tick twice without faults: the second run must change nothing. Three changes are allowed. If deletes
 * are limited per tick, the second run deletes the next servers. If the first run ended machines, the second may
 * order as many, for which there was no room. If the first run ordered a machine for a group at its minimum, the second
 * may remove a node.
 */
async function runTwice(bed: LeaseBed, functions: Functions): Promise<string[]> {
  const { active, pending, target } = countsOf(seenIn(bed));
  const { desired = 0, min = 0 } = bed.world.group ?? {};
  await functions.tick();
  const first = bed.takeLog();
  await functions.tick();
  const second = bed.takeLog();
  const mayOrder =
    active + pending < target && second.increaseBy > 0 && second.increaseBy <= first.instancesDeleted.length;
  const mayRemove = first.increaseBy > 0 && desired <= min;
  const repeated = second.changed.filter(({ kind }) => {
    if (kind === 'capacity changed') return !mayOrder;
    if (kind === 'server deleted') return bed.limit === undefined;
    return !mayRemove || kind === 'node cordoned' || kind === 'node uncordoned';
  });
  second.judge({ kind: 'repeated run', changes: repeated.map((change) => JSON.stringify(change)) });
  return [...first.violations, ...second.violations];
}

/** Runs functions in turns: each turn lets one of them make its next call. */
export class Functions {
  readonly #bed: LeaseBed;
  readonly #sleepers: FunctionRun[] = [];
  /** Effects of calls that happen only after the function has stopped waiting. */
  readonly #late: (() => Promise<void>)[] = [];
  #started = 0;

  constructor(bed: LeaseBed) {
    this.#bed = bed;
  }

  /** Starts functions and lets them run until each has ended or sleeps. */
  async step({ runs, order, wake }: Pick<ScalerStep, 'runs' | 'order' | 'wake'>): Promise<void> {
    const woken = wake ? this.#sleepers.splice(0) : [];
    await this.#takeTurns([...woken, ...runs.map((run) => this.#start(run))], order);
    for (const effect of this.#late.splice(0)) await effect();
  }

  /** Runs a tick without any fault. */
  tick(): Promise<void> {
    return this.step({ runs: [{ tick: 'due', faults: [] }], order: [0], wake: this.#bed.isLeased });
  }

  async wakeAll(): Promise<void> {
    while (this.#sleepers.length > 0) await this.step({ runs: [], order: [0], wake: true });
  }

  #start({ tick, faults }: Run): FunctionRun {
    this.#started += 1;
    const scheduledAt = (this.#bed.now - (tick === 'earlier' ? MINUTE_MS : 0)) as EpochMs;
    return new FunctionRun(this.#bed, { holder: `f${this.#started}`, scheduledAt, faults, late: this.#late });
  }

  async #takeTurns(functions: readonly FunctionRun[], order: readonly number[]): Promise<void> {
    const awake = new Set(functions);
    for (let turn = 0; awake.size > 0; turn++) {
      const next = [...awake][(order[turn % order.length] ?? 0) % awake.size] as FunctionRun;
      await next.step();
      if (next.state === 'asleep') this.#sleepers.push(next);
      if (next.state !== 'parked') awake.delete(next);
    }
  }
}
