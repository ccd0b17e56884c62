import type { GameServerNodeSpec } from '../gameservernode/spec.ts';
import { isPendingDelete } from './annotations.ts';
import { announcementOf } from './health.ts';
import type { ClusterSnapshot, ObservedGameServer, ObservedNode, ObservedPod } from './observation.ts';
import { firstVictims, fitsByPreemption, outranks, sessionPodsAmong } from './preemption.ts';
import { RemainingRoom, type RoomVerdict } from './remaining-room.ts';
import { type Mover, mayMoveTo, moverOf } from './room.ts';
import { fullName, isRunning, isRunningGamePod, isWork, neverEnds, podRoles } from './sessions.ts';
import { isInStep, isStateful } from './steps.ts';
import { isCritical, takesPods, type Workloads } from './workloads.ts';

/** Why a pod stays for the sake of sessions. `isBrief`: only until the pods that were evicted before it have their nodes. */
export interface SessionHold {
  readonly why: string;
  readonly isBrief: boolean;
}

/**
 * Keeps the pods that sessions need or compete with, unless a remaining node has room for them. All objects of a cluster
 * share this during one tick, because games and add-ons may run in different node groups.
 */
export class SessionNeeds {
  /** Seconds after which a wait for sessions is reported. They may belong to any object, so the most patient decides. */
  readonly warningSeconds: number;
  readonly #snapshot: ClusterSnapshot;
  readonly #specs: readonly GameServerNodeSpec[];
  readonly #workloads: Workloads;
  readonly #room: RemainingRoom;
  /** Full names of the pods that this tick lets go. */
  readonly #leaving = new Set<string>();
  #sessions: ReadonlyMap<string, ObservedPod> | undefined;
  #work: ReadonlyMap<string, ObservedPod> | undefined;
  #awaited: Set<string> | undefined;
  #finite: readonly ObservedPod[] | undefined;
  #lowestPriority: number | undefined;
  #gamePods: ReadonlyMap<string, ObservedPod> | undefined;

  constructor(snapshot: ClusterSnapshot, specs: readonly GameServerNodeSpec[], workloads: Workloads) {
    this.warningSeconds = Math.max(...specs.map(({ drainWarningSeconds }) => drainWarningSeconds));
    this.#snapshot = snapshot;
    this.#specs = specs;
    this.#workloads = workloads;
    this.#room = new RemainingRoom(snapshot, (pod) => this.#isPlaceholder(pod));
  }

  /** Follows a cordon or an uncordon. */
  updateNode(node: ObservedNode): void {
    this.#room.update(node);
  }

  /** A node with the changes of this tick. */
  nodeNamed(name: string | undefined): ObservedNode | undefined {
    return this.#room.node(name);
  }

  /**
   * Counts a pod as leaving, unless it has to stay. Call this before the request, because other objects evict at the same
   * time. The pods of a node that is not ready, or whose end is announced, are lost anyway, and never stay.
   *
   * @param sparesWork true if its successor must not preempt work on the remaining nodes either
   */
  release(pod: ObservedPod, from: ObservedNode, sparesWork = false): SessionHold | undefined {
    if (this.#leaving.has(fullName(pod))) return undefined;
    const [awaited] = isInStep(from) ? this.#awaitedInSteps() : [];
    if (awaited !== undefined) return { why: `${fullName(pod)} waits until ${awaited} has moved`, isBrief: true };
    const mover = moverOf(pod, from);
    const risk = from.ready && announcementOf(from) === undefined ? this.#riskOf(mover, sparesWork) : undefined;
    const room = risk === undefined ? 'free' : this.#roomFor(mover);
    if (room === 'none') return { why: `no remaining node has room for ${fullName(pod)}, ${risk}`, isBrief: false };
    if (room === 'contested')
      return { why: `${fullName(pod)} waits until the pods that left before it have been scheduled`, isBrief: true };
    this.#countAsLeaving(pod);
    if (risk !== undefined && isInStep(from) && isStateful(pod)) this.#awaitedInSteps().add(fullName(pod));
    return undefined;
  }

  /** The stateful pods that steps are moving at a risk. A pod that is evicted after one of them would take its room first. */
  #awaitedInSteps(): Set<string> {
    const isAwaited = (pod: ObservedPod): boolean => {
      const from = pod.deleting && isRunning(pod) && isStateful(pod) ? this.#room.node(pod.nodeName) : undefined;
      return from?.ready === true && isInStep(from) && this.#riskOf(moverOf(pod, from), true) !== undefined;
    };
    this.#awaited ??= new Set(this.#snapshot.pods.filter(isAwaited).map(fullName));
    return this.#awaited;
  }

  /** Counts a pod as leaving only if its successor will have to preempt nothing. False: it has no such room now. */
  reserveRoom(pod: ObservedPod, from: ObservedNode): boolean {
    const isFree = this.#roomFor(moverOf(pod, from)) === 'free';
    if (isFree) this.#countAsLeaving(pod);
    return isFree;
  }

  #countAsLeaving(pod: ObservedPod): void {
    this.#room.expect(pod, 1);
    this.#leaving.add(fullName(pod));
  }

  /** The same for the pod of a server, which its fleet replaces. */
  releaseServer(server: ObservedGameServer, from: ObservedNode): SessionHold | undefined {
    const pod = server.fleet === undefined ? undefined : this.#gamePodsByName().get(fullName(server));
    return pod && this.release(pod, from);
  }

  /** Takes a release back, after the eviction was refused. */
  keep(pod: ObservedPod): void {
    this.#awaited?.delete(fullName(pod));
    if (this.#leaving.delete(fullName(pod))) this.#room.expect(pod, -1);
  }

  /** Where a replica may go that has to be spread depends on where the one before it has gone. */
  #roomFor(mover: Mover): RoomVerdict {
    const replicas = mover.pod.spreadBy
      ? this.#workloads.otherReplicasOf(mover.pod).filter((one) => !one.deleting)
      : [];
    const room = this.#room.roomFor(mover, replicas);
    return room === 'free' && replicas.some((one) => this.#leaving.has(fullName(one))) ? 'contested' : room;
  }

  /** What the eviction of a pod costs if its successor finds no room. Undefined: nothing that concerns a session. */
  #riskOf(mover: Mover, sparesWork: boolean): string | undefined {
    const { pod } = mover;
    const [running] = this.#finiteSessions();
    if (isCritical(pod) && running !== undefined && this.#isLast(pod))
      return `which is the last replica of a critical workload that running sessions may need, such as ${fullName(running)}`;
    if (isAgonesController(pod) && (running !== undefined || this.#leavesGamesBehind(mover)) && this.#isLast(pod))
      return "which is the last replica of Agones's controller, without which no game server pod is removed";
    const session = this.#findVictim(mover, this.#sessionsByNode());
    if (session !== undefined) return `so the scheduler could preempt the session ${fullName(session)} for it`;
    const work = sparesWork ? this.#findVictim(mover, this.#workByNode()) : undefined;
    return work && `so the scheduler could preempt ${fullName(work)} for it`;
  }

  #findVictim(mover: Mover, byNode: ReadonlyMap<string, ObservedPod>): ObservedPod | undefined {
    for (const [name, victim] of byNode) {
      const node = outranks(mover.pod, victim) ? this.#room.node(name) : undefined;
      if (node?.ready && mayMoveTo(node, mover) && fitsByPreemption(mover.pod, node, this.#snapshot)) return victim;
    }
    return undefined;
  }

  #workByNode(): ReadonlyMap<string, ObservedPod> {
    const { nodes, pods } = this.#snapshot;
    this.#work ??= firstVictims(
      nodes.filter(takesPods),
      pods.filter((pod) => isRunning(pod) && isWork(pod)),
    );
    return this.#work;
  }

  /** True if game server pods run on a node that is draining, or on another that the controller cannot follow them to. */
  #leavesGamesBehind(mover: Mover): boolean {
    return [...this.#gamePodsByName().values()].some(({ nodeName }) => {
      const node = this.#room.node(nodeName);
      return node?.ready && !(takesPods(node) && mayMoveTo(node, mover));
    });
  }

  /** Pods with a negative priority are there to be preempted, as those that keep room for new game servers are. */
  #isPlaceholder({ priority = 0 }: ObservedPod): boolean {
    if (priority >= 0) return false;
    this.#lowestPriority ??= Math.min(...[...this.#sessionsByNode().values()].map((session) => session.priority ?? 0));
    return priority < this.#lowestPriority;
  }

  /** A pod still looks ready for a while after its machine has ended, so its node is asked too. */
  #isLast(pod: ObservedPod): boolean {
    return !this.#workloads.otherReplicasOf(pod).some((other) => {
      const node = this.#room.node(other.nodeName);
      const isLasting = node?.ready && !node.deleting && !isPendingDelete(node) && announcementOf(node) === undefined;
      return isLasting && other.ready && !other.deleting && !this.#leaving.has(fullName(other));
    });
  }

  /** For each node with sessions, the one that would be preempted first. */
  #sessionsByNode(): ReadonlyMap<string, ObservedPod> {
    this.#sessions ??= firstVictims(this.#snapshot.nodes, this.#findSessions(true));
    return this.#sessions;
  }

  /** One session of each node that is worth waiting for. A marked pod that never ends is none. */
  #finiteSessions(): readonly ObservedPod[] {
    this.#finite ??= [...firstVictims(this.#snapshot.nodes, this.#findSessions(false)).values()];
    return this.#finite;
  }

  /** A pod is a session if any object says so. */
  #findSessions(withEndless: boolean): ObservedPod[] {
    const { pods, gameServers } = this.#snapshot;
    const distinct = new Map(
      this.#specs.map((one) => [JSON.stringify([one.sessions, one.protectWhile, one.honourSafeToEvict]), one]),
    );
    return [...distinct.values()].flatMap((rules) => {
      const roleOf = podRoles(rules);
      const sessions = sessionPodsAmong(pods, gameServers, rules);
      return withEndless ? sessions : sessions.filter((pod) => roleOf(pod) !== 'marked' || !neverEnds(pod));
    });
  }

  #gamePodsByName(): ReadonlyMap<string, ObservedPod> {
    this.#gamePods ??= new Map(this.#snapshot.pods.filter(isRunningGamePod).map((pod) => [fullName(pod), pod]));
    return this.#gamePods;
  }
}

/** Its Helm chart gives it this label, and a priority that is far below that of critical pods. */
function isAgonesController({ labels }: ObservedPod): boolean {
  return labels['agones.dev/role'] === 'controller';
}
