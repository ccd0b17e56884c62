import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import type { CronTimes } from './cron-times.ts';
import { rememberedTimes } from './remembered-times.ts';
import type { Override, Schedule } from './spec.ts';
import { boundaries, followsPods, maxReplicasAt, type Timetable, targetAt } from './target.ts';

/** The sizes and times that `berth scaler wake` and `sleep` take from a timetable. */

export interface AwakeSize {
  readonly replicas: number;
  /** Set if the node group follows its pods above `replicas`. */
  readonly maxReplicas?: number;
}

export function awakeSize(spec: Timetable): AwakeSize {
  const schedules = sizingSchedules(spec);
  const replicas = Math.max(spec.replicas, ...schedules.map((one) => one.replicas));
  const maxReplicas = Math.max(...schedules.filter(followsPods).map((one) => one.maxReplicas ?? 0));
  return maxReplicas > replicas ? { replicas, maxReplicas } : { replicas };
}

export function asleepSize(spec: Timetable): number {
  return Math.min(spec.replicas, ...sizingSchedules(spec).map((one) => one.replicas));
}

/** What a wake does with the earlier override of its name, and the override that it writes. */
export interface WakePlan {
  readonly effect: 'sets-aside' | 'joins' | 'replaces';
  readonly override: Override;
}

/** @param canSetAside false if another override has been set aside already, because there is only one name for that */
export function planWake(
  wake: Override,
  earlier: Override | undefined,
  spec: Timetable,
  canSetAside: boolean,
): WakePlan {
  if (earlier && canSetAside && mustStayApart(wake, earlier)) return { effect: 'sets-aside', override: wake };
  const joined = earlier && joinWake(wake, earlier, spec);
  return joined ? { effect: 'joins', override: joined } : { effect: 'replaces', override: wake };
}

/** True if one asks for more nodes and the other for more time. Joined, they would keep machines that neither has asked for. */
function mustStayApart(wake: Override, earlier: Override): boolean {
  if (earlier.replicas > wake.replicas) return earlier.end < wake.end;
  return earlier.replicas < wake.replicas && earlier.floor === true && earlier.end > wake.end;
}

/**
 * Joins a wake with the `earlier` override of its name, so that it takes away neither time nor nodes. Undefined: that one is
 * smaller, or is a sleep, and the wake replaces it.
 */
function joinWake(wake: Override, earlier: Override, spec: Timetable): Override | undefined {
  const { replicas } = earlier;
  const isSleep = !earlier.floor && replicas <= asleepSize(spec);
  if (isSleep || replicas < wake.replicas || earlier.start > wake.end) return undefined;
  const joined = { name: wake.name, replicas, start: wake.start, end: Math.max(wake.end, earlier.end) as EpochMs };
  // As a floor, it would lose against an exact override that it now overrules.
  const hasRival = spec.overrides.some(
    (one) => one !== earlier && !one.floor && one.end > wake.start && one.start < joined.end,
  );
  if (!earlier.floor && hasRival) return joined;
  const maxReplicas = Math.max(wake.maxReplicas ?? 0, earlier.maxReplicas ?? 0);
  return { ...joined, floor: true, ...(maxReplicas > replicas && { maxReplicas }) };
}

/** A suspended schedule may be a large one for a past event. It counts only if there is no other. */
function sizingSchedules({ schedules }: Timetable): readonly Schedule[] {
  const active = schedules.filter(({ suspend }) => !suspend);
  return active.length > 0 ? active : schedules;
}

/**
 * Returns the first time after `now` at which the target, or the most that pods may ask for, rises. Undefined: there is
 * none within the number of boundaries that are searched.
 */
export function findNextRise(spec: Timetable, now: EpochMs, cronTimes: CronTimes): EpochMs | undefined {
  const times = rememberedTimes(cronTimes);
  const sizeAt = (at: EpochMs): Required<AwakeSize> => {
    const { replicas } = targetAt(spec, at, times);
    return { replicas, maxReplicas: Math.max(replicas, maxReplicasAt(spec, at, times) ?? 0) };
  };
  let before = sizeAt(now);
  for (const { at } of boundaries(spec, now, times)) {
    const after = sizeAt(at);
    if (after.replicas > before.replicas || after.maxReplicas > before.maxReplicas) return at;
    if (times.asked() >= SCALER.timetableCronCalls) return undefined;
    before = after;
  }
  return undefined;
}
