import type { EpochMs } from '../clock.ts';
import { ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import { AgonesController } from './agones-controller.ts';
import type { AutoScalingGroups } from './auto-scaling-groups.ts';
import { ClusterContent } from './cluster-content.ts';
import type { Nodegroup, ScalingConfig } from './eks-server.ts';
import { type FleetSettings, Fleets } from './fleets.ts';
import { runGameServers } from './game-servers.ts';
import { InvariantChecker, type Verdicts } from './invariant-checker.ts';
import { Machines } from './machines.ts';
import { updateScalingConfig } from './nodegroup-config.ts';
import { deleteNodegroup } from './nodegroup-deletion.ts';
import { updateNodegroup } from './nodegroup-update.ts';
import { runPodGc } from './pod-gc.ts';
import type { GroupSettings, ScalingGroup } from './scaling-group.ts';
import { SilentNodes } from './silent-nodes.ts';
import type { Timings } from './timings.ts';

export interface NodegroupSettings extends Omit<GroupSettings, 'cluster' | 'nodegroup'> {
  /** Name of the Auto Scaling group. Default `eks-<name>`. */
  readonly group?: string;
  /** Default ACTIVE. */
  readonly status?: string;
  /** Default ON_DEMAND. */
  readonly capacityType?: Nodegroup['capacityType'];
  readonly issues?: Nodegroup['issues'];
}

export interface SimulatedClusterParts {
  readonly name: string;
  /** Default eu-central-1. */
  readonly region?: string;
  readonly nodegroups?: readonly NodegroupSettings[];
  /** Self-managed groups whose machines join this cluster. */
  readonly autoScalingGroups?: readonly Omit<GroupSettings, 'cluster' | 'nodegroup'>[];
  readonly fleets?: readonly FleetSettings[];
  /** Number of game pods that fit on a node. Default 4. */
  readonly gameServersPerNode?: number;
  /** True if new nodes get the names of ended ones. Default false. */
  readonly reuseNames?: boolean;
  /** Durations of machines that differ from the usual ones. */
  readonly timings?: Partial<Timings>;
}

export interface ClusterWorld {
  readonly agenda: Agenda;
  readonly groups: AutoScalingGroups;
  readonly verdicts: Verdicts;
  /** Makes uids and generated names the same in every run. */
  readonly seed?: string | undefined;
}

/** One EKS cluster without its API server: its objects, machines and fleets. */
export class SimulatedCluster {
  readonly name: string;
  readonly region: string;
  readonly store: ObjectStore;
  readonly machines: Machines;
  readonly fleets: Fleets;
  readonly content: ClusterContent;
  readonly checker: InvariantChecker;
  readonly nodegroups = new Map<string, Nodegroup>();
  readonly silentNodes: SilentNodes;
  /** True while workloads and Karpenter stand still, as they do without an API server. Requests need a fault of their own. */
  areControllersStopped = false;
  readonly #world: ClusterWorld;
  readonly #needs = new Map<string, () => number>();

  constructor(settings: SimulatedClusterParts, world: ClusterWorld) {
    const { name, region = 'eu-central-1', gameServersPerNode = 4, reuseNames = false, timings } = settings;
    const { agenda, groups, verdicts, seed } = world;
    this.name = name;
    this.region = region;
    this.#world = world;
    let setTime: EpochMs | undefined;
    const clock = () => setTime ?? agenda.now();
    const store = new ObjectStore({ clock, seed: seed && `${seed}/${name}` });
    this.store = store;
    const machines = new Machines({ cluster: name, region, store, groups, agenda, reuseNames, timings });
    this.machines = machines;
    this.checker = new InvariantChecker({
      cluster: name,
      store,
      machines,
      groups,
      agenda,
      verdicts,
      needOf: (group) => this.#needs.get(group.name)?.() ?? this.#largestTargetOf(group),
      targetOf: (group) => this.#needs.get(group.name)?.(),
    });
    const atTime = <T>(at: EpochMs | undefined, act: () => T): T => {
      setTime = at;
      try {
        return act();
      } finally {
        setTime = undefined;
      }
    };
    this.content = new ClusterContent({ store, machines, checker: this.checker, atTime });
    this.silentNodes = new SilentNodes({ store, agenda, machines, content: this.content });
    const isRunning = (node: string): boolean => machines.isRunning(node);
    const controller = new AgonesController(store, agenda, isRunning);
    this.fleets = new Fleets({ store, agenda, controller });
    runPodGc({ store, agenda });
    runGameServers({
      store,
      agenda,
      controller,
      perNode: gameServersPerNode,
      rulesOf: (server) => this.fleets.rulesOf(server),
      isRunning,
    });
    for (const one of settings.nodegroups ?? []) this.addNodegroup(one);
    for (const one of settings.autoScalingGroups ?? []) groups.add({ ...one, cluster: name });
    for (const one of settings.fleets ?? []) this.fleets.add(one);
  }

  now(): EpochMs {
    return this.#world.agenda.now();
  }

  addNodegroup(settings: NodegroupSettings): Nodegroup {
    const { group: named, status = 'ACTIVE', capacityType = 'ON_DEMAND', labels = {}, issues = [], ...rest } = settings;
    const { name, tags = {} } = rest;
    const group = this.#world.groups.add({
      capacityRebalance: capacityType === 'SPOT',
      ...rest,
      labels,
      name: named ?? `eks-${name}`,
      cluster: this.name,
      nodegroup: name,
    });
    const nodegroup: Nodegroup = { name, status, capacityType, labels, tags, issues, group };
    this.nodegroups.set(name, nodegroup);
    return nodegroup;
  }

  /** Begins an update of a node group, which replaces its machines. */
  updateNodegroup(name: string): void {
    updateNodegroup(this.#nodegroupNamed(name), this.#world.groups, this.#world.agenda);
  }

  /** Begins the deletion of a node group. The rules for scalers do not apply to it. */
  deleteNodegroup(name: string): void {
    const { groups, agenda } = this.#world;
    const nodegroup = this.#nodegroupNamed(name);
    this.checker.excuse(() => deleteNodegroup(nodegroup, groups, agenda, () => this.nodegroups.delete(name)));
  }

  #nodegroupNamed(name: string): Nodegroup {
    const nodegroup = this.nodegroups.get(name);
    if (nodegroup === undefined) throw new Error(`there is no node group ${name} in cluster ${this.name}`);
    return nodegroup;
  }

  /** UpdateNodegroupConfig. The rules for scalers do not apply to it. */
  updateScalingConfig(nodegroup: Nodegroup, config: ScalingConfig): string {
    const { groups, agenda } = this.#world;
    return updateScalingConfig(nodegroup, config, agenda, (desired) =>
      this.checker.excuse(() => groups.setDesiredCapacity(nodegroup.group?.name ?? '', desired)),
    );
  }

  /**
   * Sets the number of usable nodes that a group should have. Default: unknown, and at most the largest number in its
   * GameServerNode.
   */
  expectNeed(group: string, need: () => number): void {
    this.#needs.set(group, need);
  }

  /** The largest number of replicas in the group's GameServerNode, over all schedules, overrides and the buffer. */
  #largestTargetOf({ name, nodegroup, min }: ScalingGroup): number | undefined {
    const own = this.store.list('gameservernodes').flatMap(({ spec, status }) => {
      const { nodegroup: wanted, autoScalingGroup } = spec?.config ?? {};
      const matches = autoScalingGroup === name || (wanted !== undefined && wanted === nodegroup);
      // The pool of an invalid object follows an earlier spec, which is not known here.
      const isInvalid = status?.conditions?.some(({ reason }: { reason?: string }) => reason === 'InvalidSpec');
      if (!matches || isInvalid || !(spec.replicas >= 0)) return [];
      const buffer = spec.buffer ? [{ replicas: spec.buffer.maxReplicas ?? Number.POSITIVE_INFINITY }] : [];
      return [spec, ...(spec.schedules ?? []), ...(spec.overrides ?? []), ...buffer];
    });
    if (own.length === 0) return undefined;
    return Math.max(min, ...own.map(({ replicas, maxReplicas }) => Number(maxReplicas ?? replicas)));
  }
}
