import { SCALER } from '../../settings/settings.ts';
import type { EpochMs } from '../../time.ts';

/** Ticks that may be missing before that is told. One is lost whenever the function is killed. */
const MISSING_TICKS = 3;

/** True if the node scaler should have run several times since `lastTick`. */
export function haveTicksStopped(lastTick: EpochMs, now: EpochMs): boolean {
  return now - lastTick > MISSING_TICKS * SCALER.tickSeconds * 1000;
}
