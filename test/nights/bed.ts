import { objectFor, poolObjectFor } from '../../infra/constructs/nodegroups/object.ts';
import type { ObjectOutcome } from '../../lib/node-scaler/report/accept.ts';
import type { EpochMs } from '../../lib/time.ts';
import { ClusterAutoscaler } from '../../sim/eks/cluster-autoscaler.ts';
import { Deployments } from '../../sim/eks/deployments.ts';
import type { Karpenter } from '../../sim/eks/karpenter.ts';
import type { SimulatedEksCluster } from '../../sim/eks/simulated-eks.ts';
import type { Workload } from '../../sim/eks/workload.ts';
import type { ObjectInput } from '../../sim/kubernetes/kube-object.ts';
import { actOn } from '../beds/aws-actions.ts';
import { CREDENTIALS, HttpWorld } from '../beds/scaler-http.ts';
import { installKarpenter } from '../beds/scaler-karpenter.ts';
import { ZONES } from '../beds/scaler-workloads.ts';
import { berthCommand } from '../support/command.ts';
import { NO_ACCOUNT } from '../support/no-account.ts';
import { type App, EKS_ADD_ONS, GPU, type Group, HOURS, type Night, README_GROUP } from './night.ts';

/** A Monday. All minutes count from here. */
const CLOSES = Date.parse('2026-01-19T19:00:00+01:00');
const INSTALLED = -700;

/** The cluster of a night on simulated EKS, with the defaults of the CDK's calls. */
export class NightBed {
  readonly world: HttpWorld;
  readonly cluster: SimulatedEksCluster;
  readonly workloads: Deployments;
  readonly apps: readonly App[];
  readonly groups: NonNullable<Night['groups']>;
  readonly aws: Night['aws'];
  readonly autoscaler: ClusterAutoscaler | undefined;
  /** False if the user of `check` has only the node scaler's permissions. */
  mayReadEverything = true;
  readonly karpenter: Karpenter | undefined;
  readonly #gpus: Night['gpus'];
  #firstNode: string | undefined;
  #allowNodeWrites: (() => void) | undefined;

  /** Returns at 18:59, with everything running. */
  static async start(night: Night): Promise<NightBed> {
    const bed = new NightBed(await HttpWorld.start(0, 0, []), night);
    const startOf = ({ work, injectedBy }: App): number => (work ? -work[0] - 1 : INSTALLED + (injectedBy ? 15 : 0));
    for (const start of [...new Set(bed.apps.map(startOf))].sort((a, b) => a - b)) {
      bed.advanceTo(start);
      for (const app of bed.apps.filter((one) => startOf(one) === start)) bed.workloads.apply(bed.#workloadOf(app));
      while (bed.minute < start + (start === INSTALLED ? 14 : 4)) bed.advanceTo(bed.minute + 0.5);
    }
    if (bed.karpenter) bed.karpenter.isBootstrapping = false;
    bed.advanceTo(-1);
    if (night.startsNodesInTurn) bed.workloads.nodesReadyAtOnce = 1;
    return bed;
  }

  private constructor(world: HttpWorld, night: Night) {
    const { apps, groups = { workers: README_GROUP }, hasNodePool, isAutoMode, aws, gpus } = night;
    this.world = world;
    this.groups = groups;
    this.aws = aws;
    if (aws) world.storeEvents();
    this.cluster = world.outside.cluster();
    this.apps = [...new Map([...EKS_ADD_ONS, ...apps].map((app) => [app.name, app])).values()];
    this.workloads = new Deployments(this.cluster, []);
    for (const [name, group] of Object.entries(groups)) this.#addGroup(name, group);
    this.#gpus = gpus;
    if (Object.values(groups).some((one) => one.clusterAutoscaler))
      this.autoscaler = new ClusterAutoscaler(world.outside);
    if (hasNodePool) {
      this.karpenter = installKarpenter(this.cluster, { isAutoMode });
      this.karpenter.isBootstrapping = true;
      this.#install(poolObjectFor('apps', { schedules: [HOURS], ignoreBudgetsAtZero: true }));
    }
  }

  #addGroup(name: string, group: Group): void {
    const { nodes, min = 0, zones = ZONES, taints = [], capacityType = 'ON_DEMAND', listedBy, ...props } = group;
    this.cluster.addNodegroup({ name, min, max: 40, desired: nodes, zones, taints, capacityType });
    if (listedBy === undefined) {
      this.#install(objectFor(name, name, props));
      return;
    }
    this.cluster.content.change('gameservernodes', listedBy, (one) => {
      const nodegroups = `${one.spec.config.nodegroups ?? listedBy},${name}`;
      return { ...one, spec: { ...one.spec, config: { nodegroups } } };
    });
  }

  #install(object: ReturnType<typeof objectFor>): void {
    if ('problems' in object) throw new Error(JSON.stringify(object.problems));
    this.cluster.content.add('gameservernodes', object.manifest as ObjectInput);
  }

  #workloadOf({ on = [], cpu = 0, memory = Math.max(64, 2 * cpu), work, ...app }: App): Workload {
    const machines = this.cluster.machines.list();
    return {
      replicas: on.length || 1,
      firstNodes: on.flatMap((at) => machines[at]?.node ?? []),
      stopSeconds: 30,
      requests: { ...(cpu > 0 && { cpu: `${cpu}m` }), memory: `${memory}Mi` },
      ...(work && { restartPolicy: 'Never', startsOnce: true, runSeconds: (work[0] + work[1]) * 60 }),
      ...app,
    };
  }

  get minute(): number {
    return (this.world.now - CLOSES) / 60_000;
  }

  /** The number of machines that are not being terminated. */
  machines(): number {
    const ofGroups = this.cluster.machines.list().filter(({ ending }) => ending === undefined);
    return ofGroups.length + (this.karpenter?.machines.size ?? 0);
  }

  /** Sets the clock, and moves the pods one step. The autoscalers take theirs at whole minutes. */
  advanceTo(minute: number): void {
    const { world, workloads } = this;
    world.now = (CLOSES + minute * 60_000) as EpochMs;
    world.outside.settle();
    for (const { name, load } of this.apps) {
      if (load?.[minute] !== undefined) workloads.apply({ ...workloads.named(name), replicas: load[minute] });
    }
    const [action, which] = this.aws?.[minute] ?? [];
    if (action !== undefined) {
      const live = this.cluster.machines.list().filter(({ ending }) => ending === undefined);
      for (const machine of which === 'all' ? live : live.slice(0, 1)) actOn(world.outside, machine, action);
    }
    if (Number.isInteger(minute)) {
      this.karpenter?.advance();
      // Before the first tick, nothing keeps the floor of a shared group.
      if (minute >= 0) this.autoscaler?.advance();
    }
    if (this.#gpus) this.#reportGpus(this.#gpus);
    workloads.advance(world.now);
  }

  /** Stands in for the device plugin. */
  #reportGpus({ each, oneFailsAt }: NonNullable<Night['gpus']>): void {
    const { store } = this.cluster;
    for (const node of store.list('nodes')) {
      this.#firstNode ??= node.metadata.name;
      const hasFailed = node.metadata.name === this.#firstNode && this.minute >= oneFailsAt;
      const allocatable = { ...node.status.allocatable, [GPU]: String(hasFailed ? each - 1 : each) };
      if (allocatable[GPU] !== node.status.allocatable[GPU])
        store.updateStatus('nodes', { ...node, status: { ...node.status, allocatable } });
    }
  }

  async tick(event?: object): Promise<readonly ObjectOutcome[]> {
    this.#followWebhookForNodes();
    const outcome = await this.world.scaler.run(event).done;
    if (outcome.kind !== 'done') throw new Error(`the tick of minute ${this.minute} was ${outcome.kind}`);
    return outcome.objects;
  }

  #followWebhookForNodes(): void {
    this.#allowNodeWrites?.();
    const name = this.workloads.webhooks.refuserOfNodes();
    const fault = { kind: 'reject', code: 'InternalError', message: `failed calling webhook "${name}"` } as const;
    const rule = { operation: 'patch nodes', times: Number.POSITIVE_INFINITY, fault };
    this.#allowNodeWrites = name === undefined ? undefined : this.world.outside.faults.add(rule);
  }

  /** What `berth scaler check` prints now. */
  async check(...flags: readonly string[]): Promise<string> {
    const { out, err } = await this.scaler(['check', ...flags], this.mayReadEverything ? ['get', 'list'] : []);
    if (!out.includes('would')) throw new Error(`the check did not run: ${out}${err}`);
    return out;
  }

  /** Runs `berth scaler` as a user who has the node scaler's permissions, and `verbs` on everything. */
  async scaler(words: readonly string[], verbs = ['get', 'list', 'patch']): ReturnType<typeof berthCommand> {
    const { store, content } = this.cluster;
    const { eks, autoScaling } = this.world.outside.endpoints;
    const roles = store.list('clusterroles');
    const grant = (more: readonly object[]): void => {
      for (const { metadata, rules } of roles)
        content.change('clusterroles', metadata.name, (one) => ({ ...one, rules: [...(rules as object[]), ...more] }));
    };
    const env = {
      ...NO_ACCOUNT,
      AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
      AWS_ENDPOINT_URL_EKS: eks,
      AWS_ENDPOINT_URL_AUTO_SCALING: autoScaling,
    };
    // The command and the SDK read the clock and the environment of the process.
    const system = { now: Date.now, env: process.env };
    Date.now = () => this.world.now;
    process.env = { ...process.env, ...env };
    if (verbs.length > 0) grant([{ apiGroups: ['*'], resources: ['*'], verbs }]);
    try {
      return await berthCommand(env, ['scaler', ...words, '--cluster', 'eu-central-1/game']);
    } finally {
      Date.now = system.now;
      process.env = system.env;
      grant([]);
    }
  }
}
