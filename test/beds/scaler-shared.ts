import { NOT_TO_BE_SCALED_DOWN } from '../../lib/node-scaler/state/annotations.ts';
import { DISCOVERY_TAG } from '../../lib/node-scaler/state/shared-group.ts';
import { AUTOSCALER_LABELS, ClusterAutoscaler } from '../../sim/eks/cluster-autoscaler.ts';
import type { Workload } from '../../sim/eks/deployments.ts';
import type { ScalingGroup } from '../../sim/eks/scaling-group.ts';
import { WorkloadBed, ZONES } from './scaler-workloads.ts';

export const AUTOSCALER: Workload = { name: 'autoscaler', replicas: 1, labels: AUTOSCALER_LABELS };

/** Each of its pods needs a node of its own, in the first zone. */
export const web = (replicas: number): Workload => ({
  name: 'web',
  replicas,
  requests: { cpu: '3' },
  nodeSelector: { 'topology.kubernetes.io/zone': ZONES[0] },
});

/** The node group `a` with two nodes, which Berth shares with a stand-in for Cluster Autoscaler at a floor of two. */
export async function startSharedGroup(workloads: readonly Workload[] = [AUTOSCALER, web(2)]) {
  const bed = await WorkloadBed.start(2, workloads, 1);
  const eks = bed.world.outside;
  const cluster = eks.cluster();
  eks.groups.get(cluster.nodegroups.get('games')?.group?.name ?? '')?.tags.delete(DISCOVERY_TAG);
  const autoscaler = new ClusterAutoscaler(eks);
  bed.controllers.push(autoscaler);
  function share(replicas: number, spec: object = {}, nodegroup = 'a', name = nodegroup): void {
    const rules = { sessions: 'none', loadBalancerSeconds: 60, ignoreBudgetsAtZero: true };
    bed.put({ replicas, ...rules, config: { nodegroup, clusterAutoscaler: 'true' }, ...spec }, name);
  }
  function state(group = bed.group) {
    const nodes = cluster.store.list('nodes').filter((node) => eks.machines.of(node)?.nodegroup === group.nodegroup);
    const pins = nodes.filter(({ metadata }) => metadata.annotations?.[NOT_TO_BE_SCALED_DOWN] === 'true').length;
    return { size: group.desired, isOpen: group.tags.has(DISCOVERY_TAG), pins };
  }
  const addGroup = (name: string, settings: object = {}) =>
    cluster.addNodegroup({ name, max: 6, desired: 0, zones: [ZONES[0]], ...settings }).group as ScalingGroup;
  /** The machines that Auto Scaling has chosen to end, because somebody lowered the size. */
  const undrained = () => eks.machines.list().filter(({ ending }) => ending === 'by lowered desired capacity');
  share(2);
  await bed.run(2);
  return { bed, eks, cluster, autoscaler, share, state, addGroup, undrained };
}
