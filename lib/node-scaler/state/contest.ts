import { SCALER } from '../../settings/settings.ts';
import { type EpochMs, isoTime } from '../../time.ts';
import { hasLasted, isInFuture } from './annotations.ts';
import { isAgentGroup } from './demand.ts';
import type { PoolMemory } from './memory.ts';
import type { PoolState } from './observation.ts';

/** Suspends shrinking when another autoscaler keeps launching a machine for each one that the scaler removes. */

type Remembered = Pick<PoolState, 'memory' | 'now'>;

function isRecent(at: EpochMs, now: EpochMs): boolean {
  return !hasLasted(at, SCALER.contestSeconds, now) && !isInFuture(at, now);
}

/** The message that shrinking is suspended because of another autoscaler. Undefined if it is not. */
export function suspensionText({ memory, now }: Remembered): string | undefined {
  const since = memory?.contest?.since;
  if (since === undefined || !isRecent(since, now)) return undefined;
  const until = isoTime((since + SCALER.contestSeconds * 1000) as EpochMs);
  return `shrinking is suspended until ${until}, because somebody else keeps raising the desired capacity`;
}

/**
 * Updates the record of capacity increases by others, and suspends shrinking after `SCALER.contestIncreases` of them.
 * @param isRaised true if somebody has raised the group above its target since the last tick
 */
export function trackForeignIncreases(state: PoolState, isRaised: boolean): PoolMemory['contest'] {
  const { spec, memory, now } = state;
  // An agent group cannot have a competing autoscaler, because only Berth sees its tasks.
  if (spec.paused || isAgentGroup(state)) return undefined;
  if (suspensionText(state) !== undefined) return memory?.contest;
  const increases = [
    ...(memory?.contest?.increases ?? []).filter((at) => isRecent(at, now)),
    ...(isRaised ? [now] : []),
  ];
  if (increases.length >= SCALER.contestIncreases) return { increases: [], since: now };
  return increases.length > 0 ? { increases } : undefined;
}
