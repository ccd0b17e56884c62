import type { NodeId, PoolName, ServiceId, TaskId } from '../ids.ts';
import { type Definition, SCHEDULER_EVAL_SUFFIX } from '../model/definition.ts';
import { slotNameOf } from '../model/task.ts';
import type { Template } from '../model/template.ts';
import { demandOf, isGlobal } from './placement/demand.ts';
import type { Hold } from './placement/holds.ts';
import { Placer } from './placement/placer.ts';
import { prospectsOf } from './placement/preemption.ts';
import { type Nodes, nodesAt } from './placement/room.ts';
import type { Evaluation, SchedulerContext, SchedulerNode } from './ports.ts';
import { readHolds, readRivals, readTemplates } from './reads.ts';
import { type Lack, lacksOf } from './state/needs.ts';
import type { Blocked } from './state/record.ts';
import { byKey, isNumbered } from './state/slot-keys.ts';
import { LONGEST_TIMER_SECONDS } from './turns.ts';

/** Blocked slots of one service that are woken at once. When they are placed, the pool is evaluated again. */
const MOST_WOKEN = 500;
/** Names in one message. */
const MOST_NAMED = 500;

/** What one service is to look at. */
interface Call {
  readonly slots: Set<string>;
  readonly nodes: Set<NodeId>;
}

interface PoolView {
  readonly context: SchedulerContext;
  readonly definitions: readonly Definition[];
  /** What is left after the blocked slots that were woken so far. */
  readonly nodes: Nodes;
  readonly nodesByKey: ReadonlyMap<number, SchedulerNode>;
  readonly changed: readonly NodeId[];
  readonly mayPreempt: boolean;
  readonly holds: readonly Hold[];
}

/** Finds the services that a change of nodes concerns, and has them evaluated. It writes nothing, and sends no plan. */
export async function evaluatePool(evaluation: Evaluation, context: SchedulerContext): Promise<void> {
  const { store, clock } = context;
  const { pool, nodes: named = [], room = [], all } = evaluation;
  const definitions = await store.readDefinitions(pool);
  if (definitions.length === 0) return;
  if (all) await Promise.all(definitions.map(({ serviceId }) => store.send({ pool, serviceId, all })));
  const blocked = await store.readBlocked(pool);
  const globals = definitions.filter(({ mode }) => isGlobal(mode));
  if (blocked.length + named.length === 0 && (globals.length === 0 || room.length === 0)) return;
  const changed = [...new Set([...named, ...room])];
  const snapshot = await store.snapshot(pool, { nodes: changed });
  if (!snapshot) return;
  const nodes = nodesAt(snapshot.nodes, clock());

  const calls = new Map<ServiceId, Call>(
    definitions.map(({ serviceId }) => [serviceId, { slots: new Set(), nodes: new Set() }]),
  );
  const draining = room.filter((nodeId) => nodes.get(nodeId)?.drain);
  for (const { serviceId } of globals) for (const id of [...named, ...draining]) calls.get(serviceId)?.nodes.add(id);
  for (const task of (await Promise.all(named.map((nodeId) => store.readTasksOfNode(pool, nodeId)))).flat()) {
    const call = task.evalId?.endsWith(SCHEDULER_EVAL_SUFFIX) ? calls.get(task.serviceId) : undefined;
    call?.slots.add(slotNameOf(task));
    call?.nodes.add(task.nodeId);
  }

  const mayPreempt = snapshot.settings.stopRelease === 'plan';
  const nodesByKey = byKey(blocked.length > 0 ? snapshot.nodes : []);
  const holds = blocked.length > 0 ? await readHolds(store, pool, definitions, await store.readNotices(pool)) : [];
  const view = { context, definitions, nodes, nodesByKey, changed, mayPreempt, holds };
  const queue = blocked
    .flatMap((item) =>
      definitions.filter((d) => d.serviceId === item.serviceId && !d.removed).map((d) => ({ item, d })),
    )
    .sort((a, b) => b.d.priority - a.d.priority || a.item.since - b.item.since);
  for (const { item, d } of queue) await wakeBlockedSlots(view, d, item, calls.get(d.serviceId) as Call);

  const messages = [...calls].flatMap(([serviceId, call]) => messagesOf(pool, serviceId, call));
  await Promise.all(messages.map((message) => store.send(message)));
  await awaitEligibility(evaluation, context, nodes, blocked.length > 0);
}

/** Names only as many blocked slots as fit, because the races of all would make healthy nodes ineligible. */
async function wakeBlockedSlots(view: PoolView, definition: Definition, { needs }: Blocked, call: Call): Promise<void> {
  const { context, nodes, changed } = view;
  const hashes = needs.map(({ template }) => template);
  const templates = await readTemplates(context.store, definition.pool, hashes);
  const rivals = view.mayPreempt ? await readRivals(context.store, definition, view.definitions) : [];
  const changedNodes = changed.flatMap((nodeId) => nodes.get(nodeId) ?? []);
  const waker = new Waker(view, definition, call);
  for (const need of needs) {
    const template = templates.get(need.template);
    if (!template) continue;
    const left = waker.wakeThoseThatFit(lacksOf([need]), template);
    waker.wakeThoseThatMayFit(left, new Set(prospectsOf(changedNodes, definition, template, rivals)));
  }
}

/** Chooses the blocked slots of one service that are to be looked at. */
class Waker {
  readonly #view: PoolView;
  readonly #definition: Definition;
  readonly #call: Call;
  readonly #placer: Placer;
  #woken = 0;

  constructor(view: PoolView, definition: Definition, call: Call) {
    this.#view = view;
    this.#definition = definition;
    this.#call = call;
    this.#placer = new Placer(view.nodes, definition, view.context.random, view.holds);
  }

  /** Takes free room for each slot that finds some, and answers the others. All of `lacks` lack the same. */
  wakeThoseThatFit(lacks: ReadonlyMap<number, Lack>, template: Template): Map<number, Lack> {
    const left = new Map<number, Lack>();
    for (const [slot, lack] of lacks) {
      const pin = lack.pinned ? this.#homeOf(lack) : undefined;
      // If one slot that can go anywhere finds no room, neither does the next.
      const isTried = this.#woken < MOST_WOKEN && (lack.pinned ? pin !== undefined : left.size === 0);
      const nodeId = isTried ? this.#placer.choose({ template, pin }) : undefined;
      if (!nodeId) {
        left.set(slot, lack);
        continue;
      }
      const taskId = `woken-${this.#woken++}` as TaskId;
      this.#placer.take(demandOf(this.#definition, template, { taskId, slot, nodeId }), {});
      this.#name(slot, nodeId);
    }
    return left;
  }

  /** Only the service can tell whether the room of its own task, or that of its victims, makes up the rest. */
  wakeThoseThatMayFit(lacks: ReadonlyMap<number, Lack>, prospects: Set<NodeId>): void {
    const changed = new Set(this.#view.changed);
    for (const [slot, lack] of lacks) {
      const home = this.#homeOf(lack);
      const prospect = [...prospects].find((nodeId) => !lack.pinned || nodeId === home);
      if (prospect) {
        prospects.delete(prospect);
        this.#name(slot, prospect);
      } else if (lack.moving && home && changed.has(home)) this.#name(slot, home);
    }
  }

  #homeOf({ home = 0 }: Lack): NodeId | undefined {
    return this.#view.nodesByKey.get(home)?.nodeId;
  }

  /** The slot of a global service is named by its node. */
  #name(slot: number, nodeId: NodeId): void {
    if (isNumbered(slot)) this.#call.slots.add(`${this.#definition.serviceId}#${slot}`);
    this.#call.nodes.add(nodeId);
  }
}

function messagesOf(pool: PoolName, serviceId: ServiceId, call: Call): Evaluation[] {
  const [slots, nodes] = [[...call.slots], [...call.nodes]];
  const messages: Evaluation[] = [];
  while (slots.length + nodes.length > 0) {
    messages.push({ pool, serviceId, slots: slots.splice(0, MOST_NAMED), nodes: nodes.splice(0, MOST_NAMED) });
  }
  return messages;
}

/** A node's `eligibleAt` passes without a write, so a timer names the node then, or again and again until then. */
async function awaitEligibility(
  { pool, nodes: named = [] }: Evaluation,
  { store, clock }: SchedulerContext,
  nodes: Nodes,
  isAwaited: boolean,
): Promise<void> {
  for (const { nodeId, eligibleAt } of nodes.values()) {
    if (eligibleAt === undefined) continue;
    const seconds = Math.max(1, Math.ceil((eligibleAt - clock()) / 1000));
    if (named.includes(nodeId) || (isAwaited && named.length === 0 && seconds <= LONGEST_TIMER_SECONDS)) {
      await store.send({ pool, nodes: [nodeId] }, Math.min(seconds, LONGEST_TIMER_SECONDS));
    }
  }
}
