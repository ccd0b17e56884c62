/**
 * Service modes. They are apart from `definition.ts`, so that functions that need no definitions have smaller bundles.
 */

/** SwarmKit's four modes: a number of slots, or one task on each node; tasks of jobs run to their end once. */
export const SERVICE_MODES = ['replicated', 'global', 'replicated-job', 'global-job'] as const;
export type ServiceMode = (typeof SERVICE_MODES)[number];

export function isJob(mode: ServiceMode): boolean {
  return mode === 'replicated-job' || mode === 'global-job';
}

/** The `evalId` of every plan and task of the scheduler ends with this. */
export const SCHEDULER_EVAL_SUFFIX = '/berth';
