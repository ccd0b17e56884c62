import { cronTimes } from '../../lib/cron/croner.ts';
import { reconcilePools } from '../../lib/node-scaler/reconcile-pools.ts';
import { registrationsIn } from '../../lib/node-scaler/registration/sync.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { PoolMemory } from '../../lib/node-scaler/state/memory.ts';
import type { ObservedGameServer, ObservedNode, ObservedPod } from '../../lib/node-scaler/state/observation.ts';
import type { NodeRegistry } from '../../lib/node-scaler/state/ports.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ScalerLog } from '../../sim/invariants/node-scaler.ts';
import { Killed } from '../doubles/scaler/faults.ts';
import { type Intercept, ScalerWorld, type WorldKind } from '../doubles/scaler/world.ts';
import { aGamePod, aNode, aServer, NOW, OBJECT } from './scaler-plain.ts';

export { OBJECT } from './scaler-plain.ts';

const PEM = 'LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0t';

/** A pool in memory with one object, a clock, and methods to change both. */
export class ScalerBed {
  readonly world: ScalerWorld;
  readonly kind: WorldKind;
  now: EpochMs = NOW;
  replicas: number;
  limit: number | undefined;
  extra: Record<string, unknown> = {};
  /** The registry of Berth's nodes. Undefined: the tick gets none. */
  registry: NodeRegistry | undefined;
  /** Set this to `{}` to let each tick pass its memory to the next. */
  memory: PoolMemory | undefined;
  #made = 0;

  constructor(kind: WorldKind, replicas: number) {
    this.kind = kind;
    this.replicas = replicas;
    this.world = new ScalerWorld(kind, OBJECT);
    this.world.clock = () => this.now;
    if (kind === 'eks') {
      this.world.group = { steady: true, desired: 0, min: 0, max: 20, instances: new Map(), terminateSuspended: false };
    }
  }

  /** Adds a node with its machine. Raises the desired capacity too, unless `grow` is false. */
  addNode(fields: { readonly grow?: boolean; readonly instance?: string } = {}): string {
    this.#made += 1;
    const name = `n${this.#made}`;
    const instance = fields.instance ?? `i-${this.#made}`;
    const { world } = this;
    if (world.group) {
      const instances = new Map(world.group.instances).set(instance, 'InService');
      world.group = { ...world.group, instances, desired: world.group.desired + (fields.grow === false ? 0 : 1) };
    }
    const providerIds = { eks: `aws:///eu-west-1a/${instance}`, custom: `metal://${name}`, minikube: '' };
    const [resourceVersion, providerId] = [world.nextVersion(), providerIds[this.kind]];
    world.nodes.set(name, aNode(name, { resourceVersion, providerId, createdAt: this.now }));
    return name;
  }

  addServer(nodeName: string, state: string): string {
    this.#made += 1;
    const name = `g${this.#made}`;
    const { world } = this;
    world.servers.set(`default/${name}`, { ...aServer(name, nodeName, state), resourceVersion: world.nextVersion() });
    world.pods.set(`default/${name}`, aGamePod(nodeName, { name }));
    return name;
  }

  /** Adds a pod that is no game of Agones. */
  addPod(nodeName: string, name: string, fields: Partial<ObservedPod> = {}): void {
    this.world.pods.set(
      `default/${name}`,
      aGamePod(nodeName, { name, labels: {}, ownerKind: 'ReplicaSet', ...fields }),
    );
  }

  /** Sets an annotation of a node, or removes it. */
  annotate(name: string, key: string, value: string | undefined): void {
    const { [key]: _, ...others } = this.world.nodes.get(name)?.annotations ?? {};
    this.changeNode(name, { annotations: value === undefined ? others : { ...others, [key]: value } });
  }

  setReady(name: string, ready: boolean): void {
    this.changeNode(name, {
      ready,
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'Unknown', since: this.now }],
    });
  }

  changeServer(name: string, change: Partial<ObservedGameServer>): void {
    const server = this.world.servers.get(`default/${name}`);
    if (server === undefined) return;
    const resourceVersion = this.world.nextVersion();
    this.world.servers.set(`default/${name}`, { ...server, ...change, resourceVersion });
  }

  removeServer(name: string): void {
    this.world.servers.delete(`default/${name}`);
    this.world.pods.delete(`default/${name}`);
  }

  changeNode(name: string, change: Partial<ObservedNode>): void {
    const node = this.world.nodes.get(name);
    if (node) this.world.nodes.set(name, { ...node, ...change, resourceVersion: this.world.nextVersion() });
  }

  /** Cordons a node as the scaler would have done `minutes` ago. */
  drain(name: string, minutes = 10): void {
    const annotations = {
      [NODE_ANNOTATIONS.cordonedBy]: OBJECT,
      [NODE_ANNOTATIONS.cordonedAt]: new Date(this.now - minutes * 60_000).toISOString(),
    };
    this.changeNode(name, { unschedulable: true, annotations });
  }

  spec(): Record<string, unknown> {
    return {
      replicas: this.replicas,
      provider: this.kind,
      config: this.kind === 'eks' ? { nodegroup: 'games' } : {},
      ...(this.limit === undefined ? {} : { maxGameServerDeletesPerTick: this.limit }),
      ...(this.kind === 'custom' ? { grpcHook: { address: 'hook.example:443', caBundle: PEM } } : {}),
      ...this.extra,
    };
  }

  /** Runs one tick that has `deadlineMs` left. Undefined: the function was killed. */
  async tick(intercept?: Intercept, deadlineMs = 50_000): Promise<ObjectOutcome | undefined> {
    if (intercept) this.world.intercept = intercept;
    try {
      const [outcome] = await reconcilePools([{ name: OBJECT, createdAt: NOW, spec: this.spec() }], {
        cluster: this.world.cluster,
        portsOf: () => ({ ledger: this.world.ledgerStore, provider: () => this.world.provider }),
        registrations: registrationsIn(this.registry),
        memories: this.memory && new Map([['', this.memory]]),
        times: cronTimes,
        clock: () => this.now,
        deadline: (this.now + deadlineMs) as EpochMs,
      });
      this.memory &&= outcome?.memory ?? this.memory;
      return outcome;
    } catch (error) {
      if (error instanceof Killed) return undefined;
      throw error;
    }
  }

  /** Takes the log of all changes since the last call. */
  takeLog(): ScalerLog {
    const { log } = this.world;
    this.world.log = new ScalerLog();
    return log;
  }
}
