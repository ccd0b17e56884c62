import { amountOfQuantity } from '../../model/quantity.ts';
import { SCALER } from '../../settings/settings.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { ClusterSnapshot, ObservedNode, ObservedPod } from '../state/observation.ts';
import { collides, mayRunOn } from '../state/pod-fit.ts';
import { isRunning } from '../state/sessions.ts';
import { takesPods } from '../state/workloads.ts';

/** What the removal of a node would leave without a place, the worst last. */
const STRANDS = { nothing: 0, pod: 1, podWithVolume: 2 } as const;

/** A pod that needs another node. The scaler may not read volumes, so that of a claim is taken to be in the zone of its pod. */
interface Mover {
  readonly pod: ObservedPod;
  readonly zone: string | undefined;
}

/** A node that remains, with the room that it has left, and the pods that are expected to come. */
interface Host {
  readonly node: ObservedNode;
  readonly guests: Mover[];
  /** The `exclusive` keys of its pods. */
  readonly taken: string[];
  cpu: number;
  memory: number;
  pods: number;
}

export function zoneOf({ labels }: ObservedNode): string {
  return labels['topology.kubernetes.io/zone'] ?? '';
}

/**
 * Estimates whether the ordinary pods of nodes fit on the rest of the cluster, while one node after the other is chosen.
 * After `SCALER.fitLooks` the estimates stay as they are.
 */
export class Relocation {
  readonly #hosts: Host[];
  readonly #byName: ReadonlyMap<string, Host>;
  readonly #strands = new Map<PoolNode, number>();
  #looks = 0;
  #next = 0;

  /** @param going the nodes that are draining already. Their pods need room too */
  constructor({ nodes, pods }: ClusterSnapshot, going: readonly PoolNode[]) {
    this.#hosts = nodes.filter(takesPods).map(emptyHost);
    this.#byName = new Map(this.#hosts.map((host) => [host.node.name, host]));
    for (const pod of pods) {
      const host = this.#byName.get(pod.nodeName ?? '');
      if (host !== undefined && isRunning(pod) && !pod.deleting) occupy(host, pod, 1);
    }
    for (const one of going) this.remove(one);
  }

  get isExhausted(): boolean {
    return this.#looks > SCALER.fitLooks;
  }

  /** The last estimate for a node: 0 if its pods fit elsewhere, and more if they do not. */
  strands(one: PoolNode): number {
    return this.#strands.get(one) ?? STRANDS.nothing;
  }

  /** Makes a new estimate for a node. True if it is worse than the last. */
  hasWorsened(one: PoolNode): boolean {
    if (this.isExhausted) return false;
    const taken: [Host, ObservedPod][] = [];
    const stranded = this.#moversOf(one).find((mover) => {
      const host = this.#place(mover, one);
      if (host !== undefined) taken.push([host, mover.pod]);
      return host === undefined;
    });
    for (const [host, pod] of taken) occupy(host, pod, -1);
    if (stranded === undefined) return false;
    const strands = stranded.pod.hasClaim ? STRANDS.podWithVolume : STRANDS.pod;
    if (strands <= this.strands(one)) return false;
    this.#strands.set(one, strands);
    return true;
  }

  /** Moves the pods of a chosen node to the others, as far as they fit. */
  remove(one: PoolNode): void {
    if (this.isExhausted) return;
    for (const mover of this.#moversOf(one)) this.#place(mover, one)?.guests.push(mover);
    const host = this.#byName.get(one.node.name);
    if (host !== undefined) host.pods = 0;
  }

  /** The pods that are hardest to place come first. Only a StatefulSet makes a successor after its pod has gone. */
  #moversOf({ node, plainPods = [] }: PoolNode): Mover[] {
    const own = plainPods
      .filter(({ deleting, ownerKind }) => !deleting || ownerKind === 'StatefulSet')
      .map((pod): Mover => ({ pod, zone: pod.hasClaim ? zoneOf(node) : undefined }));
    return [...own, ...(this.#byName.get(node.name)?.guests ?? [])].sort(
      ({ pod: a }, { pod: b }) =>
        Number(!a.hasClaim) - Number(!b.hasClaim) ||
        (b.requests?.cpu ?? 0) - (a.requests?.cpu ?? 0) ||
        (b.requests?.memory ?? 0) - (a.requests?.memory ?? 0),
    );
  }

  /** Each search continues where the last one ended, so that full nodes are not tried again for every pod. */
  #place({ pod, zone }: Mover, from: PoolNode): Host | undefined {
    const { cpu = 0, memory = 0 } = pod.requests ?? {};
    for (let tried = 0; tried < this.#hosts.length; tried++) {
      const host = this.#hosts[this.#next] as Host;
      this.#looks += 1;
      const hasRoom = host.pods >= 1 && host.cpu >= cpu && host.memory >= memory && host.node.name !== from.node.name;
      const isInReach = zone === undefined || zone === zoneOf(host.node);
      if (hasRoom && isInReach && !collides(pod, host.taken) && mayRunOn(host.node, pod.constraints)) {
        occupy(host, pod, 1);
        return host;
      }
      this.#next = (this.#next + 1) % this.#hosts.length;
    }
    return undefined;
  }
}

/** A resource that the node does not report is infinite. */
function emptyHost(node: ObservedNode): Host {
  const has = (resource: string, unit: 'thousandths' | 'ones'): number =>
    amountOfQuantity(node.allocatable[resource] ?? '', unit) ?? Number.POSITIVE_INFINITY;
  return {
    node,
    guests: [],
    taken: [],
    cpu: has('cpu', 'thousandths'),
    memory: has('memory', 'ones'),
    pods: has('pods', 'ones'),
  };
}

function occupy(host: Host, { requests, exclusive = [] }: ObservedPod, times: 1 | -1): void {
  host.cpu -= times * (requests?.cpu ?? 0);
  host.memory -= times * (requests?.memory ?? 0);
  host.pods -= times;
  for (const key of exclusive) {
    if (times > 0) host.taken.push(key);
    else host.taken.splice(host.taken.indexOf(key), 1);
  }
}
