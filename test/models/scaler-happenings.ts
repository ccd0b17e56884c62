import { isPendingDelete, NODE_ANNOTATIONS } from '../../lib/node-scaler/state/annotations.ts';
import { instanceOf } from '../../lib/node-scaler/state/membership.ts';
import { lifecyclePhaseOf } from '../../lib/node-scaler/state/node-pool.ts';
import type { Group, ObservedNode } from '../../lib/node-scaler/state/observation.ts';
import type { ScalerBed } from '../beds/scaler.ts';
import type { Event, Trouble } from './scaler-histories.ts';

const isOpen = ({ unschedulable }: ObservedNode) => !unschedulable;

/** Carries out an event between two ticks, caused by players, fleets, the provider or an administrator. */
export function happen(bed: ScalerBed, event: Event) {
  const { world } = bed;
  const at = 'at' in event ? event.at : 0;
  /** The name of the thing that the event is about; empty if there is none. */
  const oneOf = <T extends { readonly name: string }>(things: Iterable<T>, isMeant: (thing: T) => boolean): string => {
    const names = [...things].filter(isMeant).map(({ name }) => name);
    return names[at % Math.max(1, names.length)] ?? '';
  };
  const server = (...states: readonly string[]) =>
    oneOf(
      world.servers.values(),
      ({ deleting, state }) => !deleting && (states.length === 0 || states.includes(state)),
    );
  const node = (isMeant: (one: ObservedNode) => boolean) => oneOf(world.nodes.values(), isMeant);
  switch (event.kind) {
    case 'allocate':
      return bed.changeServer(server('Ready'), { state: 'Allocated' });
    case 'reserve':
      return bed.changeServer(server('Ready'), { state: 'Reserved' });
    case 'end':
      return bed.removeServer(server('Allocated', 'Reserved'));
    case 'start': {
      const name = node(isOpen);
      if (name !== '') bed.addServer(name, at % 2 === 0 ? 'Ready' : 'Scheduled');
      return;
    }
    case 'lose-pod':
      return void world.pods.delete(`default/${server()}`);
    case 'admin-cordon':
      return bed.changeNode(node(isOpen), { unschedulable: true });
    case 'admin-uncordon':
      return bed.changeNode(
        node((one) => one.unschedulable && !isPendingDelete(one)),
        { unschedulable: false },
      );
    case 'toggle-ready': {
      const name = node(() => true);
      bed.setReady(name, !world.nodes.get(name)?.ready);
      return;
    }
    case 'trouble':
      if (event.trouble === 'players') return bed.changeServer(server('Ready'), { counters: { players: 1 } });
      return afflict(bed, event.trouble, world.nodes.get(node(() => true)));
    case 'retarget':
      bed.replicas = event.replicas;
      return;
    case 'finish':
      for (const { name, deleting } of world.servers.values()) if (deleting) bed.removeServer(name);
      for (const [key, { deleting }] of world.pods) if (deleting) world.pods.delete(key);
      return;
    case 'join':
      return join(bed);
    case 'clean-up':
      return cleanUp(bed);
    default:
      if (world.group) changeGroup(bed, world.group, event);
  }
}

function afflict(bed: ScalerBed, trouble: Exclude<Trouble, 'players'>, node: ObservedNode | undefined) {
  if (node === undefined) return;
  const { world } = bed;
  const { name, annotations, taints } = node;
  switch (trouble) {
    case 'toggle-hold':
      return bed.annotate(name, NODE_ANNOTATIONS.hold, NODE_ANNOTATIONS.hold in annotations ? undefined : 'dump');
    case 'toggle-taint':
      return bed.changeNode(name, { taints: taints.length > 0 ? [] : [{ key: name, effect: 'NoSchedule' }] });
    case 'interrupt':
    case 'recommend':
      return bed.changeNode(name, {
        announced: { kind: trouble === 'interrupt' ? 'ending' : 'at-risk', what: trouble },
      });
    case 'ask-rotation':
      return bed.annotate(name, 'rotate', 'true');
    case 'plain-pod':
      return bed.addPod(name, `plain-${name}`);
    case 'marked-pod':
      return bed.addPod(name, `marked-${name}`, { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } });
    case 'surplus':
      return world.setInstance(`i-surplus${world.nextVersion()}`, 'Pending');
    case 'detach':
      if (world.group?.instances.get(instanceOf(node) ?? '') !== 'InService') return;
      world.group = {
        ...world.group,
        instances: new Map([...world.group.instances].filter(([id]) => id !== instanceOf(node))),
      };
  }
}

/** Ends all troubles. The group ends its surplus. */
export function calm(bed: ScalerBed): void {
  const { world } = bed;
  world.pods.clear();
  for (const { name } of [...world.nodes.values()]) {
    for (const key of [NODE_ANNOTATIONS.hold, 'rotate']) bed.annotate(name, key, undefined);
    bed.changeNode(name, { taints: [], announced: undefined });
  }
  for (const id of world.group ? liveIn(world.group).slice(world.group.desired) : [])
    world.setInstance(id, 'Terminating');
}

function liveIn({ instances }: Group): string[] {
  return [...instances].flatMap(([instance, state]) => (lifecyclePhaseOf(state) === 'live' ? [instance] : []));
}

function changeGroup({ world }: ScalerBed, group: Group, event: Event): void {
  const live = liveIn(group);
  switch (event.kind) {
    case 'launch':
      for (let at = live.length; at < group.desired; at++) {
        world.setInstance(`i-launched${at}x${world.nextVersion()}`, 'Pending');
      }
      return;
    case 'fail-machine': {
      const failed = live[event.at % Math.max(1, live.length)];
      if (failed !== undefined) world.setInstance(failed, 'Terminating');
      return;
    }
    case 'toggle-suspended':
      world.group = { ...group, terminateSuspended: !group.terminateSuspended };
      return;
    case 'toggle-steady':
      world.group = { ...group, steady: !group.steady };
      return;
    case 'limits': {
      const { min, span } = event;
      world.group = { ...group, min: Math.min(min, group.desired), max: Math.max(min + span, group.desired) };
      return;
    }
    default:
      return;
  }
}

/** Starts every ordered machine and lets its node join. */
function join(bed: ScalerBed): void {
  const { group, ledger, nodes } = bed.world;
  if (group === undefined) {
    while (bed.kind === 'custom' && bed.world.ordered > 0) {
      bed.world.ordered -= 1;
      bed.addNode();
    }
    return;
  }
  const registered = new Set([...nodes.values()].map(instanceOf));
  const live = liveIn(group);
  for (const instance of live) {
    // A machine whose node was deleted on purpose does not register again.
    const isOrphan = ledger.pendingDeletions.some((entry) => entry.instance === instance);
    if (!registered.has(instance) && !isOrphan) bed.addNode({ grow: false, instance });
  }
  for (let at = live.length; at < group.desired; at++) bed.addNode({ grow: false });
}

/** Removes machines that were ending and their nodes, as the cloud controller does, and then their servers. */
function cleanUp(bed: ScalerBed): void {
  const { world } = bed;
  if (world.group) {
    const instances = new Map([...world.group.instances].filter(([, state]) => lifecyclePhaseOf(state) !== 'leaving'));
    world.group = { ...world.group, instances };
    for (const node of world.nodes.values()) {
      if (!instances.has(instanceOf(node) ?? '')) world.nodes.delete(node.name);
    }
  }
  for (const { name, nodeName } of world.servers.values()) {
    if (nodeName !== undefined && !world.nodes.has(nodeName)) bed.removeServer(name);
  }
}
