import { chunksOf } from '../chunks.ts';
import type { NodeId, ServiceId } from '../ids.ts';
import { type Definition, SCHEDULER_EVAL_SUFFIX } from '../model/definition.ts';
import { slotNameOf } from '../model/task.ts';
import { DRIVERS } from '../model/template.ts';
import { runtimeStatusOf } from './placement/constraints.ts';
import { isGlobal } from './placement/demand.ts';
import type { PreemptibleService } from './placement/preemption.ts';
import { type Nodes, nodesAt } from './placement/room.ts';
import type { Evaluation, SchedulerContext, SchedulerNode } from './ports.ts';
import { readCapacityReservations, readPreemptibleServices, readTemplates } from './reads.ts';
import { templatesOf } from './state/needs.ts';
import type { Blocked } from './state/record.ts';
import { isNumbered } from './state/slot-keys.ts';
import { LONGEST_TIMER_SECONDS } from './turns.ts';
import { BlockedSlotWaker } from './waker.ts';

/** The maximum number of slots, and of nodes, in one message. */
const MAX_NAMES_PER_MESSAGE = 500;
/** Nodes whose tasks, or services whose templates, are read at the same time. */
const MAX_CONCURRENT_READS = 50;
/**
 * How long a pool's evaluation runs before it requeues the rest, so that a message about a lost node waits no longer.
 */
const TIME_SLICE_MS = 3_000;

/** A position in the queue of blocked services, which is sorted by priority and then by age. */
type QueueCursor = NonNullable<Evaluation['from']>;

/** Finds the services that a change of nodes concerns, and has them evaluated. It writes nothing, and sends no plan. */
export async function evaluatePool(evaluation: Evaluation, context: SchedulerContext): Promise<void> {
  const { store, clock } = context;
  const { pool, all, isDraining, nodes: named = [], room: nodesWithRoom = [] } = evaluation;
  // If nodes have only gained free capacity, as after every restart, only blocked services are affected.
  const waiting = all || isDraining || named.length > 0 ? undefined : await store.readBlocked(pool);
  const definitions = waiting?.length === 0 ? [] : await store.readDefinitions(pool);
  if (definitions.length === 0) return;
  const deadline = Math.min(context.deadline, clock() + TIME_SLICE_MS);
  const blocked = waiting ?? (await store.readBlocked(pool));
  const hasWork = blocked.length + named.length > 0 || (isDraining && definitions.some(({ mode }) => isGlobal(mode)));
  const snapshot = hasWork && (await store.snapshot(pool, { nodes: [...new Set([...named, ...nodesWithRoom])] }));
  if (snapshot) {
    const nodes = nodesAt(snapshot.nodes, clock());
    const mayPreempt = snapshot.settings.stopRelease === 'plan';
    await new PoolEvaluation(evaluation, context, { definitions, blocked, nodes, mayPreempt, deadline }).run();
  }
  if (all) await Promise.all(definitions.map(({ serviceId }) => store.send({ pool, serviceId, all })));
}

/** True if a pool's evaluation must test its blocked services against all nodes, and not only the listed ones. */
export function testsAllNodes({ serviceId, nodes = [], room = [], all, allNodes }: Evaluation): boolean {
  return serviceId === undefined && Boolean(all || allNodes || nodes.length + room.length === 0);
}

interface PoolView {
  readonly definitions: readonly Definition[];
  readonly blocked: readonly Blocked[];
  readonly nodes: Nodes;
  readonly mayPreempt: boolean;
  readonly deadline: number;
}

class PoolEvaluation {
  readonly #evaluation: Evaluation;
  readonly #context: SchedulerContext;
  readonly #view: PoolView;
  readonly #definitions: ReadonlyMap<ServiceId, Definition>;
  /** The evaluations that are not sent yet: for each service, the slots and nodes to check. */
  readonly #pendingEvaluations = new Map<ServiceId, { readonly slots: Set<string>; readonly nodes: Set<NodeId> }>();
  #hasBegun = false;

  constructor(evaluation: Evaluation, context: SchedulerContext, view: PoolView) {
    this.#evaluation = evaluation;
    this.#context = context;
    this.#view = view;
    this.#definitions = new Map(view.definitions.map((definition) => [definition.serviceId, definition]));
  }

  /**
   * Queues evaluations for the services on lost nodes, then for those on other changed nodes, then for blocked ones.
   */
  async run(): Promise<void> {
    const { nodes: named = [], room: nodesWithRoom = [], from } = this.#evaluation;
    const { nodes } = this.#view;
    const lost = named.filter((nodeId) => isLost(nodes.get(nodeId)));
    const others = named.filter((nodeId) => !isLost(nodes.get(nodeId)));
    const left = new Set(await this.#queueServicesOn(lost));
    await this.#sendEvaluations();
    for (const nodeId of await this.#queueServicesOn(others)) left.add(nodeId);
    if (!from) this.#queueGlobalServices(nodesWithRoom.filter((nodeId) => nodes.get(nodeId)?.drain));
    await this.#sendEvaluations();
    const done = named.filter((nodeId) => !left.has(nodeId));
    const changed = [...new Set([...done, ...nodesWithRoom])];
    const next = await this.#wakeBlockedSlots(changed);
    await this.#sendEvaluations();
    await this.#setEligibilityTimers(new Set(done));
    await this.#sendContinuation([...left], changed, next);
  }

  /** True if there is time for more work. The first call is always true, so that every message makes progress. */
  #mayContinue(): boolean {
    const hasTime = !this.#hasBegun || this.#context.clock() < this.#view.deadline;
    this.#hasBegun = true;
    return hasTime;
  }

  /** Queues evaluations for the services on these nodes. Returns the nodes for which there was no time. */
  async #queueServicesOn(nodeIds: readonly NodeId[]): Promise<NodeId[]> {
    const { store } = this.#context;
    for (const [at, chunk] of chunksOf(nodeIds, MAX_CONCURRENT_READS).entries()) {
      if (!this.#mayContinue()) return nodeIds.slice(at * MAX_CONCURRENT_READS);
      const tasks = await Promise.all(chunk.map((nodeId) => store.readTasksOfNode(this.#evaluation.pool, nodeId)));
      for (const task of tasks.flat()) {
        const isOurs = task.evalId?.endsWith(SCHEDULER_EVAL_SUFFIX) && this.#definitions.has(task.serviceId);
        if (isOurs) this.#queueEvaluation(task.serviceId, task.nodeId, slotNameOf(task));
      }
      for (const nodeId of chunk) {
        for (const { serviceId, slot } of this.#view.nodes.get(nodeId)?.relocations ?? []) {
          this.#queueEvaluation(serviceId, nodeId, `${serviceId}#${slot}`);
        }
      }
      this.#queueGlobalServices(chunk);
    }
    return [];
  }

  #queueGlobalServices(nodeIds: readonly NodeId[]): void {
    for (const { serviceId, mode } of this.#view.definitions) {
      for (const nodeId of isGlobal(mode) ? nodeIds : []) this.#queueEvaluation(serviceId, nodeId);
    }
  }

  /** Queues evaluations for the blocked slots that may fit now. If time runs out, returns where to continue. */
  async #wakeBlockedSlots(changedIds: readonly NodeId[]): Promise<QueueCursor | undefined> {
    const { store, random } = this.#context;
    const { pool } = this.#evaluation;
    const { definitions, nodes, mayPreempt } = this.#view;
    const changed = changedIds.flatMap((nodeId) => nodes.get(nodeId) ?? []);
    const tested = testsAllNodes(this.#evaluation) ? [...nodes.values()] : changed;
    const queue = tested.length > 0 ? this.#blockedServices() : [];
    if (queue.length === 0) return undefined;
    const holds = await readCapacityReservations(store, pool, definitions, await store.readNotices(pool));
    const waker = new BlockedSlotWaker({ tested, changed }, holds, random);
    const preemptibleByPriority = new Map<number, PreemptibleService[]>();
    for (const chunk of chunksOf(queue, MAX_CONCURRENT_READS)) {
      const hashes = chunk.flatMap(({ needs }) => needs.flatMap(templatesOf));
      const templates = await readTemplates(store, pool, hashes);
      for (const { definition, needs, place } of chunk) {
        if (!this.#mayContinue()) return place;
        const { serviceId, priority } = definition;
        const needsPreemptible = mayPreempt && changed.length > 0 && !preemptibleByPriority.has(priority);
        if (needsPreemptible)
          preemptibleByPriority.set(priority, await readPreemptibleServices(store, definition, definitions));
        const woken = waker.wake({
          definition,
          needs,
          templates,
          preemptible: preemptibleByPriority.get(priority) ?? [],
        });
        // A global service's slot is identified by its node, so it needs no slot name.
        for (const [slot, nodeId] of woken) {
          this.#queueEvaluation(serviceId, nodeId, isNumbered(slot) ? `${serviceId}#${slot}` : undefined);
        }
      }
    }
    return undefined;
  }

  /** The blocked services that are still to be tested, by priority and then by age. */
  #blockedServices(): (Pick<Blocked, 'needs'> & { readonly definition: Definition; readonly place: QueueCursor })[] {
    const { from } = this.#evaluation;
    const queue = this.#view.blocked.flatMap(({ serviceId, since, needs }) => {
      const definition = this.#definitions.get(serviceId);
      if (!definition || definition.removed) return [];
      return { definition, needs, place: { priority: definition.priority, since, serviceId } };
    });
    return queue.filter(({ place }) => !from || compare(place, from) >= 0).sort((a, b) => compare(a.place, b.place));
  }

  #queueEvaluation(serviceId: ServiceId, nodeId: NodeId, slot?: string): void {
    const pending = this.#pendingEvaluations.get(serviceId) ?? { slots: new Set(), nodes: new Set() };
    this.#pendingEvaluations.set(serviceId, pending);
    pending.nodes.add(nodeId);
    if (slot !== undefined) pending.slots.add(slot);
  }

  async #sendEvaluations(): Promise<void> {
    const { pool } = this.#evaluation;
    const messages: Evaluation[] = [];
    for (const [serviceId, pending] of this.#pendingEvaluations) {
      const [slots, nodes] = [[...pending.slots], [...pending.nodes]];
      while (slots.length + nodes.length > 0) {
        messages.push({
          pool,
          serviceId,
          slots: slots.splice(0, MAX_NAMES_PER_MESSAGE),
          nodes: nodes.splice(0, MAX_NAMES_PER_MESSAGE),
        });
      }
    }
    this.#pendingEvaluations.clear();
    await Promise.all(messages.map((message) => this.#context.store.send(message)));
  }

  /** Sends what there was no time for: the nodes that are `left`, and the blocked services from `next` on. */
  async #sendContinuation(
    left: readonly NodeId[],
    changed: readonly NodeId[],
    next: QueueCursor | undefined,
  ): Promise<void> {
    const { pool } = this.#evaluation;
    const rest: Evaluation[] = chunksOf(left, MAX_NAMES_PER_MESSAGE).map((nodes) => ({ pool, nodes }));
    if (next) rest.push(...chunksOf(changed, MAX_NAMES_PER_MESSAGE).map((room) => ({ pool, room, from: next })));
    if (next && testsAllNodes(this.#evaluation)) rest.push({ pool, from: next });
    for (const message of rest) await this.#context.store.send(message);
  }

  /** Sets timers for nodes whose ineligibility will expire, because that causes no write and so no stream record. */
  async #setEligibilityTimers(named: ReadonlySet<NodeId>): Promise<void> {
    const { store, clock } = this.#context;
    const { pool, nodes = [], from } = this.#evaluation;
    const mayUnblockServices = this.#view.blocked.length > 0 && nodes.length === 0 && !from;
    const timers = [...this.#view.nodes.values()].flatMap(({ nodeId, eligibleAt }) => {
      if (eligibleAt === undefined) return [];
      const seconds = Math.max(1, Math.ceil((eligibleAt - clock()) / 1000));
      if (!named.has(nodeId) && !(mayUnblockServices && seconds <= LONGEST_TIMER_SECONDS)) return [];
      return store.send({ pool, nodes: [nodeId] }, Math.min(seconds, LONGEST_TIMER_SECONDS));
    });
    await Promise.all(timers);
  }
}

function isLost(node: SchedulerNode | undefined): boolean {
  return !node || node.status === 'down' || DRIVERS.some((driver) => runtimeStatusOf(node, driver) === 'down');
}

function compare(a: QueueCursor, b: QueueCursor): number {
  const byName = Number(a.serviceId > b.serviceId) - Number(a.serviceId < b.serviceId);
  return b.priority - a.priority || a.since - b.since || byName;
}
