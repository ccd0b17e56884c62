import type { AutoScalingClient } from '@aws-sdk/client-auto-scaling';
import type { EKSClient } from '@aws-sdk/client-eks';
import type { NodeMark, StoredAgentGroup } from '../../lib/agent-groups/ports.ts';
import { cronTimes } from '../../lib/cron/croner.ts';
import { AGENT_GROUP_LABELS, agentGroupSchema } from '../../lib/model/agent-group.ts';
import { reconcileCluster } from '../../lib/node-scaler/reconcile-cluster.ts';
import type { StatusJson } from '../../lib/node-scaler/report/status-json.ts';
import type { Action } from '../../lib/node-scaler/state/actions.ts';
import { NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import type { Announcement } from '../../lib/node-scaler/state/observation.ts';
import { reachAgents } from '../../lib/providers/reach-agents.ts';
import { checkServices } from '../../lib/scheduler/check-services.ts';
import type { SlotTask } from '../../lib/scheduler/reconcile/slot-view.ts';
import type { EpochMs } from '../../lib/time.ts';
import { Agenda } from '../../sim/eks/agenda.ts';
import { AutoScalingGroups } from '../../sim/eks/auto-scaling-groups.ts';
import { ACTIONS } from '../../sim/eks/auto-scaling-server.ts';
import { QueryForm } from '../../sim/eks/query-protocol.ts';
import type { Instance, ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { TIMINGS } from '../../sim/eks/timings.ts';
import { MemoryLeaseStore } from '../doubles/memory-lease-store.ts';
import { Bed } from '../scheduler/bed.ts';
import type { NodeSetup, Setup } from '../scheduler/world.ts';
import { PROD } from '../support/builders.ts';
import { tablesOf } from './tables.ts';

export interface GroupSetup {
  readonly max?: number;
  /** What the instance type promises. Default: 10 `cpu`. */
  readonly capacity?: Record<string, number>;
  /** What a machine registers, if that is less. */
  readonly real?: Record<string, number>;
  readonly labels?: Record<string, string>;
  readonly release?: string;
  readonly idleSeconds?: number;
  readonly spec?: Record<string, unknown>;
  readonly localMounts?: string[] | undefined;
}

export interface Machine {
  readonly id: string;
  readonly group: string;
  readonly release: string;
  readonly launchedAt: number;
  silentSince?: number;
  /** When it began to end, and whether the node scaler has asked for that. */
  endingSince?: number;
  isEndedByBerth?: boolean;
  offAt?: number;
}

/** Thrown by `beforeRequest` to kill a tick. */
export class Killed extends Error {}

/** Node scaler, scheduler and plan applier over simulated Auto Scaling groups, whose machines run agents. */
export class GroupsBed extends Bed {
  readonly groups = new Map<string, StoredAgentGroup>();
  readonly marks = new Map<string, NodeMark>();
  readonly machines = new Map<string, Machine>();
  readonly registeredAt = new Map<string, number>();
  readonly leases = new MemoryLeaseStore();
  readonly agenda = new Agenda({ clock: () => this.now as EpochMs, dynamics: true });
  readonly aws = new AutoScalingGroups(this.agenda);
  /** Each reason of the condition Degraded that a tick has found, on which an alarm could fire. */
  readonly degraded = new Set<string>();
  readonly actions: Action[] = [];
  /** Called before each request of the node scaler. */
  beforeRequest: (name: string) => unknown = () => undefined;
  /** False keeps the agent of a new machine from starting. */
  joins: (machine: Machine) => boolean = () => true;
  /** Further seconds that the next machine takes to join. */
  joinDelay: () => number = () => 0;
  /** Called when a machine begins to end. */
  onEnding: (machine: Machine) => void = () => undefined;
  readonly #setups = new Map<string, GroupSetup>();
  #holders = 0;
  #nextTick = this.now;
  #blockedAtTick = '[]';

  constructor(groups: Record<string, GroupSetup> = { workers: {} }, setup: Setup = {}) {
    super({ nodes: 0, ...setup });
    this.aws.listen({
      launched: (group, instance) => this.#launch(group, instance),
      terminating: (_, { id }, cause) => {
        const machine = this.machines.get(id) as Machine;
        if (machine.endingSince === undefined)
          Object.assign(machine, { endingSince: this.now, isEndedByBerth: cause === 'by id' });
        this.onEnding(machine);
        this.agenda.after(TIMINGS.terminateSeconds / 2, () => this.#turnOff(machine));
        this.agenda.after(TIMINGS.terminateSeconds, () => this.aws.remove(id));
      },
    });
    for (const [name, group] of Object.entries(groups)) this.declare(name, group);
  }

  /** Deploys a group, or a change of it. */
  declare(name: string, change: GroupSetup): void {
    const setup = { ...this.#setups.get(name), ...change };
    this.#setups.set(name, setup);
    const { max = 20, capacity = { cpu: 10 }, labels = {}, release = 'r1', idleSeconds, spec = {} } = setup;
    const declared = {
      name,
      pool: 'prod',
      autoScalingGroup: name,
      release,
      machine: { capacity, labels },
      idleSeconds,
      maxNodes: max,
      ...(setup.localMounts && { localMounts: setup.localMounts }),
    };
    const now = this.now as EpochMs;
    const before = this.groups.get(name);
    this.groups.set(name, {
      ...(before ?? { uid: name, createdAt: now, changes: {}, changesVersion: 0, status: undefined }),
      declared: agentGroupSchema.parse({ ...declared, spec }),
      version: (before?.version ?? 0) + 1,
      declaredAt: now,
    });
    const settings = {
      name,
      max,
      zones: ['a', 'b'],
      newInstancesProtected: true,
      suspended: ['AZRebalance', 'ReplaceUnhealthy'],
    } as const;
    const group = this.aws.get(name) ?? this.aws.add(settings);
    group.max = Math.max(group.max, max);
  }

  #launch({ name }: ScalingGroup, { id, zone }: Instance): void {
    const { release, machine: declared } = (this.groups.get(name) as StoredAgentGroup).declared;
    const machine: Machine = { id, group: name, release, launchedAt: this.now };
    this.machines.set(id, machine);
    const { group, release: releaseLabel, zone: zoneLabel } = AGENT_GROUP_LABELS;
    const labels = { ...declared.labels, [group]: name, [releaseLabel]: release, [zoneLabel]: zone };
    const capacity = this.#setups.get(name)?.real ?? declared.capacity;
    this.agenda.after(TIMINGS.launchSeconds, () => this.aws.enterService(id));
    this.agenda.after(TIMINGS.joinSeconds + this.joinDelay(), () => {
      if (machine.silentSince === undefined && this.joins(machine)) this.register(id, { capacity, labels });
    });
  }

  override register(nodeId: string, spec: NodeSetup = {}): void {
    if (!this.accounts.has(nodeId)) this.registeredAt.set(nodeId, this.now);
    super.register(nodeId, spec);
  }

  override tend(task: SlotTask): boolean {
    return this.machines.get(task.nodeId)?.silentSince === undefined && super.tend(task);
  }

  #turnOff(machine: Machine): void {
    machine.silentSince ??= this.now;
    machine.offAt ??= this.now;
  }

  /** The agent of a machine stops for good. The machine runs on. */
  silence(id: string): void {
    (this.machines.get(id) as Machine).silentSince ??= this.now;
  }

  /** Somebody ends a machine at once. Its group notices that at the next health check. */
  terminate(id: string): void {
    const machine = this.machines.get(id) as Machine;
    machine.endingSince ??= this.now;
    this.#turnOff(machine);
    this.#announce(id, 'terminating');
    this.agenda.after(TIMINGS.healthCheckSeconds, () => this.aws.replaceUnhealthy(id));
  }

  /** Somebody stops a machine, which keeps its disk. */
  stop(id: string): void {
    this.#announce(id, 'stopping');
    this.hang(id);
  }

  /** A machine fails its status checks. No event tells of that. */
  hang(id: string): void {
    this.#turnOff(this.machines.get(id) as Machine);
    this.agenda.after(TIMINGS.healthCheckSeconds, () => this.aws.replaceUnhealthy(id));
  }

  /** Somebody starts a stopped machine again, if it is still there. */
  start(id: string): void {
    const machine = this.machines.get(id) as Machine;
    if (machine.endingSince !== undefined || !this.nodes.some((one) => one.nodeId === id && one.capacity.cpu)) return;
    Object.assign(machine, { silentSince: undefined, offAt: undefined });
    this.changeNode(id, { status: 'ready', agent: { times: { status: String(this.now) } } });
    for (const task of this.unended) if (task.nodeId === id && task.state === 'running') this.report(task, 'shutdown');
  }

  /** Auto Scaling takes a machine with a scheduled event for unhealthy. */
  scheduleMaintenance(id: string): void {
    this.#announce(id, 'scheduled-change');
    this.agenda.after(TIMINGS.healthCheckSeconds, () => this.aws.replaceUnhealthy(id));
  }

  /** The tasks that really run, whatever the tables say. */
  serving(service: string): SlotTask[] {
    return this.history(service).filter(
      ({ state, nodeId }) => state === 'running' && !this.machines.get(nodeId)?.offAt,
    );
  }

  interruptSpot(id: string): void {
    this.#announce(id, 'spot-interruption');
    this.agenda.after(TIMINGS.spotNoticeSeconds, () => this.terminate(id));
  }

  #announce(instance: string, kind: Announcement['kind']): void {
    this.leases.announcements = [...this.leases.announcements, { instance, kind, at: this.now as EpochMs }];
    this.#blockedAtTick = 'an event causes a tick';
  }

  /** The checks of heartbeats. No node is marked while none is heard. */
  #checkHeartbeats(): void {
    const silentSince = (id: string) => this.machines.get(id)?.silentSince;
    const isHeard = [...this.accounts].some(([id, { status }]) => status === 'ready' && silentSince(id) === undefined);
    this.unheard.clear();
    for (const [id, { status, agent }] of this.accounts) {
      const heardAt = silentSince(id) as EpochMs | undefined;
      if (heardAt === undefined || status === 'down' || this.now - heardAt < 90_000) continue;
      const next = this.now - heardAt < 150_000 ? 'disconnected' : 'down';
      const silence = { was: 'ready', heardAt, since: this.now as EpochMs } as const;
      if (!isHeard && status === 'ready') this.unheard.add(id);
      else if (isHeard && next !== status) this.changeNode(id, { status: next, agent: { ...agent, silence } });
    }
  }

  /** The agent groups, as a tick or a command reaches them. */
  reach() {
    const tables = Object.entries(tablesOf(this, this.store())).map(([name, call]) => [
      name,
      async (...args: unknown[]) => {
        await this.beforeRequest(name);
        return call(...args);
      },
    ]);
    const send = async ({ constructor: { name }, input }: { constructor: { name: string }; input: object }) => {
      const action = name.replace(/Command$/, '');
      await this.beforeRequest(action);
      this.agenda.settle();
      return ACTIONS[action]?.answer(formOf(input), this.aws);
    };
    const autoScaling = { send, config: { region: async () => 'eu-central-1' } } as unknown as AutoScalingClient;
    return reachAgents(Object.fromEntries(tables), {
      autoScaling,
      eks: {} as EKSClient,
      clock: () => this.now as EpochMs,
    });
  }

  async tick(isScheduled = true): Promise<void> {
    const now = this.now as EpochMs;
    const holder = `tick-${++this.#holders}`;
    const times = { until: (now + 65_000) as EpochMs, deadline: (now + 44_000) as EpochMs };
    const cause = isScheduled ? { scheduledAt: now } : { scheduledAt: undefined, isForDemand: true };
    const ports = {
      leases: this.leases,
      reach: async () => this.reach(),
      times: cronTimes,
      clock: () => this.now as EpochMs,
    };
    const { beforeRequest } = this;
    this.beforeRequest = async (name) => {
      if (this.leases.dead.has(holder)) throw new Killed();
      try {
        await beforeRequest(name);
      } catch (error) {
        if (error instanceof Killed) this.leases.dead.add(holder);
        throw error;
      }
    };
    try {
      const outcome = await reconcileCluster({ cluster: 'berth/agents', holder, ...cause, ...times }, ports);
      const objects = outcome.kind === 'done' ? outcome.objects : [];
      this.actions.push(...objects.flatMap(({ report }) => report.actions));
      for (const reason of objects.flatMap(({ status }) => status.degraded ?? [])) this.degraded.add(reason);
    } catch (error) {
      if (!this.leases.dead.has(holder)) throw error;
    } finally {
      this.beforeRequest = beforeRequest;
    }
  }

  /** Lets time pass, with a tick each minute and after each change of the blocked slots. */
  async elapse(minutes: number, stepSeconds = 15): Promise<this> {
    for (const end = this.now + minutes * 60_000; this.now < end; await this.run(stepSeconds)) {
      this.agenda.settle();
      this.#checkHeartbeats();
      await this.run();
      const blocked = JSON.stringify([...this.blocked]);
      const isDue = this.now >= this.#nextTick;
      if (isDue || (blocked !== this.#blockedAtTick && blocked !== '[]') || !this.#blockedAtTick.startsWith('[')) {
        await this.tick(isDue);
      }
      this.#blockedAtTick = blocked;
      if (isDue) this.#nextTick = this.now + 60_000;
    }
    return this;
  }

  /** The periodic check of services. True if it fires the alarm `ServicesUnhealthy`. */
  async firesAlarm(): Promise<boolean> {
    return (await checkServices(this.store(), PROD, this.now)).length > 0;
  }

  /** The ids of the machines that have not begun to end. */
  alive(group?: string): string[] {
    const machines = [...this.machines.values()].filter((one) => one.group === (group ?? one.group));
    return machines.filter(({ endingSince }) => endingSince === undefined).map(({ id }) => id);
  }

  get machineHours(): number {
    const spans = [...this.machines.values()].map(({ launchedAt, offAt = this.now }) => offAt - launchedAt);
    return spans.reduce((sum, ms) => sum + ms, 0) / 3_600_000;
  }

  groupStatus(name = 'workers'): StatusJson {
    return this.groups.get(name)?.status as StatusJson;
  }

  /** As `berth scaler hold` does it. */
  async hold(name: string, isHeld: boolean): Promise<void> {
    const { cluster } = this.reach();
    const node = await cluster.readNode(name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    await cluster.patchNode(node, { annotations: { [NODE_ANNOTATIONS.hold]: isHeld ? 'true' : null } });
  }

  /** As `berth scaler pause` and `berth scaler override` do it. */
  async patch(spec: object, name = 'workers'): Promise<void> {
    const reached = this.reach();
    const object = (await reached.objects.list())?.find((one) => one.name === name);
    if (object) await reached.patchSpec(object, spec);
  }
}

function formOf(input: object): QueryForm {
  const fields = Object.entries(input).flatMap(([name, value]): [string, string][] => {
    if (Array.isArray(value)) return value.map((one, at) => [`${name}.member.${at + 1}`, String(one)]);
    return value === undefined ? [] : [[name, String(value)]];
  });
  return new QueryForm(new URLSearchParams(fields).toString());
}
