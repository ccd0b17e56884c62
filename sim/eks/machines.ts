import type { EpochMs } from '../clock.ts';
import type { KubeObject } from '../kubernetes/kube-object.ts';
import type { ObjectStore } from '../kubernetes/object-store.ts';
import type { Agenda } from './agenda.ts';
import type { AutoScalingGroups, EndCause } from './auto-scaling-groups.ts';
import { type AwsEvent, type AwsEventKind, awsEvent } from './aws-events.ts';
import { replaceInterrupted, replaceRecommended } from './capacity-rebalancing.ts';
import {
  instanceOfNode,
  isReady,
  NODEGROUP_LABEL,
  nodeInput,
  type Readiness,
  readyCondition,
  taintsOf,
} from './cluster-objects.ts';
import { drainNode } from './node-drain.ts';
import type { Instance, ScalingGroup } from './scaling-group.ts';
import { TIMINGS, type Timings } from './timings.ts';

export interface Machine {
  readonly instance: string;
  readonly zone: string;
  /** Name of its Node: the private DNS name. */
  readonly node: string;
  readonly nodegroup: string | undefined;
  /** True once its Node has joined the cluster. */
  joined: boolean;
  /** False once the machine is off. */
  running: boolean;
  /** The reason why it ends or has ended. */
  ending?: EndCause | 'by loss';
  /** True once it has had a rebalance recommendation or a notice of maintenance. */
  isAtRisk?: boolean;
  /** When it got the notice of a Spot interruption. */
  interruptedAt?: EpochMs;
}

export interface MachinesSettings {
  readonly cluster: string;
  readonly region: string;
  readonly store: ObjectStore;
  readonly groups: AutoScalingGroups;
  readonly agenda: Agenda;
  /** True if new machines get the names of ended ones, as happens with private DNS names. */
  readonly reuseNames: boolean;
  /** Durations that differ from `TIMINGS`. */
  readonly timings?: Partial<Timings> | undefined;
}

/** The machines of one cluster. They start, join the cluster as Nodes, and end. */
export class Machines {
  readonly #settings: MachinesSettings;
  readonly #timings: Timings;
  readonly #machines = new Map<string, Machine>();
  readonly #offListeners: ((machine: Machine) => void)[] = [];
  readonly #eventListeners: ((event: AwsEvent) => void)[] = [];
  #names = 0;
  readonly #freeNames: string[] = [];
  #failingJoins = 0;
  readonly #joinDelays = new Set<{ readonly zone: string | undefined }>();

  constructor(settings: MachinesSettings) {
    this.#settings = settings;
    this.#timings = { ...TIMINGS, ...settings.timings };
    settings.groups.listen({
      launched: (group, instance) => this.#launched(group, instance),
      terminating: (group, instance, cause) => this.#terminating(group, instance, cause),
    });
  }

  list(): Machine[] {
    return [...this.#machines.values()];
  }

  get(instance: string): Machine | undefined {
    return this.#machines.get(instance);
  }

  /** The machine of a Node; undefined if it is not a machine of this cluster. */
  of(node: KubeObject): Machine | undefined {
    return this.#machines.get(instanceOfNode(node) ?? '');
  }

  /** True if the machine of a Node runs. A Node without a known machine counts as running. */
  isRunning(node: string): boolean {
    const those = this.list().filter((machine) => machine.node === node);
    return those.length === 0 || those.some(({ running }) => running);
  }

  /** Calls `listener` when a machine goes off. */
  onOff(listener: (machine: Machine) => void): void {
    this.#offListeners.push(listener);
  }

  /** Calls `listener` with each event that AWS sends about a machine. */
  onEvent(listener: (event: AwsEvent) => void): void {
    this.#eventListeners.push(listener);
  }

  /** Adds the machine of an existing Node. */
  adopt(node: KubeObject): void {
    const instance = instanceOfNode(node);
    if (instance === undefined || this.#machines.has(instance)) return;
    const zone = node.spec.providerID.split('/')[3] ?? '';
    const nodegroup = node.metadata.labels?.[NODEGROUP_LABEL];
    this.#machines.set(instance, { instance, zone, node: node.metadata.name, nodegroup, joined: true, running: true });
  }

  /** Keeps the next `count` machines from joining the cluster. */
  failNextJoins(count: number): void {
    this.#failingJoins = count;
  }

  /** Makes new machines wait with joining, in one zone or in all. Returns a function that lets them join. */
  delayJoins(zone?: string): () => void {
    const delay = { zone };
    this.#joinDelays.add(delay);
    return () => this.#joinDelays.delete(delay);
  }

  mayJoinIn(zone: string | undefined): boolean {
    return [...this.#joinDelays].every((delay) => delay.zone !== undefined && delay.zone !== zone);
  }

  /** Fails a machine. Its group replaces it after the next health check. */
  lose(instance: string): void {
    const machine = this.#known(instance);
    machine.ending ??= 'by loss';
    this.#turnOff(machine);
    this.#settings.agenda.after(this.#timings.healthCheckSeconds, () => {
      this.#settings.groups.replaceUnhealthy(instance);
    });
  }

  /** Warns of a Spot interruption, and ends the machine two minutes later. */
  interrupt(instance: string): void {
    const machine = this.#known(instance);
    const { agenda, groups } = this.#settings;
    machine.interruptedAt ??= agenda.now();
    this.announce(instance, 'spot-interruption');
    replaceInterrupted(groups, agenda, instance);
    agenda.after(this.#timings.spotNoticeSeconds, () => {
      machine.ending ??= 'by a Spot interruption';
      this.lose(instance);
      this.announce(instance, 'terminated');
    });
  }

  /** Stops a machine. The cloud controller taints its Node, and its group replaces it after the next health check. */
  stop(instance: string): void {
    const { agenda, store } = this.#settings;
    this.announce(instance, 'stopping');
    this.lose(instance);
    agenda.after(this.#timings.leaseSeconds, () => {
      const node = store.get('nodes', this.#known(instance).node);
      if (node === undefined) return;
      const taints = [...taintsOf(node), { key: 'node.cloudprovider.kubernetes.io/shutdown', effect: 'NoSchedule' }];
      store.update('nodes', { ...node, spec: { ...node.spec, taints } });
    });
  }

  /** Drains a machine and then replaces it, as the node repair of EKS does. */
  repair(instance: string): void {
    const { store, agenda, groups } = this.#settings;
    drainNode(store, agenda, {
      node: () => this.#nodeOf(this.#known(instance)),
      mayBegin: () => true,
      onEnd: () => groups.terminateBeforeLaunch(instance, 'as unhealthy'),
    });
  }

  /** Sends an event about a machine. A group with Capacity Rebalancing may answer a recommendation with a replacement. */
  announce(instance: string, kind: AwsEventKind): void {
    const { agenda, groups, region } = this.#settings;
    const event = awsEvent(kind, instance, agenda.now(), region);
    for (const listener of this.#eventListeners) listener(event);
    if (kind === 'rebalance-recommendation' || kind === 'scheduled-change') this.#known(instance).isAtRisk = true;
    if (kind === 'rebalance-recommendation') replaceRecommended(groups, agenda, instance);
  }

  /** Sets the Ready condition of a machine's Node. Its games go on. */
  setReady(instance: string, ready: Readiness): void {
    const { node } = this.#known(instance);
    this.#writeReady(node, ready);
  }

  #known(instance: string): Machine {
    const machine = this.#machines.get(instance);
    if (machine === undefined) throw new Error(`there is no machine ${instance} in cluster ${this.#settings.cluster}`);
    return machine;
  }

  #launched(group: ScalingGroup, { id, zone }: Instance): void {
    const { cluster, agenda, groups } = this.#settings;
    if (group.cluster !== cluster) return;
    const node = this.#freeNames.shift() ?? this.#newName();
    const machine: Machine = { instance: id, zone, node, nodegroup: group.nodegroup, joined: false, running: true };
    this.#machines.set(id, machine);
    agenda.after(this.#timings.launchSeconds, () => groups.enterService(id));
    if (this.#failingJoins > 0) this.#failingJoins -= 1;
    else agenda.after(this.#timings.joinSeconds, () => this.#join(machine, group));
  }

  #newName(): string {
    this.#names += 1;
    const number = this.#names;
    return `ip-10-0-${number >> 8}-${number & 255}.${this.#settings.region}.compute.internal`;
  }

  #join(machine: Machine, group: ScalingGroup): void {
    if (!machine.running) return;
    const { store, agenda } = this.#settings;
    const { node, instance, zone, nodegroup } = machine;
    const { labels, taints } = group;
    if (!this.mayJoinIn(zone)) {
      agenda.after(TIMINGS.pollSeconds, () => this.#join(machine, group));
      return;
    }
    machine.joined = true;
    // A kubelet keeps an existing Node of its name as it is, with its cordon, its annotations and even its providerID.
    if (store.get('nodes', node) === undefined) {
      const providerId = `aws:///${zone}/${instance}`;
      store.create('nodes', nodeInput({ name: node, providerId, zone, nodegroup, labels, taints, ready: false }));
    }
    agenda.after(this.#timings.nodeReadySeconds, () => {
      if (machine.running) this.#writeReady(node, 'True');
    });
  }

  #terminating(group: ScalingGroup, instance: Instance, cause: EndCause): void {
    const machine = this.#machines.get(instance.id);
    if (machine !== undefined) machine.ending ??= cause;
    // An instance that was added to a group as initial content has no machine, but leaves the group all the same.
    else if (group.cluster !== this.#settings.cluster) return;
    if (machine !== undefined && group.hasHook) this.#holdInHook(machine, instance, group);
    else this.#shutDown(instance, this.#timings.terminateSeconds);
  }

  #holdInHook(machine: Machine, instance: Instance, { hookSecondsWithoutNode }: ScalingGroup): void {
    const { store, agenda } = this.#settings;
    if (agenda.dynamics) instance.state = 'Terminating:Wait';
    this.announce(instance.id, 'lifecycle');
    const onEnd = (): void => {
      instance.state = 'Terminating:Proceed';
      this.#shutDown(instance, this.#timings.terminateSeconds - TIMINGS.pollSeconds);
    };
    if (hookSecondsWithoutNode > 0 && this.#nodeOf(machine) === undefined) {
      agenda.after(hookSecondsWithoutNode, onEnd);
      return;
    }
    const isInterrupted = (): boolean => machine.interruptedAt !== undefined;
    drainNode(store, agenda, {
      node: () => (isInterrupted() && !machine.running ? undefined : this.#nodeOf(machine)),
      mayBegin: () => isInterrupted() || !this.#isStarting(instance.replacement),
      onEnd,
    });
  }

  #isStarting(instance = ''): boolean {
    const machine = this.#machines.get(instance);
    if (machine === undefined || machine.ending !== undefined) return false;
    const node = this.#nodeOf(machine);
    return node === undefined || !isReady(node);
  }

  #shutDown({ id }: Instance, afterSeconds: number): void {
    this.#settings.agenda.after(afterSeconds, () => {
      this.#settings.groups.remove(id);
      const machine = this.#machines.get(id);
      if (machine !== undefined) this.#turnOff(machine);
    });
  }

  #turnOff(machine: Machine): void {
    if (!machine.running) return;
    const { agenda, reuseNames } = this.#settings;
    machine.running = false;
    for (const listener of this.#offListeners) listener(machine);
    agenda.after(this.#timings.leaseSeconds, () => {
      const taken = this.list().some(({ node, joined, running }) => node === machine.node && joined && running);
      if (this.#nodeOf(machine) && !taken) this.#writeReady(machine.node, 'Unknown');
    });
    agenda.after(this.#timings.nodeRemovalSeconds, () => this.#removeNode(machine));
    if (reuseNames) this.#freeNames.push(machine.node);
  }

  /** Deletes the Node once EC2 no longer has the instance, as the cloud controller does. It goes by the providerID. */
  #removeNode(machine: Machine): void {
    const { agenda, groups, store } = this.#settings;
    if (groups.find(machine.instance) !== undefined) {
      agenda.after(this.#timings.nodeRemovalSeconds, () => this.#removeNode(machine));
    } else if (this.#nodeOf(machine)) {
      store.delete('nodes', machine.node);
    }
  }

  #nodeOf({ node, instance }: Machine): KubeObject | undefined {
    const object = this.#settings.store.get('nodes', node);
    return object !== undefined && instanceOfNode(object) === instance ? object : undefined;
  }

  #writeReady(name: string, ready: Readiness): void {
    const { store } = this.#settings;
    const node = store.get('nodes', name);
    if (node === undefined) return;
    const others = ((node.status?.conditions ?? []) as { type: string }[]).filter(({ type }) => type !== 'Ready');
    store.updateStatus('nodes', {
      ...node,
      status: { ...node.status, conditions: [...others, readyCondition(ready, this.#settings.agenda.now())] },
    });
  }
}
