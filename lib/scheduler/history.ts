import { type Definition, isJob } from '../model/definition.ts';
import type { HistoryEvent } from '../model/history.ts';
import { historyEvent } from '../model/history-event.ts';
import { listed } from '../text.ts';
import type { EpochMs } from '../time.ts';
import { isFinished } from './reconcile/rollout.ts';
import { waitsForClaim } from './state/needs.ts';
import type { Rollout, SchedulerRecord } from './state/record.ts';

type EventDraft = readonly [HistoryEvent['kind'], HistoryEvent['level'], string];

/** Returns the history events for a change of a service's record. They are a millisecond apart, to keep their order. */
export function historyOfRecord(
  { pool, serviceId, mode, removed }: Definition,
  before: SchedulerRecord,
  after: SchedulerRecord,
  now: EpochMs,
): HistoryEvent[] {
  const drafts =
    isJob(mode) || removed || !after.rollout ? [] : rolloutEventsOf(serviceId, before, after, after.rollout);
  const [blockedBefore, blocked] = [before, after].map(({ needs }) => needs.find((need) => !waitsForClaim(need)));
  if (blocked && !blockedBefore && !removed) {
    const reason = blocked.exclusions[0]?.reason ?? 'the pool has no nodes';
    drafts.push(['service-blocked', 'warning', `${serviceId} has a task that no node can run: ${reason}.`]);
  }
  const relocated = after.moves.filter(
    ({ kind, slot, since }) =>
      kind === 'relocation' && !before.moves.some((one) => one.slot === slot && one.since === since),
  );
  if (relocated.length > 0) {
    const slots = listed(
      relocated.map(({ slot }) => `${serviceId}#${slot}`),
      5,
    );
    drafts.push(['tasks-moving', 'info', `Berth is moving ${slots} to another node.`]);
  }
  // Report only a stalled evaluation. A single rejection is a lost race, which the same evaluation retries.
  if (before.stalls === 0 && after.stalls > 0) {
    drafts.push([
      'placement-rejected',
      'warning',
      `The plans for ${serviceId} are having no effect: ${after.stalledBy}.`,
    ]);
  }
  return drafts.map(([kind, level, message], place) =>
    historyEvent({ at: (now + place) as EpochMs, kind, level, message, pool, serviceId }, after.version),
  );
}

function rolloutEventsOf(
  service: string,
  before: SchedulerRecord,
  after: SchedulerRecord,
  rollout: Rollout,
): EventDraft[] {
  const { template, target, state, cause = 'too many tasks failed' } = rollout;
  const old = before.rollout;
  // A service's first deployment is not a rollout, because it replaces nothing.
  if (!old) return [];
  const isNew = old.template !== template || before.seen?.run !== after.seen?.run;
  const was = isNew ? 'updating' : old.state;
  const drafts: EventDraft[] = [];
  if (isNew)
    drafts.push(['rollout-started', 'info', `The rollout of ${service} to template ${shortHash(template)} started.`]);
  if (target !== template && (was === 'updating' || was === 'complete' || old.target !== target)) {
    drafts.push([
      'rolled-back',
      'warning',
      `${service} is being rolled back to template ${shortHash(target)}: ${cause}.`,
    ]);
  }
  if (state === was) return drafts;
  if (state === 'paused') drafts.push(['rollout-paused', 'warning', `The rollout of ${service} is paused: ${cause}.`]);
  if (isFinished(rollout)) {
    const what = state === 'complete' ? 'rollout' : 'rollback';
    const caveat = state === 'complete' && !rollout.proven ? ', but none of its tasks is healthy yet' : '';
    drafts.push([
      'rollout-finished',
      'info',
      `The ${what} of ${service} to template ${shortHash(target)} finished${caveat}.`,
    ]);
  }
  return drafts;
}

function shortHash(hash: string): string {
  return hash.slice(0, 12);
}
