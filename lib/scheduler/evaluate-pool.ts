import { chunksOf } from '../chunks.ts';
import type { NodeId, ServiceId } from '../ids.ts';
import { type Definition, SCHEDULER_EVAL_SUFFIX } from '../model/definition.ts';
import { slotNameOf } from '../model/task.ts';
import { DRIVERS } from '../model/template.ts';
import { runtimeStatusOf } from './placement/constraints.ts';
import { isGlobal } from './placement/demand.ts';
import type { Rival } from './placement/preemption.ts';
import { type Nodes, nodesAt } from './placement/room.ts';
import type { Evaluation, SchedulerContext, SchedulerNode } from './ports.ts';
import { readHolds, readRivals, readTemplates } from './reads.ts';
import { templatesOf } from './state/needs.ts';
import type { Blocked } from './state/record.ts';
import { isNumbered } from './state/slot-keys.ts';
import { LONGEST_TIMER_SECONDS } from './turns.ts';
import { Waker } from './waker.ts';

/** The maximum number of slots, and of nodes, in one message. */
const MOST_NAMED = 500;
/** Nodes whose tasks, or services whose templates, are read at the same time. */
const AT_ONCE = 50;
/**
 * How long a pool's evaluation runs before it requeues the rest, so that a message about a lost node waits no longer.
 */
const TURN_MS = 3_000;

/** A position in the queue of blocked services, which is sorted by priority and then by age. */
type Place = NonNullable<Evaluation['from']>;

/** Finds the services that a change of nodes concerns, and has them evaluated. It writes nothing, and sends no plan. */
export async function evaluatePool(evaluation: Evaluation, context: SchedulerContext): Promise<void> {
  const { store, clock } = context;
  const { pool, all, isDraining, nodes: named = [], room = [] } = evaluation;
  // If nodes have only gained free capacity, as after every restart, only blocked services are affected.
  const waiting = all || isDraining || named.length > 0 ? undefined : await store.readBlocked(pool);
  const definitions = waiting?.length === 0 ? [] : await store.readDefinitions(pool);
  if (definitions.length === 0) return;
  const deadline = Math.min(context.deadline, clock() + TURN_MS);
  const blocked = waiting ?? (await store.readBlocked(pool));
  const hasWork = blocked.length + named.length > 0 || (isDraining && definitions.some(({ mode }) => isGlobal(mode)));
  const snapshot = hasWork && (await store.snapshot(pool, { nodes: [...new Set([...named, ...room])] }));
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
  readonly #calls = new Map<ServiceId, { readonly slots: Set<string>; readonly nodes: Set<NodeId> }>();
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
    const { nodes: named = [], room = [], from } = this.#evaluation;
    const { nodes } = this.#view;
    const lost = named.filter((nodeId) => isLost(nodes.get(nodeId)));
    const others = named.filter((nodeId) => !isLost(nodes.get(nodeId)));
    const left = new Set(await this.#callServicesOn(lost));
    await this.#sendCalls();
    for (const nodeId of await this.#callServicesOn(others)) left.add(nodeId);
    if (!from) this.#callGlobals(room.filter((nodeId) => nodes.get(nodeId)?.drain));
    await this.#sendCalls();
    const done = named.filter((nodeId) => !left.has(nodeId));
    const changed = [...new Set([...done, ...room])];
    const next = await this.#wakeBlockedSlots(changed);
    await this.#sendCalls();
    await this.#awaitEligibility(new Set(done));
    await this.#sendRest([...left], changed, next);
  }

  /** True if there is time for more work. The first call is always true, so that every message makes progress. */
  #takeTurn(): boolean {
    const hasTime = !this.#hasBegun || this.#context.clock() < this.#view.deadline;
    this.#hasBegun = true;
    return hasTime;
  }

  /** Queues evaluations for the services on these nodes. Returns the nodes for which there was no time. */
  async #callServicesOn(nodeIds: readonly NodeId[]): Promise<NodeId[]> {
    const { store } = this.#context;
    for (const [at, some] of chunksOf(nodeIds, AT_ONCE).entries()) {
      if (!this.#takeTurn()) return nodeIds.slice(at * AT_ONCE);
      const tasks = await Promise.all(some.map((nodeId) => store.readTasksOfNode(this.#evaluation.pool, nodeId)));
      for (const task of tasks.flat()) {
        const isOurs = task.evalId?.endsWith(SCHEDULER_EVAL_SUFFIX) && this.#definitions.has(task.serviceId);
        if (isOurs) this.#call(task.serviceId, task.nodeId, slotNameOf(task));
      }
      for (const nodeId of some) {
        for (const { serviceId, slot } of this.#view.nodes.get(nodeId)?.relocations ?? []) {
          this.#call(serviceId, nodeId, `${serviceId}#${slot}`);
        }
      }
      this.#callGlobals(some);
    }
    return [];
  }

  #callGlobals(nodeIds: readonly NodeId[]): void {
    for (const { serviceId, mode } of this.#view.definitions) {
      for (const nodeId of isGlobal(mode) ? nodeIds : []) this.#call(serviceId, nodeId);
    }
  }

  /** Queues evaluations for the blocked slots that may fit now. If time runs out, returns where to continue. */
  async #wakeBlockedSlots(changedIds: readonly NodeId[]): Promise<Place | undefined> {
    const { store, random } = this.#context;
    const { pool } = this.#evaluation;
    const { definitions, nodes, mayPreempt } = this.#view;
    const changed = changedIds.flatMap((nodeId) => nodes.get(nodeId) ?? []);
    const tested = testsAllNodes(this.#evaluation) ? [...nodes.values()] : changed;
    const queue = tested.length > 0 ? this.#queue() : [];
    if (queue.length === 0) return undefined;
    const holds = await readHolds(store, pool, definitions, await store.readNotices(pool));
    const waker = new Waker({ tested, changed }, holds, random);
    const rivalsByPriority = new Map<number, Rival[]>();
    for (const some of chunksOf(queue, AT_ONCE)) {
      const hashes = some.flatMap(({ needs }) => needs.flatMap(templatesOf));
      const templates = await readTemplates(store, pool, hashes);
      for (const { definition, needs, place } of some) {
        if (!this.#takeTurn()) return place;
        const { serviceId, priority } = definition;
        const needsRivals = mayPreempt && changed.length > 0 && !rivalsByPriority.has(priority);
        if (needsRivals) rivalsByPriority.set(priority, await readRivals(store, definition, definitions));
        const woken = waker.wake({ definition, needs, templates, rivals: rivalsByPriority.get(priority) ?? [] });
        // A global service's slot is identified by its node, so it needs no slot name.
        for (const [slot, nodeId] of woken) {
          this.#call(serviceId, nodeId, isNumbered(slot) ? `${serviceId}#${slot}` : undefined);
        }
      }
    }
    return undefined;
  }

  /** The blocked services that are still to be tested, by priority and then by age. */
  #queue(): (Pick<Blocked, 'needs'> & { readonly definition: Definition; readonly place: Place })[] {
    const { from } = this.#evaluation;
    const queue = this.#view.blocked.flatMap(({ serviceId, since, needs }) => {
      const definition = this.#definitions.get(serviceId);
      if (!definition || definition.removed) return [];
      return { definition, needs, place: { priority: definition.priority, since, serviceId } };
    });
    return queue.filter(({ place }) => !from || compare(place, from) >= 0).sort((a, b) => compare(a.place, b.place));
  }

  #call(serviceId: ServiceId, nodeId: NodeId, slot?: string): void {
    const call = this.#calls.get(serviceId) ?? { slots: new Set(), nodes: new Set() };
    this.#calls.set(serviceId, call);
    call.nodes.add(nodeId);
    if (slot !== undefined) call.slots.add(slot);
  }

  async #sendCalls(): Promise<void> {
    const { pool } = this.#evaluation;
    const messages: Evaluation[] = [];
    for (const [serviceId, call] of this.#calls) {
      const [slots, nodes] = [[...call.slots], [...call.nodes]];
      while (slots.length + nodes.length > 0) {
        messages.push({ pool, serviceId, slots: slots.splice(0, MOST_NAMED), nodes: nodes.splice(0, MOST_NAMED) });
      }
    }
    this.#calls.clear();
    await Promise.all(messages.map((message) => this.#context.store.send(message)));
  }

  /** Sends what there was no time for: the nodes that are `left`, and the blocked services from `next` on. */
  async #sendRest(left: readonly NodeId[], changed: readonly NodeId[], next: Place | undefined): Promise<void> {
    const { pool } = this.#evaluation;
    const rest: Evaluation[] = chunksOf(left, MOST_NAMED).map((nodes) => ({ pool, nodes }));
    if (next) rest.push(...chunksOf(changed, MOST_NAMED).map((room) => ({ pool, room, from: next })));
    if (next && testsAllNodes(this.#evaluation)) rest.push({ pool, from: next });
    for (const message of rest) await this.#context.store.send(message);
  }

  /** Sets timers for nodes whose ineligibility will expire, because that causes no write and so no stream record. */
  async #awaitEligibility(named: ReadonlySet<NodeId>): Promise<void> {
    const { store, clock } = this.#context;
    const { pool, nodes = [], from } = this.#evaluation;
    const isAwaited = this.#view.blocked.length > 0 && nodes.length === 0 && !from;
    const timers = [...this.#view.nodes.values()].flatMap(({ nodeId, eligibleAt }) => {
      if (eligibleAt === undefined) return [];
      const seconds = Math.max(1, Math.ceil((eligibleAt - clock()) / 1000));
      if (!named.has(nodeId) && !(isAwaited && seconds <= LONGEST_TIMER_SECONDS)) return [];
      return store.send({ pool, nodes: [nodeId] }, Math.min(seconds, LONGEST_TIMER_SECONDS));
    });
    await Promise.all(timers);
  }
}

function isLost(node: SchedulerNode | undefined): boolean {
  return !node || node.status === 'down' || DRIVERS.some((driver) => runtimeStatusOf(node, driver) === 'down');
}

function compare(a: Place, b: Place): number {
  const byName = Number(a.serviceId > b.serviceId) - Number(a.serviceId < b.serviceId);
  return b.priority - a.priority || a.since - b.since || byName;
}
