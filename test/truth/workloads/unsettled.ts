import type { KubeObject } from '../../../sim/kubernetes/kube-object.ts';
import { NODES } from '../kubernetes/objects.ts';
import { appOf, isReady, type Kubelets, NODE_CPU } from './kubelets.ts';

/** What the scheduler and the controllers still have to do. The test's clock waits for them, so their speed changes no result. */
export async function unsettled(kubelets: Kubelets): Promise<string[]> {
  const [all, nodes, deployments, sets, budgets, volumes] = await Promise.all([
    kubelets.pods(),
    kubelets.list(NODES),
    kubelets.list('/apis/apps/v1/deployments'),
    kubelets.list('/apis/apps/v1/statefulsets'),
    kubelets.list('/apis/policy/v1/poddisruptionbudgets'),
    kubelets.list('/api/v1/persistentvolumes'),
  ]);
  const pods = all.filter(({ status }) => ['Pending', 'Running'].includes(status.phase));
  const of = (app: string): KubeObject[] => pods.filter((pod) => appOf(pod) === app);
  const isAdmitted = ({ metadata }: KubeObject): boolean =>
    metadata.namespace === 'kube-system' || of('policy').some(isReady);
  const staying = (app: string): KubeObject[] => of(app).filter(({ metadata }) => !metadata.deletionTimestamp);
  const short = [
    ...deployments.filter(({ metadata, spec }) => staying(metadata.name).length !== spec.replicas),
    ...sets.filter(({ metadata, spec }) => of(metadata.name).length !== spec.replicas),
  ];
  const work = {
    'create the pods of': short.filter(isAdmitted),
    'create the network pod of': nodes.filter(
      (node) => !isReady(node) && !of('network').some(({ spec }) => spec.nodeName === node.metadata.name),
    ),
    'remove the taints of': nodes.filter((node) => isOpen(node) && node.spec.taints?.length > 0),
    schedule: pods.filter(
      (pod) => appOf(pod) !== 'network' && awaitsScheduler(pod, nodesWithVolumeOf(pod, nodes, volumes), pods),
    ),
    'count the pods of': budgets.filter(
      ({ metadata, status }) => status.currentHealthy !== of(metadata.name).filter(isReady).length,
    ),
  };
  return Object.entries(work).flatMap(([what, objects]) => objects.map((one) => `${what} ${withReason(one)}`));
}

function withReason({ metadata, status }: KubeObject): string {
  const refusal = status?.conditions?.find(({ type }: { type: string }) => type === 'PodScheduled')?.message;
  return refusal ? `${metadata.name} (${refusal})` : metadata.name;
}

function isOpen(node: KubeObject): boolean {
  return isReady(node) && !node.spec.unschedulable;
}

/** A volume has the name of its application. */
function nodesWithVolumeOf(
  pod: KubeObject,
  nodes: readonly KubeObject[],
  volumes: readonly KubeObject[],
): KubeObject[] {
  const volume = volumes.find(({ metadata }) => metadata.name === appOf(pod));
  const term = volume?.spec.nodeAffinity.required.nodeSelectorTerms[0].matchExpressions[0];
  return nodes.filter(({ metadata }) => term?.values.includes(metadata.labels?.[term.key]) ?? true);
}

function awaitsScheduler(pod: KubeObject, nodes: readonly KubeObject[], pods: readonly KubeObject[]): boolean {
  if (pod.spec.nodeName !== undefined) return false;
  if (pod.status.conditions === undefined) return true;
  return nodes.filter(isOpen).some(({ metadata }) => {
    const together = [pod, ...pods.filter(({ spec }) => spec.nodeName === metadata.name)];
    const hasRoom = together.reduce((sum, one) => sum + milliCpuOf(one), 0) <= NODE_CPU * 1000;
    const isSelected = Object.entries(pod.spec.nodeSelector ?? {}).every(([k, v]) => metadata.labels?.[k] === v);
    return hasRoom && isSelected;
  });
}

function milliCpuOf({ spec }: KubeObject): number {
  const cpu: string = spec.containers[0].resources.requests.cpu;
  return Number.parseInt(cpu, 10) * (cpu.endsWith('m') ? 1 : 1000);
}
