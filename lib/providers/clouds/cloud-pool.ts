import { CallError } from '../../errors.ts';
import { cloudConfigProblems } from '../../node-scaler/gameservernode/config.ts';
import type { GameServerNodeSpec } from '../../node-scaler/gameservernode/spec.ts';
import type { CloudOperation, Group, InstanceLocation } from '../../node-scaler/state/observation.ts';
import type { Operations, Provider, RecordOperations, Validation } from '../../node-scaler/state/ports.ts';
import type { Problem } from '../../schema.ts';
import type { Clock } from '../../time.ts';
import { errorLine, isLackOfRoom } from './error-text.ts';

/** What GKE and AKS have in common: a named pool whose changes are operations, which end after the tick. */

/** A pool as one read shows it. */
export interface PoolReading extends Validation {
  readonly group: Group;
}

export interface PoolOf {
  /** Name and region of the cluster. */
  readonly cluster: { readonly name: string; readonly region: string };
  readonly spec: Pick<GameServerNodeSpec, 'config' | 'protectFromScaleIn' | 'growDuringUpdate'>;
  readonly clock: Clock;
}

/** `error` is undefined for a success. `forgotten`: the cloud does not know the operation any more. */
export type OperationState =
  | 'running'
  | 'forgotten'
  | ({ readonly error: string | undefined } & Pick<CloudOperation, 'left'>);

export const POOL_PATH = 'spec.config.nodepool';

/** An operation that runs for longer is not followed any more. */
const FOLLOWED_MS = 60 * 60_000;
/** A failure is reported for so long, unless a later operation succeeds. It has to outlast the next try, for the alarms. */
const REPORTED_MS = 15 * 60_000;
/** An order that found no room keeps the next ones smaller for so long, unless one succeeds. */
const SMALLER_MS = 3 * 60 * 60_000;

export abstract class CloudPool<Reading extends PoolReading> implements Provider {
  readonly capabilities = { changesSize: true, isAsynchronous: true };
  protected readonly of: PoolOf;
  protected readonly name: string;
  /** Operations that may still run, and recent failures. */
  protected known: readonly CloudOperation[] = [];
  /** See `Ledger`. */
  protected unfinishedUpgrades: readonly string[] = [];
  /** True if the cloud can add machines during an update. */
  protected abstract readonly growsDuringUpdate: boolean;
  #first: Promise<Reading | undefined> | undefined;

  readonly operations: Operations = {
    follow: (stored, unfinishedUpgrades = []) => {
      this.known = stored;
      this.unfinishedUpgrades = unfinishedUpgrades;
    },
    known: () => this.known,
    endMachines: async (instances, record) => this.end(await this.#changeable(), instances, record),
  };

  constructor(of: PoolOf) {
    this.of = of;
    this.name = of.spec.config.nodepool ?? '';
  }

  /** Undefined: there is no such pool. */
  protected abstract read(): Promise<Reading | undefined>;
  /** An operation that cannot be read does not throw, since that would stop the pool for as long as it is followed. */
  protected abstract stateOf(path: string, operation: CloudOperation): Promise<OperationState>;
  protected abstract order(reading: Reading, by: number, record: RecordOperations): Promise<void>;
  /** Returns the failures by instance. Instances that the pool does not have count as ended. */
  protected abstract end(
    reading: Reading,
    instances: readonly string[],
    record: RecordOperations,
  ): Promise<ReadonlyMap<string, CallError>>;

  async validate(): Promise<Validation> {
    const problems = this.#specProblems();
    if (problems.length > 0) return { problems, warnings: [] };
    const reading = await this.#readOnce();
    if (reading === undefined) return { problems: [{ path: POOL_PATH, message: this.#missing }], warnings: [] };
    return { problems: reading.problems, warnings: reading.warnings };
  }

  async describe(): Promise<Group> {
    return this.#existing(await this.#readOnce()).group;
  }

  async inspect(): Promise<Group> {
    return this.#existing(await this.#readAgain()).group;
  }

  async locate(instances: readonly string[]): Promise<ReadonlyMap<string, InstanceLocation>> {
    const group = await this.inspect();
    return new Map(instances.map((instance) => [instance, group.instances.has(instance) ? 'here' : 'gone']));
  }

  async increase({ by, from }: Parameters<Provider['increase']>[0], record = UNRECORDED): Promise<void> {
    if (!Number.isSafeInteger(by) || by <= 0) {
      throw new CallError(
        'rejected',
        'FieldValueInvalid',
        `increase_size: expected a whole number of at least 1, got ${by}`,
      );
    }
    const reading = await this.#changeable(this.growsDuringUpdate && this.of.spec.growDuringUpdate);
    const { desired, max } = reading.group;
    if (from !== undefined && desired !== from) {
      const message = `the size of node pool ${this.name} changed from ${from} to ${desired}: something else is changing it`;
      throw new CallError('conflict', 'DesiredCapacityChanged', message);
    }
    if (desired + by > max) {
      const message = `increase_size: ${desired} and ${by} more exceed the maximum of ${max} of node pool ${this.name}`;
      throw new CallError('rejected', 'FieldValueInvalid', message);
    }
    await this.order(reading, by, record);
  }

  async endMachine({ node, instance }: Parameters<Provider['endMachine']>[0]): Promise<void> {
    if (instance === undefined) {
      const message = `the provider id of node ${node} does not identify a machine, so nothing is terminated`;
      throw new CallError('rejected', 'InstanceUnknown', message);
    }
    const failure = (await this.operations.endMachines([instance], UNRECORDED)).get(instance);
    if (failure !== undefined) throw failure;
  }

  protected get running(): CloudOperation[] {
    return this.known.filter(({ error }) => error === undefined);
  }

  /** The failures that are still reported. */
  protected get failures(): CloudOperation[] {
    return this.known.filter((one) => one.error !== undefined && this.#isWithin(one, REPORTED_MS));
  }

  /** The record of an operation that has just failed. */
  protected failureOf({ kind, group, count }: CloudOperation, error: string): CloudOperation {
    const failure = { kind, group, since: this.of.clock(), error: errorLine(error) };
    return count !== undefined && isLackOfRoom(error) ? { ...failure, count, tooLarge: true } : failure;
  }

  /** `config.maxNodes`, within the limit of the cloud. */
  protected maxWithin(limit: number): number {
    return Math.min(limit, Number(this.of.spec.config.maxNodes ?? limit));
  }

  #readOnce(): Promise<Reading | undefined> {
    this.#first ??= this.#readAgain();
    return this.#first;
  }

  #isWithin({ since }: CloudOperation, ms: number): boolean {
    return Math.abs(this.of.clock() - since) < ms;
  }

  /** Operations come first: the pool then shows the effect of each that has ended. */
  async #readAgain(): Promise<Reading | undefined> {
    await this.#followOperations();
    const reading = await this.read();
    // A cloud may turn down a whole order for which it has only some room.
    const refused = this.known.filter((one) => one.tooLarge && this.#isWithin(one, SMALLER_MS));
    const halves = refused.map(({ count = 1 }) => Math.max(1, Math.floor(count / 2)));
    const largestOrder = halves.length === 0 ? undefined : Math.min(...halves);
    return reading && { ...reading, group: { ...reading.group, failedOperations: this.failures, largestOrder } };
  }

  /** Reads the operations that run, and replaces each that has ended by what has to be remembered of it. */
  async #followOperations(): Promise<void> {
    const { running } = this;
    const states = await Promise.all(
      running.map((one) => (one.path === undefined ? 'running' : this.stateOf(one.path, one))),
    );
    let kept = this.known.filter(
      (one) =>
        one.error === undefined ||
        one.left !== undefined ||
        this.#isWithin(one, one.tooLarge ? SMALLER_MS : REPORTED_MS),
    );
    for (const [at, one] of running.entries()) {
      const state = states[at] ?? 'running';
      if (state === 'running' && this.#isWithin(one, FOLLOWED_MS)) continue;
      kept = kept.filter((other) => other !== one);
      if (state === 'running') continue;
      if (one.prefix !== undefined && (state === 'forgotten' || state.error === undefined)) {
        // The group may show the machines later than the operation shows its end.
        const { path: _, ...order } = one;
        if (this.#isWithin(one, FOLLOWED_MS)) kept.push({ ...order, since: this.of.clock() });
      }
      if (state === 'forgotten') continue;
      kept = kept.filter((old) => old.error === undefined || old.kind !== one.kind || old.group !== one.group);
      const { error, left } = state;
      if (error !== undefined) kept.push({ ...this.failureOf(one, error), ...(left && { left }) });
      else if (one.kind === 'order') kept = kept.map((old) => (old.tooLarge ? { ...old, tooLarge: false } : old));
    }
    this.known = kept;
  }

  async #changeable(duringUpdate = false): Promise<Reading> {
    const reading = this.#existing(await this.#readAgain());
    const [problem] = reading.problems;
    if (problem !== undefined) throw new CallError('rejected', 'FieldValueForbidden', problem.message);
    const { steady, updating, busy, frozenBecause } = reading.group;
    if ((steady || (duringUpdate && updating)) && !busy) return reading;
    const message = frozenBecause ?? `node pool ${this.name} is being changed: it is left alone until that is done`;
    throw new CallError('conflict', 'GroupNotSteady', message);
  }

  #existing(reading: Reading | undefined): Reading {
    if (reading === undefined) throw new CallError('rejected', 'GroupNotFound', this.#missing);
    return reading;
  }

  get #missing(): string {
    return `cluster ${this.of.cluster.name} has no node pool ${this.name}: correct the name, or create the node pool`;
  }

  /** The rules that an object with `provider: auto` has not met yet. */
  #specProblems(): Problem[] {
    const { spec, cluster } = this.of;
    const problems = cloudConfigProblems(spec.config);
    if (spec.protectFromScaleIn) {
      problems.push({ path: 'spec.protectFromScaleIn', message: 'is for AWS groups only: remove it' });
    }
    if (spec.growDuringUpdate && !this.growsDuringUpdate) {
      problems.push({ path: 'spec.growDuringUpdate', message: 'is for AWS and GKE groups only: remove it' });
    }
    for (const [key, own] of Object.entries({ cluster: cluster.name, region: cluster.region })) {
      if ((spec.config[key] ?? own) === own) continue;
      const message = `expected ${own}, the ${key} of this object, got "${spec.config[key]}": correct it, or remove it`;
      problems.push({ path: `spec.config.${key}`, message });
    }
    return problems;
  }
}

const UNRECORDED: RecordOperations = async () => true;

/** The problem of a pool that its cloud scales too. `off` is the command that ends that. */
export function autoscalerProblem(off: string): Problem {
  const message = `the cloud's own autoscaler is on for this node pool, and two scalers would work against each other: turn it off (\`${off}\`)`;
  return { path: POOL_PATH, message: `FieldValueForbidden: ${message}` };
}
