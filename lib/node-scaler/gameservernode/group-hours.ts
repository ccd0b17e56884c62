import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';
import type { CronTimes } from './cron-times.ts';
import type { GameServerNodeSpec } from './spec.ts';
import { boundaries, maxReplicasAt, targetAt } from './target.ts';

/** True if the spec asks for no nodes now, although the cloud group's minimum may keep some. */
export function asksForNoNode(
  { spec }: { readonly spec: GameServerNodeSpec },
  now: EpochMs,
  times: CronTimes,
): boolean {
  if (spec.buffer !== undefined) return false;
  return targetAt(spec, now, times).replicas === 0 && maxReplicasAt(spec, now, times) === undefined;
}

/** Compares when groups will next sleep. Each search is slow, and is therefore done only once. */
export class GroupHours {
  readonly #now: EpochMs;
  readonly #times: CronTimes;
  readonly #seconds = new Map<GameServerNodeSpec, number>();

  constructor(now: EpochMs, times: CronTimes) {
    this.#now = now;
    this.#times = times;
  }

  /** Pods take on the hours of the group that runs them, so it must neither sleep sooner nor keep them up all night. */
  keepsHoursOf(home: GameServerNodeSpec, standIn: GameServerNodeSpec): boolean {
    const latest = this.secondsUntilSleep(home) + SCALER.standInLaterSeconds;
    return !this.sleepsBefore(standIn, home) && this.secondsUntilSleep(standIn) <= latest;
  }

  sleepsBefore(one: GameServerNodeSpec, other: GameServerNodeSpec): boolean {
    return this.secondsUntilSleep(one) < this.secondsUntilSleep(other) - SCALER.standInEarlierSeconds;
  }

  /** Infinity if the group does not sleep within a week. */
  secondsUntilSleep(spec: GameServerNodeSpec): number {
    const seconds = this.#seconds.get(spec) ?? this.#search(spec);
    this.#seconds.set(spec, seconds);
    return seconds;
  }

  #search(spec: GameServerNodeSpec): number {
    let left = Math.ceil(SCALER.previewCronCalls / Math.max(1, spec.schedules.length));
    for (const { at } of boundaries(spec, this.#now, this.#times)) {
      const seconds = (at - this.#now) / 1000;
      if (seconds > SCALER.sleepSearchSeconds || left-- === 0) break;
      if (asksForNoNode({ spec }, at, this.#times)) return seconds;
    }
    return Number.POSITIVE_INFINITY;
  }
}
