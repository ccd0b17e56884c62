import type { NodeId, PoolName, ServiceId, TaskId } from '../ids.ts';
import { type Definition, SCHEDULER_EVAL_SUFFIX } from '../model/definition.ts';
import { slotNameOf } from '../model/task.ts';
import { demandOf, isGlobal } from './placement/demand.ts';
import { Placer } from './placement/placer.ts';
import { prospectsOf } from './placement/preemption.ts';
import { type Nodes, nodesAt } from './placement/room.ts';
import type { Evaluation, SchedulerContext, SchedulerNode } from './ports.ts';
import { readRivals, readTemplates } from './reads.ts';
import { lacksOf } from './state/needs.ts';
import type { Blocked } from './state/record.ts';
import { byKey, isNumbered, keyOfNode } from './state/slot-keys.ts';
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
  const view = { context, definitions, nodes, nodesByKey, changed, mayPreempt };
  const queue = blocked
    .flatMap((item) =>
      definitions.filter((d) => d.serviceId === item.serviceId && !d.removed).map((d) => ({ item, d })),
    )
    .sort((a, b) => b.d.priority - a.d.priority || a.item.since - b.item.since);
  for (const { item, d } of queue) await wake(view, d, item, calls.get(d.serviceId) as Call);

  const messages = [...calls].flatMap(([serviceId, call]) => messagesOf(pool, serviceId, call));
  await Promise.all(messages.map((message) => store.send(message)));
  await awaitEligibility(evaluation, context, nodes, blocked.length > 0);
}

/** Names only as many blocked slots as fit, because the races of all would make healthy nodes ineligible. */
async function wake(view: PoolView, definition: Definition, { needs }: Blocked, call: Call): Promise<void> {
  const { context, nodes, nodesByKey, changed } = view;
  const { pool, serviceId } = definition;
  const hashes = needs.map(({ template }) => template);
  const templates = await readTemplates(context.store, pool, hashes);
  const rivals = view.mayPreempt ? await readRivals(context.store, definition, view.definitions) : [];
  const changedKeys = new Set(changed.map(keyOfNode));
  const changedNodes = changed.flatMap((nodeId) => nodes.get(nodeId) ?? []);
  const placer = new Placer(nodes, definition, context.random);
  let woken = 0;
  for (const need of needs) {
    const template = templates.get(need.template);
    if (!template) continue;
    const prospects = new Set(prospectsOf(changedNodes, definition, template, rivals));
    let isFull = false;
    for (const [slot, { pinned, moving, home = 0 }] of lacksOf([need])) {
      const homeId = nodesByKey.get(home)?.nodeId;
      const pin = pinned ? homeId : undefined;
      const name = (nodeId: NodeId | undefined) => {
        if (isNumbered(slot)) call.slots.add(`${serviceId}#${slot}`);
        if (nodeId) call.nodes.add(nodeId);
      };
      const isTried: boolean = woken < MOST_WOKEN && (pinned ? pin !== undefined : !isFull);
      const nodeId: NodeId | undefined = isTried ? placer.choose({ template, pin }) : undefined;
      if (nodeId) {
        placer.take(demandOf(definition, template, { taskId: `woken-${woken++}` as TaskId, slot, nodeId }), {});
        name(nodeId);
        continue;
      }
      isFull = true;
      // Only the service can tell whether the room of its own task, or that of its victims, makes up the rest.
      const prospect = [...prospects].find((id) => !pinned || id === pin);
      if (prospect) prospects.delete(prospect);
      if (prospect || (moving && changedKeys.has(home))) name(prospect ?? homeId);
    }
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
