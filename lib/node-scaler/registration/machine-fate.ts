import type { Action } from '../state/actions.ts';
import type { ClusterSnapshot, Group, InstanceLocation, RegisteredNode } from '../state/observation.ts';
import { BERTH_LABELS, compareMachine, isMachineOf } from './node-spec.ts';

/**
 * The state of a machine whose registered node is no longer in the pool. Only `ended` orphans its tasks.
 *
 * - ended: the machine has certainly been terminated.
 * - unsure: the node is gone, and the machine may still run. A later tick will see its end.
 * - unknown: the node is gone, and the provider cannot be asked about the machine.
 * - elsewhere: the node still exists.
 */
export type MachineFate = 'ended' | 'unsure' | 'unknown' | 'elsewhere';

export interface FateView {
  readonly snapshot: Pick<ClusterSnapshot, 'nodes'>;
  readonly actions: readonly Action[];
  /** The cloud's group, if the provider reports one. */
  readonly group?: Group | undefined;
  /** Locations of the machines that `machinesToLocate` returns, as far as they are known. */
  readonly locations: ReadonlyMap<string, InstanceLocation>;
  /** The uids of nodes whose machines earlier ticks have terminated. */
  readonly ended: readonly string[];
}

export function machineFateOf(registered: RegisteredNode, view: FateView): MachineFate {
  const { nodeId, labels } = registered;
  const instance = labels[BERTH_LABELS.instance];
  const node = view.snapshot.nodes.find(({ name }) => name === nodeId);
  if (node !== undefined && isMachineOf(registered, node)) {
    // The scaler deletes a Node only after its machine has been terminated.
    return view.actions.some((action) => action.kind === 'node-deleted' && action.node === nodeId)
      ? 'ended'
      : 'elsewhere';
  }
  // Compared by machine, because another machine may have got the name of the node since.
  const isEnded = (action: Action) =>
    action.kind === 'machine-ended' && instance !== undefined && action.instance === instance;
  if (view.actions.some(isEnded) || view.ended.includes(labels[BERTH_LABELS.uid] ?? '')) return 'ended';
  const life = instance === undefined ? 'unknown' : machineFate(instance, view);
  // If another machine now has the node's name, the registered one must be gone, because names are unique in a cluster.
  const isTaken = node !== undefined && compareMachine(registered, node) === 'other';
  return life === 'unknown' && isTaken ? 'ended' : life;
}

function machineFate(instance: string, { group, locations }: FateView): Exclude<MachineFate, 'elsewhere'> {
  const state = group?.instances.get(instance);
  // A detached machine keeps running.
  if (state !== undefined) return /^Terminat/.test(state) ? 'ended' : 'unsure';
  const where = locations.get(instance);
  if (where === undefined) return 'unknown';
  return where === 'gone' ? 'ended' : 'unsure';
}

/**
 * Machines that are not in the group of the object. The object may have named another group before, so the provider
 * has to be asked about them.
 */
export function machinesToLocate(
  registered: Iterable<RegisteredNode>,
  { snapshot, group }: Pick<FateView, 'snapshot' | 'group'>,
): string[] {
  const nodes = new Map(snapshot.nodes.map((node) => [node.name, node]));
  return [...registered].flatMap((one) => {
    const instance = one.labels[BERTH_LABELS.instance];
    const node = nodes.get(one.nodeId);
    if (instance === undefined || group?.instances.has(instance)) return [];
    return node !== undefined && isMachineOf(one, node) ? [] : [instance];
  });
}
