import { groupBy } from '../../group-by.ts';
import { sha256 } from '../../hash.ts';
import { describeTarget } from '../../model/group-target.ts';
import type { HistoryEvent } from '../../model/history.ts';
import { SCALER } from '../../settings/settings.ts';
import { countedNoun, listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import type { DrainStatus } from '../plan/drain.ts';
import type { TickPlan } from '../plan/plan.ts';
import type { Action, Finding, Report } from '../state/actions.ts';
import { cordonIdOf, NODE_ANNOTATIONS } from '../state/annotations.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { PoolNode } from '../state/node-pool.ts';
import type { PoolState } from '../state/observation.ts';
import { fullName, namesOf } from '../state/sessions.ts';

/** The events that `berth events` keeps about drains. Those of Kubernetes are gone after an hour. */

/** A history event without its id and its cluster, which the caller adds. */
export type DrainEvent = Omit<HistoryEvent, 'id' | 'cluster'>;

/** What has happened to one node. `text` continues a sentence about the node. */
interface NodeEvent extends Pick<HistoryEvent, 'level'> {
  readonly kind: keyof typeof SUMMARIES;
  readonly node: string;
  readonly text: string;
}

const SUMMARIES = {
  'node-cordoned': 'were cordoned',
  'node-uncordoned': 'were returned to service',
  'pods-evicted': 'had pods evicted',
  'drain-blocked': 'cannot be removed yet',
  'node-removed': 'were removed',
} as const;

interface DrainHistory {
  readonly events: readonly DrainEvent[];
  readonly memory: PoolMemory['toldBlocks'];
}

export function drainHistory(
  state: PoolState,
  plan: TickPlan,
  { actions, findings }: Pick<Report, 'actions' | 'findings'>,
  drains: readonly DrainStatus[],
): DrainHistory {
  const blocks = newBlockedDrainEvents(state, drains);
  const happenings = [
    ...findings.flatMap(timedOutDrainEvents),
    ...nodeEventsOf(actions, plan, state),
    ...blocks.happenings,
  ];
  const subject = { at: state.now, group: state.object, ...poolOf(state) };
  const events = [...groupBy(happenings, ({ kind, level }) => `${kind} ${level}`).values()].flatMap((alike) =>
    summarizeEvents(alike, state.object).map((event) => ({ ...subject, ...event })),
  );
  return { events: [...poolEvents(actions, state.object, state.now), ...events], memory: blocks.memory };
}

const SHARED_GROUP_TEXTS = {
  'group-closed': 'closed to Cluster Autoscaler, so Berth sizes it',
  'group-opened': 'opened, so Cluster Autoscaler sizes it',
} as const;

/** The history events for taking a NodePool or a shared group away from its autoscaler, or giving it back. */
export function poolEvents(actions: readonly Action[], group: string, at: EpochMs): DrainEvent[] {
  return actions.flatMap((action): DrainEvent[] => {
    if (action.kind === 'group-closed' || action.kind === 'group-opened') {
      const message = `Node group ${group} was ${SHARED_GROUP_TEXTS[action.kind]} (${action.group}).`;
      return [{ at, group, kind: action.kind, level: 'info', message }];
    }
    if (action.kind !== 'pool-closed' && action.kind !== 'pool-opened') return [];
    const effect =
      action.kind === 'pool-closed'
        ? 'closed, so Karpenter launches no machines for it'
        : 'opened, so Karpenter launches machines for it again';
    return [
      { at, group, kind: `node${action.kind}`, level: 'info', message: `NodePool ${action.pool} was ${effect}.` },
    ];
  });
}

/** The pool that an agent group serves, so that the events of that pool include the group's. */
function poolOf({ snapshot: { demand } }: PoolState): Pick<HistoryEvent, 'pool'> {
  return demand === undefined ? {} : { pool: demand.status.pool };
}

/** One event per node, or a single summary if there are more than `SCALER.drainEventsPerKind`. */
function summarizeEvents(alike: readonly NodeEvent[], group: string): Omit<DrainEvent, 'at'>[] {
  const [first] = alike;
  if (first === undefined || alike.length <= SCALER.drainEventsPerKind) {
    return alike.map(({ kind, level, node, text }) => {
      return { kind, level, nodeId: node, message: `Node ${node} of node group ${group} ${text}.` };
    });
  }
  const { kind, level, node, text } = first;
  const names = listed(
    alike.map((one) => one.node),
    3,
  );
  const message = `${alike.length} nodes of node group ${group} ${SUMMARIES[kind]}: ${names}. For example, ${node} ${text}.`;
  return [{ kind, level, message }];
}

function timedOutDrainEvents({ forcedOn: node, message }: Finding): NodeEvent[] {
  return node === undefined
    ? []
    : [{ kind: 'pods-evicted', level: 'warning', node, text: `could not wait any longer: ${message}` }];
}

function nodeEventsOf(
  actions: readonly Action[],
  { pool, effectiveTarget, step }: TickPlan,
  { karpenter }: PoolState,
): NodeEvent[] {
  if (actions.length === 0) return [];
  const nodes = new Map(pool.nodes.map((one) => [one.node.name, one]));
  const evicted = groupBy(
    actions.filter((action) => action.kind === 'pod-evicted'),
    ({ node }) => node,
  );
  const size = karpenter
    ? describeTarget(effectiveTarget.replicas, 'karpenter')
    : countedNoun(effectiveTarget.replicas, 'node');
  const target = `the target is ${size}`;
  const whyCordoned = (name: string): string =>
    step?.planned.some(({ node }) => node.node.name === name) ? 'its pods fit on the other nodes' : target;
  const info = (kind: NodeEvent['kind'], node: string, text: string): NodeEvent[] => [
    { kind, level: 'info', node, text },
  ];
  const nodeEvents = actions.flatMap((action): NodeEvent[] => {
    if (action.kind === 'cordoned')
      return info('node-cordoned', action.node, `was cordoned (${action.why ?? whyCordoned(action.node)})`);
    if (action.kind === 'uncordoned')
      return info('node-uncordoned', action.node, `was returned to service (${action.why ?? target})`);
    if (action.kind !== 'machine-ended') return [];
    const one = nodes.get(action.node);
    const why = action.why ?? one?.node.annotations[NODE_ANNOTATIONS.cordonedFor] ?? target;
    const machine = `its machine${action.instance === undefined ? '' : ` ${action.instance}`} was terminated`;
    const lost = stillRunningOn(one, new Set(evicted.get(action.node)?.map(fullName)));
    return info('node-removed', action.node, `was removed (${why}), and ${machine}${lost}`);
  });
  const podEvents = [...evicted].flatMap(([node, pods]) => {
    const describePods = (some: typeof pods, what: string): NodeEvent[] =>
      some.length === 0
        ? []
        : info('pods-evicted', node, `had ${countedNoun(some.length, 'pod')} ${what}: ${namesOf(some)}`);
    const deleted = pods.filter(({ isDeleted }) => isDeleted);
    return [
      ...describePods(
        pods.filter(({ isDeleted }) => !isDeleted),
        'evicted for its drain',
      ),
      ...describePods(deleted, 'deleted, because ignoreBudgetsAtZero overruled a refused eviction'),
    ];
  });
  return [...podEvents, ...nodeEvents];
}

function stillRunningOn(one: PoolNode | undefined, evicted: ReadonlySet<string>): string {
  const pods = (one?.plainPods ?? []).filter(({ deleting }) => !deleting).map(fullName);
  const left = pods.filter((name) => !evicted.has(name));
  return left.length === 0
    ? ''
    : `. These pods ended with it, without an eviction: ${listed(left, SCALER.namesInMessage)}`;
}

/** The new events about waiting drains: one for each new cause, and one when a drain is first reported as blocked. */
function newBlockedDrainEvents(
  { memory }: PoolState,
  drains: readonly DrainStatus[],
): { readonly happenings: NodeEvent[]; readonly memory: PoolMemory['toldBlocks'] } {
  const before = new Map(memory?.toldBlocks?.map(({ drain, causes }) => [drain, causes]));
  const happenings: NodeEvent[] = [];
  const reported: NonNullable<PoolMemory['toldBlocks']> = [];
  for (const { node, waitsFor, cause, isReported } of drains) {
    if (reported.length === SCALER.blockedDrainsRemembered) break;
    const drain = sha256(cordonIdOf(node)).toString('base64url', 0, 6);
    const known = before.get(drain) ?? [];
    const fresh = [cause ?? [], isReported ? 'reported' : []].flat().filter((one) => !known.includes(one));
    if (fresh.length > 0) {
      const level = isReported ? 'warning' : 'info';
      happenings.push({ kind: 'drain-blocked', level, node: node.name, text: `cannot be removed yet: ${waitsFor}` });
    }
    if (known.length + fresh.length > 0) reported.push({ drain, causes: [...known, ...fresh] });
  }
  return { happenings, memory: reported.length > 0 ? reported : undefined };
}
