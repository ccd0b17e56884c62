import { objectsIn } from '../../lib/installation/manifest-objects.ts';
import { manifestText } from '../../lib/installation/manifests.ts';
import type { StatusJson } from '../../lib/node-scaler/report/status-json.ts';
import type { Workload } from '../../sim/eks/deployments.ts';
import { Karpenter, type PoolSettings } from '../../sim/eks/karpenter.ts';
import type { SimulatedCluster } from '../../sim/eks/simulated-cluster.ts';
import type { KubeObject, ObjectInput } from '../../sim/kubernetes/kube-object.ts';
import { WorkloadBed } from './scaler-workloads.ts';

export const IN_POOL = { 'karpenter.sh/nodepool': 'apps' };
export const IN_GROUP = { 'eks.amazonaws.com/nodegroup': 'a' };
export const CRITICAL = 2_000_000_000;

export const CONTROLLER: Workload = {
  name: 'karpenter',
  replicas: 1,
  priority: CRITICAL,
  labels: { 'app.kubernetes.io/name': 'karpenter' },
  nodeSelector: IN_GROUP,
};

/** Adds the NodePool `apps`, and Berth's permissions for it. */
export function installKarpenter(cluster: SimulatedCluster, pool: Partial<PoolSettings> = {}): Karpenter {
  const karpenter = new Karpenter(cluster, [{ name: 'apps', ...pool }]);
  for (const object of objectsIn(manifestText('examples/rbac-karpenter')) as ObjectInput[]) {
    cluster.content.add(`${object.kind.toLowerCase()}s`, object);
  }
  return karpenter;
}

/** The node group `a`, which runs Karpenter's controller, and the NodePool `apps`. Each has an object of its name. */
export class KarpenterBed {
  readonly base: WorkloadBed;
  readonly karpenter: Karpenter;

  /** The workloads start one after the other, and all run when this returns. */
  static async start(
    workloads: readonly Workload[],
    nodes = 1,
    pool: Partial<PoolSettings> = {},
  ): Promise<KarpenterBed> {
    const bed = new KarpenterBed(await WorkloadBed.start(nodes, [{ ...CONTROLLER, replicas: nodes }]), pool);
    for (const workload of workloads) {
      bed.base.workloads.apply(workload);
      for (let minute = 0; minute < 12; minute++) bed.base.passMinute();
    }
    return bed;
  }

  private constructor(base: WorkloadBed, pool: Partial<PoolSettings>) {
    this.base = base;
    this.karpenter = installKarpenter(this.cluster, pool);
    base.controllers.push(this.karpenter);
  }

  get cluster() {
    return this.base.world.outside.cluster();
  }

  /** Applies the pool's object. */
  put(replicas: number, spec: object = {}, name = 'apps'): void {
    this.base.put({ replicas, provider: 'karpenter', config: { nodepool: 'apps' }, ...spec }, name);
  }

  run(minutes: number): Promise<void> {
    return this.base.run(minutes);
  }

  /** The value of `limits.pods`. */
  limit(): string | undefined {
    return this.cluster.store.get('nodepools', 'apps')?.spec.limits?.pods;
  }

  nodes(): KubeObject[] {
    return this.cluster.store.list('nodes').filter(({ metadata }) => this.karpenter.machines.has(metadata.name));
  }

  status(name = 'apps'): StatusJson | undefined {
    return this.cluster.store.get('gameservernodes', name)?.status;
  }

  /** A condition as `reason: message`. */
  said(type: string, name = 'apps'): string {
    const { reason, message } = this.status(name)?.conditions.find((one) => one.type === type) ?? {};
    return `${reason}: ${message}`;
  }

  outcomes() {
    return this.base.objectOutcomes();
  }

  alarms(): string[] {
    return this.base.alarms();
  }
}
