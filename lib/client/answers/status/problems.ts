import { MISSING_GROUP } from '../../../model/database-record.ts';
import { withAdviceOnce } from '../../../node-scaler/state/condition-texts.ts';
import { type FormatError, isEarlier } from '../../../store/format.ts';
import { countedNoun, listed, shellWord } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { QueueBacklog, StatusProblem } from '../answers.ts';
import { clusterNoteText } from '../groups/cluster-notes.ts';
import { type DatabaseView, databaseText, poolsShowing } from '../groups/databases.ts';
import { type GroupNote, groupNoteText } from '../groups/group-notes.ts';
import type { PoolView } from '../groups/group-view.ts';
import type { ClusterView } from '../groups/over-clusters.ts';
import { ALARM_CAUSE_CODES } from './alarm-causes.ts';

/** Decides what is wrong with the deployment, its queues and its clusters, and orders all problems. */

/** What stops everything comes first, then what stops some work, then what waits for a person. */
const WORST_FIRST = [
  'upgrade-unfinished',
  'plan-stuck',
  'scheduler-stalled',
  'pool-unschedulable',
  'scaler-stopped',
  ...ALARM_CAUSE_CODES,
  'alarm',
  'service-failing',
  'service-unknown',
  'service-blocked',
  'placement-rejected',
  'service-paused',
  'service-rolled-back',
  'services-troubled',
  'release-unfinished',
  'node-down',
  'node-disconnected',
  'node-silent',
  'node-unresponsive',
  'tasks-not-started',
  'tasks-not-stopped',
  'node-ineligible',
  'node-avoided',
  'node-damaged',
  'task-damaged',
  'scaler-troubled',
  'database-troubled',
  'group-degraded',
  'drain-held',
  'nodes-cordoned',
  'machines-protected',
  'messages-parked',
];

export function worstFirst(problems: readonly StatusProblem[]): StatusProblem[] {
  return problems.toSorted((a, b) => WORST_FIRST.indexOf(a.code) - WORST_FIRST.indexOf(b.code));
}

export function upgradeProblem({ format, message }: FormatError): StatusProblem {
  return {
    code: 'upgrade-unfinished',
    subject: { kind: 'deployment' },
    message: `An upgrade is not finished: ${message}.`,
    next: isEarlier(format) ? 'berth migrate' : 'berth --version',
  };
}

/** What the messages of each parked queue are, and the command that deals with them. */
const PARKED: Readonly<Record<string, readonly [what: string, next: string]>> = {
  quarantine: ['input that is not a plan, or plans that can never be decided', 'berth quarantine list'],
  'plans-dead': ['plans that got no result', 'berth dead-letters list'],
  'reports-dead': ['reports of agents that could not be applied', 'berth reports list'],
  'reaper-failures': [
    'work that the task reaper could not finish; delete the messages after a sweep, which needs sqs:PurgeQueue',
    'berth sweep',
  ],
};

/** `urlOf` returns the URL of a queue that has no command of its own. */
export function queueProblems(backlog: readonly QueueBacklog[], urlOf: (queue: string) => string): StatusProblem[] {
  return backlog.flatMap(({ queue, waiting, inFlight, parked }): StatusProblem[] => {
    // A listing hides the messages for a while.
    const count = waiting + inFlight;
    if (!parked || count === 0) return [];
    const [what, next] = PARKED[queue] ?? [
      'work that the scheduler could not finish, and that its hourly pass will redo; its logs show the cause',
      `aws sqs purge-queue --queue-url ${shellWord(urlOf(queue))}`,
    ];
    const message = `Queue ${queue} holds ${countedNoun(count, 'message')}: ${what}.`;
    return [{ code: 'messages-parked', subject: { kind: 'queue', queue }, message, next }];
  });
}

/** The condition that gives a node group its state, if it is not well. Its problem repeats the message. */
export function problemNoteOf({ well, state, notes }: PoolView): Extract<GroupNote, { kind: 'condition' }> | undefined {
  return well ? undefined : notes.filter((one) => one.kind === 'condition').find(({ reason }) => reason === state);
}

function causeOf(view: PoolView): string {
  const [{ state }, note] = [view, problemNoteOf(view)];
  if (note) return withAdviceOnce(groupNoteText(note)).replace(/\.$/, '');
  return state === 'NotSeenYet' ? 'the node scaler has not processed it yet' : state;
}

function cureOf({ isStale, problem }: DatabaseView): string {
  if (isStale)
    return "If no events arrive there, read the node scaler's log. If you have removed the database's schedule, this ends by itself within a day";
  if (problem?.startsWith(MISSING_GROUP))
    return "It is not stopped until you restore that group, or correct the database's groups and deploy";
  return "Berth tries again every minute. If the cause stays, repair the database in RDS, or its function's permissions";
}

/** A database has one problem, however many groups use it. */
function databaseProblems({ cluster, pools = [], databases = [] }: ClusterView<PoolView>): StatusProblem[] {
  return databases.flatMap((database): StatusProblem[] => {
    const { troubledSince, logGroup, awake, state } = database;
    if (troubledSince === undefined) return [];
    const shown = poolsShowing(database, pools).map(({ object }) => object);
    const group = shown.find((name) => awake.includes(name)) ?? shown[0];
    return [
      {
        code: 'database-troubled',
        subject: { kind: 'group', cluster, ...(group === undefined ? {} : { group }) },
        message: `Cluster ${cluster}: ${databaseText(database)}. ${cureOf(database)}.`,
        next: logGroup
          ? `aws logs tail ${shellWord(logGroup)} --since 1h`
          : `berth scaler status --cluster ${shellWord(cluster)}`,
        severity: awake.length > 0 && state !== 'running' && state !== 'starting' ? 'critical' : 'warning',
        since: troubledSince as EpochMs,
      },
    ];
  });
}

export function clusterProblems(view: ClusterView<PoolView>): StatusProblem[] {
  const { cluster, pools, notes = [], lastTick, withoutRecords, problem, leftCordoned = [] } = view;
  const [status, doctor] = ['scaler status', 'doctor'].map((name) => `berth ${name} --cluster ${shellWord(cluster)}`);
  const of = (code: string, message: string, next = '', group?: string): StatusProblem => ({
    code,
    subject: { kind: 'group', cluster, ...(group === undefined ? {} : { group }) },
    message,
    next,
  });
  const problems = notes.map((note) =>
    of(
      note.kind === 'ticks-stopped' ? 'scaler-stopped' : 'scaler-troubled',
      `Cluster ${cluster}: ${clusterNoteText(note)}.`,
      doctor,
    ),
  );
  if (lastTick === undefined && !withoutRecords) {
    problems.push(
      of('scaler-stopped', `The node scaler has not processed cluster ${cluster} yet; it runs every minute.`, doctor),
    );
  }
  if (pools === undefined && problem === undefined) {
    const message = `The GameServerNode CRD is not installed in cluster ${cluster}.`;
    problems.push(of('scaler-troubled', message, 'berth scaler manifests | kubectl apply -f -'));
  }
  for (const group of (pools ?? []).filter(({ well, isNew }) => !well && !isNew)) {
    const { object, state } = group;
    const message = `Node group ${object} of cluster ${cluster}: ${causeOf(group)}.`;
    problems.push(of(state === 'DrainBlocked' ? 'drain-held' : 'group-degraded', message, status, object));
  }
  for (const { object, notes: own } of pools ?? []) {
    for (const note of own.filter(({ kind }) => kind === 'kept-protected')) {
      const message = `Node group ${object} of cluster ${cluster}: ${groupNoteText(note)}.`;
      problems.push(of('machines-protected', message, status, object));
    }
  }
  problems.push(...databaseProblems(view));
  const cordoned = leftCordoned.flatMap(({ nodes }) => nodes);
  if (cordoned.length === 0) return problems;
  const message = `Nodes of cluster ${cluster} are still cordoned by a node group that no longer exists: ${listed(cordoned, 3)}.`;
  return [...problems, of('nodes-cordoned', message, status)];
}
