import type { GameServerNodeSpec, Schedule } from '../../../node-scaler/gameservernode/spec.ts';
import type { TargetChange } from '../../../node-scaler/gameservernode/timeline.ts';
import { countedNoun } from '../../../text.ts';
import type { EpochMs } from '../../../time.ts';
import type { GroupSummary } from '../answers.ts';
import { groupNoteText } from './group-notes.ts';
import type { PoolView } from './group-view.ts';
import type { PoolTimetable } from './timetable.ts';

type Drain = NonNullable<NonNullable<PoolView['status']>['drains']>[number];

function drainOf({ node, since, protectedServers = 0, gamePods = 0, waitsFor }: Drain): GroupSummary['drains'][number] {
  const begun = typeof since === 'string' ? Date.parse(since) : since;
  const holds = [
    protectedServers > 0 ? `${countedNoun(protectedServers, 'game')} in progress` : [],
    gamePods > 0 ? countedNoun(gamePods, 'game pod') : [],
  ].flat();
  const heldBy = waitsFor ?? (holds.join(', ') || 'nothing');
  return { node, ...(begun === undefined || Number.isNaN(begun) ? {} : { since: begun as EpochMs }), heldBy };
}

function stepOf({ at, target, windows }: Omit<TargetChange, 'from'>): GroupSummary['ahead'][number] {
  const { replicas, ...rest } = target;
  const timezone = windows.find((one) => one.timezone)?.timezone;
  return { at, target: replicas, ...rest, ...(timezone && { timezone }) };
}

function scheduleText(schedule: Schedule): string {
  const { name, days = 'every day', from, to, cron, durationMinutes, timezone, leadSeconds, suspend } = schedule;
  const hours = cron === undefined ? `${days} from ${from} to ${to}` : `cron ${cron} for ${durationMinutes} min`;
  const early = leadSeconds > 0 ? `, opens ${leadSeconds} s early` : '';
  return `${name}: ${hours}, ${timezone}${early}${suspend ? ', suspended' : ''}`;
}

function aheadOf(timeline: PoolTimetable['course']): GroupSummary['ahead'] {
  if (timeline === undefined) return [];
  const steps = [{ at: timeline.from, target: timeline.start, windows: [] }, ...timeline.changes];
  return steps.map(stepOf);
}

/** Without a change by its spec, only the group's status knows what the last valid spec does next. */
export function nextChangeOf({ nextChange, status }: PoolView): GroupSummary['nextChange'] {
  if (nextChange) {
    const { at, replicas: target, maxReplicas = target, timezone } = nextChange;
    return { at: Date.parse(at) as EpochMs, target, ...(maxReplicas > target && { maxReplicas }), timezone };
  }
  const next = status?.nextTransition;
  const at = new Date(next?.at ?? Number.NaN).getTime() as EpochMs;
  return next === undefined || Number.isNaN(at) ? undefined : { at, target: next.target.replicas };
}

export function groupSummaryOf(
  { cluster, lastTick }: { readonly cluster: string; readonly lastTick?: EpochMs | undefined },
  view: PoolView,
  timeline: PoolTimetable['course'],
  spec?: Pick<GameServerNodeSpec, 'schedules' | 'paused'>,
): GroupSummary {
  const { object, status, state, well, notes, keptAwake, skipped = [] } = view;
  const nextChange = nextChangeOf(view);
  const { provider, effectiveTarget: target, targetSource, nodes, drains = [] } = status ?? {};
  const { active = 0, pending = 0, draining = 0 } = nodes ?? {};
  const following = status?.conditions.find(({ type }) => type === 'FollowsPods');
  const troubled = notes.filter((note) => note.kind === 'database' && note.database.troubledSince !== undefined);
  return {
    cluster,
    group: object,
    ...(provider ? { provider: provider.name } : {}),
    state,
    well,
    ...((spec?.paused || notes.some(({ kind }) => kind === 'paused')) && { paused: true }),
    ...(keptAwake && { keptAwake }),
    ...(following && targetSource === 'demand' && { keptByPods: following.message }),
    ...(target === undefined || nodes === undefined ? {} : { size: { target, active, pending, draining } }),
    ...(targetSource === undefined ? {} : { targetSource }),
    ...(lastTick === undefined ? {} : { lastTick }),
    drains: drains.map(drainOf),
    notes: notes.filter(({ kind }) => kind !== 'drain').map(groupNoteText),
    ...(troubled.length > 0 && { troubledDatabases: troubled.map(groupNoteText) }),
    ahead: aheadOf(timeline),
    ...(timeline?.maxChanges.length ? { maxChanges: timeline.maxChanges.map(stepOf) } : {}),
    ...(spec && { schedules: spec.schedules.map(scheduleText) }),
    ...(timeline && skipped.length > 0 && { skipped }),
    ...(nextChange && { nextChange }),
  };
}
