import { isBeingDeleted, ZONE_LABEL } from '../../../sim/eks/cluster-objects.ts';
import type { Workload } from '../../../sim/eks/workload.ts';
import { ZONES } from '../../beds/scaler-workloads.ts';
import type { NightBed } from '../../nights/bed.ts';
import type { Ticker } from './ticker.ts';

export interface Job extends Pick<Workload, 'name' | 'nodeSelector'> {
  readonly from: number;
  readonly minutes: number;
}

/** Starts a Job, if possible in the first zone, so that an outage of that zone hits it. */
export function startJob({ workloads, cluster: { store } }: NightBed, { from: _, minutes, ...job }: Job): void {
  const wanted = Object.entries({ ...job.nodeSelector, [ZONE_LABEL]: ZONES[0] });
  const node = store
    .list('nodes')
    .filter(({ spec }) => !spec.unschedulable && !spec.taints?.length)
    .find(({ metadata }) => wanted.every(([key, value]) => metadata.labels?.[key] === value));
  workloads.apply({
    ...job,
    kind: 'Job',
    replicas: 1,
    runSeconds: minutes * 60,
    requests: { cpu: '200m', memory: '256Mi' },
    firstNodes: node === undefined ? [] : [node.metadata.name],
  });
}

/** Calls `listener` with a text such as `report by Berth` when the running pod of a Job is deleted. */
export function onLostJob(bed: NightBed, ticker: Ticker, listener: (loss: string) => void): void {
  bed.cluster.store.onChange(({ type, resource, object, previous }) => {
    if (resource !== 'pods' || previous?.status.phase !== 'Running' || isBeingDeleted(previous)) return;
    const job = previous.metadata.ownerReferences?.find(({ kind }) => kind === 'Job');
    if (job === undefined || !(type === 'DELETED' || isBeingDeleted(object))) return;
    listener(`${job.name} by ${ticker.isRunning ? 'Berth' : whoEmptied(bed, previous.spec.nodeName)}`);
  });
}

/** Berth also answers for the pods that others delete because it has terminated their machine or deleted their Node. */
function whoEmptied({ cluster: { store, machines } }: NightBed, name: string): string {
  const ending = machines.list().find(({ node }) => node === name)?.ending;
  if (ending !== undefined) return ending === 'by id' || ending === 'by lowered desired capacity' ? 'Berth' : 'AWS';
  const node = store.get('nodes', name);
  return node === undefined || isBeingDeleted(node) ? 'Berth' : 'Kubernetes';
}
