import { groupBy } from '../../../group-by.ts';
import { isId } from '../../../ids.ts';
import { describeTarget } from '../../../model/group-target.ts';
import { DRAIN_KINDS } from '../../../model/history.ts';
import { findKeptNodeText, mentionsBlockedDrain } from '../../../node-scaler/state/condition-texts.ts';
import { SCALER } from '../../../settings/settings.ts';
import { ageText, countedNoun, listed, shellWord } from '../../../text.ts';
import { isoTime, localTime } from '../../../time.ts';
import type { Connection } from '../../connection.ts';
import { passOver } from '../../passed-over.ts';
import { systemTime } from '../../system-time.ts';
import type { GroupSummary, StatusProblem } from '../answers.ts';
import { readEvents } from '../events/events.ts';
import { unlessNoHistory } from '../events/events-table.ts';
import { type DatabaseView, databaseText } from '../groups/databases.ts';
import { groupNoteText } from '../groups/group-notes.ts';
import { groupSummaryOf } from '../groups/group-summary.ts';
import type { PoolView, TimedChange } from '../groups/group-view.ts';
import { readGroups } from '../groups/groups.ts';
import type { ClusterView } from '../groups/over-clusters.ts';
import { clusterProblems, problemNoteOf } from '../status/problems.ts';
import { type Finding, findingOfProblem } from './finding.ts';

/** Explains a node group, or a node that one is draining or keeping. Undefined if there is neither. */
export async function nodeGroupFindings(connection: Connection, name: string): Promise<Finding[] | undefined> {
  const { clusters, unread } = await readGroups(connection, 0);
  for (const { what, reason } of unread) passOver(connection, `${what} could not be read`)(reason);
  const findings = clusters.flatMap((cluster) => findingsIn(cluster, name, systemTime(connection)));
  return findings.length > 0 ? findings : undefined;
}

/** Long enough to ask on Monday about Friday evening. */
const LOOK_BACK_MS = 4 * 86_400_000;

/** Tells the past drains of a node that was removed or has returned to service. Undefined if the last days had none. */
export async function pastDrainFindings(connection: Connection, name: string): Promise<Finding[] | undefined> {
  if (!isId(name)) return undefined;
  const query = { since: systemTime(connection) - LOOK_BACK_MS, node: name, kinds: DRAIN_KINDS, limit: 10 };
  const { events = [] } = (await unlessNoHistory(connection, () => readEvents(connection, query))) ?? {};
  if (events.length === 0) return undefined;
  return events.map(({ at, message, group = '' }) => ({
    says: `${isoTime(at)}: ${message}`,
    next: [eventsCommand(group)],
  }));
}

function eventsCommand(group: string): string {
  return `berth events --group ${shellWord(group)} --since 24h`;
}

export function findingsIn(cluster: ClusterView<PoolView>, name: string, now: number): Finding[] {
  const problems = clusterProblems(cluster);
  return (cluster.pools ?? []).flatMap((view) => {
    const summary = groupSummaryOf(cluster, view, undefined);
    const itsProblems = problems.filter(
      ({ subject }) => subject.kind === 'group' && (subject.group ?? view.object) === view.object,
    );
    const own =
      view.object === name ? describeGroup(summary, view, itsProblems) : describeDrain(summary, view, name, now);
    // The answer to the question stays ahead of the problems of its group and cluster.
    const trouble = itsProblems.length > 0;
    const next = [...itsProblems.map((problem) => problem.next), eventsCommand(view.object)];
    return own.length === 0
      ? []
      : [...own.map((says) => ({ says, trouble, next })), ...itsProblems.map(findingOfProblem)];
  });
}

/** It leaves out what the problems of the group say. */
function describeGroup(summary: GroupSummary, view: PoolView, problems: readonly StatusProblem[]): string[] {
  const { group, cluster, provider, state, size, targetSource, drains, lastTick } = summary;
  const nodes =
    size &&
    ` It has ${countedNoun(size.active, 'active node')}, ${size.pending} pending and ${size.draining} draining.`;
  const target = size && ` Its target is ${describeTarget(size.target, provider)} (${targetSource}).`;
  const { lastChange, nextChange, skipped = [] } = view;
  const isUnseen = lastChange !== undefined && Date.parse(lastChange.at) > (lastTick ?? Number.POSITIVE_INFINITY);
  const untold = drains.filter((drain) => !isToldAsProblem(drain, view));
  const isTold = (database: DatabaseView): boolean =>
    problems.some(({ message }) => message.includes(databaseText(database)));
  const notes = view.notes.filter(
    (note) => note.kind !== 'drain' && note.kind !== 'kept-protected' && note !== problemNoteOf(view),
  );
  return [
    `Node group ${group} of cluster ${cluster} is in the state ${state}.${nodes ?? ''}${target ?? ''}`,
    ...(lastChange
      ? [
          `Last change in the timetable: ${changeText(lastChange, PAST, provider)}.${isUnseen ? ' No tick has run since.' : ''}`,
        ]
      : []),
    ...skipped.map(({ schedule, dates }) => `Schedule ${schedule} skips ${listed(dates, SCALER.namesInMessage)}.`),
    ...(nextChange ? [`Next change: ${changeText(nextChange, PRESENT, provider)}.`] : []),
    ...[...groupBy(untold, ({ heldBy }) => heldBy)].map(([heldBy, alike]) => drainsText(alike, heldBy)),
    ...notes.filter((note) => note.kind !== 'database' || !isTold(note.database)).map(groupNoteText),
  ];
}

const PRESENT = { opens: 'opens', closes: 'closes', sets: 'sets' } as const;
const PAST = { opens: 'opened', closes: 'closed', sets: 'set' } as const;

function changeText(
  { at, timezone, replicas, maxReplicas, windows }: TimedChange,
  verbs: typeof PRESENT | typeof PAST,
  provider: string | undefined,
): string {
  const events = windows.map(({ window, name, event }) => `${window} ${name} ${verbs[event]}`);
  const cause = listed(events, SCALER.namesInMessage) || 'the timetable';
  const most = maxReplicas === undefined ? '' : ` (up to ${maxReplicas} if pods wait)`;
  const target = `${verbs.sets} the target to ${describeTarget(replicas, provider)}${most}`;
  return `on ${localTime(Date.parse(at), timezone)}, ${cause}${events.length > 0 ? ', which' : ''} ${target}`;
}

function drainsText(drains: GroupSummary['drains'], heldBy: string): string {
  const nodes = listed(
    drains.map(({ node }) => node),
    SCALER.namesInMessage,
  );
  const subject = drains.length === 1 ? `The drain of ${nodes} is` : `The drains of ${nodes} are`;
  return heldBy === 'nothing' ? `${subject} under way.` : `${subject} waiting: ${heldBy}`;
}

function describeDrain(
  { group, cluster, drains, keptByPods = '' }: GroupSummary,
  view: PoolView,
  name: string,
  now: number,
): string[] {
  const drain = drains.find(({ node }) => node === name);
  const hold = view.status?.holds?.find(({ node }) => node === name);
  const kept = findKeptNodeText(keptByPods, name);
  if (kept && !hold) return [`${kept}. It belongs to node group ${group} in cluster ${cluster}.`];
  if (!drain) return hold ? [`Node ${name} of node group ${group} in cluster ${cluster} is held: ${hold.reason}.`] : [];
  const age = drain.since === undefined ? '' : ` for ${ageText(now - drain.since)}`;
  const held = drain.heldBy === 'nothing' || isToldAsProblem(drain, view) ? '' : ` It is held by: ${drain.heldBy}.`;
  return [`Node ${name} of node group ${group} in cluster ${cluster} has been draining${age}.${held}`];
}

function isToldAsProblem({ node, heldBy }: GroupSummary['drains'][number], view: PoolView): boolean {
  return mentionsBlockedDrain(problemNoteOf(view)?.message ?? '', node, heldBy);
}
