import { type DrainNote, type GroupNote, groupNoteText } from '../../client/answers/groups/group-notes.ts';
import { nextChangeOf } from '../../client/answers/groups/group-summary.ts';
import type { PoolView } from '../../client/answers/groups/group-view.ts';
import { describeTarget } from '../../model/group-target.ts';
import type { Action } from '../../node-scaler/state/actions.ts';
import { mentionsBlockedDrain } from '../../node-scaler/state/condition-texts.ts';
import { oneLine } from '../../schema.ts';
import { localTime } from '../../time.ts';
import { type Cell, countedNoun, type NumberText, table } from '../frame/table.ts';

type Status = NonNullable<PoolView['status']>;

const HEAD = ['object', 'provider', 'target', 'active', 'pending', 'draining', 'held', 'state', 'next change'];

/** The pools of a cluster as a table, followed by the notes of each. */
export function poolsText(pools: readonly PoolView[]): string {
  const rows = pools.map((pool): (Cell | NumberText)[] => {
    const { object, status, state } = pool;
    const { provider, effectiveTarget, nodes, targetSource } = status ?? {};
    const source = targetSource === undefined || targetSource === 'base' ? '' : ` (${targetSource})`;
    return [
      object,
      provider === undefined ? '-' : limitsText(provider),
      effectiveTarget === undefined ? '-' : { number: `${describeTarget(effectiveTarget, provider?.name)}${source}` },
      ...[nodes?.active, nodes?.pending, nodes?.draining, nodes?.held].map((value) => value ?? '-'),
      state,
      nextText(pool),
    ];
  });
  const lines = pools.flatMap((pool) =>
    notesOnce(pool).map((note) => lineOf(`${pool.object}: ${groupNoteText(note)}`)),
  );
  return [table(HEAD, rows, 'no GameServerNode'), ...lines].join('\n');
}

/** The notes, without the line of a drain that another note describes: as blocked, or as being removed. */
function notesOnce({ notes }: PoolView): GroupNote[] {
  return notes.filter((note) => note.kind !== 'drain' || !notes.some((other) => describesDrain(other, note)));
}

function describesDrain(note: GroupNote, { node, waitsFor, protectedServers, gamePods }: DrainNote): boolean {
  if (waitsFor !== undefined) return note.kind === 'condition' && mentionsBlockedDrain(note.message, node, waitsFor);
  return note.kind === 'removal' && note.node === node && protectedServers === 0 && gamePods === 0;
}

/** A node group as `--json` prints it. */
export function poolJson(view: PoolView): object {
  return { ...view, notes: view.notes.map(groupNoteText) };
}

/** Most characters of a line: enough for the message of a condition and the name of its object. */
const LINE_LENGTH = 4_500;

/** `text` as one line, whatever characters it holds. */
export function lineOf(text: string): string {
  return oneLine(text, LINE_LENGTH);
}

/** Like `lineOf`, for a text that must not be cut off. */
export function wholeLineOf(text: string): string {
  return oneLine(text, text.length);
}

function limitsText({ name, min, max, desired }: NonNullable<Status['provider']>): string {
  return min === undefined || max === undefined ? name : `${name}, group of ${desired ?? '?'} (${min} to ${max})`;
}

function nextText(view: PoolView): string {
  const next = nextChangeOf(view);
  if (!next) return '-';
  const { target, maxReplicas, at, timezone = 'UTC' } = next;
  return `${describeTarget(target, view.status?.provider?.name, maxReplicas)} at ${localTime(at, timezone)}`;
}

/** An action of a tick as a line of text. */
export function actionText(action: Action): string {
  switch (action.kind) {
    case 'cordoned':
      return `cordon node ${action.node}${action.why === undefined ? '' : ` (${action.why})`}`;
    case 'pod-evicted':
      return `evict pod ${action.namespace}/${action.name} from node ${action.node}`;
    case 'uncordoned':
      return `return node ${action.node} to service`;
    case 'move-called-off':
      return `call off the move of tasks off node ${action.node}, because ${action.why}`;
    case 'increased':
      return `order ${countedNoun(action.by, 'node')}${action.part === undefined ? '' : ` from node group ${action.part}`}`;
    case 'pool-closed':
      return `close NodePool ${action.pool}`;
    case 'pool-opened':
      return `open NodePool ${action.pool}`;
    case 'group-closed':
      return `close group ${action.group} to Cluster Autoscaler, and resize it two minutes later`;
    case 'group-opened':
      return `open group ${action.group} to Cluster Autoscaler`;
    case 'session-warned':
      return `notify game server ${action.namespace}/${action.name} of ${action.what}`;
    case 'protected':
      return `protect from scale-in: ${action.instances.join(', ')}`;
    case 'kept-protected':
      return `keep protected from scale-in: ${action.instances.join(', ')}`;
    case 'unprotected':
      return `no longer protect from scale-in: ${action.instances.join(', ')}`;
    case 'server-deleted':
      return `delete game server ${action.namespace}/${action.name}, which has no session`;
    case 'machine-ended':
      return `terminate the machine of node ${action.node}${action.instance === undefined ? '' : ` (${action.instance})`}`;
    case 'node-deleted':
      return `delete node ${action.node}`;
    case 'registered':
      return `register node ${action.node} in pool ${action.pool}`;
    case 'unregistered':
      return `remove node ${action.node} from pool ${action.pool}`;
  }
}
