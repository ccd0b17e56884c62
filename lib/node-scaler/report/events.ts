import { oneLine } from '../../schema.ts';
import { SCALER } from '../../settings/settings.ts';
import { listed } from '../../text.ts';
import type { EpochMs } from '../../time.ts';
import type { TickContext } from '../context/tick-context.ts';
import type { Action, Report } from '../state/actions.ts';
import { NODE_ANNOTATIONS } from '../state/annotations.ts';
import { keptProtectedText } from '../state/kept-protected.ts';
import type { PoolMemory } from '../state/memory.ts';
import type { GameServerNodeObject } from '../state/observation.ts';
import type { ClusterEvent } from '../state/ports.ts';
import { fullName } from '../state/sessions.ts';
import type { ObjectOutcome } from './accept.ts';
import type { Condition, PoolStatus } from './status.ts';
import { conditionsIn, type RawCondition } from './status-json.ts';

/** Longest message of an event that the API server accepts, in characters (`validation.go` of core/v1 events). */
const MESSAGE_LENGTH = 1_024;

type EventText = Pick<ClusterEvent, 'type' | 'reason' | 'message'>;

type Subject = Pick<GameServerNodeObject, 'name' | 'uid'>;

/** The events for `kubectl describe` about the actions of a tick on nodes and machines. */
export function actionEvents(
  report: Pick<Report, 'actions' | 'reasons'>,
  object: Subject,
  at: EpochMs,
): ClusterEvent[] {
  return report.actions.flatMap((action) => textsOf(action, report)).map((text) => eventOf(text, object, at));
}

/** An action in words, with its reason if it is a deletion. */
export function textsOf(action: Action, { reasons }: Pick<Report, 'reasons'>): EventText[] {
  const reason = reasons?.get(action);
  return actionTexts(action).map((text) => (reason ? { ...text, message: `${text.message}: ${reason}` } : text));
}

/** For each server, machine and node that a tick has deleted: why it was that one, and what was checked before. */
export function deletionReasons({ actions, pool, changed, servers = [] }: TickContext): Report['reasons'] {
  if (actions.length === 0) return undefined;
  const nodes = new Map(pool.nodes.map(({ node }) => [node.name, changed.get(node.name) ?? node]));
  const drainOf = (name = '') => {
    const { [NODE_ANNOTATIONS.cordonedAt]: at, [NODE_ANNOTATIONS.cordonedFor]: why } =
      nodes.get(name)?.annotations ?? {};
    if (at === undefined) return 'an earlier tick began its removal';
    return `node ${name} was cordoned at ${at} (${why ?? 'the node group was above its target, and it came first in the order of removal'})`;
  };
  const byName = new Map(servers.map((server) => [fullName(server), server]));
  const reasons = new Map<Action, string>();
  for (const action of actions) {
    if (action.kind === 'server-deleted') {
      const { nodeName, state } = byName.get(fullName(action)) ?? {};
      reasons.set(
        action,
        `${drainOf(nodeName)}. It was listed as ${state}, and the deleted version had no session to keep`,
      );
    } else if (action.kind === 'pod-evicted') {
      const why = action.isDeleted
        ? 'ignoreBudgetsAtZero overruled the refusal of its eviction'
        : 'no disruption budget protected it';
      reasons.set(action, `${drainOf(action.node)}. The pod was not a session, and ${why}`);
    } else if (action.kind === 'machine-ended' && action.why !== undefined) {
      reasons.set(action, `the machine cannot run pods: ${action.why}`);
    } else if (action.kind === 'machine-ended' || action.kind === 'node-deleted') {
      reasons.set(action, `${drainOf(action.node)}. The node and its pods were read again, and showed no session`);
    }
  }
  return reasons.size === 0 ? undefined : reasons;
}

/** The Kubernetes Events for changes of the conditions Valid and Degraded since the object's stored status. */
export function conditionEvents(
  { conditions }: Pick<PoolStatus, 'conditions'>,
  object: Subject & Pick<GameServerNodeObject, 'status' | 'createdAt'>,
  at: EpochMs,
): ClusterEvent[] {
  const stored = conditionsIn(object.status);
  return conditions
    .flatMap((now) => conditionTexts(now, stored, { at, createdAt: object.createdAt }))
    .map((text) => eventOf(text, object, at));
}

/** The Events for a change in the nodes that the buffer needs, and for a `kubectl scale` that has no effect for now. */
export function targetEvents(
  { status, memory }: ObjectOutcome,
  before: PoolMemory,
  object: Subject,
  at: EpochMs,
): ClusterEvent[] {
  const texts: EventText[] = [];
  const [from, to] = [before, memory].map((one) => one?.buffer?.asked[0]?.nodes);
  if (from !== undefined && to !== undefined && from !== to) {
    const message = `the buffer changes from ${from} to ${to} nodes (now ${status.buffer?.sum})`;
    texts.push({ type: 'Normal', reason: 'BufferChanged', message });
  }
  const [was, is] = [before, memory].map((one) => one?.lastValid?.spec.replicas);
  const { targetSource = 'base', effectiveTarget } = status;
  if (was !== undefined && was !== is && targetSource !== 'base') {
    const message = `replicas was changed from ${was} to ${is}, but the ${targetSource} sets the target of ${effectiveTarget} for now: use berth scaler override to set a different target`;
    texts.push({ type: 'Warning', reason: 'ReplicasOverruled', message });
  }
  return texts.map((text) => eventOf(text, object, at));
}

function eventOf({ type, reason, message }: EventText, { name, uid }: Subject, at: EpochMs): ClusterEvent {
  return { object: { name, uid }, type, reason, message: oneLine(message, MESSAGE_LENGTH), at };
}

function actionTexts(action: Action): EventText[] {
  const normal = (reason: string, message: string): EventText[] => [{ type: 'Normal', reason, message }];
  switch (action.kind) {
    case 'cordoned':
      return normal('NodeCordoned', `node ${action.node} is cordoned, to be drained${inBrackets(action.why)}`);
    case 'pod-evicted':
      return normal(
        'PodEvicted',
        `pod ${fullName(action)} is ${action.isDeleted ? 'deleted' : 'evicted'} from node ${action.node}`,
      );
    case 'uncordoned':
      return normal('NodeUncordoned', `node ${action.node} is uncordoned${inBrackets(action.why)}`);
    case 'move-called-off':
      return [
        {
          type: 'Warning',
          reason: 'MoveCalledOff',
          message: `the move of tasks off node ${action.node} is called off, because ${action.why}`,
        },
      ];
    case 'increased':
      return normal(
        'NodesOrdered',
        `${action.by} more ${action.by === 1 ? 'node is' : 'nodes are'} ordered${inBrackets(action.part)}`,
      );
    case 'pool-closed':
      return normal('PoolClosed', `NodePool ${action.pool} is closed, so Karpenter launches no machines for it`);
    case 'pool-opened':
      return normal('PoolOpened', `NodePool ${action.pool} is open, so Karpenter launches machines for it again`);
    case 'group-closed':
      return normal('GroupClosed', `group ${action.group} is closed to Cluster Autoscaler, so Berth sizes it`);
    case 'group-opened':
      return normal('GroupOpened', `group ${action.group} is open, so Cluster Autoscaler sizes it`);
    case 'machine-ended':
      return normal('MachineEnded', `the machine of node ${action.node} is terminated${inBrackets(action.instance)}`);
    case 'node-deleted':
      return normal('NodeRemoved', `node ${action.node} is removed`);
    case 'registered':
      return normal('NodeRegistered', `node ${action.node} is registered in pool ${action.pool}`);
    case 'unregistered':
      return normal(
        'NodeUnregistered',
        `node ${action.node} is removed from pool ${action.pool}${orphanedTasksText(action.orphaned)}`,
      );
    case 'server-deleted':
      return normal('ServerDeleted', `game server ${fullName(action)} is deleted`);
    case 'session-warned':
      return [
        {
          type: 'Warning',
          reason: 'SessionWarned',
          message: `game server ${fullName(action)} is notified of ${action.what}`,
        },
      ];
    case 'protected':
      return normal('MachinesProtected', `protected from scale-in: ${listed(action.instances, SCALER.namesInMessage)}`);
    case 'kept-protected':
      return [{ type: 'Warning', reason: 'MachinesProtected', message: keptProtectedText(action) }];
    case 'unprotected':
      return normal(
        'MachinesUnprotected',
        `no longer protected from scale-in: ${listed(action.instances, SCALER.namesInMessage)}`,
      );
  }
}

function inBrackets(detail: string | undefined): string {
  return detail === undefined ? '' : ` (${detail})`;
}

function orphanedTasksText(count: number): string {
  return count === 0 ? '' : `, which orphans ${count} ${count === 1 ? 'task' : 'tasks'}`;
}

interface Times {
  readonly at: EpochMs;
  /** When the object was created. */
  readonly createdAt: EpochMs;
}

function conditionTexts(now: Condition, stored: ReadonlyMap<string, RawCondition>, times: Times): EventText[] {
  const before = lastKnown(stored.get(now.type));
  if (isFlapping(now, before, times)) return [];
  if (now.type === 'Valid') return validTexts(now, before);
  if (now.type === 'Degraded') return degradedTexts(now, before);
  return [];
}

/** The stored condition, unless its status is Unknown, which gives nothing to compare with. */
function lastKnown(stored: RawCondition | undefined): RawCondition | undefined {
  return stored?.status === 'Unknown' ? undefined : stored;
}

/** The Event for a change of the condition Valid. A new object that is accepted without warnings gets none. */
function validTexts(now: Condition, before: RawCondition | undefined): EventText[] {
  const { status, reason, message } = now;
  if (status === before?.status && reason === before.reason && isSameMessage(now, textOf(before.message))) return [];
  if (status === 'False') return [{ type: 'Warning', reason, message }];
  if (message !== '') return [{ type: 'Warning', reason: 'ProviderWarning', message }];
  return before === undefined ? [] : [{ type: 'Normal', reason, message: 'the object is valid and has no warnings' }];
}

/** The Event for a change of the condition Degraded. Messages are not compared, because they change with every tick. */
function degradedTexts({ status, reason, message }: Condition, before: RawCondition | undefined): EventText[] {
  // The node group was not read. The condition Valid already reports why.
  if (status === 'Unknown') return [];
  if (status === (before?.status ?? 'False') && (status === 'False' || reason === before?.reason)) return [];
  // A degraded group became unreadable, or readable again. It has already had a warning Event, so it gets no other.
  if (status === before?.status && [reason, before.reason].includes('ObservationFailed')) return [];
  if (status === 'True') return [{ type: 'Warning', reason, message }];
  return [{ type: 'Normal', reason: 'Recovered', message: `no longer the case: ${textOf(before?.message)}` }];
}

/** The condition reasons that come and go while an API fails intermittently. */
const TRANSIENT_REASONS: readonly unknown[] = [
  'ProviderUnreachable',
  'ObservationFailed',
  'Unknown',
  'TerminateRefused',
];

/**
 * True if a condition is changing back and forth because calls fail intermittently. An Event for each change would bury
 * all others.
 */
function isFlapping(
  { status, reason }: Condition,
  before: RawCondition | undefined,
  { at, createdAt }: Times,
): boolean {
  if (before === undefined || status === before.status) return false;
  if (![reason, before.reason].some((one) => TRANSIENT_REASONS.includes(one))) return false;
  const since = Date.parse(textOf(before.lastTransitionTime));
  const isRecent = (earlier: number, later: number) =>
    later >= earlier && later - earlier < SCALER.flappingSeconds * 1000;
  // The first status of a new object does not count as a recent transition.
  return isRecent(since, at) && !isRecent(createdAt, since);
}

/** Compares two messages of the condition Valid, ignoring numbers and the provider's error text, which change often. */
function isSameMessage({ reason, message }: Condition, before: string): boolean {
  if (reason === 'ProviderUnreachable' || message === before) return true;
  const [now, then] = [message, before].map((one) => one.replace(/\d+/g, '0'));
  return reason === 'Accepted' && now === then;
}

/** Returns '' for anything but a string, because the status may have been edited by hand. */
function textOf(message: unknown): string {
  return typeof message === 'string' ? message : '';
}
