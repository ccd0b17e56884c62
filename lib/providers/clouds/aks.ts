import { CallError } from '../../errors.ts';
import { tryCall } from '../../node-scaler/context/tick-context.ts';
import { taintsOf } from '../../node-scaler/gameservernode/config.ts';
import { instanceOf } from '../../node-scaler/state/membership.ts';
import type { CloudOperation, Group } from '../../node-scaler/state/observation.ts';
import type { RecordOperations } from '../../node-scaler/state/ports.ts';
import type { Problem } from '../../schema.ts';
import { errorOf, hasFailed, isFailedResize, isFailureOf, markOf } from './aks-failure.ts';
import type { AgentPool, AzureApi } from './azure-api.ts';
import {
  autoscalerProblem,
  CloudPool,
  type OperationState,
  POOL_PATH,
  type PoolOf,
  type PoolReading,
} from './cloud-pool.ts';
import { errorLine, isLackOfRoom } from './error-text.ts';

interface AksReading extends PoolReading {
  readonly pool: AgentPool;
  /** The name that AKS gives each machine, by its instance. */
  readonly names: ReadonlyMap<string, string>;
}

const POOL_LIMIT = 1000;
/** The path of an operation that no answer of AKS has named. */
const UNNAMED = '';
/** States in which an operation only adds machines or deletes named ones. */
const RESIZING = /^(Scaling|DeletingMachines)$/;

/** A node pool of AKS on a scale set. It runs one operation at a time. */
export class AksPool extends CloudPool<AksReading> {
  protected readonly growsDuringUpdate = false;
  readonly #api: AzureApi;
  /** The instances before the order whose failure this tick has found. */
  #beforeFailure: ReadonlySet<string> | undefined;

  constructor(api: AzureApi, of: PoolOf) {
    super(of);
    this.#api = api;
  }

  /** The pool shows how its latest operation has ended, if that cannot be read itself. */
  protected async stateOf(path: string, operation: CloudOperation): Promise<OperationState> {
    const answer = path === UNNAMED ? undefined : await tryCall(() => this.#api.operation(path));
    const end = answer?.ok ? answer.value : undefined;
    if (end === 'running' || end?.status === 'Succeeded') return end;
    const pool = await this.#api.agentPool(this.name);
    // A pool that is as it was has not got the request.
    if (pool === undefined || (path === UNNAMED && markOf(pool) === operation.sentTo)) return 'forgotten';
    if (RESIZING.test(pool.provisioningState)) return 'running';
    if (end === undefined && !hasFailed(pool)) {
      return pool.provisioningState === 'Succeeded' ? { error: undefined } : 'running';
    }
    if (operation.listed !== undefined) this.#beforeFailure = new Set(operation.listed);
    const left = { count: pool.count ?? 0, ...(isFailureOf(operation, end, pool) && { mark: markOf(pool) }) };
    return { error: end?.error ?? errorOf(pool), left };
  }

  protected async read(): Promise<AksReading | undefined> {
    // Before the machines, so that its eTag vouches for their list too.
    const pool = await this.#api.agentPool(this.name);
    if (pool === undefined) return undefined;
    const problems = this.#problemsOf(pool);
    const machines = problems.length > 0 ? [] : await this.#api.machines(this.name);
    const names = new Map(
      machines.map(({ name, properties }) => [
        instanceOf({ providerId: `azure://${properties?.resourceId}` }) ?? name,
        name,
      ]),
    );
    const { provisioningState: state, count } = pool;
    if (typeof count !== 'number' && problems.length === 0) {
      throw new CallError('rejected', 'EUNREADABLE', `the response from AKS has no count for node pool ${this.name}`);
    }
    if (state === 'Succeeded') this.known = this.known.map(({ left: _, ...one }) => one);
    const isIdle = (hasFailed(pool) || state === 'Succeeded') && this.running.length === 0;
    const before = this.#beforeFailure;
    const group: Group = {
      ...this.#steadinessOf(pool, names.size),
      busy: !isIdle,
      ofFailedOrder: before && new Set([...names.keys()].filter((instance) => !before.has(instance))),
      isSystemPool: pool.mode === 'System' || undefined,
      // AKS starts machines only within an operation. A failed order leaves the count higher.
      desired: isIdle ? names.size : Math.max(count ?? 0, names.size),
      min: pool.mode === 'System' ? 1 : 0,
      max: this.maxWithin(POOL_LIMIT),
      instances: new Map([...names.keys()].map((instance) => [instance, 'InService'])),
      terminateSuspended: false,
      taints: taintsOf(pool.nodeTaints?.join(',')).map(({ key, value = '', effect = 'NoSchedule' }) => {
        return { key, value, effect };
      }),
    };
    return { group, pool, names, problems, warnings: await this.#warningsOf(pool, group) };
  }

  /** Never below the machines: AKS would choose some to end. */
  protected async order({ pool, group, names }: AksReading, by: number, record: RecordOperations): Promise<void> {
    // After a success, the count may know of machines that are not listed yet. After a failure it is only what was requested.
    const isTrusted = pool.provisioningState === 'Succeeded' && group.largestOrder === undefined;
    const count = Math.max(isTrusted ? (pool.count ?? 0) : 0, group.desired + by);
    const order = { ...this.#operationOn(pool, 'order'), count: by, listed: [...names.keys()] };
    await this.#send(order, () => this.#api.setCount(this.name, pool, count), record);
  }

  protected async end({ pool, names, group }: AksReading, instances: readonly string[], record: RecordOperations) {
    const own = instances.filter((instance) => names.has(instance));
    if (own.length === 0) return new Map();
    const sent = await tryCall(async () => {
      if (names.size - own.length < group.min) {
        throw new CallError('rejected', 'BelowMinimum', `system pool ${this.name} needs at least one machine`);
      }
      const machines = own.map((instance) => names.get(instance) ?? '');
      await this.#send(this.#operationOn(pool, 'end'), () => this.#api.deleteMachines(this.name, machines), record);
    });
    return new Map(sent.ok ? [] : own.map((instance) => [instance, sent.error]));
  }

  #operationOn(pool: AgentPool, kind: CloudOperation['kind']): CloudOperation {
    return { kind, group: this.name, since: this.of.clock(), path: UNNAMED, sentTo: markOf(pool) };
  }

  /** The operation is stored first. If its answer were lost, its failure could not be told from that of an upgrade. */
  async #send(operation: CloudOperation, request: () => Promise<string | undefined>, record: RecordOperations) {
    const before = this.known;
    if (!(await record([...before, operation]))) {
      throw new CallError('conflict', 'NotRecorded', 'the request could not be stored in time, so it was not sent');
    }
    const sent = await tryCall(request);
    if (sent.ok || sent.error.kind === 'unknown') {
      this.known = [...before, { ...operation, path: (sent.ok && sent.value) || UNNAMED }];
    } else if (operation.kind === 'order' && sent.error.kind === 'rejected') {
      const error = `${sent.error.code}: ${sent.error.message}`;
      const others = before.filter(({ tooLarge, left }) => !tooLarge || left !== undefined);
      if (isLackOfRoom(error)) this.known = [...others, this.failureOf(operation, error)];
    }
    await record(this.known);
    if (!sent.ok) throw sent.error;
  }

  /** Decides whether the pool may be changed, now or when the operation that runs has ended. */
  #steadinessOf(
    pool: AgentPool,
    machines: number,
  ): Pick<Group, 'steady' | 'updating' | 'frozenBecause' | 'unfinishedUpgrade'> {
    const { provisioningState: state } = pool;
    const isOurs = this.running.length > 0;
    const wasUpgraded = state !== 'Succeeded' && this.unfinishedUpgrades.includes(this.name);
    const updating = { steady: false, updating: true, unfinishedUpgrade: this.name };
    if (state.startsWith('Upgrading') || (state.startsWith('Updating') && !isOurs)) {
      const frozenBecause = `AKS has been updating node pool ${this.name}, and accepts no other change until that finishes: check what is blocking it, such as a disruption budget`;
      return { ...updating, frozenBecause };
    }
    const unfinishedUpgrade = wasUpgraded ? this.name : undefined;
    if (hasFailed(pool) && (wasUpgraded || !(isOurs || isFailedResize(pool, machines, this.known)))) {
      const frozenBecause = `${this.#lastOperation(pool)}. If that was an upgrade, a change of size would start it again, so Berth changes nothing. Remove the cause, and finish the operation when it is safe to terminate nodes (\`${this.#updateCommand}\`)`;
      return { ...updating, unfinishedUpgrade, frozenBecause };
    }
    if (pool.powerState?.code === 'Stopped') {
      const frozenBecause = `node pool ${this.name} is stopped: start it (\`az aks nodepool start\`), or its cluster`;
      return { steady: false, unfinishedUpgrade, frozenBecause };
    }
    const isResizing = RESIZING.test(state) || (isOurs && !/^(Deleting$|Stopping)/.test(state));
    if (isResizing || hasFailed(pool) || state === 'Succeeded') return { steady: true, unfinishedUpgrade };
    const frozenBecause = `node pool ${this.name} is ${state}: wait for that to finish, or see the activity log of the cluster`;
    return { steady: false, unfinishedUpgrade, frozenBecause };
  }

  #lastOperation(pool: AgentPool): string {
    return `the last operation of node pool ${this.name} is ${pool.provisioningState} (${errorLine(errorOf(pool))})`;
  }

  get #updateCommand(): string {
    return `az aks nodepool update --resource-group GROUP --cluster-name ${this.of.cluster.name} --name ${this.name}`;
  }

  #problemsOf({ enableAutoScaling, type, scaleDownMode }: AgentPool): Problem[] {
    const update = this.#updateCommand;
    const messages = [
      type !== 'VirtualMachineScaleSets' &&
        `expected a pool of the type VirtualMachineScaleSets, it is ${type}: create one, or use provider custom`,
      scaleDownMode === 'Deallocate' &&
        `the node pool keeps the Nodes of stopped machines: delete them instead (\`${update} --scale-down-mode Delete\`)`,
    ];
    return [
      ...(enableAutoScaling ? [autoscalerProblem(`${update} --disable-cluster-autoscaler`)] : []),
      ...messages.flatMap((message) => (message ? [{ path: POOL_PATH, message }] : [])),
    ];
  }

  async #warningsOf(pool: AgentPool, { frozenBecause }: Group): Promise<string[]> {
    const { upgradeChannel, nodeOSUpgradeChannel } = (await this.#api.cluster()).autoUpgradeProfile ?? {};
    const channels = [upgradeChannel, nodeOSUpgradeChannel].filter((one) => one && !/^(none|unmanaged)$/i.test(one));
    const warnings = [
      channels.length > 0 &&
        `auto-upgrade is on (${channels.join(', ')}), and an upgrade terminates nodes with their pods, as AKS auto-repair does with a node that is not ready: set a maintenance window, or turn it off (\`az aks update --auto-upgrade-channel none --node-os-upgrade-channel None\`)`,
      pool.scaleSetPriority === 'Spot' &&
        `node pool ${this.name} has Spot machines, which Azure evicts without a drain, whatever runs there: accept that, or use a pool with \`--priority Regular\``,
      hasFailed(pool) && (frozenBecause ?? this.#lastOperation(pool)),
    ];
    return warnings.filter((one) => typeof one === 'string');
  }
}
