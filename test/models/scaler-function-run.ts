import { CallError } from '../../lib/errors.ts';
import { type ClusterOutcome, reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import { isUnobserved } from '../../lib/node-scaler/report/status-json.ts';
import { instanceOf } from '../../lib/node-scaler/state/membership.ts';
import { lifecyclePhaseOf } from '../../lib/node-scaler/state/node-pool.ts';
import { SCALER } from '../../lib/settings/settings.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerLog } from '../../sim/invariants/node-scaler.ts';
import { CLUSTER, type LeaseBed } from '../beds/scaler-lease.ts';
import { Killed } from '../doubles/scaler/faults.ts';
import type { Intercept, WorldCall } from '../doubles/scaler/world.ts';
import { countsOf, type Seen, seenIn } from './scaler-counts.ts';
import { happen } from './scaler-happenings.ts';
import type { ScalerFault } from './scaler-histories.ts';

type Operation = WorldCall['operation'];

/** Calls that begin an action. None may be made after the deadline. */
const BEGINNINGS: readonly Operation[] = [
  'cordon',
  'uncordon',
  'increase',
  'deleteGameServer',
  'evictPod',
  'providerDelete',
];

/** Calls that read. A change right before one of them is noticed before the next action. */
const READS: readonly Operation[] = ['snapshot', 'listGameServers', 'readNode'];

export interface FunctionRunSettings {
  readonly holder: string;
  readonly scheduledAt: EpochMs;
  readonly faults: readonly ScalerFault[];
  /** Receives the effects of calls that the run no longer waits for. */
  readonly late: (() => Promise<void>)[];
}

/** An invocation of the function for one tick. It stops before each call until `step` lets it continue. */
export class FunctionRun {
  state: 'parked' | 'running' | 'asleep' | 'ended' = 'running';
  readonly #bed: LeaseBed;
  readonly #settings: FunctionRunSettings;
  /** The changes that this run made itself. */
  readonly #own = new ScalerLog();
  /** The data that the run based its plan on, each part as it was when it was read. */
  #seen: Partial<Seen> = {};
  /** Faults that have not occurred yet. */
  readonly #faults: ScalerFault[];
  readonly #deadline: EpochMs;
  readonly #until: EpochMs;
  readonly #resume: (() => void)[] = [];
  #paused: () => void = () => undefined;
  readonly #bugs: unknown[] = [];
  #inspected = false;
  #lastCall: Promise<unknown> | undefined;
  #calls = 0;
  #dead = false;

  constructor(bed: LeaseBed, settings: FunctionRunSettings) {
    this.#bed = bed;
    this.#settings = settings;
    this.#faults = [...settings.faults];
    // Computed as in the handler.
    this.#deadline = (bed.now + SCALER.timeoutSeconds * 1000 - SCALER.reserveMs) as EpochMs;
    this.#until = (bed.now + SCALER.leaseSeconds * 1000) as EpochMs;
    this.#run().then(
      () => this.#pause('ended'),
      (bug: unknown) => {
        this.#bugs.push(bug);
        this.#pause('ended');
      },
    );
  }

  /** Continues until the next call or the end. Throws an error that is a bug of the scaler. */
  async step(): Promise<void> {
    const paused = new Promise<void>((resolve) => {
      this.#paused = resolve;
    });
    this.state = 'running';
    this.#resume.shift()?.();
    await paused;
    if (this.#bugs.length > 0) throw this.#bugs[0];
  }

  async #run(): Promise<void> {
    const { holder, scheduledAt } = this.#settings;
    const tick = { cluster: CLUSTER, holder, scheduledAt, until: this.#until, deadline: this.#deadline };
    try {
      this.#check(await reconcileCluster(tick, this.#bed.portsBy(this.#ask)));
    } catch (error) {
      // It was killed, or could not take the lease.
      if (!(error instanceof Killed || error instanceof CallError)) throw error;
    }
  }

  /** Calls that the run makes at the same time wait for each other, so that each step ends at a call or at the end. */
  readonly #ask: Intercept = (call, act) => {
    const make = () => this.#make(call, act);
    const made = this.#lastCall?.then(make, make) ?? make();
    this.#lastCall = made;
    return made;
  };

  readonly #make: Intercept = async (call, act) => {
    await this.#turnstile('parked');
    // A dead function makes no further call. It does not even release its lease.
    if (this.#dead) throw new Killed(call.operation);
    const { log } = this.#bed.world;
    const number = this.#calls;
    this.#calls += 1;
    if (BEGINNINGS.includes(call.operation)) {
      const isInTime = this.#bed.now < this.#deadline;
      log.judge({ kind: 'call', run: this.#settings.holder, call: call.operation, isInTime });
    }
    const at = this.#faults.findIndex((fault) => strikes(fault, number, call));
    const [fault] = at === -1 ? [] : this.#faults.splice(at, 1);
    if (fault?.kind === 'in-flight') await this.#turnstile('asleep');
    try {
      return await this.#strike(fault, call, act);
    } catch (error) {
      if (error instanceof Killed) this.#dead = true;
      throw error;
    } finally {
      if (fault?.kind === 'asleep') await this.#turnstile('asleep');
    }
  };

  /** Carries out a call that `fault` happens to. */
  async #strike<T>(fault: ScalerFault | undefined, call: WorldCall, act: () => T): Promise<Awaited<T>> {
    const effect = () => this.#effect(call, act);
    if (fault === undefined) return effect();
    switch (fault.kind) {
      case 'asleep':
      case 'in-flight':
        return effect();
      case 'race':
      case 'bind':
      case 'operator':
        interfere(this.#bed, fault);
        return effect();
      case 'killed-before':
        throw new Killed(call.operation);
      case 'killed-after':
        await quietly(effect);
        throw new Killed(call.operation);
      case 'lost':
        await quietly(effect);
        throw new CallError('unknown', 'Timeout', 'the answer was lost');
      case 'late':
        this.#settings.late.push(() => quietly(act));
        throw new CallError('unknown', 'Timeout', 'no answer yet');
      default:
        throw new CallError(fault.kind, fault.kind, `${call.operation}: ${fault.kind}`);
    }
  }

  /** Carries out a call, and keeps its changes as those of this run. */
  async #effect<T>({ operation }: WorldCall, act: () => T): Promise<Awaited<T>> {
    const { world, now, leases, isLeased } = this.#bed;
    this.#look(operation);
    const before = world.log.changes;
    const result = await act();
    const made = world.log.changed.slice(before);
    this.#own.changed.push(...made);
    if (isLeased && (operation === 'writeLedger' || (made.length > 0 && now < this.#until))) {
      const { holder } = this.#settings;
      const hasLease = leases.clusters.get(CLUSTER)?.holder === holder;
      world.log.judge({ kind: 'call', run: holder, call: operation, hasLease });
    }
    return result;
  }

  #look(operation: Operation): void {
    const { replicas, group, nodes, ledger, now } = seenIn(this.#bed);
    if (operation === 'listObjects') this.#seen = { replicas };
    // The run plans again after the first `inspect`. Later ones belong to single actions.
    const decides = operation === 'describe' || (operation === 'inspect' && !this.#inspected);
    if (decides) this.#seen = { ...this.#seen, group };
    if (operation === 'inspect') this.#inspected = true;
    if (operation === 'snapshot') this.#seen = { ...this.#seen, nodes, ledger, now };
  }

  /** Judges the changes of this run by the data that it had read. */
  #check(outcome: ClusterOutcome): void {
    const { changes, cordoned, increaseBy, uncordoned } = this.#own;
    const isBlind = outcome.kind !== 'done' || outcome.objects.some(({ status }) => isUnobserved(status.degraded));
    const { replicas, nodes, ledger, now, group } = this.#seen;
    const isRead = replicas !== undefined && nodes !== undefined && ledger !== undefined && now !== undefined;
    // A desired capacity that somebody has lowered starts no machine until it has passed those that run.
    const running = [...(group?.instances.values() ?? [])].filter((state) => lifecyclePhaseOf(state) === 'live').length;
    const surplus = Math.max(0, running - (group?.desired ?? 0));
    // A machine that is already being terminated is no capacity, so its cordon takes none away.
    const isTerminating = (name: string): boolean =>
      nodes?.some((node) => node.name === name && group?.instances.get(instanceOf(node) ?? '') === 'Terminating') ===
      true;
    this.#bed.world.log.judge({
      kind: 'run',
      changes,
      isBlind,
      added: Math.max(0, increaseBy - surplus) + uncordoned.length,
      cordoned: cordoned.filter((name) => !isTerminating(name)).length,
      pool: isRead ? countsOf({ replicas, nodes, ledger, now, group, extra: this.#bed.extra }) : undefined,
    });
  }

  async #turnstile(state: 'parked' | 'asleep'): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#resume.push(resolve);
      this.#pause(state);
    });
  }

  #pause(state: FunctionRun['state']): void {
    this.state = state;
    this.#paused();
  }
}

/** True if `fault` affects this call. Changes by others happen right before the next call that they matter to. */
function strikes({ kind, call: from }: ScalerFault, number: number, { operation }: WorldCall): boolean {
  if (kind === 'race') return number >= from && operation === 'deleteGameServer';
  if (kind === 'bind' || kind === 'operator') return number >= from && READS.includes(operation);
  return number === from;
}

/** Changes the cluster as players, schedulers and operators do. */
function interfere(bed: LeaseBed, { kind, call: at }: ScalerFault): void {
  if (kind === 'race') happen(bed, { kind: 'allocate', at });
  if (kind === 'operator') happen(bed, { kind: at % 2 === 0 ? 'admin-cordon' : 'admin-uncordon', at });
  if (kind !== 'bind') return;
  // A scheduler with a stale cache places a server on a cordoned node, or its pod tolerates everything.
  const cordoned = [...bed.world.nodes.values()].filter(({ unschedulable }) => unschedulable);
  const node = cordoned[at % Math.max(1, cordoned.length)];
  if (node) bed.addServer(node.name, at % 2 === 0 ? 'Allocated' : 'Ready');
}

/** Ignores a rejection, because its answer is lost as well. */
async function quietly(act: () => unknown): Promise<void> {
  try {
    await act();
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
  }
}
