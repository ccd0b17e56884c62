import type { EpochMs } from '../clock.ts';
import type { KubeObject } from '../kubernetes/kube-object.ts';
import { kubeTime } from '../kubernetes/object-store.ts';
import { isBeingDeleted, isReady, podInput, runningStatus, ZONE_LABEL } from './cluster-objects.ts';
import { hasFinished, schedule } from './pod-scheduler.ts';
import type { SimulatedCluster } from './simulated-cluster.ts';

const NAMESPACE = 'default';

export interface Deployment {
  readonly name: string;
  readonly replicas: number;
  /** Of its disruption budget. */
  readonly minAvailable: number;
  readonly graceSeconds: number;
}

export interface Workload extends Pick<Deployment, 'name' | 'replicas'> {
  /**
   * Default ReplicaSet. Each pod of a StatefulSet has a volume, which stays in the zone of its first node. A Job needs
   * `replicas` completions, and starts a pod that has failed again from the beginning. So does a Workflow.
   */
  readonly kind?: 'ReplicaSet' | 'StatefulSet' | 'Job' | 'Workflow';
  /** Default: it has no disruption budget. */
  readonly minAvailable?: number | undefined;
  /** Default 30. */
  readonly graceSeconds?: number;
  readonly requests?: Readonly<Record<string, string>>;
  readonly nodeSelector?: Readonly<Record<string, string>>;
  /** Default 0. A pod that finds no room preempts pods of a lower priority. */
  readonly priority?: number;
  readonly labels?: Readonly<Record<string, string>>;
  /** The zone of volumes that exist already. */
  readonly volumeZone?: string;
  /** How long a pod of a Job runs. */
  readonly runSeconds?: number;
  /** True if its pods serve a webhook that fails open, which gives the new pods of all others the label `injected`. */
  readonly isInjector?: boolean;
  /** True if volumes are detached only while one of its pods runs, and one step after their own pod has gone. */
  readonly isVolumeDriver?: boolean;
}

/** Keeps the pods of Deployments, StatefulSets and Jobs, as their controllers, the scheduler and the kubelets do. */
export class Deployments {
  readonly #cluster: SimulatedCluster;
  readonly #workloads = new Map<string, Workload>();
  readonly #completions = new Map<string, number>();
  /** By the name of the pod. */
  readonly #volumeZones = new Map<string, string | undefined>();
  #made = 0;

  constructor(cluster: SimulatedCluster, workloads: readonly Workload[]) {
    this.#cluster = cluster;
    for (const workload of workloads) this.apply(workload);
  }

  /** Adds a workload, or changes the number of its replicas. */
  apply(workload: Workload): void {
    const { name, minAvailable } = workload;
    if (!this.#workloads.has(name) && minAvailable !== undefined) {
      this.#cluster.content.add('poddisruptionbudgets', {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { name, namespace: NAMESPACE },
        spec: { minAvailable, selector: { matchLabels: { app: name } } },
      });
    }
    if (!this.#workloads.has(name) && workload.isInjector) this.#registerWebhook(name);
    this.#workloads.set(name, workload);
  }

  #registerWebhook(name: string): void {
    const { content } = this.#cluster;
    const service = { name, namespace: NAMESPACE };
    content.add('services', {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: service,
      spec: { selector: { app: name } },
    });
    const rules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }];
    content.add('mutatingwebhookconfigurations', {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'MutatingWebhookConfiguration',
      metadata: { name },
      webhooks: [{ name: `${name}.example.com`, clientConfig: { service }, rules, failurePolicy: 'Ignore' }],
    });
  }

  /** Moves every pod one step: a new one gets its node in one call, and is ready in the next. */
  advance(now: number): void {
    const driver = [...this.#workloads.values()].find((one) => one.isVolumeDriver);
    if (driver !== undefined && this.available(driver) > 0) this.#attachVolumes();
    for (const workload of this.#workloads.values()) {
      for (const pod of this.#podsOf(workload)) this.#runOnNode(pod, workload, now);
      this.#scale(workload);
    }
    for (const workload of [...this.#workloads.values()].sort((a, b) => (b.priority ?? 0) - (a.priority ?? 0))) {
      for (const pod of this.#podsOf(workload)) if (pod.spec.nodeName === undefined) this.#schedule(pod, workload, now);
    }
    if (driver === undefined && this.#volumeZones.size > 0) this.#attachVolumes();
  }

  /** The number of pods that serve requests. */
  available(workload: Workload): number {
    return this.#podsOf(workload).filter((pod) => isReady(pod) && !isBeingDeleted(pod) && this.#runs(pod)).length;
  }

  /** The number of pods of a Job that have run to their end. */
  completions({ name }: Workload): number {
    return this.#completions.get(name) ?? 0;
  }

  #podsOf({ name }: Workload): KubeObject[] {
    return this.#cluster.store
      .list('pods', NAMESPACE)
      .filter((pod) => pod.metadata.labels?.app === name && !hasFinished(pod));
  }

  #runs({ spec }: KubeObject): boolean {
    return spec.nodeName !== undefined && this.#cluster.machines.isRunning(spec.nodeName);
  }

  /** A pod takes its whole grace period to shut down. */
  #runOnNode(pod: KubeObject, workload: Workload, now: number): void {
    const { content, store } = this.#cluster;
    const { name, deletionTimestamp } = pod.metadata;
    const { startTime = kubeTime(now as EpochMs) } = pod.status;
    const { runSeconds = Number.POSITIVE_INFINITY } = workload;
    if (deletionTimestamp !== undefined) {
      if (Date.parse(deletionTimestamp) <= now) content.remove('pods', name, NAMESPACE);
    } else if (this.#runs(pod) && now >= Date.parse(startTime) + runSeconds * 1000) {
      store.updateStatus('pods', { ...pod, status: { phase: 'Succeeded', startTime } });
      this.#completions.set(workload.name, this.completions(workload) + 1);
    } else if (pod.spec.nodeName !== undefined && isReady(pod) !== this.#runs(pod)) {
      const conditions = [{ type: 'Ready', status: this.#runs(pod) ? 'True' : 'False' }];
      store.updateStatus('pods', { ...pod, status: { ...runningStatus(this.#runs(pod)), startTime, conditions } });
    }
  }

  /** A StatefulSet waits until a pod is gone before it makes another of that name. The others give up unbound pods first. */
  #scale(workload: Workload): void {
    const { content } = this.#cluster;
    const pods = this.#podsOf(workload);
    const staying = pods
      .filter((pod) => !isBeingDeleted(pod))
      .sort((a, b) => Number(!a.spec.nodeName) - Number(!b.spec.nodeName));
    const names = Array.from({ length: workload.replicas - this.completions(workload) }, (_, at) =>
      workload.kind === 'StatefulSet'
        ? `${workload.name}-${at}`
        : (staying[at]?.metadata.name ?? `${workload.name}-${++this.#made}`),
    );
    for (const name of names) if (!pods.some(({ metadata }) => metadata.name === name)) this.#create(name, workload);
    for (const { metadata, spec } of staying.filter((pod) => !names.includes(pod.metadata.name))) {
      if (spec.nodeName === undefined) content.remove('pods', metadata.name, NAMESPACE);
      else content.markDeleted('pods', metadata.name, undefined, NAMESPACE);
    }
  }

  #create(podName: string, workload: Workload): void {
    const { name, kind = 'ReplicaSet', graceSeconds = 30, requests, nodeSelector, priority, labels } = workload;
    const owner = { apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1', kind, name, uid: `uid-of-${name}` };
    const volume = { name: 'data', persistentVolumeClaim: { claimName: `data-${podName}` } };
    const isInjected = [...this.#workloads.values()].some((one) => one.isInjector && this.available(one) > 0);
    const allLabels = { ...labels, app: name, ...(isInjected && { injected: 'yes' }) };
    this.#cluster.content.add('pods', {
      ...podInput({ name: podName, phase: 'Pending', labels: allLabels, owner }),
      spec: {
        containers: [{ name: 'main', image: 'example.com/main', resources: requests && { requests } }],
        nodeSelector,
        priority,
        restartPolicy: kind === 'Job' || kind === 'Workflow' ? 'Never' : 'Always',
        volumes: kind === 'StatefulSet' ? [volume] : undefined,
        terminationGracePeriodSeconds: graceSeconds,
      },
    });
  }

  /** The time of the condition stays that of the first failure, however its message changes. */
  #schedule(pod: KubeObject, { volumeZone }: Workload, now: number): void {
    const { store, content } = this.#cluster;
    const { name } = pod.metadata;
    const choice = schedule(pod, store.list('nodes'), store.list('pods'), this.#volumeZones.get(name) ?? volumeZone);
    if ('node' in choice) {
      const { name: nodeName, labels } = choice.node.metadata;
      for (const { metadata } of choice.victims) content.remove('pods', metadata.name, metadata.namespace);
      if (pod.spec.volumes) this.#volumeZones.set(name, labels?.[ZONE_LABEL]);
      const bound = content.change('pods', name, (one) => ({ ...one, spec: { ...one.spec, nodeName } }), NAMESPACE);
      store.updateStatus('pods', { ...bound, status: { phase: 'Pending' } });
      return;
    }
    const { lastTransitionTime = kubeTime(now as EpochMs), message } = pod.status.conditions?.[0] ?? {};
    if (message === choice.message) return;
    const condition = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', lastTransitionTime, ...choice };
    store.updateStatus('pods', { ...pod, status: { phase: 'Pending', conditions: [condition] } });
  }

  #attachVolumes(): void {
    const { store } = this.#cluster;
    const pods = store.list('pods').filter(({ metadata }) => this.#volumeZones.has(metadata.name));
    for (const node of store.list('nodes')) {
      const volumesAttached = pods
        .filter(({ spec }) => spec.nodeName === node.metadata.name)
        .map(({ metadata }) => ({ name: `kubernetes.io/csi/ebs.csi.aws.com^vol-${metadata.name}`, devicePath: '' }));
      if (JSON.stringify(volumesAttached) === JSON.stringify(node.status.volumesAttached ?? [])) continue;
      store.updateStatus('nodes', { ...node, status: { ...node.status, volumesAttached } });
    }
  }
}
