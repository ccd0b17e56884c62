import type { PoolName, ServiceId } from '../ids.ts';
import type { Pool, PoolSettingsInput } from './pool.ts';
import type { ServiceRef } from './task.ts';

/** The pool that `berth doctor --exercise` makes and removes. */
export const EXERCISE_POOL = 'berth-doctor' as PoolName;

/** The test services of `berth doctor --exercise`: one whose task it places itself, and one for the scheduler. */
export const SELF_PLACED_SERVICE = 'doctor-placed' as ServiceId;
export const SCHEDULED_SERVICE = 'doctor-scheduled' as ServiceId;

/**
 * A fake IAM role id in `agentRoles` that distinguishes the doctor's test pool from a user's pool of the same name.
 * Real role ids have 21 characters. As a setting, it disappears when the pool is recreated.
 */
const MARKER_ROLE_ID = 'AROABERTHDOCTOREXERCISE';

/** Rejections after which the node of the exercise is ineligible. */
export const EXERCISE_REJECTIONS = 3;

/**
 * The test pool's settings. The rate limit on ineligible nodes survives a pool's removal, so it must allow repeated
 * runs.
 */
export const EXERCISE_SETTINGS: PoolSettingsInput = {
  agentRoles: [MARKER_ROLE_ID],
  tracker: { threshold: EXERCISE_REJECTIONS, windowSeconds: 86_400, markRatePerSecond: 1_000 },
};

export function isExercisePool({ pool, settings }: Pick<Pool, 'pool' | 'settings'>): boolean {
  return pool === EXERCISE_POOL && settings.agentRoles?.includes(MARKER_ROLE_ID) === true;
}

export function isExerciseService({ pool, serviceId }: ServiceRef): boolean {
  return pool === EXERCISE_POOL && (serviceId === SELF_PLACED_SERVICE || serviceId === SCHEDULED_SERVICE);
}
